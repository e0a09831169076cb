/* Searches for a publication that a policy always allows (policy_renewal.h).
 *
 * The publishers choose the delay, the actor, the cosigners and their meanings. The search
 * finds the possible actors of each PERMIT, and then fills the approval seats for each actor.
 * A clause about something that the publishers do not choose has its least favourable value. */
#include "governance/policy/policy_renewal.h"

#include <stdio.h>
#include <string.h>

#include "base/count.h"
#include "governance/policy/policy_clauses.h"

enum { DELAYS_MAX = 64, SECOND_VERSION = 2 };

struct renewal {
    const struct policy_rule *rules[POLICY_RULES_MAX]; /* those that match a publication */
    uint64_t delays_ms[DELAYS_MAX]; /* at which the value of a clause can change */
    uint32_t rules_count, delays_count;

    const struct policy_person *persons;
    uint32_t persons_count;
    uint64_t signers, actors; /* the persons who can sign, and those who are tried as actor */
    uint64_t forbidding_roles[POLICY_PERSONS_MAX];
};

static void add_delay(struct renewal *renewal, uint64_t delay_ms)
{
    for (uint32_t i = 0; i < renewal->delays_count; i++)
        if (renewal->delays_ms[i] == delay_ms) return;
    if (delay_ms <= POLICY_DELAY_MAX_MS && renewal->delays_count < DELAYS_MAX)
        renewal->delays_ms[renewal->delays_count++] = delay_ms;
}

static void begin(const struct policy *policy, struct renewal *ret_renewal)
{
    const struct policy_person actor = {.kind = POLICY_ACTOR_HUMAN};
    char subject[sizeof "policy/" + LIMIT_NAME_SIZE];
    const struct policy_view view = {.event = policy_event_of(EVENT_POLICY_PUBLISHED),
                                     .subject = subject,
                                     .environment = "",
                                     .persons = &actor,
                                     .persons_count = 1};

    (void)snprintf(subject, sizeof subject, "policy/%s", policy->name);
    *ret_renewal = (struct renewal){.rules_count = 0};
    add_delay(ret_renewal, 0);
    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        if (!policy_matches(policy, rule, &view)) continue;
        ret_renewal->rules[ret_renewal->rules_count++] = rule;
        for (uint32_t k = 0; k < rule->clauses_count; k++) {
            const struct policy_clause *clause = &rule->clauses[k];

            if (clause->type != POLICY_CLAUSE_FIELD ||
                strcmp(clause->field.name, "delay_ms") != 0)
                continue;
            add_delay(ret_renewal, clause->field.number);
            add_delay(ret_renewal, clause->field.number + 1);
        }
    }
}

/* ---- clauses that do not depend on people ---- */

static bool is_about_people(const struct policy_clause *clause)
{
    return clause->type == POLICY_CLAUSE_ACTOR_ROLE || clause->type == POLICY_CLAUSE_APPROVALS;
}

/* Can the clause of a FORBID hold, or that of another rule fail? One clause reads one fact, so
 * the two extremes of the ledger's state and the clause's own number show all of its values. */
static bool can_oppose(const struct policy_clause *clause, enum policy_effect effect,
                       uint64_t delay_ms)
{
    const uint64_t named = clause->type == POLICY_CLAUSE_FIELD ? clause->field.number : 0;
    const uint64_t versions[] = {SECOND_VERSION, UINT64_MAX,
                                 named > SECOND_VERSION ? named : SECOND_VERSION};

    for (size_t i = 0; i < COUNT(versions); i++) {
        const bool all_open = i > 0;
        const struct policy_field fields[] = {{.name = "version", .number = versions[i]},
                                              {.name = "delay_ms", .number = delay_ms}};
        const struct policy_view view = {.fields = fields,
                                         .fields_count = COUNT(fields),
                                         .states = all_open ? 1U << POLICY_STATE_HELD : 0,
                                         .incidents =
                                             all_open ? 1U << POLICY_SEVERITY_CRITICAL : 0,
                                         .unreviewed_breakglass = all_open};
        struct policy_miss miss = {.lack = POLICY_LACK_NONE};

        if (policy_clause_holds(clause, effect, &view, &miss) ==
            (effect == POLICY_EFFECT_FORBID))
            return true;
    }
    return false;
}

/* Apart from its people, can a FORBID hold, or does another rule always hold? */
static bool conditions_hold(const struct policy_rule *rule, uint64_t delay_ms)
{
    const bool forbids = rule->effect == POLICY_EFFECT_FORBID;

    for (uint32_t i = 0; i < rule->clauses_count; i++)
        if (!is_about_people(&rule->clauses[i]) &&
            can_oppose(&rule->clauses[i], rule->effect, delay_ms) != forbids)
            return false;
    return true;
}

/* ---- the actor ---- */

