/* Remarks on the consents that an event ends: delegations, and the approvals of recipes.
 *
 * The views judge each of them without and with the event, on one consistent state. The search
 * shares the time limit of the other remarks, and leaves them most of the list. It returns no
 * error, so it cannot fail a dry run; a remark says if it is incomplete. */
#include "governance/state/delegation.h"
#include "governance/state/recipe.h"
#include "ledger/answers/check.h"
#include "ledger/remarks/remarks.h"
#include "ledger/views/delegations.h"
#include "ledger/views/recipes.h"

enum { CONSENTS_LISTED = 40 }; /* the search ends when there are this many remarks */

struct search {
    struct remarks *remarks;
    const struct overlay *overlay;
    uint64_t time_ms; /* when the event takes effect */
    const char *when; /* the same in words */
    bool incomplete;
    /* The entry that is being examined. */
    struct arena *arena;
    struct bytes key;
    uint32_t earlier_remarks;
    struct entries before, after;
};

/* ---- delegations ---- */

static bool is_lost(const struct delegation_validity *validity)
{
    return validity->lapsed || delegation_has_ended(validity->status);
}

static void tell_delegation(const struct search *search, const char *service, uint64_t index,
                            const struct delegation_validity *after)
{
    const bool by_giver = delegation_lacks_giver(after->status);
    const char *why = "it depends on a compromised key", *outlook = "";

    if (by_giver)
        why = delegation_lapse_text(after->status);
    else if (after->status == DELEGATION_SERVICE_SUSPENDED)
        why = "the service counts as suspended";
    else if (after->status == DELEGATION_REVOKED) /* it has left the state */
        why = "its giver is no longer responsible for the service";
    if (after->lapsed && after->status == DELEGATION_GIVER_SUSPENDED)
        outlook = "; a reinstatement does not restore it";
    remarks_add(search->remarks, "%s, the delegation of record %llu to %s %s, because %s%s%s",
                search->when, (unsigned long long)index, service,
                is_lost(after) ? "no longer counts" : "is interrupted",
                by_giver ? "its giver " : "", why, outlook);
}

static enum tally_err compare_delegations(const struct search *search, const char *service)
{
    struct delegations stored;
    enum tally_err err = delegations_get(&search->before, service, &stored);

    for (uint32_t i = 0; err == TALLY_OK && i < stored.count; i++) {
        const uint64_t index = stored.items[i].index;
        struct delegation_validity before, after;

        err = delegation_view(&search->before, service, index, search->time_ms, &before);
        if (err != TALLY_OK || is_lost(&before)) continue;
        err = delegation_view(&search->after, service, index, search->time_ms, &after);
        if (err == TALLY_OK && after.status != DELEGATION_ACTIVE &&
            (before.status == DELEGATION_ACTIVE || is_lost(&after)))
            tell_delegation(search, service, index, &after);
    }
    return err;
}

/* ---- recipes ---- */

static enum tally_err judge_recipe(const struct search *search, const struct entries *entries,
                                   const struct event *proposal, struct recipe_view *ret_view)
{
    struct approval_check checker;
    enum tally_err err = approval_check_open(entries, search->remarks->govern->index + 1,
                                             search->time_ms, NULL, &checker);

    if (err == TALLY_OK) err = recipe_view(&checker, entries, proposal, ret_view);
    approval_check_close(&checker);
    return err;
}

/* The event is not about the recipe, so both views list the same approvals. */
static void tell_recipe(const struct search *search, const struct event *proposal,
                        const struct recipe_validity *before,
                        const struct recipe_validity *after)
{
    const bool suspends = search->remarks->event->type == EVENT_PRINCIPAL_SUSPENDED;

    if (before->missing == 0 && (!after->accepted || after->missing > 0))
        remarks_add(search->remarks, "%s, %s is no longer approved for %s, because %s",
                    search->when, proposal->subject, proposal->environment,
                    after->accepted ? "too few of its approvals count"
                                    : "no rule of the policy accepts it");
    for (size_t i = 0; after->accepted && i < after->approvals_count; i++)
        if (before->approvals[i].lost[0] == '\0' && after->approvals[i].lost[0] != '\0')
            remarks_add(search->remarks,
                        "%s, the approval of %s by %s no longer counts, because %s%s",
                        search->when, proposal->subject, after->approvals[i].by,
                        after->approvals[i].lost,
                        suspends ? "; a reinstatement does not restore it" : "");
}

