/* Decides one event by a policy (policy_decide.h).
 *
 * An event is allowed exactly if no matching FORBID holds, every matching REQUIRE holds, and
 * some matching PERMIT holds. The order of the rules does not matter, and an unknown fact
 * gives the stricter result.
 *
 * Approvals are decided together, because a person may fill only one seat among all REQUIREs
 * and the PERMIT. Seats are assigned by augmenting paths, so the assignment is maximal
 * whatever the order of the votes. Nothing here allocates or reads a clock. */
#include "governance/policy/policy_decide.h"

#include <string.h>

#include "base/assert.h"
#include "base/text/text.h"
#include "governance/policy/policy_clauses.h"

/* ---- approval seats -------------------------------------------------------------------- */

enum { NOBODY = UINT8_MAX };

/* A breadth-first search over persons for an augmenting path that ends at a free person. A
 * reached person p would take a seat of clause via[p]. That seat is empty if from[p] is NOBODY;
 * otherwise person from[p] vacates it. */
struct search {
    struct policy_seats *seats;
    uint64_t seen;
    uint64_t opened[POLICY_APPROVALS_MAX / 64]; /* clauses whose empty seats were offered */
    uint16_t via[POLICY_PERSONS_MAX];
    uint8_t from[POLICY_PERSONS_MAX];
    uint8_t queue[POLICY_PERSONS_MAX];
    uint32_t head, tail;
};

static const uint64_t *groups_of(const struct policy_seats *seats,
                                 enum policy_distinct distinct)
{
    if (distinct == POLICY_DISTINCT_ORG_UNIT) return seats->same_unit;
    return distinct == POLICY_DISTINCT_SITE ? seats->same_site : NULL;
}

static uint32_t lowest(uint64_t bits)
{
    return (uint32_t)__builtin_ctzll(bits);
}

void policy_seats_begin(struct policy_seats *seats, const struct policy_person *persons,
                        uint32_t count)
{
    ASSERT(count <= POLICY_PERSONS_MAX);
    seats->persons = persons;
    seats->persons_count = count;
    seats->clauses_count = 0;
    memset(seats->known, 0, sizeof seats->known);
    for (uint32_t i = 0; i < POLICY_PERSONS_MAX; i++) seats->holds[i] = POLICY_SEATS_FREE;
}

/* Find the persons who share a unit or site. This compares strings, so it is done only for the
 * persons who are eligible for the clause. */
static void know_groups(struct policy_seats *seats, const struct policy_seats_clause *clause)
{
    uint64_t left = clause->eligible & ~seats->known[clause->distinct];
    const bool by_unit = clause->distinct == POLICY_DISTINCT_ORG_UNIT;
    uint64_t *groups = by_unit ? seats->same_unit : seats->same_site;

    if (clause->distinct == POLICY_DISTINCT_PERSON) return;
    seats->known[clause->distinct] |= left;
    for (; left != 0; left &= left - 1) {
        const uint32_t person = lowest(left);
        const char *own = by_unit ? seats->persons[person].unit : seats->persons[person].site;

        groups[person] = 0;
        for (uint32_t i = 0; i < seats->persons_count; i++) {
            const char *other = by_unit ? seats->persons[i].unit : seats->persons[i].site;

            if (strcmp(own, other) == 0) groups[person] |= UINT64_C(1) << i;
        }
    }
}

static void reach(struct search *search, uint64_t persons, uint32_t via, uint32_t from)
{
    for (persons &= ~search->seen; persons != 0; persons &= persons - 1) {
        const uint32_t person = lowest(persons);

        search->seen |= UINT64_C(1) << person;
        search->via[person] = (uint16_t)via;
        search->from[person] = (uint8_t)from;
        search->queue[search->tail++] = (uint8_t)person;
    }
}

/* Offer a seat of a clause, either an empty one or the one that `from` vacates, to everyone who
 * may hold it together with the remaining holders. */
