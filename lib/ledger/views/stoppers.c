/* For each kind of stop, the policy is reduced to its demands on people. That policy then
 * decides each case that its rules distinguish. Where a limit prevents an answer, no gap is
 * reported. */
#include "ledger/views/stoppers.h"

#include <stdio.h>

#include "base/scoped.h"
#include "base/text/text.h"
#include "governance/authority/person.h"
#include "governance/policy/policy_gate.h"
#include "governance/policy/policy_text.h"

enum { REVOKERS = 2, WHERE_SIZE = 320, REASON_SIZE = 480 };

static const struct stop_kind {
    const char *command, *action;
    enum event_type type;
    const char *top; /* the first segment of its subject */
    bool by_two;     /* rule 81 */
} kinds[STOP_KINDS] = {
    {"revoke", "revoke a version", EVENT_VERSION_REVOKED, "model", true},
    {"quarantine", "quarantine a version", EVENT_VERSION_QUARANTINED, "model", false},
    {"withdraw", "withdraw the approval of a version", EVENT_APPROVAL_WITHDRAWN, "model",
     false},
    {"evaluate", "record a failed test of a version", EVENT_EVALUATION_RECORDED, "model",
     false},
    {"base status", "revoke a base", EVENT_BASE_MODEL_STATUS, "base", true},
    {"dataset quarantine", "quarantine a data set", EVENT_DATASET_QUARANTINED, "dataset",
     false},
    {"dataset withdraw", "withdraw a data set", EVENT_DATASET_CONSENT_WITHDRAWN, "dataset",
     false},
    {"principal suspend", "suspend a principal", EVENT_PRINCIPAL_SUSPENDED, "principal", false},
    {"role revoke", "revoke a role", EVENT_ROLE_REVOKED, "principal", false},
    {"key revoke", "revoke a key", EVENT_KEY_REVOKED, "principal", false},
    /* A declaration also needs the signers of a new policy. */
    {"key revoke --compromised-since", "declare a key compromised", EVENT_POLICY_PUBLISHED,
     "policy", false},
};

/* ---- people ---- */

enum tally_err stoppers_add(struct stoppers *stoppers, const char *id,
                            const struct principal *principal)
{
    if (principal->suspended || principal->keys_count == 0) return TALLY_OK;
    struct arena *arena = stoppers->arena;
    const struct bytes roles =
        bytes_of(principal->roles, principal->roles_count * sizeof *principal->roles);
    struct held_role *copy = arena_zalloc(arena, principal->roles_count + 1, sizeof *copy);
    const struct stopper stopper = {
        .person = {.id = id,
                   .unit = (const char *)arena_copy(arena, principal->unit).data,
                   .site = (const char *)arena_copy(arena, principal->site).data,
                   .kind = (enum policy_actor)principal->kind,
                   .active = true},
        .roles_count = principal->roles_count,
        .roles = copy};

    if (copy == NULL || stopper.person.unit == NULL || stopper.person.site == NULL)
        return TALLY_E_NO_MEMORY;
    memcpy(copy, roles.data, roles.size);
    return ARENA_APPEND(arena, stoppers->items, stoppers->count, stopper);
}

/* The most people that one clause asks for, and whether it tells units or sites apart. */
static uint32_t largest_clause(const struct policy *policy, bool *ret_distinct)
{
    uint32_t largest = REVOKERS;

    *ret_distinct = false;
    for (uint32_t i = 0; i < policy->rules_count; i++) {
        for (uint32_t k = 0; k < policy->rules[i].clauses_count; k++) {
            const struct policy_clause *clause = &policy->rules[i].clauses[k];

            if (clause->type != POLICY_CLAUSE_APPROVALS) continue;
            if (clause->approvals.count > largest) largest = clause->approvals.count;
            if (clause->approvals.distinct != 0) *ret_distinct = true;
        }
    }
    return largest;
}

bool stoppers_select(const struct stoppers *stoppers, const struct policy *policy,
                     uint64_t wanted, const char *subject, uint64_t time_ms,
                     struct policy_person to[POLICY_PERSONS_MAX], uint32_t *ret_count)
{
    bool distinct;
    /* One person can be needed for each of several clauses. */
    const uint32_t enough = largest_clause(policy, &distinct) + LIMIT_EVENT_SIGNERS;

