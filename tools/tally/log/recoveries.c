#include "log/recoveries.h"

#include <jansson.h>
#include <string.h>

#include "client/read/history.h"
#include "output/out.h"

/* A recovery's record follows the records that it kept. */
enum tally_err recoveries_add(json_t *list, uint64_t size, uint64_t time_ms)
{
    json_t *recovery = json_pack("{s:o, s:o, s:o}", "record", out_json_number(size), "size",
                                 out_json_number(size), "time", out_json_time(time_ms));

    return json_array_append_new(list, recovery) == 0 ? TALLY_OK : TALLY_E_NO_MEMORY;
}

enum tally_err recoveries_learn(json_t *list, const struct event *event)
{
    char hex[OUT_HEX_SIZE];
    int failed = 0;

    if (event->type == EVENT_LEDGER_RECOVERED) {
        if (recoveries_add(list, event->recovered.size, event->recovered.time_ms) != TALLY_OK)
            return TALLY_E_NO_MEMORY;
        failed = json_object_update_new(json_array_get(list, json_array_size(list) - 1),
                                        json_pack("{s:s, s:b}", "event_hash",
                                                  out_hex(event->hash.bytes, hex),
                                                  "acknowledged", false));
    }
    for (size_t i = 0; event->type == EVENT_RECOVERY_ACKNOWLEDGED && i < json_array_size(list);
         i++) {
        json_t *recovery = json_array_get(list, i);

        if (strcmp(out_text_in(recovery, "event_hash"),
                   out_hex(event->recovery_acknowledged.recovery.bytes, hex)) == 0)
            failed |= json_object_set_new(recovery, "acknowledged", json_true());
    }
    return failed == 0 ? TALLY_OK : TALLY_E_NO_MEMORY;
}

static enum tally_err visit(void *list, const struct history_event *event)
{
    return recoveries_learn(list, &event->event);
}

enum tally_err recoveries_ask(struct cluster cluster, uint64_t size, json_t *list,
                              struct tally_diag *diag)
{
    struct tally_log_query query = {.type = EVENT_LEDGER_RECOVERED,
                                    .to = size == UINT64_MAX ? 0 : size};
    const enum tally_err err = history_scan_query(cluster, &query, visit, list, diag);

    if (err != TALLY_OK || json_array_size(list) == 0) return err;
    query.type = EVENT_RECOVERY_ACKNOWLEDGED;
    return history_scan_query(cluster, &query, visit, list, diag);
}

const char *recoveries_text(const json_t *recovery, char to[RECOVERIES_TEXT_SIZE])
{
    const json_t *acknowledged = json_object_get(recovery, "acknowledged");
    const char *state = json_is_true(acknowledged) ? " (acknowledged)" : " (not acknowledged)";

    (void)snprintf(to, RECOVERIES_TEXT_SIZE,
                   "by the root keys at %s, from a snapshot of %lld records; later records may "
                   "have been lost%s; see record %lld",
                   out_text_in(recovery, "time"),
                   (long long)json_integer_value(json_object_get(recovery, "size")),
                   acknowledged == NULL ? "" : state,
                   (long long)json_integer_value(json_object_get(recovery, "record")));
    return to;
}

void recoveries_print(FILE *to, const json_t *list)
{
    char text[RECOVERIES_TEXT_SIZE];

    for (size_t i = 0; i < json_array_size(list); i++)
        (void)fprintf(to, "recovered  %s\n", recoveries_text(json_array_get(list, i), text));
}
