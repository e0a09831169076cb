/* Analyses a policy for rules without effect and for requirements that given persons cannot
 * meet (policy_gate.h).
 *
 * The survey enumerates, for each event type, the combinations of the facts that its rules
 * name. A combination is reduced to the set of rules that match it, and each set is examined
 * once; the enumeration stops at a limit and says so. For one set, the gate asks whether some
 * person could act and others could approve and evaluate, with the seat assignment of real
 * decisions. */
#include "governance/policy/policy_gate.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/text/text.h"
#include "governance/policy/policy_decide.h"
#include "governance/policy/policy_renewal.h"

/* ---- findings -------------------------------------------------------------------------- */

enum { SUBJECTS_MAX = 256, SEEN_MAX = 4096 };

/* The rules that match one combination, as a bit set. */
struct cell {
    uint64_t rules[POLICY_RULES_MAX / 64];
};

struct survey {
    const struct policy *policy;
    const struct policy_person *persons;
    uint32_t persons_count;
    struct policy_findings *findings;

    /* These fields describe the event type that is being enumerated. */
    uint32_t facts;       /* the facts that the type has */
    uint32_t facts_named; /* the facts that its matching rules name */
    uint32_t subjects_count, cells, seen_count;
    const char *subjects[SUBJECTS_MAX];
    struct cell seen[SEEN_MAX];

    bool permits[POLICY_RULES_MAX], matched[POLICY_RULES_MAX]; /* over all event types */
};

bool policy_finding_is_note(enum policy_finding_type type)
{
    return type == POLICY_FINDING_NARROW || type == POLICY_FINDING_CUT;
}

/* Add a finding, unless there is one of its type for the same clause. */
static void add_finding(struct policy_findings *findings, const struct policy_finding *finding)
{
    for (uint32_t i = 0; i < findings->count; i++) {
        struct policy_finding *old = &findings->items[i];

        if (old->type != finding->type || old->rule != finding->rule ||
            old->clause != finding->clause)
            continue;
        if (finding->rule == POLICY_NO_RULE && old->event != finding->event) continue;
        if (finding->type == POLICY_FINDING_EVENT_UNUSED && old->event != finding->event)
            continue;
        old->persons |= finding->persons;
        return; /* one example is enough */
    }
    if (findings->count == POLICY_FINDINGS_MAX) {
        findings->lost++;
        return;
    }
    findings->items[findings->count++] = *finding;
}

/* ---- single rules ---------------------------------------------------------------------- */

static uint32_t facts_of(const struct policy_match *match)
{
    uint32_t facts = 0;

    if (match->environments != 0) facts |= FACT_ENVIRONMENT;
    if (match->tier_max != 0) facts |= FACT_TIER;
    if (match->kinds != 0) facts |= FACT_KIND;
    if (match->classes != 0) facts |= FACT_DATA_CLASS;
    if (match->actors != 0) facts |= FACT_ACTOR_KIND;
    return facts;
}

/* Can an event of this type have a subject below the prefix? */
static bool prefix_possible(const char *prefix, const struct event_type_info *info)
{
    const char *form = event_subject_form(info->subject);
    const size_t size = strcspn(prefix, "/");

    if (info->subject == SUBJECT_ANY) return true;
    return strcspn(form, "/") == size && memcmp(prefix, form, size) == 0;
}

static bool subject_possible(const struct policy_match *match,
                             const struct event_type_info *info)
{
    for (uint32_t i = 0; i < match->subjects_count; i++)
        if (prefix_possible(match->subjects[i], info)) return true;
    return match->subjects_count == 0;
}

/* Genesis, recoveries, names and the rotation of root keys are not subject to a policy. */
bool policy_gate_governs(uint32_t event)
{
    const struct event_type_info *info = policy_event(event);

    return info->closed == NULL && info->type != EVENT_ROOT_ROTATED && !info->by_role;
}