    *ret_count = 0;
    for (uint32_t i = 0; i < stoppers->count; i++) {
        const struct stopper *stopper = &stoppers->items[i];
        struct policy_person person = stopper->person;
        uint32_t alike = 0;

        for (uint32_t k = 0; k < stopper->roles_count; k++) {
            const struct held_role *role = &stopper->roles[k];

            if (role_is_live(role, time_ms) &&
                (subject == NULL || role_covers(role->scope, subject)))
                person.roles |= role_bit(policy, role) & wanted;
        }
        for (uint32_t k = 0; k < *ret_count; k++)
            alike +=
                to[k].roles == person.roles && to[k].kind == person.kind &&
                (!distinct || person.roles == 0 ||
                 (text_same(to[k].unit, person.unit) && text_same(to[k].site, person.site)));
        if (alike >= (person.roles == 0 ? REVOKERS : enough)) continue;
        if (*ret_count == POLICY_PERSONS_MAX) return false;
        to[(*ret_count)++] = person;
    }
    return true;
}

/* ---- the policy's demands on people ---- */

struct search {
    const struct stoppers *stoppers;
    const struct stop_kind *kind;
    uint64_t time_ms;
    struct policy policy; /* reduced */
    uint64_t roles;       /* that its clauses name */
    uint64_t withdrawers; /* the actor needs one of these roles (rule 94); 0: it needs none */
    uint32_t facts;       /* that its rules name: enum event_fact */
    struct policy_person persons[POLICY_PERSONS_MAX];
    uint32_t persons_count;
    /* The first case in which nobody can record the stop. */
    char where[WHERE_SIZE], reason[REASON_SIZE];
};

static bool is_about_people(const struct policy_clause *clause)
{
    return clause->type == POLICY_CLAUSE_ACTOR_ROLE || clause->type == POLICY_CLAUSE_APPROVALS;
}

static void add_rule(struct search *search, struct policy_rule rule, struct policy_rule *to,
                     struct policy_clause clauses[POLICY_CLAUSES_MAX])
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < rule.clauses_count; i++)
        if (is_about_people(&rule.clauses[i])) clauses[count++] = rule.clauses[i];
    if (rule.effect == POLICY_EFFECT_FORBID && count < rule.clauses_count) return;
    if (rule.effect == POLICY_EFFECT_PERMIT) rule.match.classes = 0;
    for (uint32_t i = 0; i < count; i++)
        search->roles |= clauses[i].type == POLICY_CLAUSE_ACTOR_ROLE
                             ? clauses[i].actor_roles
                             : clauses[i].approvals.roles;
    if (rule.match.tier_max != 0) search->facts |= FACT_TIER;
    if (rule.match.kinds != 0) search->facts |= FACT_KIND;
    if (rule.match.environments != 0) search->facts |= FACT_ENVIRONMENT;
    rule.clauses = clauses;
    rule.clauses_count = count;
    to[search->policy.rules_count++] = rule;
}

static enum tally_err reduce(struct search *search, const struct policy *policy)
{
    struct arena *arena = search->stoppers->arena;
    struct policy_rule *rules = arena_zalloc(arena, policy->rules_count + 1, sizeof *rules);

    if (rules == NULL) return TALLY_E_NO_MEMORY;
    search->policy = *policy;
    search->policy.rules = rules;
    search->policy.rules_count = 0;
    for (uint32_t i = 0; i < policy->rules_count; i++) {
        if (!policy_gate_can_match(&policy->rules[i].match,
                                   policy_event_of(search->kind->type)))
            continue;
        struct policy_clause *clauses =
            arena_zalloc(arena, POLICY_CLAUSES_MAX, sizeof *clauses);

        if (clauses == NULL) return TALLY_E_NO_MEMORY;
        add_rule(search, policy->rules[i], rules, clauses);
    }
    if (search->kind->type == EVENT_APPROVAL_WITHDRAWN)
        search->withdrawers =
            policy_gate_roles(policy, policy_event_of(EVENT_APPROVAL_GRANTED)) |
            policy_gate_roles(policy, policy_event_of(EVENT_STAGE_TRANSITIONED));
    search->roles |= search->withdrawers;
    return TALLY_OK;
}