/* The actors who satisfy the rule's ACTOR_ROLE clauses. */
static uint64_t role_holders(const struct renewal *renewal, const struct policy_rule *rule)
{
    uint64_t holders = renewal->actors;

    for (uint32_t i = 0; i < renewal->persons_count; i++) {
        const uint64_t roles = rule->effect == POLICY_EFFECT_FORBID
                                   ? renewal->forbidding_roles[i]
                                   : renewal->persons[i].roles;

        for (uint32_t k = 0; k < rule->clauses_count; k++)
            if (rule->clauses[k].type == POLICY_CLAUSE_ACTOR_ROLE &&
                (rule->clauses[k].actor_roles & roles) == 0)
                holders &= ~(UINT64_C(1) << i);
    }
    return holders;
}

/* For each matching PERMIT, add the actors who lack only approvals with this delay. */
static void add_actors(const struct renewal *renewal, uint64_t delay_ms,
                       uint64_t permitted[POLICY_RULES_MAX])
{
    uint64_t holders[POLICY_RULES_MAX] = {0}, left = renewal->actors;

    for (uint32_t i = 0; i < renewal->rules_count; i++) {
        const struct policy_rule *rule = renewal->rules[i];

        if (conditions_hold(rule, delay_ms)) holders[i] = role_holders(renewal, rule);
        if (rule->effect == POLICY_EFFECT_REQUIRE) left &= holders[i];
        if (rule->effect == POLICY_EFFECT_FORBID) left &= ~holders[i];
    }
    for (uint32_t i = 0; i < renewal->rules_count; i++)
        if (renewal->rules[i]->effect == POLICY_EFFECT_PERMIT)
            permitted[i] |= holders[i] & left;
}

/* ---- the cosigners ---- */

/* The actor signs as author. A cosigner chooses a meaning, and avoids `responsibility`, which
 * makes the cosigner a requester too. */
static uint64_t eligible_for(const struct renewal *renewal,
                             const struct policy_approvals *clause, uint32_t actor)
{
    const uint32_t others = clause->meanings & ~(UINT32_C(1) << POLICY_MEANING_RESPONSIBILITY);
    const enum policy_meaning chosen = others == 0 ? POLICY_MEANING_RESPONSIBILITY
                                                   : (enum policy_meaning)__builtin_ctz(others);
    const struct policy_view view = {.persons = renewal->persons,
                                     .persons_count = renewal->persons_count,
                                     .requesters =
                                         others == 0 ? UINT64_MAX : UINT64_C(1) << actor,
                                     .now_ms = 1};
    uint64_t eligible = 0;

    for (uint32_t i = 0; i < renewal->persons_count; i++) {
        const struct policy_approval signature = {.person = (uint8_t)i,
                                                  .meaning = i == actor ? POLICY_MEANING_AUTHOR
                                                                        : chosen,
                                                  .time_ms = view.now_ms};

        if (policy_approval_void(clause, &view, &signature) == POLICY_VOID_NONE)
            eligible |= UINT64_C(1) << i;
    }
    return eligible & renewal->signers;
}

/* If the actor is eligible for any seat, some complete assignment gives the actor one. */
static bool fits_one_event(const struct policy_seats *seats, uint32_t actor)
{
    uint32_t count = 0;
    bool has_actor = false;

    for (uint32_t i = 0; i < seats->clauses_count; i++) {
        count += seats->clauses[i].count;
        has_actor |= (seats->clauses[i].eligible >> actor & 1) != 0;
    }
    return count + (has_actor ? 0 : 1) <= LIMIT_EVENT_SIGNERS;
}

/* Add the seats of a rule. Are all of them filled? */
static bool fill_seats(const struct renewal *renewal, const struct policy_rule *rule,
                       uint32_t actor, struct policy_seats *seats)
{
    for (uint32_t i = 0; i < rule->clauses_count; i++) {
        if (rule->clauses[i].type != POLICY_CLAUSE_APPROVALS) continue;
        const struct policy_approvals *clause = &rule->clauses[i].approvals;
        const struct policy_seats_clause wanted = {.eligible =
                                                       eligible_for(renewal, clause, actor),
                                                   .count = (uint8_t)clause->count,
                                                   .distinct = clause->distinct};

        if (policy_seats_add(seats, &wanted) < wanted.count) return false;
    }
    return true;
}

static bool finds_cosigners(const struct renewal *renewal, uint32_t actor,
                            const uint64_t permitted[POLICY_RULES_MAX],
                            const struct policy_seats *empty)
{
    struct policy_seats required = *empty;

    for (uint32_t i = 0; i < renewal->rules_count; i++)
        if (renewal->rules[i]->effect == POLICY_EFFECT_REQUIRE &&
            !fill_seats(renewal, renewal->rules[i], actor, &required))
            return false;
    for (uint32_t i = 0; i < renewal->rules_count; i++) {
        if ((permitted[i] >> actor & 1) == 0) continue;
        struct policy_seats all = required;

        if (fill_seats(renewal, renewal->rules[i], actor, &all) && fits_one_event(&all, actor))
            return true;
    }
    return false;
}