bool policy_gate_can_match(const struct policy_match *match, uint32_t event)
{
    const struct event_type_info *info = policy_event(event);

    return policy_names_event(match, event) && policy_gate_governs(event) &&
           (facts_of(match) & ~policy_event_facts(event)) == 0 && subject_possible(match, info);
}

static void look_at_match(struct survey *survey, uint32_t number)
{
    const struct policy_match *match = &survey->policy->rules[number].match;
    const bool listed = (match->events[0] | match->events[1]) != 0;
    struct policy_finding finding = {.type = POLICY_FINDING_NEVER_MATCHES,
                                     .rule = (uint16_t)number};
    bool possible = false;

    for (uint32_t event = 0; event < POLICY_EVENTS_COUNT; event++)
        possible |= policy_gate_can_match(match, event);
    if (!possible) {
        add_finding(survey->findings, &finding);
        return;
    }
    finding.type = POLICY_FINDING_EVENT_UNUSED;
    for (finding.event = 0; listed && finding.event < POLICY_EVENTS_COUNT; finding.event++) {
        const uint32_t absent = facts_of(match) & ~policy_event_facts(finding.event);

        if (!policy_names_event(match, finding.event)) continue;
        if (absent == 0 && subject_possible(match, policy_event(finding.event))) continue;
        finding.fact = absent & -absent;
        add_finding(survey->findings, &finding);
    }
}

/* Do two clauses of one rule exclude each other? */
static bool contradict(const struct policy_clause *a, const struct policy_clause *b)
{
    if (a->type != b->type) return false;
    if (a->type == POLICY_CLAUSE_STATE)
        return !a->state.negated && b->state.negated &&
               (a->state.states & ~b->state.states) == 0;
    if (a->type == POLICY_CLAUSE_OPEN)
        return !a->open.negated && b->open.negated &&
               (a->open.severity == 0) == (b->open.severity == 0) &&
               b->open.severity <= a->open.severity;
    if (a->type != POLICY_CLAUSE_FIELD) return false;
    if (a->field.op != POLICY_OP_IS || b->field.op != POLICY_OP_IS) return false;
    return a->field.number != b->field.number && strcmp(a->field.name, b->field.name) == 0;
}

/* Does the rule match an event about a version or a run whose inputs the policy sees? */
static bool can_match_inputs(const struct policy_match *match)
{
    for (uint32_t event = 0; event < POLICY_EVENTS_COUNT; event++) {
        const struct event_type_info *info = policy_event(event);
        const bool uses = info->type == EVENT_RUN_STARTED || info->type == EVENT_ALIAS_SET ||
                          info->type == EVENT_DEPLOYMENT_STARTED ||
                          info->type == EVENT_DEPLOYMENT_ACTIVATED ||
                          info->type == EVENT_DEPLOYMENT_ROLLED_BACK;

        if ((uses || info->subject == SUBJECT_VERSION) && policy_gate_can_match(match, event))
            return true;
    }
    return false;
}

/* Does the clause only have an effect on events that the rule never matches? */
static bool is_idle(const struct policy_match *match, enum policy_clause_type type,
                    struct policy_finding *finding)
{
    switch (type) {
    case POLICY_CLAUSE_VALID_FOR:
    case POLICY_CLAUSE_INPUT_EVIDENCE:
        finding->type = POLICY_FINDING_NO_APPROVAL;
        return !policy_gate_can_match(match, policy_event_of(EVENT_STAGE_TRANSITIONED));
    case POLICY_CLAUSE_MONITOR:
        finding->type = POLICY_FINDING_NO_REPORT;
        return !policy_gate_can_match(match, policy_event_of(EVENT_MONITORING_REPORTED));
    case POLICY_CLAUSE_LICENCES:
        finding->type = POLICY_FINDING_NO_INPUTS;
        return !can_match_inputs(match);
    default:
        return false;
    }
}

