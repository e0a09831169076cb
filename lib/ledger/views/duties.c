/* Lists outstanding duties: emergencies that have not been reviewed, and erasures that are
 * due. */
#include "ledger/views/duties.h"

#include <tally/client.h>

#include "crypto/hash.h"
#include "governance/authority/person.h"
#include "governance/state/duty.h"
#include "governance/state/governance.h"
#include "governance/state/recipe.h"
#include "ledger/read/read.h"

/* ---- recipes --------------------------------------------------------------------------- */

enum {
    DUTIES_MAX = 256, /* of all kinds, in one answer */
    PART = 256,       /* list entries read at a time */
};

struct waiting {
    const struct approval_check *checker;
    struct entries entries; /* with an arena that is reset for each recipe */
    uint64_t roles;         /* that the policy's recipe clauses name */
    uint32_t needed;        /* the largest count of those clauses */
    struct tally_duty *items;
    size_t count;
};

static void read_clauses(const struct policy *policy, struct waiting *waiting)
{
    for (uint32_t i = 0; i < policy->rules_count; i++)
        for (uint32_t k = 0; k < policy->rules[i].clauses_count; k++) {
            const struct policy_clause *clause = &policy->rules[i].clauses[k];

            if (clause->type != POLICY_CLAUSE_RECIPE) continue;
            waiting->roles |= clause->recipe.roles;
            if (clause->recipe.count > waiting->needed) waiting->needed = clause->recipe.count;
        }
}

static enum tally_err is_waiting(const struct waiting *waiting, const struct event *proposal,
                                 bool *ret_waiting)
{
    const struct approval_check *checker = waiting->checker;
    const struct bytes person = text_bytes(checker->person);
    const char *path = proposal->subject;
    struct subject_state state;
    struct recipe_entry entry;
    struct principal service;
    bool found;
    enum tally_err err =
        subject_state_find(&waiting->entries, path, strlen(path), &found, &state);

    *ret_waiting = false;
    if (err == TALLY_OK) err = recipe_entry_get(&waiting->entries, path, &entry);
    if (err == TALLY_OK)
        err = principal_get(&waiting->entries, proposal->recipe.service, &found, &service);
    if (err != TALLY_OK || state.ended || !bytes_equal(entry.proposal, proposal->bytes) ||
        checker->govern.time_ms >= proposal->recipe.expires_ms ||
        entry.approvals_count >= waiting->needed)
        return err;
    for (uint32_t i = 0; i < entry.approvals_count; i++)
        if (bytes_equal(entry.approvals[i].by, person)) return TALLY_OK;
    *ret_waiting = checker->person == NULL ||
                   (!bytes_equal(service.responsible, person) &&
                    (roles_over(&checker->govern.policy.policy, &checker->principal, path,
                                checker->govern.time_ms) &
                     waiting->roles) != 0);
    return TALLY_OK;
}

enum tally_err ledger_recipe_waits(const struct approval_check *checker,
                                   const struct event *proposal, bool *ret_waiting)
{
    struct waiting waiting = {.checker = checker, .entries = checker->govern.entries};

    if (checker->govern.policy.version > 0)
        read_clauses(&checker->govern.policy.policy, &waiting);
    return is_waiting(&waiting, proposal, ret_waiting);
}

static enum tally_err add_recipe(struct waiting *waiting, struct store *store, uint64_t index)
{
    struct arena *arena = waiting->checker->govern.entries.arena;
    struct tally_duty *duty = &waiting->items[waiting->count];
    struct event event;
    bool waits = false;
    enum tally_err err =
        ledger_read_event(store, index, waiting->entries.arena, &event, waiting->entries.diag);

    if (err == TALLY_OK && event.type == EVENT_RECIPE_PROPOSED)
        err = is_waiting(waiting, &event, &waits);
    if (err != TALLY_OK || !waits) return err;
    duty->type = event.type;
    duty->subject = (const char *)arena_copy(arena, text_bytes(event.subject)).data;
    duty->by = (const char *)arena_copy(arena, text_bytes(event.actor)).data;
    duty->due_ms = event.recipe.expires_ms;
    waiting->count++;
    return duty->subject == NULL || duty->by == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

enum tally_err ledger_recipe_duties(struct store *store, const struct approval_check *checker,
                                    struct tally_approvals_result *result)
{
    struct waiting waiting = {.checker = checker, .entries = checker->govern.entries};
    uint64_t indexes[PART], from = 0;
    uint32_t count = PART;

    if (checker->govern.policy.version > 0)
        read_clauses(&checker->govern.policy.policy, &waiting);
    if (waiting.needed == 0) return TALLY_OK;
    waiting.items =
        arena_zalloc(checker->govern.entries.arena, DUTIES_MAX, sizeof *waiting.items);
    if (waiting.items == NULL) return TALLY_E_NO_MEMORY;
    for (; waiting.count < result->duties_count; waiting.count++)
        waiting.items[waiting.count] = result->duties[waiting.count];
    enum tally_err err = arena_open(0, &waiting.entries.arena);
    if (err != TALLY_OK) return err;
    while (err == TALLY_OK && count == PART && waiting.count < DUTIES_MAX) {
        err = ledger_read_list(store, "", EVENT_RECIPE_PROPOSED, from, UINT64_MAX, PART,
                               indexes, &count, &from, waiting.entries.diag);
        for (uint32_t i = 0; i < count && err == TALLY_OK && waiting.count < DUTIES_MAX; i++)
            err = add_recipe(&waiting, store, indexes[i]);
    }
    result->duties = waiting.items;
    result->duties_count = waiting.count;
    arena_close(waiting.entries.arena);
    return err;
}

/* ---- duties ---------------------------------------------------------------------------- */

struct duties {
    struct store *store;
    const struct entries *entries;
    struct arena *scratch; /* of one leaf */
    struct tally_duty *items;
    size_t count;
};

static enum tally_err add(struct duties *duties, const struct event *event, uint64_t due_ms)
{
    struct arena *arena = duties->entries->arena;
    struct tally_duty *duty = &duties->items[duties->count];

