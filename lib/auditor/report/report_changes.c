/* The report `changes`: every allowed event in an interval. */
#include <string.h>

#include "auditor/report/approvals/register.h"
#include "auditor/report/needs.h"
#include "auditor/report/report.h"
#include "auditor/report/rows/row_table.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/event_values.h"

/* The table completes its rows by these, which come from the whole log. */
struct changes {
    text_set emergencies;         /* the hashes of the events that opened them */
    MAP_OF(uint64_t) compromised; /* by key id, the first record for which it was compromised */
    text_set overrides;           /* the hashes of their events */
    MAP_OF(const char *) deployed; /* versions, by deployment_key() */
    uint32_t level;                /* the ledger's feature level */
};

/* With the name "", the key stands for the newest deployment of the artifact there. */
static const char *deployment_key(struct region *region, const char *endpoint, const char *name,
                                  const struct tally_hash *root)
{
    return region_printf(region, "%s %s %s", endpoint, name, OUT_HEX(root->bytes));
}

/* A scope has already selected every record whose row it keeps. */
static void changes_needs(struct report *report, struct needs *needs)
{
    static const enum event_type marking[] = {EVENT_BREAKGLASS_OPENED,  EVENT_KEY_REVOKED,
                                              EVENT_DEPLOYMENT_STARTED, EVENT_LEDGER_GENESIS,
                                              EVENT_LEDGER_UPGRADED,    0};

    if (!report_has_scope(report)) needs_range(needs, needs->from, needs->to);
    needs_types(needs, marking, needs->size);
}

static void learn_deployment(struct report *report, const struct event *event)
{
    struct changes *changes = report->state;
    const char *const names[] = {event->deployment.deployment, ""};
    const char *version = region_strdup(report->region, event->deployment.version);

    for (size_t i = 0; i < COUNT(names); i++)
        *REGION_MAP_PUT(report->region, &changes->deployed,
                        deployment_key(report->of_row, event->subject, names[i],
                                       &event->deployment.manifest_root)) = version;
}

static void learn_marks(struct report *report, const struct event *event)
{
    struct changes *changes = report->state;

    if (event->type == EVENT_LEDGER_GENESIS) changes->level = event->genesis.feature_level;
    if (event->type == EVENT_LEDGER_UPGRADED) changes->level = event->upgraded.level;
    if (event->type == EVENT_DEPLOYMENT_STARTED) learn_deployment(report, event);
    if (register_is_override(event, changes->level))
        (void)text_set_add(report->region, &changes->overrides, OUT_HEX(event->hash.bytes));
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

/* Returns the version that was deployed with this root, or else the root. */
static const char *artifact_text(const struct changes *changes, const struct row *row,
                                 const struct event *event, const struct tally_hash *root)
{
    const char *name = event->deployment.deployment;
    const char *const names[] = {name == nullptr ? "" : name, ""};

    for (size_t i = 0; i < COUNT(names); i++) {
        const char *const *version = MAP_GET(
            &changes->deployed, deployment_key(row->region, event->subject, names[i], root));

        if (version != nullptr) return row_short_subject(row, *version);
    }
    return hash_is_zero(root) ? "all artifacts" : row_short_root(row, root);
}

/* Returns what an event concerns besides its subject, or NULL. */
static const char *object_text(const struct changes *changes, const struct row *row,
                               const struct event *event)
{
    if (event->type == EVENT_ROLE_GRANTED || event->type == EVENT_ROLE_REVOKED)
        return text_or_null(event->role.scope) == nullptr
                   ? event->role.role
                   : region_printf(row->region, "%s of %s", event->role.role,
                                   event->role.scope);
    if (!text_begins(event_type_name(event->type), "deployment."))
        return text_or_null(event->environment);
    const struct event_deployment *deployment = &event->deployment;
    const char *artifact = artifact_text(changes, row, event, &deployment->manifest_root);

    if (event->type == EVENT_DEPLOYMENT_ROLLED_BACK)
        return region_printf(row->region, "from %s to %s", artifact,
                             artifact_text(changes, row, event, &deployment->to_root));
    return event->type == EVENT_DEPLOYMENT_OBSERVED && deployment->stopped
               ? region_printf(row->region, "%s stopped", artifact)
               : artifact;
}

/* Returns the fields without which the type and the subject would say little. */
static const char *detail_cell(const struct changes *changes, const struct row *row,
                               const struct event *event)
{
    enum { VALUES_MAX = 32 };
    static const char plain[] = "status result verdict outcome finding resolution";
    static const char labelled[] = "cause severity field licence alias";
    const char *cell = object_text(changes, row, event);
    struct event_value values[VALUES_MAX];
    uint32_t count = 0;

    if (event_values(event->bytes, region_arena(row->region), values, VALUES_MAX, &count) !=
        TALLY_OK)
        return cell;
    for (uint32_t i = 0; i < count; i++) {
        const char *name = values[i].name, *text = values[i].text;

        if (text_or_null(text) == nullptr) continue;
        if (text_word_in(plain, name, strlen(name)))
            cell = row_list_add(row, cell, text);
        else if (text_word_in(labelled, name, strlen(name)))
            cell = row_list_add(row, cell, region_printf(row->region, "%s %s", name, text));
    }
    if (event->type != EVENT_ALIAS_SET) return cell;
    return row_list_add(row, cell, row_short_subject(row, event->alias.version));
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
    if (MAP_GET(&changes->overrides, OUT_HEX(event->hash.bytes)) != nullptr)
        cell = row_list_add(row, cell, "override");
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
    cells[3] = people_rename(&row->people, row_short_subject(row, item->subject), row->region);
    cells[4] = signers_cell(report, row, item);
    cells[5] = detail_cell(report->state, row, &item->record->event);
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
