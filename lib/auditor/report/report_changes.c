/* The report `changes`: every allowed event in an interval. */
#include "auditor/report/needs.h"
#include "auditor/report/report.h"
#include "auditor/report/rows/row_table.h"
#include "base/text/out_values.h"
#include "base/text/text.h"

/* The table marks its rows by these, which come from the whole log. */
struct changes {
    text_set emergencies;         /* the hashes of the events that opened them */
    MAP_OF(uint64_t) compromised; /* by key id, the first record for which it was compromised */
};

/* A scope has already selected every record whose row it keeps. */
static void changes_needs(struct report *report, struct needs *needs)
{
    static const enum event_type marking[] = {EVENT_BREAKGLASS_OPENED, EVENT_KEY_REVOKED, 0};

    if (!report_has_scope(report)) needs_range(needs, needs->from, needs->to);
    needs_types(needs, marking, needs->size);
}

static void learn_marks(struct report *report, const struct event *event)
{
    struct changes *changes = report->state;

    if (event->type == EVENT_BREAKGLASS_OPENED)
        (void)text_set_add(report->region, &changes->emergencies, OUT_HEX(event->hash.bytes));
    if (event->type != EVENT_KEY_REVOKED || !event->key_revoked.compromised) return;
    const uint64_t declared = max_u64(event->key_revoked.compromised_since, 1);
    uint64_t *since = REGION_MAP_PUT(report->region, &changes->compromised,
                                     OUT_HEX(event->key_revoked.key_id.bytes));

    if (*since == 0 || declared < *since) *since = declared;
}

static enum tally_err changes_record(struct report *report, const struct replay_item *item)
{
    if (!report_allowed(item)) return TALLY_OK;
    learn_marks(report, &item->event);
    if (!report_inside(report, item->record.time_ms)) return TALLY_OK;
    return report_add(report, &(struct plain_row){event_row_of(report, item)});
}

/* ---- the table ---- */

static const char *signers_cell(const struct report *report, const struct row *row,
                                const struct event_row *item)
{
    const struct record *record = &item->record->record;
    const char *cell = row_short_person(row, item->actor);

    if (text_or_null(item->on_behalf_of) != nullptr)
        cell = region_printf(row->region, "%s for %s", cell,
                             row_short_person(row, item->on_behalf_of));
    for (uint32_t i = 0; i < record->event.signers_count; i++) {
        const char *owner = report_key_owner(report, &record->event.signers[i].key_id);

        if (owner != nullptr && text_begins(owner, "principal/") &&
            !text_same(owner, item->actor))
            cell = row_list_add(row, cell, row_short_person(row, owner));
    }
    return cell;
}

/* Returns the one field without which the type and the subject would say little. */
static const char *detail_cell(const struct row *row, const struct event *event)
{
    if (event->type != EVENT_ROLE_GRANTED && event->type != EVENT_ROLE_REVOKED)
        return event->environment;
    if (text_or_null(event->role.scope) == nullptr) return event->role.role;
    return region_printf(row->region, "%s of %s", event->role.role, event->role.scope);
}

static const char *exceptions_cell(const struct changes *changes, const struct row *row,
                                   const struct replay_item *item)
{
    const struct event *event = &item->event;
    const struct event_ref *cause = event_ref(event, REL_CAUSED_BY);
    const char *cell = nullptr;
    bool is_compromised = event->type == EVENT_KEY_REVOKED && event->key_revoked.compromised;

    if (event->type == EVENT_BREAKGLASS_OPENED ||
        (cause != nullptr &&
         MAP_GET(&changes->emergencies, OUT_HEX(cause->event_hash.bytes)) != nullptr))
        cell = "emergency";
    for (uint32_t i = 0; i < item->record.event.signers_count; i++) {
        const uint64_t *since =
            MAP_GET(&changes->compromised, OUT_HEX(item->record.event.signers[i].key_id.bytes));

        is_compromised |= since != nullptr && *since <= item->record.index;
    }
    return is_compromised ? row_list_add(row, cell, "compromised_key") : cell;
}

static void fill(const struct report *report, const struct row *row,
                 const char *cells[ROW_CELLS_MAX])
{
    const struct event_row *item = &((const struct plain_row *)row->members)->event;

    cells[0] = region_printf(row->region, "%llu", (unsigned long long)item->index);
    cells[1] = row_minute(row, item->time_ms);
    cells[2] = item->type;
    cells[3] = people_rename(&row->people, row_short_version(row, item->subject), row->region);
    cells[4] = signers_cell(report, row, item);
    cells[5] = detail_cell(row, &item->record->event);
    cells[6] = exceptions_cell(report->state, row, item->record);
}

static const struct row_table_form table_form = {
    {"RECORD", "TIME", "EVENT", "SUBJECT", "BY", "DETAIL", "EXCEPTIONS"}, fill};

const struct report_kind report_changes = {
    .command = "report changes",
    .layout = &plain_row_layout,
    .table_form = &table_form,
    .state_size = sizeof(struct changes),
    .needs = changes_needs,
    .record = changes_record,
};