static void look_at_clauses(struct survey *survey, uint32_t number)
{
    const struct policy_rule *rule = &survey->policy->rules[number];

    for (uint32_t i = 0; i < rule->clauses_count; i++) {
        struct policy_finding finding = {.rule = (uint16_t)number, .clause = (uint8_t)i};

        if (is_idle(&rule->match, rule->clauses[i].type, &finding))
            add_finding(survey->findings, &finding);
    }
    for (uint32_t i = 0; i < rule->clauses_count; i++)
        for (uint32_t k = 0; k < rule->clauses_count; k++)
            if (contradict(&rule->clauses[i], &rule->clauses[k]))
                add_finding(survey->findings,
                            &(struct policy_finding){.type = POLICY_FINDING_CONTRADICTION,
                                                     .rule = (uint16_t)number,
                                                     .clause = (uint8_t)i});
}

/* ---- one gate -------------------------------------------------------------------------- */

static bool in_cell(const struct cell *cell, uint32_t rule)
{
    return (cell->rules[rule / 64] >> (rule % 64) & 1) != 0;
}

/* One combination of facts, the rules that match it, and the persons available. */
struct gate {
    const struct policy *policy;
    const struct cell *cell;
    const struct policy_view *view;
    const struct policy_person *persons;
    uint32_t persons_count;
    struct policy_findings *findings;
    struct policy_seats seats;
};

static struct policy_finding finding_of(const struct gate *gate, enum policy_finding_type type,
                                        uint32_t rule, uint32_t clause)
{
    const uint64_t bit = policy_environment_bit(gate->policy, gate->view->environment);

    return (struct policy_finding){.type = type,
                                   .rule = (uint16_t)rule,
                                   .clause = (uint8_t)clause,
                                   .event = gate->view->event,
                                   .environment = bit == 0 ? gate->policy->environments_count
                                                           : (uint32_t)__builtin_ctzll(bit),
                                   .tier = gate->view->tier,
                                   .kind = gate->view->kind};
}

/* ---- the actor ------------------------------------------------------------------------- */

/* Return the persons in `among` who have the roles that the rule requires of an actor.
 * *ret_clause is the first clause that leaves nobody. */
static uint64_t actors_of(const struct gate *gate, uint32_t rule, uint64_t among,
                          uint32_t *ret_clause)
{
    const struct policy_rule *asked = &gate->policy->rules[rule];

    for (uint32_t i = 0; i < asked->clauses_count; i++) {
        if (asked->clauses[i].type != POLICY_CLAUSE_ACTOR_ROLE) continue;
        for (uint32_t k = 0; k < gate->persons_count; k++)
            if ((gate->persons[k].roles & asked->clauses[i].actor_roles) == 0)
                among &= ~(UINT64_C(1) << k);
        *ret_clause = i;
        if (among == 0) break;
    }
    return among;
}

/* A FORBID that has only role clauses excludes everyone with those roles. */
static bool forbids_by_role(const struct policy_rule *rule)
{
    for (uint32_t i = 0; i < rule->clauses_count; i++)
        if (rule->clauses[i].type != POLICY_CLAUSE_ACTOR_ROLE) return false;
    return rule->effect == POLICY_EFFECT_FORBID && rule->clauses_count > 0;
}

/* Return the persons whom the REQUIREs and FORBIDs allow to act. */
static uint64_t actors_left(const struct gate *gate)
{
    const enum policy_actor kind = gate->view->persons[0].kind; /* 0: any */
    uint64_t among = 0;
    uint32_t clause = 0;

    for (uint32_t i = 0; i < gate->persons_count; i++)
        if (gate->persons[i].active && (kind == 0 || gate->persons[i].kind == kind))
            among |= UINT64_C(1) << i;
    for (uint32_t i = 0; i < gate->policy->rules_count; i++) {
        const struct policy_rule *rule = &gate->policy->rules[i];

        if (!in_cell(gate->cell, i)) continue;
        if (forbids_by_role(rule)) among &= ~actors_of(gate, i, among, &clause);
        if (rule->effect == POLICY_EFFECT_REQUIRE) among = actors_of(gate, i, among, &clause);
    }
    return among;
}