static void open_clause(struct search *search, uint32_t number, uint32_t from)
{
    const struct policy_seats *seats = search->seats;
    const struct policy_seats_clause *clause = &seats->clauses[number];
    const uint64_t *groups = groups_of(seats, clause->distinct);
    uint64_t taken = 0;

    if ((search->opened[number / 64] >> (number % 64) & 1) != 0) return;
    search->opened[number / 64] |= UINT64_C(1) << (number % 64);
    for (uint32_t i = 0; i < POLICY_PERSONS_MAX; i++)
        if (seats->holds[i] == number) taken |= groups == NULL ? UINT64_C(1) << i : groups[i];
    reach(search, clause->eligible & ~taken, number, from);
}

/* Continue the search with the moves that become possible if this person vacates a seat. */
static void leave(struct search *search, uint32_t person)
{
    const struct policy_seats *seats = search->seats;
    const uint32_t number = seats->holds[person];

    ASSERT(number < seats->clauses_count);
    const struct policy_seats_clause *clause = &seats->clauses[number];
    const uint64_t *groups = groups_of(seats, clause->distinct);

    if (groups != NULL)
        reach(search, clause->eligible & groups[person] & ~(UINT64_C(1) << person), number,
              person);
    open_clause(search, number, person);
}

/* Apply the augmenting path, from the free person back to the empty seat. */
static void move_up(struct search *search, uint32_t person)
{
    for (;;) {
        const uint32_t next = search->from[person];

        ASSERT((search->seats->clauses[search->via[person]].eligible >> person & 1) != 0);
        search->seats->holds[person] = search->via[person];
        if (next == NOBODY) return;
        person = next;
    }
}

/* Fill one more seat of clause `number`, if that is possible. */
static bool fill_seat(struct policy_seats *seats, uint32_t number)
{
    struct search search = {.seats = seats};

    open_clause(&search, number, NOBODY);
    while (search.head < search.tail) {
        const uint32_t person = search.queue[search.head++];

        if (seats->holds[person] == POLICY_SEATS_FREE) {
            move_up(&search, person);
            seats->clauses[number].filled++;
            return true;
        }
        leave(&search, person);
    }
    return false;
}

uint32_t policy_seats_add(struct policy_seats *seats, const struct policy_seats_clause *clause)
{
    const uint32_t number = seats->clauses_count++;

    ASSERT(number < POLICY_APPROVALS_MAX);
    know_groups(seats, clause);
    seats->clauses[number] = *clause;
    seats->clauses[number].filled = 0;
    seats->clauses[number].short_of = false;
    while (seats->clauses[number].filled < clause->count && fill_seat(seats, number)) continue;
    return seats->clauses[number].filled;
}

uint32_t policy_seats_short(struct policy_seats *seats)
{
    struct search search = {.seats = seats};
    uint32_t count = 0;

    for (uint32_t i = 0; i < seats->clauses_count; i++)
        if (seats->clauses[i].filled < seats->clauses[i].count) open_clause(&search, i, NOBODY);
    while (search.head < search.tail) {
        const uint32_t person = search.queue[search.head++];

        /* The flow is maximal, so the search cannot reach a free person. */
        ASSERT(seats->holds[person] != POLICY_SEATS_FREE);
        leave(&search, person);
    }
    for (uint32_t i = 0; i < seats->clauses_count; i++) {
        seats->clauses[i].short_of = (search.opened[i / 64] >> (i % 64) & 1) != 0;
        count += seats->clauses[i].short_of ? 1 : 0;
    }
    return count;
}

uint32_t policy_seats_alone(const struct policy_seats *seats,
                            const struct policy_seats_clause *clause)
{
    const uint64_t *groups = groups_of(seats, clause->distinct);
    uint64_t left = clause->eligible;
    uint32_t count = 0;

    while (left != 0 && count < clause->count) {
        const uint32_t person = lowest(left);

        left &= groups == NULL ? left - 1 : ~groups[person];
        count++;
    }
    return count;
}

/* ---- the view -------------------------------------------------------------------------- */

