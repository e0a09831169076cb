/* The report `approvals`: it prints the rows of the register (register.h). */
#include "auditor/report/approvals/register.h"
#include "auditor/report/rows/row_table.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"

struct approvals {
    struct approval_register *collector; /* NULL until it is needed */
};

static struct approval_register *collector_of(struct report *report)
{
    struct approvals *approvals = report->state;

    if (approvals->collector == NULL) approvals->collector = register_open(report);
    return approvals->collector;
}

static void approvals_needs(struct report *report, struct needs *needs)
{
    register_needs(collector_of(report), needs);
}

static enum tally_err approvals_record(struct report *report, const struct replay_item *item)
{
    return register_record(collector_of(report), item);
}

static enum tally_err approvals_state(struct report *report)
{
    return register_state(collector_of(report));
}

static enum tally_err add_row(void *report, const struct register_row *row)
{
    return report_add(report, row);
}

static enum tally_err approvals_end(struct report *report)
{
    return register_each_row(collector_of(report), add_row, report);
}

static void approvals_close(struct report *report)
{
    const struct approvals *approvals = report->state;

    if (approvals != NULL) register_close(approvals->collector);
}

/* ---- the table ---- */

static const char *people_cell(const struct row *row, const struct row_texts *people)
{
    const char *cell = nullptr;

    for (size_t i = 0; i < people->count; i++)
        cell = row_list_add(row, cell, row_short_person(row, people->items[i]));
    return cell;
}

/* A row that is no approval has those who acted instead. */
static const char *approvers_cell(const struct row *row, const struct register_row *item)
{
    if (!register_is_approval(item)) return people_cell(row, &item->by);
    const char *approvers = people_cell(row, &item->approvers);

    return text_or_null(item->recipe) == nullptr ? approvers
                                                 : row_list_add(row, approvers, item->recipe);
}

static const char *end_cell(const struct row *row, const struct register_row *item)
{
    enum { DATE_LENGTH = sizeof "2026-03-01" - 1 };
    const bool has_ended = text_or_null(item->ended) != nullptr;
    const uint64_t time_ms = has_ended ? item->ended_ms : item->expires_ms;

    if (time_ms == 0) return item->ended;
    return region_printf(row->region, "%s %.*s", has_ended ? item->ended : "expires",
                         (int)DATE_LENGTH, OUT_TIME_MS(time_ms));
}

static const char *exceptions_cell(const struct row *row, const struct register_row *item)
{
    const char *cell = nullptr;

    if (item->separation == SEPARATION_NO) cell = "no separation of duties";
    if (item->separation == SEPARATION_NOT_KNOWN) cell = "separation not known";
    for (size_t i = 0; i < item->exceptions.count; i++)
        cell = row_list_add(row, cell, item->exceptions.items[i]);
    return cell;
}

static const char *subject_cell(const struct approval_register *collector,
                                const struct row *row, const struct register_row *item)
{
    if (item->kind == REGISTER_OVERRIDE)
        return row_short_subject(row, register_overridden(collector, item->index.value));
    const char *artifact = text_or_null(item->version) == nullptr
                               ? row_short_root(row, &item->manifest_root)
                               : row_short_subject(row, item->version);

    if (register_is_approval(item) || item->served_at.count == 0) return artifact;
    return region_printf(row->region, "%s at %s", artifact, item->served_at.items[0]);
}

/* A time of service has no record of its own, so it gets the one that began the service. */
static const char *record_cell(const struct approval_register *collector, const struct row *row,
                               const struct register_row *item)
{
    const struct timeline *timeline = register_timeline(collector);
    uint64_t index = item->index.value;

    for (size_t i = 0; item->kind == REGISTER_SERVICE && i < timeline->count; i++) {
        const struct timeline_period *period = &timeline->periods[i];

        if (period->from.time_ms <= item->time_ms &&
            hash_equal(&period->root, &item->manifest_root) &&
            text_among(period->place, item->served_at.items, item->served_at.count))
            index = max_u64(index, period->from.index);
    }
    return index == 0 ? nullptr : region_printf(row->region, "%llu", (unsigned long long)index);
}

static void fill(const struct report *report, const struct row *row,
                 const char *cells[ROW_CELLS_MAX])
{
    const struct register_row *item = row->members;
    const struct approvals *approvals = report->state;

    cells[0] = row_minute(row, item->time_ms);
    cells[1] = register_kind_words[item->kind];
    cells[2] = subject_cell(approvals->collector, row, item);
    cells[3] = item->environment;
    cells[4] = people_cell(row, &item->authors);
    cells[5] = approvers_cell(row, item);
    cells[6] = end_cell(row, item);
    cells[7] = record_cell(approvals->collector, row, item);
    cells[8] = exceptions_cell(row, item);
}

static const struct row_table_form table_form = {{"TIME", "KIND", "SUBJECT", "ENVIRONMENT",
                                                  "AUTHORS", "DECIDED BY", "END", "RECORD",
                                                  "EXCEPTIONS"},
                                                 fill};

const struct report_kind report_approvals = {
    .command = "report approvals",
    .layout = &register_layout,
    .table_form = &table_form,
    .omits =
        "service that was neither recorded nor observed, and emergencies without an action",
    .uncut = true,
    .applies_scopes = true,
    .state_size = sizeof(struct approvals),
    .needs = approvals_needs,
    .record = approvals_record,
    .state = approvals_state,
    .state_of_start = true,
    .end = approvals_end,
    .close = approvals_close,
};
