/* Builds the response to the request `validity`.
 *
 * Each item comes from one consistent state, but a page is no snapshot. A page ends after a
 * number of records, allowed or not, or once it has used a certain amount of memory, which
 * bounds both its time and its size. */
#include "ledger/views/validity.h"

#include "base/count.h"
#include "base/fail.h"
#include "base/scoped.h"
#include "formats/event/feature.h"
#include "formats/event/outcome.h"
#include "governance/eligibility/inquiry.h"
#include "governance/rules/artifacts/input_evidence.h"
#include "governance/state/content.h"
#include "ledger/answers/check.h"
#include "ledger/storage/entries.h"
#include "ledger/views/deadlines.h"
#include "ledger/views/delegations.h"
#include "ledger/views/recipes.h"

enum { PAGE_RECORDS = 256, PAGE_MEMORY = LIMIT_RESPONSE_SIZE / 2 };

struct reading {
    struct records records;
    struct approval_check checker; /* it keeps the decoded policy between records */
    uint64_t now_ms;
    struct validity *items; /* of the page */
    size_t items_count;
    struct validity *item; /* the last of them */
    bool is_undone;        /* the current record no longer counts */
};

/* Is a record of this type listed only if it no longer counts? */
static bool can_be_undone(uint32_t type)
{
    return type == EVENT_VERSION_QUARANTINED || type == EVENT_DATASET_QUARANTINED ||
           type == EVENT_VERSION_RELEASED || type == EVENT_DATASET_RELEASED ||
           type == EVENT_VERSION_REVOKED || type == EVENT_BASE_MODEL_STATUS ||
           type == EVENT_ATTESTATION_ATTACHED;
}

/* An ended stop keeps its finding, but a replaced one does not. */
static enum tally_err stop_is_replaced(const struct entries *entries, const char *subject,
                                       uint64_t index, bool *ret_replaced)
{
    struct registration registration;
    struct content content;
    bool is_spanned = false, is_kept = false;

    TRY(registration_get(entries, subject, &registration));
    if (registration.keys.count == 0) return TALLY_OK;
    TRY(content_get(entries, &registration.keys.items[0], &content));
    for (uint32_t i = 0; i < content.findings.count; i++) {
        const struct finding *finding = &content.findings.items[i];

        is_kept |= finding->index == index;
        is_spanned |= finding_since(finding) <= index && index < finding->index;
    }
    *ret_replaced = is_spanned && !is_kept;
    return TALLY_OK;
}

/* The results of a version follow other rules, so they are never listed. */
static enum tally_err attestation_is_undone(const struct inquiry *inquiry,
                                            const struct event *event, uint64_t index,
                                            bool *ret_undone)
{
    const enum event_subject_kind kind = event_subject_kind(event->subject, NULL);
    bool counts = true;

    if (kind != SUBJECT_BASE && kind != SUBJECT_DATASET) return TALLY_OK;
    const enum tally_err err =
        input_evidence_counts(inquiry->entries, &inquiry->compromises, event, index, &counts);

    *ret_undone = !counts;
    return err;
}

enum tally_err record_is_undone(const struct entries *entries, const struct event *event,
                                uint64_t index, uint64_t time_ms, bool *ret_undone)
{
    struct inquiry inquiry;
    const enum tally_err err = inquiry_open(entries, time_ms, &inquiry);

    *ret_undone = false;
    if (err != TALLY_OK) return err;
    if (event->type == EVENT_ATTESTATION_ATTACHED)
        return attestation_is_undone(&inquiry, event, index, ret_undone);
    if (event_is_replaceable(event))
        return stop_is_replaced(entries, event->subject, index, ret_undone);
    if (!event_releases(event)) return TALLY_OK;
    /* This is the test of inquiry_ended(). Below feature level 4, a release always counts. */
    if (!level_has(inquiry.governance.level, FEATURE_COMPROMISE_UNDOES_RELEASES))
        return TALLY_OK;
    return compromise_check_ending(entries, &inquiry.compromises, index, ret_undone);
}

static enum tally_err judge_undone(const struct entries *entries, const struct applied *applied,
                                   void *context)
{
    struct reading *reading = context;

    return record_is_undone(entries, &reading->records.event, reading->records.index,
                            applied->time_ms, &reading->is_undone);
}