static bool persons_valid(const struct policy_view *view)
{
    for (uint32_t i = 0; i < view->persons_count; i++) {
        const struct policy_person *person = &view->persons[i];

        if (person->id == NULL || person->unit == NULL || person->site == NULL) return false;
        if (person->kind < POLICY_ACTOR_HUMAN || person->kind > POLICY_ACTOR_ROBOT)
            return false;
    }
    return true;
}

static bool results_valid(const struct policy_view *view, const struct policy_result *results,
                          uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if ((results[i].by >= view->persons_count && results[i].by != POLICY_NOBODY) ||
            results[i].suite == NULL)
            return false;
    return true;
}

static bool facts_valid(const struct policy_view *view)
{
    for (uint32_t i = 0; i < view->approvals_count; i++)
        if (view->approvals[i].person >= view->persons_count ||
            view->approvals[i].meaning < POLICY_MEANING_AUTHOR ||
            view->approvals[i].meaning > POLICY_MEANING_EXECUTE)
            return false;
    if (!results_valid(view, view->results, view->results_count) ||
        !results_valid(view, view->baselines, view->baselines_count))
        return false;
    for (uint32_t i = 0; i < view->fields_count; i++)
        for (uint32_t k = 0; k <= i; k++)
            if (view->fields[i].name == NULL ||
                (k < i && strcmp(view->fields[i].name, view->fields[k].name) == 0))
                return false;
    return true;
}

static bool enums_valid(const struct policy_view *view)
{
    if (view->event >= POLICY_EVENTS_COUNT) return false;
    if (view->tier > POLICY_TIER_HIGH) return false;
    if (view->kind > POLICY_KIND_QUANTISED) return false;
    if (view->data_class > POLICY_CLASS_PERSONAL) return false;
    return view->base <= POLICY_INPUT_REVOKED && view->data <= POLICY_INPUT_REVOKED;
}

static bool counts_valid(const struct policy_view *view)
{
    if (view->persons_count > POLICY_PERSONS_MAX) return false;
    if (view->approvals_count > POLICY_GIVEN_MAX) return false;
    if (view->recipe_approvals_count > 32) return false;
    if (view->results_count > POLICY_RESULTS_MAX) return false;
    return view->fields_count <= POLICY_FIELDS_MAX;
}

bool policy_view_valid(const struct policy_view *view)
{
    if (view->subject == NULL || view->environment == NULL) return false;
    if (!enums_valid(view) || !counts_valid(view)) return false;
    return view->actor < view->persons_count && persons_valid(view) && facts_valid(view);
}

/* ---- match ----------------------------------------------------------------------------- */

/* Does a rule that names a fact match? An unknown fact gives the stricter result. */
static bool fact_matches(const struct policy_rule *rule, const struct policy_view *view,
                         enum event_fact fact, bool matches)
{
    if ((view->unknown & fact) != 0) return rule->effect != POLICY_EFFECT_PERMIT;
    return matches;
}

static bool in_set(uint32_t set, uint32_t value)
{
    return value != 0 && (set >> value & 1) != 0;
}

static bool subject_matches(const struct policy_match *match, const char *subject)
{
    for (uint32_t i = 0; i < match->subjects_count; i++)
        if (text_is_below(subject, match->subjects[i])) return true;
    return match->subjects_count == 0;
}

static bool ancestor_matches(const struct policy_rule *rule, const struct policy_view *view)
{
    for (uint32_t i = 0; i < view->ancestors_count && rule->effect != POLICY_EFFECT_PERMIT; i++)
        if (subject_matches(&rule->match, view->ancestors[i])) return true;
    return false;
}

static bool kind_matches(const struct policy_rule *rule, const struct policy_view *view)
{
    if (in_set(rule->match.kinds, view->kind)) return true;
    return rule->effect != POLICY_EFFECT_PERMIT &&
           (rule->match.kinds & view->ancestor_kinds) != 0;
}