    duty->type = event->type;
    duty->subject = (const char *)arena_copy(arena, text_bytes(event->subject)).data;
    duty->by = (const char *)arena_copy(arena, text_bytes(event->actor)).data;
    duty->due_ms = due_ms;
    if (duty->subject == NULL || duty->by == NULL) return TALLY_E_NO_MEMORY;
    duties->count++;
    return TALLY_OK;
}

/* ---- emergencies, which their openers may not review ---- */

static bool has_part(const struct parties *parties, const char *person)
{
    for (uint32_t i = 0; i < parties->count; i++)
        if (bytes_equal(parties->items[i], text_bytes(person))) return true;
    return false;
}

static enum tally_err add_emergencies(struct duties *duties, const char *person)
{
    struct governance governance;
    uint64_t indexes[PART], from = 0;
    uint32_t count = PART;
    enum tally_err err = governance_get(duties->entries, &governance);

    while (err == TALLY_OK && governance.unreviewed > 0 && count == PART) {
        err = ledger_read_list(duties->store, "", EVENT_BREAKGLASS_OPENED, from, UINT64_MAX,
                               PART, indexes, &count, &from, duties->entries->diag);
        for (uint32_t i = 0; i < count && err == TALLY_OK && duties->count < DUTIES_MAX; i++) {
            struct emergency emergency = {.reviewed = false};
            struct event event;
            bool found = false;

            err = ledger_read_event(duties->store, indexes[i], duties->scratch, &event,
                                    duties->entries->diag);
            if (err == TALLY_OK)
                err = emergency_get(duties->entries, &event.hash, &found, &emergency);
            if (err != TALLY_OK || !found || emergency.reviewed) continue;
            governance.unreviewed--;
            if (!has_part(&emergency.by, person))
                err = add(duties, &event, emergency.review_due_ms);
        }
    }
    return err;
}

/* ---- erasures, which are listed for everyone ---- */

/* Check whether any commitment of `target` that the erasure names is not erased yet. */
static enum tally_err is_left(const struct duties *duties, const struct tally_hash *target,
                              const struct event_erasure *erasure, bool *ret_left)
{
    struct commitment *items = NULL;
    uint32_t count = 0;
    const enum tally_err err = commitments_get(duties->entries, target, &items, &count);

    *ret_left = false;
    for (uint32_t i = 0; err == TALLY_OK && i < count && !*ret_left; i++)
        for (uint32_t k = 0; k < erasure->commitments_count; k++)
            if (!items[i].erased && hash_equal(&items[i].hash, &erasure->commitments[k]))
                *ret_left = true;
    return err;
}

/* A denied request has no target. An event that is in the log twice counts once. */
static enum tally_err add_erasure(struct duties *duties, uint64_t index)
{
    struct tally_diag *diag = duties->entries->diag;
    struct tally_hash target;
    struct event event;
    uint64_t counted = 0;
    bool left = false;
    enum tally_err err = ledger_read_event(duties->store, index, duties->scratch, &event, diag);

    if (err == TALLY_OK) err = erasure_get(duties->entries, &event.hash, &target);
    if (err != TALLY_OK || hash_is_zero(&target)) return err;
    err = is_left(duties, &target, &event.erasure, &left);
    if (err != TALLY_OK || !left) return err;
    err = ledger_read_event_index(duties->store, &event.hash, &counted, diag);
    return err == TALLY_OK && counted == index ? add(duties, &event, event.erasure.due_ms)
                                               : err;
}

static enum tally_err add_erasures(struct duties *duties)
{
    uint64_t indexes[PART], from = 0;
    uint32_t count = PART;
    enum tally_err err = TALLY_OK;

    while (err == TALLY_OK && count == PART && duties->count < DUTIES_MAX) {
        err = ledger_read_list(duties->store, "", EVENT_ERASURE_REQUESTED, from, UINT64_MAX,
                               PART, indexes, &count, &from, duties->entries->diag);
        for (uint32_t i = 0; i < count && err == TALLY_OK && duties->count < DUTIES_MAX; i++)
            err = add_erasure(duties, indexes[i]);
    }
    return err;
}

enum tally_err ledger_duties(struct store *store, const struct entries *entries,
                             const char *person, struct tally_approvals_result *result)
{
    struct duties duties = {.store = store, .entries = entries};
    enum tally_err err = arena_open(0, &duties.scratch);

    if (err != TALLY_OK) return err;
    duties.items = arena_alloc(entries->arena, DUTIES_MAX * sizeof *duties.items);
    err = duties.items == NULL ? TALLY_E_NO_MEMORY : add_emergencies(&duties, person);
    if (err == TALLY_OK) err = add_erasures(&duties);
    result->duties = duties.items;
    result->duties_count = duties.count;
    arena_close(duties.scratch);
    return err;
}