/* ---- one case ---- */

static uint32_t count_people(const struct search *search)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < search->persons_count; i++)
        count += search->persons[i].kind == POLICY_ACTOR_HUMAN;
    return count;
}

/* Is the event allowed with this actor, if all others sign with every meaning? */
static bool allows(const struct search *search, struct policy_view view, uint32_t actor)
{
    struct policy_approval approvals[POLICY_GIVEN_MAX];
    struct policy_decision decision;
    const uint32_t own = event_actor_meaning(search->kind->type);

    if (search->withdrawers != 0 && (search->persons[actor].roles & search->withdrawers) == 0)
        return false;
    for (uint32_t i = 0; i < search->persons_count; i++) {
        for (uint32_t meaning = POLICY_MEANING_AUTHOR; meaning <= POLICY_MEANING_EXECUTE;
             meaning++) {
            if (i == actor ? meaning != own : search->persons[i].roles == 0) continue;
            if (view.approvals_count == POLICY_GIVEN_MAX) return true;
            approvals[view.approvals_count++] = (struct policy_approval){
                .person = (uint8_t)i, .meaning = meaning, .time_ms = view.now_ms};
        }
    }
    view.approvals = approvals;
    view.actor = (uint8_t)actor;
    view.requesters = UINT64_C(1) << actor;
    policy_decide(&search->policy, &view, &decision, NULL);
    return decision.allowed;
}

static bool is_possible(const struct search *search, const struct policy_view *view)
{
    if (search->kind->by_two && count_people(search) < REVOKERS) return false;
    for (uint32_t actor = 0; actor < search->persons_count; actor++)
        if (allows(search, *view, actor)) return true;
    return false;
}

/* Returns whether any rule permits the event. */
static bool describe_rules(const struct search *search, struct policy_view view,
                           struct text *to)
{
    const struct policy_person actor = {.id = "", .kind = POLICY_ACTOR_HUMAN};
    char clause[POLICY_TEXT_SIZE];
    bool permitted = false;

    view.persons = &actor;
    view.persons_count = 1;
    for (uint32_t i = 0; i < search->policy.rules_count; i++) {
        const struct policy_rule *rule = &search->policy.rules[i];
        const bool forbids = rule->effect == POLICY_EFFECT_FORBID;

        if (!policy_matches(&search->policy, rule, &view)) continue;
        permitted |= rule->effect == POLICY_EFFECT_PERMIT;
        if (!forbids && rule->clauses_count == 0) continue;
        text_put(to, "%sthe rule %s %s", to->at == 0 ? "" : ", and ", rule->name,
                 forbids ? "forbids it" : "requires");
        for (uint32_t k = 0; k < rule->clauses_count; k++)
            text_put(to, "%s %s", k > 0 ? " and" : (forbids ? " for" : ""),
                     policy_text_clause(&search->policy, &rule->clauses[k], clause));
    }
    return permitted;
}

static void describe_case(struct search *search, const struct policy_view *view)
{
    struct text where = text_begin(search->where, sizeof search->where);
    struct text reason = text_begin(search->reason, sizeof search->reason);

    if (view->tier != 0)
        text_put(&where, " at the tier %s", policy_word_text(POLICY_WORD_TIER, view->tier));
    if (view->kind != 0)
        text_put(&where, " with the kind %s", policy_word_text(POLICY_WORD_KIND, view->kind));
    if (view->environment[0] != '\0') text_put(&where, " in %s", view->environment);
    if (!describe_rules(search, *view, &reason))
        (void)snprintf(search->reason, sizeof search->reason, "no rule permits it");
    else if (search->kind->by_two && count_people(search) < REVOKERS)
        (void)snprintf(search->reason, sizeof search->reason, "it needs two active people");
    else if (search->withdrawers != 0)
        text_put(&reason, "%sthe actor needs a role that may approve or promote",
                 reason.at == 0 ? "" : ", and ");
    else if (reason.at == 0)
        text_put(&reason, "no active principal may sign it");
}

/* ---- all cases ---- */