/* The environments of the policy that name the event's environment or its kind. */
static uint64_t environments_of(const struct policy *policy, const struct policy_view *view)
{
    const uint64_t named = policy_environment_bit(policy, view->environment);

    if (view->environment_kind == NULL) return named;
    return named | policy_environment_bit(policy, view->environment_kind);
}

static bool excludes_owners(const struct policy *policy)
{
    uint32_t excluded = 0;

    for (uint32_t i = 0; i < policy->rules_count; i++) {
        for (uint32_t k = 0; k < policy->rules[i].clauses_count; k++) {
            const struct policy_clause *clause = &policy->rules[i].clauses[k];

            if (clause->type == POLICY_CLAUSE_APPROVALS) excluded |= clause->approvals.exclude;
            if (clause->type == POLICY_CLAUSE_RECIPE) excluded |= clause->recipe.exclude;
        }
    }
    return (excluded >> POLICY_EXCLUDE_OWNER & 1) != 0;
}

/* Does this rule for model.updated only demand consent to a change of tier? If owners may not
 * vote, it also keeps an owner from giving a model away in order to vote for it. */
static bool guards_only_tier(const struct policy *policy, const struct policy_rule *rule)
{
    const uint64_t *events = rule->match.events;

    if (rule->effect != POLICY_EFFECT_REQUIRE || rule->match.tier_max == 0 ||
        __builtin_popcountll(events[0]) + __builtin_popcountll(events[1]) != 1)
        return false;
    for (uint32_t i = 0; i < rule->clauses_count; i++)
        if (rule->clauses[i].type != POLICY_CLAUSE_APPROVALS) return false;
    return !excludes_owners(policy);
}

bool policy_matches(const struct policy *policy, const struct policy_rule *rule,
                    const struct policy_view *view)
{
    const struct policy_match *match = &rule->match;

    if (!policy_names_event(match, view->event)) return false;
    if (view->keeps_tier && guards_only_tier(policy, rule)) return false;
    if (match->tier_max != 0 &&
        !fact_matches(rule, view, FACT_TIER,
                      view->tier >= match->tier_min && view->tier <= match->tier_max))
        return false;
    if (match->environments != 0 &&
        !fact_matches(rule, view, FACT_ENVIRONMENT,
                      (match->environments & environments_of(policy, view)) != 0))
        return false;
    if (match->kinds != 0 && !fact_matches(rule, view, FACT_KIND, kind_matches(rule, view)))
        return false;
    if (match->classes != 0 &&
        !fact_matches(rule, view, FACT_DATA_CLASS, in_set(match->classes, view->data_class)))
        return false;
    if (match->actors != 0 &&
        !fact_matches(rule, view, FACT_ACTOR_KIND,
                      in_set(match->actors, view->persons[view->actor].kind)))
        return false;
    return subject_matches(match, view->subject) || ancestor_matches(rule, view);
}

uint64_t policy_valid_for_ms(const struct policy *policy, const struct policy_view *view)
{
    uint64_t shortest_ms = 0;

    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        for (uint32_t k = 0; k < rule->clauses_count; k++) {
            const struct policy_clause *clause = &rule->clauses[k];

            if (clause->type != POLICY_CLAUSE_VALID_FOR) continue;
            const bool is_shorter = shortest_ms == 0 || clause->valid_for_ms < shortest_ms;

            if (is_shorter && policy_matches(policy, rule, view))
                shortest_ms = clause->valid_for_ms;
        }
    }
    return shortest_ms;
}

/* ---- clauses --------------------------------------------------------------------------- */

/* The state of one decision. */
struct work {
    const struct policy *policy;
    const struct policy_view *view;
    struct policy_decision *decision;
    struct policy_misses *misses;   /* NULL if the caller does not need them */
    struct policy_seats seats;      /* of the REQUIREs */
    bool matched[POLICY_RULES_MAX]; /* PERMITs */
    bool failed[POLICY_RULES_MAX];
};

static void add_miss(struct work *work, uint32_t rule, const struct policy_miss *miss)
{
    if (work->misses == NULL) return;
    ASSERT(work->misses->count < POLICY_MISSES_MAX);
    work->misses->items[work->misses->count] = *miss;
    work->misses->items[work->misses->count++].rule = (uint16_t)rule;
}

