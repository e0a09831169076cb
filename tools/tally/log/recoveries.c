/* Both the warning and the list come from the events ledger.recovered and
 * recovery.acknowledged, which names a recovery by its event hash. If a node cannot say
 * whether a recovery was acknowledged, the warning is shown. */
#include "log/recoveries.h"

#include <jansson.h>
#include <string.h>

#include "client/read/history.h"
#include "crypto/hash.h"
#include "output/out.h"

/* ---- the warning ----------------------------------------------------------------------- */

enum { ARENA_SIZE_MAX = 64 * 1024 * 1024 };

static bool is_acknowledged(struct cluster cluster, const struct event *recovery,
                            struct arena *arena)
{
    struct history history;

    if (history_read(cluster, NULL, EVENT_RECOVERY_ACKNOWLEDGED, arena, &history, NULL) !=
        TALLY_OK)
        return false;
    for (uint32_t i = 0; i < history.count; i++)
        if (hash_equal(&history.events[i].event.recovery_acknowledged.recovery,
                       &recovery->hash))
            return true;
    return false;
}

struct recovery_notice recovery_notice_find(struct cluster cluster)
{
    const struct history_event *newest = NULL;
    struct history history;
    struct arena *arena = NULL;
    struct recovery_notice notice = {.found = false};

    if (arena_open(ARENA_SIZE_MAX, &arena) == TALLY_OK &&
        history_read(cluster, NULL, EVENT_LEDGER_RECOVERED, arena, &history, NULL) == TALLY_OK)
        newest = history_newest(&history, EVENT_LEDGER_RECOVERED);
    if (newest != NULL && !is_acknowledged(cluster, &newest->event, arena)) {
        notice.found = true;
        notice.size = newest->index;
        notice.time_ms = newest->time_ms;
        notice.event_hash = newest->event.hash;
        (void)snprintf(notice.subject, sizeof notice.subject, "%s", newest->event.subject);
    }
    arena_close(arena);
    return notice;
}

json_t *recovery_notice_json(const struct recovery_notice *notice)
{
    if (!notice->found) return NULL;
    return json_pack("{s:o, s:o, s:s, s:o}", "size", out_json_number(notice->size), "time",
                     out_json_time(notice->time_ms), "subject", notice->subject, "event_hash",
                     out_json_hash(notice->event_hash.bytes));
}

void recovery_notice_print(struct output *output, const struct recovery_notice *notice)
{
    if (!notice->found) return;
    output_note(
        output,
        "warning: the ledger was recovered at %s from a snapshot of %llu records, so later "
        "records may be lost, including revocations; record them again, then run 'tally "
        "cluster acknowledge --ledger=%s --key=ADMIN'",
        OUT_TIME_MS(notice->time_ms), (unsigned long long)notice->size,
        notice->subject + strlen("ledger/"));
}

/* ---- the list -------------------------------------------------------------------------- */

/* A recovery's record follows the records that it kept. */
void recoveries_add(json_t *list, uint64_t size, uint64_t time_ms)
{
    out_push_pack(list, "{s:o, s:o, s:o}", "record", out_json_number(size), "size",
                  out_json_number(size), "time", out_json_time(time_ms));
}

void recoveries_learn(json_t *list, const struct event *event)
{
    if (event->type == EVENT_LEDGER_RECOVERED) {
        recoveries_add(list, event->recovered.size, event->recovered.time_ms);
        json_t *added = json_array_get(list, json_array_size(list) - 1);

        out_put(added, "event_hash", out_json_hash(event->hash.bytes));
        out_put(added, "acknowledged", json_false());
    }
    if (event->type == EVENT_RECOVERY_ACKNOWLEDGED)
        out_put(
            out_find(list, "event_hash", OUT_HEX(event->recovery_acknowledged.recovery.bytes)),
            "acknowledged", json_true());
}

static enum tally_err learn_event(void *list, const struct history_event *event)
{
    recoveries_learn(list, &event->event);
    return TALLY_OK;
}

enum tally_err recoveries_ask(struct cluster cluster, uint64_t size, json_t *list,
                              struct tally_diag *diag)
{
    struct tally_log_query query = {.type = EVENT_LEDGER_RECOVERED,
                                    .to = size == UINT64_MAX ? 0 : size};
    const enum tally_err err = history_scan_query(cluster, &query, learn_event, list, diag);

    if (err != TALLY_OK || json_array_size(list) == 0) return err;
    query.type = EVENT_RECOVERY_ACKNOWLEDGED;
    return history_scan_query(cluster, &query, learn_event, list, diag);
}

const char *recoveries_text(const json_t *recovery, char to[RECOVERIES_TEXT_SIZE])
{
    const json_t *acknowledged = json_object_get(recovery, "acknowledged");
    const char *state = json_is_true(acknowledged) ? " (acknowledged)" : " (not acknowledged)";

    (void)snprintf(to, RECOVERIES_TEXT_SIZE,
                   "by the root keys at %s, from a snapshot of %lld records; later records may "
                   "have been lost%s; see record %lld",
                   out_text_in(recovery, "time"), out_number_in(recovery, "size"),
                   acknowledged == NULL ? "" : state, out_number_in(recovery, "record"));
    return to;
}

void recoveries_print(FILE *to, const json_t *list)
{
    char text[RECOVERIES_TEXT_SIZE];

    JSON_EACH (list, item) (void)fprintf(to, "recovered  %s\n", recoveries_text(item, text));
}