/* Clauses without seats compare the units and sites once, for all copies of the assignment. */
static void begin_seats(const struct renewal *renewal, struct policy_seats *ret_seats)
{
    const struct policy_seats_clause groups[] = {
        {.eligible = renewal->signers, .distinct = POLICY_DISTINCT_ORG_UNIT},
        {.eligible = renewal->signers, .distinct = POLICY_DISTINCT_SITE}};

    policy_seats_begin(ret_seats, renewal->persons, renewal->persons_count);
    for (size_t i = 0; i < COUNT(groups); i++) (void)policy_seats_add(ret_seats, &groups[i]);
    ret_seats->clauses_count = 0;
}

static bool finds_publication(const struct renewal *renewal)
{
    uint64_t permitted[POLICY_RULES_MAX] = {0};
    struct policy_seats empty;

    for (uint32_t i = 0; i < renewal->delays_count; i++)
        add_actors(renewal, renewal->delays_ms[i], permitted);
    begin_seats(renewal, &empty);
    for (uint32_t actor = 0; actor < renewal->persons_count; actor++)
        if (finds_cosigners(renewal, actor, permitted, &empty)) return true;
    return false;
}

/* ---- queries ---- */

bool policy_renewable(const struct policy *policy, const struct policy_person *persons,
                      const uint64_t *expiring, uint32_t count)
{
    struct renewal renewal;

    begin(policy, &renewal);
    renewal.persons = persons;
    renewal.persons_count = count;
    for (uint32_t i = 0; i < count; i++) {
        if (persons[i].active && persons[i].kind == POLICY_ACTOR_HUMAN)
            renewal.signers |= UINT64_C(1) << i;
        renewal.forbidding_roles[i] = persons[i].roles | (expiring == NULL ? 0 : expiring[i]);
    }
    renewal.actors = renewal.signers;
    return finds_publication(&renewal);
}

/* The imagined people have every role, except that the actor has none that is always
 * forbidden. Other prohibitions of roles are assumed to be avoidable. */
bool policy_renewable_by_anyone(const struct policy *policy)
{
    struct policy_person persons[LIMIT_EVENT_SIGNERS];
    char groups[LIMIT_EVENT_SIGNERS][2] = {""};
    struct renewal renewal;

    begin(policy, &renewal);
    for (uint32_t i = 0; i < LIMIT_EVENT_SIGNERS; i++) {
        groups[i][0] = (char)('a' + i);
        persons[i] = (struct policy_person){.unit = groups[i],
                                            .site = groups[i],
                                            .roles = UINT64_MAX,
                                            .kind = POLICY_ACTOR_HUMAN,
                                            .active = true};
    }
    for (uint32_t i = 0; i < renewal.rules_count; i++) {
        const struct policy_rule *rule = renewal.rules[i];

        if (rule->effect == POLICY_EFFECT_FORBID && rule->clauses_count == 1 &&
            rule->clauses[0].type == POLICY_CLAUSE_ACTOR_ROLE)
            persons[0].roles &= ~rule->clauses[0].actor_roles;
    }
    renewal.persons = persons;
    renewal.persons_count = LIMIT_EVENT_SIGNERS;
    renewal.signers = (UINT64_C(1) << LIMIT_EVENT_SIGNERS) - 1;
    renewal.actors = 1;
    return finds_publication(&renewal);
}

static bool is_obstacle(const struct renewal *renewal, const struct policy_rule *rule,
                        const struct policy_clause *clause)
{
    if (is_about_people(clause)) return false;
    for (uint32_t i = 0; i < renewal->delays_count; i++) {
        const uint64_t delay_ms = renewal->delays_ms[i];

        if (rule->effect == POLICY_EFFECT_FORBID ? !conditions_hold(rule, delay_ms)
                                                 : !can_oppose(clause, rule->effect, delay_ms))
            return false;
    }
    return true;
}

bool policy_renewal_obstacle(const struct policy *policy, uint32_t *ret_rule,
                             uint32_t *ret_clause)
{
    struct renewal renewal;

    *ret_rule = *ret_clause = 0;
    if (policy_renewable_by_anyone(policy)) return false;
    begin(policy, &renewal);
    for (uint32_t i = 0; i < renewal.rules_count; i++) {
        const struct policy_rule *rule = renewal.rules[i];

        for (uint32_t k = 0; k < rule->clauses_count; k++) {
            if (!is_obstacle(&renewal, rule, &rule->clauses[k])) continue;
            *ret_rule = (uint32_t)(rule - policy->rules);
            *ret_clause = k;
            return true;
        }
    }
    return false;
}