/* Do all clauses other than APPROVALS hold? Those that do not are recorded as misses. */
static bool plain_hold(struct work *work, uint32_t number)
{
    const struct policy_rule *rule = &work->policy->rules[number];
    bool hold = true;

    for (uint32_t i = 0; i < rule->clauses_count; i++) {
        struct policy_miss miss = {.clause = (uint8_t)i};

        if (rule->clauses[i].type == POLICY_CLAUSE_APPROVALS) continue;
        if (policy_clause_holds(&rule->clauses[i], rule->effect, work->view, &miss)) continue;
        if (rule->effect != POLICY_EFFECT_FORBID) add_miss(work, number, &miss);
        hold = false;
    }
    return hold;
}

/* Add the approval seats that a rule requires. Returns how many stay empty. */
static uint32_t add_seats(struct work *work, struct policy_seats *seats, uint32_t number)
{
    const struct policy_rule *rule = &work->policy->rules[number];
    uint32_t empty = 0;

    for (uint32_t i = 0; i < rule->clauses_count; i++) {
        const struct policy_clause *clause = &rule->clauses[i];

        if (clause->type != POLICY_CLAUSE_APPROVALS) continue;
        const struct policy_seats_clause wanted = {
            .eligible = policy_clause_eligible(&clause->approvals, work->view),
            .count = (uint8_t)clause->approvals.count,
            .distinct = clause->approvals.distinct,
            .rule = (uint16_t)number,
            .clause = (uint8_t)i};
        empty += wanted.count - policy_seats_add(seats, &wanted);
    }
    return empty;
}

static void add_seat_miss(struct work *work, const struct policy_seats *seats,
                          const struct policy_seats_clause *clause)
{
    const uint32_t have = policy_seats_alone(seats, clause);

    add_miss(work, clause->rule,
             &(struct policy_miss){.clause = clause->clause,
                                   .lack = have < clause->count ? POLICY_LACK_APPROVALS
                                                                : POLICY_LACK_SHARED,
                                   .have = have,
                                   .need = clause->count});
}

/* ---- rules ----------------------------------------------------------------------------- */

/* Evaluate the FORBIDs and REQUIREs, and find the matching PERMITs. A PERMIT fails if one of
 * its clauses other than APPROVALS does not hold. */
static void look_at_rules(struct work *work)
{
    for (uint32_t i = 0; i < work->policy->rules_count; i++) {
        const struct policy_rule *rule = &work->policy->rules[i];

        if (!policy_matches(work->policy, rule, work->view)) continue;
        const bool hold = plain_hold(work, i);

        work->failed[i] = rule->effect == POLICY_EFFECT_FORBID ? hold : !hold;
        work->matched[i] = rule->effect == POLICY_EFFECT_PERMIT;
        if (rule->effect == POLICY_EFFECT_REQUIRE)
            work->decision->approvals_missing += add_seats(work, &work->seats, i);
    }
}

/* Fail the REQUIREs that lack approvals. */
static void look_at_seats(struct work *work)
{
    if (work->seats.clauses_count == 0 || policy_seats_short(&work->seats) == 0) return;
    for (uint32_t i = 0; i < work->seats.clauses_count; i++) {
        const struct policy_seats_clause *clause = &work->seats.clauses[i];

        if (!clause->short_of) continue;
        work->failed[clause->rule] = true;
        add_seat_miss(work, &work->seats, clause);
    }
}

/* Can a PERMIT's seats be filled in addition to those of the REQUIREs? */
static bool permit_filled(struct work *work, uint32_t number)
{
    struct policy_seats seats = work->seats;
    const uint32_t before = seats.clauses_count;

    if (add_seats(work, &seats, number) == 0) return true;
    (void)policy_seats_short(&seats);
    for (uint32_t i = before; i < seats.clauses_count; i++)
        if (seats.clauses[i].short_of) add_seat_miss(work, &seats, &seats.clauses[i]);
    return false;
}