/* Does some PERMIT allow some person to act? If not, and the combination is for any kind of
 * actor, a finding is added for every PERMIT. */
static bool actor_found(const struct gate *gate)
{
    const uint64_t among = actors_left(gate);
    uint32_t clause = 0;
    bool found = false;

    for (uint32_t i = 0; i < gate->policy->rules_count; i++)
        if (in_cell(gate->cell, i) && gate->policy->rules[i].effect == POLICY_EFFECT_PERMIT)
            found |= actors_of(gate, i, among, &clause) != 0;
    for (uint32_t i = 0; i < gate->policy->rules_count; i++) {
        if (found || gate->view->persons[0].kind != 0 || !in_cell(gate->cell, i) ||
            gate->policy->rules[i].effect != POLICY_EFFECT_PERMIT)
            continue;
        clause = POLICY_CLAUSES_MAX; /* the whole rule, if it requires no role */
        (void)actors_of(gate, i, among, &clause);
        const struct policy_finding finding =
            finding_of(gate, POLICY_FINDING_GATE_ROLE, i, clause);

        add_finding(gate->findings, &finding);
    }
    return found;
}

/* Report required roles that nobody has. */
static void report_roles(const struct gate *gate)
{
    for (uint32_t i = 0; i < gate->policy->rules_count; i++) {
        const struct policy_rule *rule = &gate->policy->rules[i];

        if (!in_cell(gate->cell, i) || rule->effect == POLICY_EFFECT_FORBID) continue;
        for (uint32_t k = 0; k < rule->clauses_count; k++) {
            bool held = rule->clauses[k].type != POLICY_CLAUSE_ACTOR_ROLE;

            for (uint32_t n = 0; n < gate->persons_count; n++)
                held |= gate->persons[n].active &&
                        (gate->persons[n].roles & rule->clauses[k].actor_roles) != 0;
            if (held) continue;
            const struct policy_finding finding =
                finding_of(gate, POLICY_FINDING_GATE_ROLE, i, k);

            add_finding(gate->findings, &finding);
        }
    }
}

/* ---- approvals and evidence ------------------------------------------------------------ */

static uint64_t could_approve(const struct gate *gate, const struct policy_approvals *clause,
                              uint64_t left_out)
{
    uint64_t persons = 0;

    for (uint32_t i = 0; i < gate->persons_count; i++) {
        const struct policy_person *person = &gate->persons[i];

        if (!person->active || (person->roles & clause->roles) == 0) continue;
        if (clause->human_only && person->kind != POLICY_ACTOR_HUMAN) continue;
        if (clause->distinct == POLICY_DISTINCT_ORG_UNIT && person->unit[0] == '\0') continue;
        if (clause->distinct == POLICY_DISTINCT_SITE && person->site[0] == '\0') continue;
        persons |= UINT64_C(1) << i;
    }
    return clause->exclude != 0 ? persons & ~left_out : persons;
}

/* Add the approval seats of one rule. Returns how many stay empty. */
static uint32_t add_seats(struct gate *gate, uint32_t number, uint64_t left_out)
{
    const struct policy_rule *rule = &gate->policy->rules[number];
    uint32_t empty = 0;

    for (uint32_t i = 0; i < rule->clauses_count; i++) {
        const struct policy_approvals *clause = &rule->clauses[i].approvals;

        if (rule->clauses[i].type != POLICY_CLAUSE_APPROVALS) continue;
        const struct policy_seats_clause wanted = {.eligible =
                                                       could_approve(gate, clause, left_out),
                                                   .count = (uint8_t)clause->count,
                                                   .distinct = clause->distinct,
                                                   .rule = (uint16_t)number,
                                                   .clause = (uint8_t)i};
        empty += clause->count - policy_seats_add(&gate->seats, &wanted);
    }
    return empty;
}