static enum tally_err judge_recipe(struct reading *reading, const struct entries *entries,
                                   uint64_t now_ms)
{
    struct approval_check *checker = &reading->checker;
    struct recipe_view view;
    enum tally_err err = governance_get(entries, &checker->governance);

    checker->govern.time_ms = now_ms;
    if (err == TALLY_OK)
        err = in_force_find(entries, &checker->governance, now_ms, &checker->govern.policy);
    if (err == TALLY_OK) err = recipe_view(checker, entries, &reading->records.event, &view);
    if (err == TALLY_OK) reading->item->recipe = view.validity;
    return err;
}

static enum tally_err judge_record(const struct entries *entries, const struct applied *applied,
                                   void *context)
{
    struct reading *reading = context;
    const struct records *records = &reading->records;
    const struct event *event = &records->event;
    const uint64_t now_ms = max_u64(reading->now_ms, applied->time_ms);
    struct validity *item = reading->item;
    enum tally_err err =
        deadline_of_record(entries, event, records->index, now_ms, &item->deadline);

    if (err != TALLY_OK) return err;
    if (!deadline_is_listed(&item->deadline, now_ms)) item->deadline.kind = DEADLINE_NONE;
    if (event->type == EVENT_RECIPE_PROPOSED) return judge_recipe(reading, entries, now_ms);
    if (event->type != EVENT_DELEGATION_GRANTED) return TALLY_OK;
    err = delegation_view(entries, event->subject, records->index, now_ms, &item->delegation);
    return err == TALLY_OK
               ? delegation_view_history(entries, records, now_ms, &item->delegation)
               : err;
}

/* Starts an item for the current record. */
static enum tally_err add_item(struct reading *reading, struct arena *arena)
{
    const struct bytes leaf = arena_copy(arena, reading->records.leaf);

    if (leaf.data == NULL) return TALLY_E_NO_MEMORY;
    reading->item = &reading->items[reading->items_count++];
    reading->item->record = (struct tally_bytes){leaf.data, leaf.size};
    return TALLY_OK;
}

static enum tally_err add_judged(struct reading *reading, struct arena *arena)
{
    const struct records *records = &reading->records;
    const enum tally_err err = add_item(reading, arena);

    if (err != TALLY_OK) return err;
    return consistent_read(records->store, arena, judge_record, reading, records->diag);
}

static enum tally_err add_if_undone(struct reading *reading, struct arena *arena)
{
    const struct records *records = &reading->records;
    const enum tally_err err =
        consistent_read(records->store, arena, judge_undone, reading, records->diag);

    if (err != TALLY_OK || !reading->is_undone) return err;
    return add_item(reading, arena);
}

static enum tally_err fill_page(struct reading *reading, struct arena *arena,
                                struct validity_page *page)
{
    struct records *records = &reading->records;
    struct validity *items = arena_zalloc(arena, PAGE_RECORDS, sizeof *items);
    const size_t memory_max = arena_used(arena) + PAGE_MEMORY;
    enum tally_err err = items == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    *page = (struct validity_page){.items = items};
    reading->items = items;
    for (uint32_t seen = 0; err == TALLY_OK && records_next(records, &err); seen++) {
        if (seen == PAGE_RECORDS || arena_used(arena) > memory_max) {
            page->next = records->index;
            break;
        }
        if (!records->allowed) continue;
        if (can_be_undone(records->event.type))
            err = add_if_undone(reading, arena);
        else
            err = add_judged(reading, arena);
    }
    page->items_count = reading->items_count;
    return err;
}

enum tally_err ledger_validity(struct store *store, struct arena *arena,
                               const struct validity_query *query, uint64_t now_ms,
                               struct validity_page *ret_page, struct tally_diag *diag)
{
    const struct entries entries = entries_stored(store, arena, diag);
    struct reading reading = {.records = {query->subject == NULL ? "" : query->subject,
                                          query->type, query->from, store, .diag = diag},
                              .now_ms = now_ms};

    if (!deadline_is_set_by((enum event_type)query->type) && !can_be_undone(query->type))
        return fail(diag, TALLY_E_INVALID,
                    "events of type %u have no validity; ask for a type that sets a deadline, "
                    "or for a quarantine, a revocation, a release or an attestation",
                    (unsigned)query->type);
    enum tally_err err = arena_open(0, &reading.records.scratch);

    if (err == TALLY_OK && query->type == EVENT_RECIPE_PROPOSED)
        err = approval_check_open(&entries, 0, now_ms, NULL, &reading.checker);
    if (err == TALLY_OK) err = fill_page(&reading, arena, ret_page);
    approval_check_close(&reading.checker);
    arena_close(reading.records.scratch);
    return err;
}