bool policy_asks_approvals(const struct policy_rule *rule)
{
    for (uint32_t i = 0; i < rule->clauses_count; i++)
        if (rule->clauses[i].type == POLICY_CLAUSE_APPROVALS) return true;
    return false;
}

static void look_at_permits(struct work *work)
{
    for (uint32_t i = 0; i < work->policy->rules_count; i++) {
        const struct policy_rule *rule = &work->policy->rules[i];

        if (!work->matched[i]) continue;
        if (policy_asks_approvals(rule) && !permit_filled(work, i)) work->failed[i] = true;
        if (work->failed[i]) continue;
        if (work->decision->permitted_by == 0 || rule->id < work->decision->permitted_by)
            work->decision->permitted_by = rule->id;
    }
}

/* ---- result ---------------------------------------------------------------------------- */

static void add_failed(struct policy_decision *decision, uint16_t id)
{
    uint32_t at = decision->failed_count++;

    ASSERT(at < POLICY_FAILED_MAX);
    for (; at > 0 && decision->failed[at - 1] > id; at--)
        decision->failed[at] = decision->failed[at - 1];
    decision->failed[at] = id;
}

static void conclude(struct work *work)
{
    struct policy_decision *decision = work->decision;
    bool permit_matched = false;

    for (uint32_t i = 0; i < work->policy->rules_count; i++) {
        const struct policy_rule *rule = &work->policy->rules[i];

        permit_matched |= work->matched[i];
        if (!work->failed[i]) continue;
        if (rule->effect == POLICY_EFFECT_PERMIT && decision->permitted_by != 0) continue;
        add_failed(decision, rule->id);
    }
    if (!permit_matched) add_failed(decision, POLICY_RULE_NO_PERMIT);
    decision->allowed = decision->failed_count == 0;
    ASSERT(!decision->allowed || decision->permitted_by != 0);
}

/* The misses of PERMITs are irrelevant if another PERMIT holds. */
static void drop_misses_of_permits(struct work *work)
{
    struct policy_misses *misses = work->misses;
    uint32_t kept = 0;

    if (misses == NULL || work->decision->permitted_by == 0) return;
    for (uint32_t i = 0; i < misses->count; i++)
        if (!work->matched[misses->items[i].rule]) misses->items[kept++] = misses->items[i];
    misses->count = kept;
}

void policy_decide(const struct policy *policy, const struct policy_view *view,
                   struct policy_decision *ret_decision, struct policy_misses *misses)
{
    struct work work;

    ASSERT(policy->rules_count <= POLICY_RULES_MAX);
    ASSERT(policy_view_valid(view));
    work.policy = policy;
    work.view = view;
    work.decision = ret_decision;
    work.misses = misses;
    policy_seats_begin(&work.seats, view->persons, view->persons_count);
    memset(work.matched, 0, sizeof work.matched);
    memset(work.failed, 0, sizeof work.failed);
    ret_decision->allowed = false;
    ret_decision->permitted_by = 0;
    ret_decision->approvals_missing = 0;
    ret_decision->failed_count = 0;
    if (misses != NULL) misses->count = 0;

    look_at_rules(&work);
    look_at_seats(&work);
    look_at_permits(&work);
    conclude(&work);
    drop_misses_of_permits(&work);
}

bool policy_vote_counts(const struct policy *policy, const struct policy_view *view,
                        const struct policy_approval *approval)
{
    bool asked = false;

    ASSERT(policy_view_valid(view));
    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        if (!policy_asks_approvals(rule) || !policy_matches(policy, rule, view)) continue;
        asked = true;
        for (uint32_t k = 0; k < rule->clauses_count; k++)
            if (rule->clauses[k].type == POLICY_CLAUSE_APPROVALS &&
                policy_approval_void(&rule->clauses[k].approvals, view, approval) ==
                    POLICY_VOID_NONE)
                return true;
    }
    return !asked;
}