/* Count the seats that stay empty without these persons: those of the REQUIREs, and those of
 * the PERMIT with the fewest empty seats. */
static uint32_t empty_seats(struct gate *gate, uint64_t left_out)
{
    uint32_t empty = 0, least = UINT32_MAX;

    policy_seats_begin(&gate->seats, gate->persons, gate->persons_count);
    for (uint32_t i = 0; i < gate->policy->rules_count; i++)
        if (in_cell(gate->cell, i) && gate->policy->rules[i].effect == POLICY_EFFECT_REQUIRE)
            empty += add_seats(gate, i, left_out);
    for (uint32_t i = 0; least != 0 && i < gate->policy->rules_count; i++) {
        if (!in_cell(gate->cell, i) || gate->policy->rules[i].effect != POLICY_EFFECT_PERMIT)
            continue;
        const struct policy_seats before = gate->seats;
        const uint32_t here = add_seats(gate, i, left_out);

        if (here < least) least = here;
        if (here != 0) gate->seats = before;
    }
    return least == UINT32_MAX ? empty : empty + least;
}

static bool excludes_somebody(const struct policy_clause *clause)
{
    if (clause->type == POLICY_CLAUSE_APPROVALS) return clause->approvals.exclude != 0;
    return clause->type == POLICY_CLAUSE_EVIDENCE && clause->evidence.exclude_author;
}

static bool excludes(const struct gate *gate)
{
    for (uint32_t i = 0; i < gate->policy->rules_count; i++) {
        const struct policy_rule *rule = &gate->policy->rules[i];

        for (uint32_t k = 0; in_cell(gate->cell, i) && k < rule->clauses_count; k++)
            if (excludes_somebody(&rule->clauses[k])) return true;
    }
    return false;
}

static void report_short(struct gate *gate)
{
    (void)policy_seats_short(&gate->seats);
    for (uint32_t i = 0; i < gate->seats.clauses_count; i++) {
        const struct policy_seats_clause *clause = &gate->seats.clauses[i];

        if (!clause->short_of) continue;
        struct policy_finding finding =
            finding_of(gate, POLICY_FINDING_GATE_APPROVALS, clause->rule, clause->clause);

        finding.have = policy_seats_alone(&gate->seats, clause);
        finding.need = clause->count;
        add_finding(gate->findings, &finding);
    }
}

/* Could someone other than the persons in `left_out` record each required result? */
static bool evidence_possible(const struct gate *gate, uint64_t left_out, bool report)
{
    bool possible = true;

    for (uint32_t i = 0; i < gate->policy->rules_count; i++) {
        const struct policy_rule *rule = &gate->policy->rules[i];

        if (!in_cell(gate->cell, i) || rule->effect != POLICY_EFFECT_REQUIRE) continue;
        for (uint32_t k = 0; k < rule->clauses_count; k++) {
            const struct policy_evidence_need *need = &rule->clauses[k].evidence;
            bool found = rule->clauses[k].type != POLICY_CLAUSE_EVIDENCE || need->by_roles == 0;

            for (uint32_t n = 0; !found && n < gate->persons_count; n++)
                found = gate->persons[n].active &&
                        (gate->persons[n].roles & need->by_roles) != 0 &&
                        !(need->exclude_author && (left_out >> n & 1) != 0);
            if (found) continue;
            possible = false;
            const struct policy_finding finding =
                finding_of(gate, POLICY_FINDING_GATE_EVIDENCE, i, k);
            if (report) add_finding(gate->findings, &finding);
        }
    }
    return possible;
}