static enum tally_err compare_recipe(const struct search *search, const char *path)
{
    struct recipe_entry entry;
    struct event proposal;
    struct recipe_view before, after;
    enum tally_err err = recipe_entry_get(&search->before, path, &entry);

    if (err != TALLY_OK || entry.approvals_count == 0) return err;
    err = event_decode(entry.proposal, search->arena, &proposal, search->before.diag);
    if (err == TALLY_OK) err = judge_recipe(search, &search->before, &proposal, &before);
    if (err != TALLY_OK || !before.validity.accepted) return err;
    err = judge_recipe(search, &search->after, &proposal, &after);
    /* A flush between the two views can add an approval. The read is then repeated. */
    if (err == TALLY_OK && before.validity.approvals_count == after.validity.approvals_count)
        tell_recipe(search, &proposal, &before.validity, &after.validity);
    return err;
}

/* ---- the scan ---- */

static enum tally_err compare_entry(const struct entries *stored, const struct applied *applied,
                                    void *context)
{
    struct search *search = context;
    struct overlay_view *views = arena_zalloc(search->arena, 2, sizeof *views);
    const char *key = (const char *)arena_copy(search->arena, search->key).data;

    (void)applied;
    search->remarks->count = search->earlier_remarks; /* the read may be a repetition */
    if (views == NULL || key == NULL) return TALLY_E_NO_MEMORY;
    views[0].overlay = views[1].overlay = search->overlay;
    views[0].stored = views[1].stored = stored;
    views[1].after = true;
    search->before = overlay_entries(&views[0]);
    search->after = overlay_entries(&views[1]);
    return key[0] == 'D' ? compare_delegations(search, key + 1)
                         : compare_recipe(search, key + 1);
}

static bool visit_entry(void *context, struct bytes key, struct bytes value)
{
    struct search *search = context;
    struct remarks *remarks = search->remarks;
    const struct ledger_effects_options *options = &remarks->options;

    (void)value;
    search->key = key;
    search->earlier_remarks = remarks->count;
    arena_reset(search->arena);
    search->incomplete = remarks->count >= CONSENTS_LISTED ||
                         (options->expired != NULL && options->expired(options->context)) ||
                         consistent_read(remarks->store, search->arena, compare_entry, search,
                                         remarks->before.diag) != TALLY_OK;
    if (search->incomplete) remarks->count = search->earlier_remarks;
    return !search->incomplete;
}

/* The views read nothing about the subjects of the frequent events. What an event does to its
 * own recipe or delegation is no news. */
static bool may_end_consents(const struct event *event)
{
    const enum event_subject_kind kind = event_subject_kind(event->subject, NULL);

    return kind != SUBJECT_VERSION && kind != SUBJECT_RUN && kind != SUBJECT_ENDPOINT &&
           kind != SUBJECT_DATASET && kind != SUBJECT_RECIPE &&
           event->type != EVENT_DELEGATION_REVOKED;
}

void remarks_of_consents(struct remarks *remarks, const struct overlay *overlay)
{
    const bool later = overlay->later_ms != 0;
    struct search search = {.remarks = remarks,
                            .overlay = overlay,
                            .time_ms = later ? overlay->later_ms : overlay->time_ms,
                            .when =
                                later ? "when the policy takes effect" : "after this event"};

    if (!may_end_consents(remarks->event)) return;
    enum tally_err err = arena_open(0, &search.arena);

    if (err == TALLY_OK)
        err = remarks_scan(remarks, 'R', text_bytes("recipe/"), visit_entry, &search);
    if (err == TALLY_OK && !search.incomplete)
        err = remarks_scan(remarks, 'D', text_bytes("principal/"), visit_entry, &search);
    arena_close(search.arena);
    if (err != TALLY_OK || search.incomplete)
        remarks_add(remarks,
                    "the node did not examine every recipe and delegation; afterwards, "
                    "check 'tally recipe list' and 'tally delegation list'");
}