/* Returns the number of environments in which nobody can record the stop. A stop that names no
 * environment applies to all of them. */
static uint32_t count_environments(struct search *search, struct policy_view view)
{
    const bool named = (search->facts & FACT_ENVIRONMENT) != 0;
    uint32_t cases = 0;

    if ((!named || search->kind->type != EVENT_APPROVAL_WITHDRAWN) &&
        is_possible(search, &view))
        return 0;
    for (uint32_t i = 0; i < (named ? search->policy.environments_count : 1); i++) {
        if (named) view.environment = search->policy.environments[i];
        if (named && is_possible(search, &view)) continue;
        if (search->reason[0] == '\0') describe_case(search, &view);
        cases++;
    }
    return cases;
}

/* Returns the number of cases in which nobody can record the stop at or below this subject. */
static uint32_t count_cases(struct search *search, const char *prefix)
{
    const uint32_t first_tier = (search->facts & FACT_TIER) != 0,
                   first_kind = (search->facts & FACT_KIND) != 0;
    char subject[LIMIT_SUBJECT_SIZE + 16];
    struct policy_view view = {.event = policy_event_of(search->kind->type),
                               .subject = subject,
                               .environment = "",
                               .persons = search->persons,
                               .now_ms = search->time_ms};
    uint32_t cases = 0;

    (void)snprintf(subject, sizeof subject, "%s/version/?", prefix);
    if (!stoppers_select(search->stoppers, &search->policy, search->roles, subject,
                         search->time_ms, search->persons, &search->persons_count))
        return 0;
    view.persons_count = search->persons_count;
    for (uint32_t tier = first_tier; tier <= first_tier * POLICY_TIER_HIGH; tier++) {
        for (uint32_t kind = first_kind; kind <= first_kind * POLICY_KIND_QUANTISED; kind++) {
            view.tier = (enum policy_tier)tier;
            view.kind = (enum policy_kind)kind;
            cases += count_environments(search, view);
        }
    }
    return cases;
}

/* Does the scope of a role, or a subject of a rule, begin with `prefix`? If `exact`, it must
 * have no further character in that segment. */
static bool is_named(const struct stoppers *stoppers, const struct policy *policy,
                     const char *prefix, bool exact)
{
    const struct bytes start = text_bytes(prefix);

    for (uint32_t i = 0; i < policy->rules_count; i++) {
        for (uint32_t k = 0; k < policy->rules[i].match.subjects_count; k++) {
            const char *subject = policy->rules[i].match.subjects[k];

            if (exact ? text_is_below(subject, prefix) : text_begins(subject, prefix))
                return true;
        }
    }
    for (uint32_t i = 0; i < stoppers->count; i++) {
        for (uint32_t k = 0; k < stoppers->items[i].roles_count; k++) {
            struct bytes rest = stoppers->items[i].roles[k].scope;

            if (bytes_skip(&rest, start) && (!exact || rest.size == 0 || rest.data[0] == '/'))
                return true;
        }
    }
    return false;
}

bool stoppers_need_models(const struct stoppers *stoppers, const struct policy *policy)
{
    return is_named(stoppers, policy, "model/", false);
}

/* Judge the registered models, and name those that nobody can stop, unless that is all. */
static uint32_t count_models(struct search *search, uint32_t of_any, struct text *names)
{
    const struct names *models = &search->stoppers->models;
    const char *first = NULL;
    uint32_t cases = 0, count = 0;

    for (uint32_t i = 0; i < models->count && i < STOPPERS_MODELS_MAX; i++) {
        const bool named = is_named(search->stoppers, &search->policy, models->items[i], true);
        const uint32_t here = named ? count_cases(search, models->items[i]) : of_any;

        if (here > 0 && count++ == 0) first = models->items[i];
        cases += here;
    }
    if (first == NULL || (count == models->count && of_any > 0)) return cases;
    text_put(names, " of %s", first);
    if (count > 1) text_put(names, " or of %u more model%s", count - 1, count == 2 ? "" : "s");
    return cases;
}

/* If only roles with a scope, or rules for some subjects, allow the stop of an input or a
 * principal, that is no gap. */