/* Report POLICY_FINDING_NARROW for the first rule that excludes someone. */
static void report_narrow(const struct gate *gate, uint64_t persons)
{
    for (uint32_t i = 0; i < gate->policy->rules_count; i++) {
        const struct policy_rule *rule = &gate->policy->rules[i];

        for (uint32_t k = 0; in_cell(gate->cell, i) && k < rule->clauses_count; k++) {
            struct policy_finding finding = finding_of(gate, POLICY_FINDING_NARROW, i, k);

            if (rule->clauses[k].type != POLICY_CLAUSE_APPROVALS ||
                rule->clauses[k].approvals.exclude == 0)
                continue;
            finding.persons = persons;
            add_finding(gate->findings, &finding);
            return;
        }
    }
}

/* Could the persons satisfy the rules, with some acting as actor, approvers and evaluators, and
 * one as the excluded party? If they cannot, or can only when a particular person is not the
 * excluded one, a finding is added.
 *   cell   the rules that match
 *   view   an event of that kind; its only person is the actor, with its kind (0: any) */
static bool is_passable(const struct policy *policy, const struct cell *cell,
                        const struct policy_view *view, const struct policy_person *persons,
                        uint32_t persons_count, struct policy_findings *findings)
{
    struct gate gate = {.policy = policy,
                        .cell = cell,
                        .view = view,
                        .persons = persons,
                        .persons_count = persons_count,
                        .findings = findings};
    uint64_t best = 0, closed = 0;
    uint32_t least = UINT32_MAX;
    const bool needs_author = excludes(&gate);

    report_roles(&gate);
    const bool actor = actor_found(&gate);
    for (uint32_t i = 0; i < (needs_author ? persons_count : 1); i++) {
        const uint64_t left_out = needs_author ? UINT64_C(1) << i : 0;

        if (needs_author && !persons[i].active) continue;
        const uint32_t empty =
            empty_seats(&gate, left_out) +
            (evidence_possible(&gate, left_out, false) ? 0 : POLICY_APPROVALS_MAX);
        if (empty > 0) closed |= left_out;
        if (empty >= least) continue;
        least = empty;
        best = left_out;
    }
    if (least == 0) {
        if (closed != 0) report_narrow(&gate, closed);
        return actor;
    }
    (void)empty_seats(&gate, best);
    report_short(&gate);
    (void)evidence_possible(&gate, best, true);
    return false;
}

/* ---- combinations ---------------------------------------------------------------------- */

static struct cell cell_of(const struct policy *policy, const struct policy_view *view)
{
    struct cell cell = {{0}};

    for (uint32_t i = 0; i < policy->rules_count; i++)
        if (policy_matches(policy, &policy->rules[i], view))
            cell.rules[i / 64] |= UINT64_C(1) << (i % 64);
    return cell;
}

static bool seen_before(struct survey *survey, const struct cell *cell)
{
    for (uint32_t i = 0; i < survey->seen_count; i++)
        if (memcmp(&survey->seen[i], cell, sizeof *cell) == 0) return true;
    if (survey->seen_count < SEEN_MAX) survey->seen[survey->seen_count++] = *cell;
    return false;
}

static bool is_closed(const struct policy *policy, const struct cell *cell)
{
    for (uint32_t i = 0; i < policy->rules_count; i++)
        if (in_cell(cell, i) && policy->rules[i].effect == POLICY_EFFECT_FORBID &&
            policy->rules[i].clauses_count == 0)
            return true;
    return false;
}

static void look_at_cell(struct survey *survey, const struct policy_view *view)
{
    const struct policy *policy = survey->policy;
    const struct cell cell = cell_of(policy, view);
    bool permitted = false;

    if (seen_before(survey, &cell)) return;
    const bool closed = is_closed(policy, &cell);
    for (uint32_t i = 0; i < policy->rules_count; i++) {
        if (!in_cell(&cell, i)) continue;
        survey->matched[i] = true;
        if (policy->rules[i].effect != POLICY_EFFECT_PERMIT || closed) continue;
        survey->permits[i] = permitted = true;
    }
    if (permitted && survey->persons_count > 0)
        (void)is_passable(policy, &cell, view, survey->persons, survey->persons_count,
                          survey->findings);
}

