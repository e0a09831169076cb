/* Lists of events in an interval: denied, exports, times. */

#include "auditor/report/needs.h"
#include "auditor/report/report.h"

static bool wanted(const struct report *report, const struct replay_item *item)
{
    return item->record.kind == RECORD_EVENT && report_inside(report, item->record.time_ms);
}

/* A scope has already selected every record whose row it keeps. */
static void interval_needs(struct report *report, struct needs *needs)
{
    if (!report_has_scope(report)) needs_range(needs, needs->from, needs->to);
}

static void denied_needs(struct report *report, struct needs *needs)
{
    if (report_has_scope(report) || needs->to == 0) return;
    struct region *scratch = region_open();

    for (size_t i = 0; i <= EVENT_TYPES_COUNT && needs->err == TALLY_OK; i++) {
        const uint32_t type = i == 0 ? 0 : event_types[i - 1]->type; /* 0: truncated */
        const struct mirror_query query = {MIRROR_TYPE, .type = type, .from = needs->from,
                                           .to = needs->to};
        const struct mirror_matches matches = needs_find(needs, query, region_arena(scratch));

        for (size_t k = 0; k < matches.count; k++)
            if (!matches.items[k].allowed)
                needs_record(needs, matches.items[k].index, NULL, NULL);
        region_reset(scratch);
    }
    region_close(scratch);
}

static enum tally_err denied(struct report *report, const struct replay_item *item)
{
    if (!wanted(report, item) || report_allowed(item)) return TALLY_OK;
    return report_add(report, &(struct plain_row){event_row_of(report, item)});
}
const struct report_kind report_denied = {
    .command = "report denied",
    .omits = "denials that were not recorded, such as those for a missing precondition",
    .layout = &plain_row_layout,
    .needs = denied_needs,
    .record = denied};

static enum tally_err exports(struct report *report, const struct replay_item *item)
{
    if (!wanted(report, item) || !report_allowed(item)) return TALLY_OK;
    return report_add(report, &(struct plain_row){event_row_of(report, item)});
}

static const enum event_type exports_types[] = {EVENT_AUDIT_EXPORTED, 0};
const struct report_kind report_exports = {
    .command = "report exports",
    .omits = "reads and copies of the log that nobody recorded",
    .layout = &plain_row_layout,
    .types = exports_types,
    .record = exports};

/* ---- claimed against sequenced time ---- */

enum claimed { CLAIMED_BEFORE, CLAIMED_AFTER };
static const char *const claimed_words[] = {
    [CLAIMED_BEFORE] = "before its record",
    [CLAIMED_AFTER] = "after its record",
};

struct times_row {
    struct event_row event;
    /* It is unsigned, because a CSV field that starts with a minus sign would need escaping. */
    uint64_t difference_ms;
    enum claimed claimed; /* the direction of the difference */
};

static const struct row_column times_columns[] = {
    EVENT_ROW_COLUMNS(struct times_row),
    {"difference_ms", NUMBER_AT(struct times_row, difference_ms)},
    {"claimed", WORD_AT(struct times_row, claimed, claimed_words)},
};
static const struct row_layout times_layout = {ROW_LAYOUT(struct times_row, times_columns),
                                               .head_count = EVENT_ROW_HEAD_COUNT};

static enum tally_err times(struct report *report, const struct replay_item *item)
{
    const uint64_t claimed = item->event.claimed_time_ms, time = item->record.time_ms;
    const uint64_t difference = claimed < time ? time - claimed : claimed - time;

    if (!wanted(report, item) || claimed == 0 || difference <= report->threshold_ms)
        return TALLY_OK;
    const struct times_row row = {.event = event_row_of(report, item),
                                  .difference_ms = difference,
                                  .claimed = claimed < time ? CLAIMED_BEFORE : CLAIMED_AFTER};

    return report_add(report, &row);
}
const struct report_kind report_times = {.command = "report times",
                                         .omits = "events that claim no time",
                                         .layout = &times_layout,
                                         .needs = interval_needs,
                                         .record = times};
