#include "ledger/answers/recipes.h"

#include "governance/authority/person.h"
#include "governance/state/recipe.h"
#include "ledger/read/read.h"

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