/* Should this value of a fact be enumerated? All values are if a rule names the fact; otherwise
 * only one is. */
static bool walked(const struct survey *survey, enum event_fact fact, uint32_t value)
{
    if ((survey->facts & fact) == 0) return value == 0;
    if ((survey->facts_named & fact) == 0) return value == 1;
    return value != 0 || fact == FACT_DATA_CLASS;
}

static void walk_kinds(struct survey *survey, struct policy_view *view,
                       struct policy_person *actor)
{
    for (uint32_t kind = 0; kind <= POLICY_KIND_QUANTISED; kind++)
        for (uint32_t class = 0; class <= POLICY_CLASS_PERSONAL; class ++)
            for (uint32_t who = 1; who <= POLICY_ACTOR_ROBOT; who++) {
                if (!walked(survey, FACT_KIND, kind) ||
                    !walked(survey, FACT_DATA_CLASS, class) ||
                    !walked(survey, FACT_ACTOR_KIND, who))
                    continue;
                if (survey->cells++ >= POLICY_SURVEY_CELLS_MAX) return;
                view->kind = (enum policy_kind)kind;
                view->data_class = (enum policy_class) class;
                actor->kind =
                    (survey->facts_named & FACT_ACTOR_KIND) != 0 ? (enum policy_actor)who : 0;
                look_at_cell(survey, view);
            }
}

static void walk_subject(struct survey *survey, struct policy_view *view,
                         struct policy_person *actor)
{
    const struct policy *policy = survey->policy;
    const bool placed = (survey->facts & FACT_ENVIRONMENT) != 0;

    for (uint32_t i = placed ? 0 : policy->environments_count; i <= policy->environments_count;
         i++)
        for (uint32_t tier = 0; tier <= POLICY_TIER_HIGH; tier++) {
            if (!walked(survey, FACT_TIER, tier)) continue;
            view->environment = i < policy->environments_count ? policy->environments[i] : "";
            view->tier = (enum policy_tier)tier;
            walk_kinds(survey, view, actor);
        }
}

static void add_subject(struct survey *survey, const char *subject)
{
    if (text_among(subject, survey->subjects, survey->subjects_count)) return;
    if (survey->subjects_count < SUBJECTS_MAX)
        survey->subjects[survey->subjects_count++] = subject;
    else
        survey->cells = POLICY_SURVEY_CELLS_MAX; /* too many */
}

/* Begin an event type. Its subjects are those that rules name, and one that no rule names. */
static void begin_event(struct survey *survey, uint32_t event)
{
    survey->facts = policy_event_facts(event);
    survey->facts_named = survey->subjects_count = survey->cells = survey->seen_count = 0;
    survey->subjects[survey->subjects_count++] = "";
    for (uint32_t i = 0; i < survey->policy->rules_count; i++) {
        const struct policy_match *match = &survey->policy->rules[i].match;

        if (!policy_names_event(match, event)) continue;
        survey->facts_named |= facts_of(match);
        for (uint32_t k = 0; k < match->subjects_count; k++)
            if (prefix_possible(match->subjects[k], policy_event(event)))
                add_subject(survey, match->subjects[k]);
    }
}

static void look_at_renewal(struct survey *survey)
{
    struct policy_finding finding = {.type = POLICY_FINDING_LOCK_OUT,
                                     .rule = POLICY_NO_RULE,
                                     .event = policy_event_of(EVENT_POLICY_PUBLISHED)};
    uint32_t rule, clause;

    if (survey->persons_count == 0
            ? policy_renewable_by_anyone(survey->policy)
            : policy_renewable(survey->policy, survey->persons, NULL, survey->persons_count))
        return;
    if (policy_renewal_obstacle(survey->policy, &rule, &clause)) {
        finding.rule = (uint16_t)rule;
        finding.clause = (uint8_t)clause;
    }
    add_finding(survey->findings, &finding);
}

