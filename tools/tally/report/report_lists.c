/* Lists of events in an interval: changes, denied, exports, times. */
#include <jansson.h>

#include "output/out.h"
#include "program/allocated.h"
#include "report/needs.h"
#include "report/report.h"

static const char *const columns[] = {REPORT_EVENT_COLUMNS, NULL};

static bool wanted(const struct report *report, const struct replay_item *item)
{
    return item->record.kind == RECORD_EVENT && report_inside(report, item->record.time_ms);
}

/* A scope has already selected every record whose row it keeps. */
static void interval_needs(struct report *report, struct needs *needs)
{
    if (!report_has_scope(report)) needs_range(needs, needs->from, needs->to);
}

static enum tally_err changes(struct report *report, const struct replay_item *item)
{
    if (!wanted(report, item) || !report_allowed(item)) return TALLY_OK;
    return report_add(report, report_event(report, item));
}
const struct report_kind report_changes = {.command = "report changes",
                                           .columns = columns,
                                           .head = REPORT_EVENT_HEAD,
                                           .needs = interval_needs,
                                           .record = changes};

static void denied_needs(struct report *report, struct needs *needs)
{
    if (report_has_scope(report) || needs->to == 0) return;
    struct arena *arena = arena_or_stop();

    for (size_t i = 0; i <= EVENT_TYPES_COUNT && needs->err == TALLY_OK; i++) {
        const uint32_t type = i == 0 ? 0 : event_types[i - 1]->type; /* 0: truncated */
        const struct mirror_query query = {MIRROR_TYPE, .type = type, .from = needs->from,
                                           .to = needs->to};
        const struct mirror_matches matches = needs_find(needs, query, arena);

        for (size_t k = 0; k < matches.count; k++)
            if (!matches.items[k].allowed)
                needs_record(needs, matches.items[k].index, NULL, NULL);
        arena_reset(arena);
    }
    arena_close(arena);
}

static enum tally_err denied(struct report *report, const struct replay_item *item)
{
    if (!wanted(report, item) || report_allowed(item)) return TALLY_OK;
    return report_add(report, report_event(report, item));
}
const struct report_kind report_denied = {.command = "report denied",
                                          .columns = columns,
                                          .head = REPORT_EVENT_HEAD,
                                          .needs = denied_needs,
                                          .record = denied};

static const enum event_type exports_types[] = {EVENT_AUDIT_EXPORTED, 0};
const struct report_kind report_exports = {.command = "report exports",
                                           .columns = columns,
                                           .head = REPORT_EVENT_HEAD,
                                           .types = exports_types,
                                           .record = changes};

/* ---- claimed against sequenced time ---- */

/* The difference is unsigned, because a CSV field that starts with a minus sign would need
 * escaping. */
static const char *const times_columns[] = {REPORT_EVENT_COLUMNS, "difference_ms", "claimed",
                                            NULL};

static enum tally_err times(struct report *report, const struct replay_item *item)
{
    const uint64_t claimed = item->event.claimed_time_ms, time = item->record.time_ms;
    const uint64_t difference = claimed < time ? time - claimed : claimed - time;

    if (!wanted(report, item) || claimed == 0 || difference <= report->threshold_ms)
        return TALLY_OK;
    json_t *row = report_event(report, item);

    out_put(row, "difference_ms", out_json_number(difference));
    out_put(row, "claimed",
            json_string(claimed < time ? "before its record" : "after its record"));
    return report_add(report, row);
}
const struct report_kind report_times = {.command = "report times",
                                         .columns = times_columns,
                                         .head = REPORT_EVENT_HEAD,
                                         .needs = interval_needs,
                                         .record = times};