static bool is_possible_in_a_scope(struct search *search, const char *top)
{
    const struct stoppers *stoppers = search->stoppers;
    char scope[LIMIT_SUBJECT_SIZE + 1];
    uint32_t tried = 0;

    for (uint32_t i = 0; i < search->policy.rules_count; i++) {
        const struct policy_match *match = &search->policy.rules[i].match;

        for (uint32_t k = 0; k < match->subjects_count; k++)
            if (text_is_below(match->subjects[k], top) &&
                (tried++ == STOPPERS_MODELS_MAX ||
                 count_cases(search, match->subjects[k]) == 0))
                return true;
    }
    for (uint32_t i = 0; i < stoppers->count; i++) {
        for (uint32_t k = 0; k < stoppers->items[i].roles_count; k++) {
            const struct bytes held = stoppers->items[i].roles[k].scope;

            if (!bytes_begin_with(held, text_bytes(top))) continue;
            (void)snprintf(scope, sizeof scope, "%.*s", (int)held.size,
                           (const char *)held.data);
            if (tried++ == STOPPERS_MODELS_MAX || count_cases(search, scope) == 0) return true;
        }
    }
    return false;
}

static enum tally_err find_gap(struct search *search, struct stop_gap *ret_gap)
{
    const struct stop_kind *kind = search->kind;
    char any[LIMIT_SUBJECT_SIZE + 1], models[WHERE_SIZE];
    struct text names = text_begin(models, sizeof models);

    (void)snprintf(any, sizeof any, "%s/%s", kind->top,
                   kind->type == EVENT_POLICY_PUBLISHED ? search->policy.name : "?");
    uint32_t cases = count_cases(search, any);

    if (!text_same(kind->top, "model")) {
        if (cases > 0 && is_possible_in_a_scope(search, kind->top)) cases = 0;
    } else if (search->stoppers->models.count > 0) {
        cases = count_models(search, cases, &names);
    }
    *ret_gap = (struct stop_gap){.command = kind->command, .cases = cases};
    if (cases == 0) return TALLY_OK;
    ret_gap->text = arena_printf(search->stoppers->arena,
                                 "nobody can %s%s%s: %s; grant the roles to enough people, or "
                                 "change the policy",
                                 kind->action, models, search->where, search->reason);
    return ret_gap->text == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

static bool has_base_role(const struct stopper *stopper, uint64_t time_ms)
{
    for (uint32_t i = 0; i < stopper->roles_count; i++) {
        const struct held_role *role = &stopper->roles[i];

        if (role_is_live(role, time_ms) && role_may(role->role, EVENT_BASE_MODEL_STATUS) &&
            (role->scope.size == 0 || bytes_begin_with(role->scope, text_bytes("base"))))
            return true;
    }
    return false;
}

enum tally_err stoppers_of_bases(const struct stoppers *stoppers, const struct policy *policy,
                                 uint64_t time_ms, struct names *ret_ids)
{
    static const struct stop_kind quarantine = {.type = EVENT_BASE_MODEL_STATUS, .top = "base"};
    struct stoppers alone = {.arena = stoppers->arena, .count = 1};
    struct search search = {.stoppers = &alone, .kind = &quarantine, .time_ms = time_ms};

    *ret_ids = (struct names){.count = 0};
    if (policy != NULL) TRY(reduce(&search, policy));
    for (uint32_t i = 0; i < stoppers->count; i++) {
        alone.items = &stoppers->items[i];
        const bool may = policy == NULL ? has_base_role(alone.items, time_ms)
                                        : count_cases(&search, "base/?") == 0 ||
                                              is_possible_in_a_scope(&search, quarantine.top);

        if (may) TRY(names_add(stoppers->arena, ret_ids, alone.items->person.id));
    }
    return TALLY_OK;
}

enum tally_err stoppers_gaps(const struct stoppers *stoppers, const struct policy *policy,
                             uint64_t time_ms, struct stop_gap ret_gaps[STOP_KINDS])
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < STOP_KINDS && err == TALLY_OK; i++) {
        struct search search = {.stoppers = stoppers, .kind = &kinds[i], .time_ms = time_ms};

        err = reduce(&search, policy);
        if (err == TALLY_OK) err = find_gap(&search, &ret_gaps[i]);
    }
    return err;
}