static void look_at_event(struct survey *survey, uint32_t event)
{
    struct policy_person actor = {.id = "", .unit = "", .site = "", .active = true};
    struct policy_view view = {.event = event, .persons = &actor, .persons_count = 1};
    struct policy_finding finding = {.rule = POLICY_NO_RULE, .event = event};

    begin_event(survey, event);
    for (uint32_t i = 0; i < survey->subjects_count; i++) {
        view.subject = survey->subjects[i];
        walk_subject(survey, &view, &actor);
    }
    if (survey->cells > POLICY_SURVEY_CELLS_MAX) {
        finding.type = POLICY_FINDING_CUT;
        add_finding(survey->findings, &finding);
    }
    if (event == policy_event_of(EVENT_POLICY_PUBLISHED)) look_at_renewal(survey);
}

void policy_survey(const struct policy *policy, const struct policy_person *persons,
                   uint32_t persons_count, struct policy_findings *ret_findings)
{
    struct survey survey = {.policy = policy,
                            .persons = persons,
                            .persons_count = persons_count,
                            .findings = ret_findings};

    ASSERT(persons_count <= POLICY_PERSONS_MAX);
    ret_findings->count = ret_findings->lost = 0;
    for (uint32_t i = 0; i < policy->rules_count; i++) {
        look_at_match(&survey, i);
        look_at_clauses(&survey, i);
    }
    for (uint32_t event = 0; event < POLICY_EVENTS_COUNT; event++)
        look_at_event(&survey, event);
    for (uint32_t i = 0; i < policy->rules_count; i++)
        if (policy->rules[i].effect == POLICY_EFFECT_PERMIT && survey.matched[i] &&
            !survey.permits[i])
            add_finding(ret_findings,
                        &(struct policy_finding){.type = POLICY_FINDING_NEVER_PERMITS,
                                                 .rule = (uint16_t)i});
}

/* ---- publishing ------------------------------------------------------------------------ */

uint64_t policy_gate_roles(const struct policy *policy, uint32_t event)
{
    uint64_t roles = 0;

    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        if (!policy_names_event(&rule->match, event) || rule->effect == POLICY_EFFECT_FORBID)
            continue;
        for (uint32_t k = 0; k < rule->clauses_count; k++) {
            const struct policy_clause *clause = &rule->clauses[k];

            if (clause->type == POLICY_CLAUSE_ACTOR_ROLE) roles |= clause->actor_roles;
            if (clause->type == POLICY_CLAUSE_APPROVALS) roles |= clause->approvals.roles;
            if (clause->type == POLICY_CLAUSE_RECIPE) roles |= clause->recipe.roles;
        }
    }
    return roles;
}

uint64_t policy_gate_publishers(const struct policy *policy)
{
    return policy_gate_roles(policy, policy_event_of(EVENT_POLICY_PUBLISHED));
}

bool policy_gate_publishable(const struct policy *policy, const struct policy_person *persons,
                             uint32_t persons_count, struct policy_findings *findings)
{
    const struct policy_person actor = {
        .id = "", .unit = "", .site = "", .kind = POLICY_ACTOR_HUMAN, .active = true};
    char subject[sizeof "policy/" + LIMIT_NAME_SIZE];
    const struct policy_view view = {.event = policy_event_of(EVENT_POLICY_PUBLISHED),
                                     .subject = subject,
                                     .environment = "",
                                     .persons = &actor,
                                     .persons_count = 1};

    (void)snprintf(subject, sizeof subject, "policy/%s", policy->name);
    const struct cell cell = cell_of(policy, &view);

    return !is_closed(policy, &cell) &&
           is_passable(policy, &cell, &view, persons, persons_count, findings);
}
