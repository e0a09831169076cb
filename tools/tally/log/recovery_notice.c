#include "log/recovery_notice.h"

#include <jansson.h>
#include <string.h>

#include "client/read/history.h"
#include "crypto/hash.h"
#include "output/out.h"

enum { ARENA_SIZE_MAX = 64 * 1024 * 1024 };

/* If the node does not respond, the warning is shown. */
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

json_t *recovery_notice_find(struct cluster cluster)
{
    const struct history_event *newest = NULL;
    struct history history;
    struct arena *arena = NULL;
    json_t *notice = NULL;

    if (arena_open(ARENA_SIZE_MAX, &arena) == TALLY_OK &&
        history_read(cluster, NULL, EVENT_LEDGER_RECOVERED, arena, &history, NULL) == TALLY_OK)
        newest = history_newest(&history, EVENT_LEDGER_RECOVERED);
    if (newest != NULL && !is_acknowledged(cluster, &newest->event, arena))
        notice =
            json_pack("{s:o, s:o, s:s, s:o}", "size", out_json_number(newest->index), "time",
                      out_json_time(newest->time_ms), "subject", newest->event.subject,
                      "event_hash", out_json_hex(newest->event.hash.bytes, TALLY_HASH_BYTES));
    arena_close(arena);
    return notice;
}

void recovery_notice_print(struct output *output, const json_t *notice)
{
    if (notice == NULL) return;
    output_note(
        output,
        "warning: the ledger was recovered at %s from a snapshot of %lld records, so later "
        "records may be lost, including revocations; record them again, then run 'tally "
        "cluster acknowledge --ledger=%s --key=ADMIN'",
        json_string_value(json_object_get(notice, "time")),
        (long long)json_integer_value(json_object_get(notice, "size")),
        json_string_value(json_object_get(notice, "subject")) + strlen("ledger/"));
}
