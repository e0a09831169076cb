/* Evaluates single clauses of a policy rule, and single approvals and results against them
 * (policy_clauses.h).
 *
 * An evidence clause judges each suite by its newest result, and one failing suite fails the
 * clause however many others pass. A missed threshold remains until a newer pass of the same
 * tests replaces it. An approval or a result that is dated in the future never satisfies a
 * clause. Approval clauses are only prepared here; policy_decide.c decides them together. */
#include "governance/policy/policy_clauses.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/text/text.h"
#include "governance/policy/licence.h"
#include "governance/policy/policy_inputs.h"
#include "governance/policy/policy_thresholds.h"

/* ---- recipes --------------------------------------------------------------------------- */

/* An approval of a recipe is judged like a vote, by the roles that its person has kept. */
static uint32_t counted_approvals(const struct policy_recipe_need *need,
                                  const struct policy_view *view)
{
    const struct policy_approvals clause = {.roles = need->roles,
                                            .distinct = POLICY_DISTINCT_PERSON,
                                            .exclude = need->exclude,
                                            .human_only = true,
                                            .max_age_ms = need->max_age_ms,
                                            .meanings = UINT32_C(1) << POLICY_MEANING_APPROVE};
    uint64_t persons = 0;
    uint32_t approvals = 0;

    for (uint32_t i = 0; i < view->recipe_approvals_count; i++) {
        const struct policy_recipe_approval *given = &view->recipe_approvals[i];
        const struct policy_approval vote = {.person = given->person,
                                             .meaning = POLICY_MEANING_APPROVE,
                                             .time_ms = given->time_ms};

        if ((given->roles & need->roles) == 0 || given->person >= view->persons_count ||
            (persons >> given->person & 1) != 0 ||
            policy_approval_void(&clause, view, &vote) != POLICY_VOID_NONE)
            continue;
        persons |= UINT64_C(1) << given->person;
        approvals |= UINT32_C(1) << i;
    }
    return approvals;
}

/* Does the clause hold? If not, `miss` gets the cause. */
static bool recipe_holds(const struct policy_recipe_need *need, const struct policy_view *view,
                         struct policy_miss *miss)
{
    miss->have = (uint64_t)__builtin_popcount(counted_approvals(need, view));
    miss->need = need->count;
    if (view->by_recipe && miss->have >= miss->need) return true;
    miss->lack = POLICY_LACK_RECIPE;
    return false;
}

uint32_t policy_recipe_counted(const struct policy *policy, const struct policy_view *view,
                               char why[POLICY_TEXT_SIZE])
{
    uint32_t approvals = 0;

    (void)snprintf(why, POLICY_TEXT_SIZE,
                   "no rule of the policy accepts a recipe for this actor, environment and "
                   "risk tier%s",
                   view->data_class_of != NULL && view->data_class != 0
                       ? ", with data of this class"
                       : "");
    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        for (uint32_t k = 0; k < rule->clauses_count; k++) {
            const struct policy_clause *clause = &rule->clauses[k];
            struct policy_miss miss = {.lack = POLICY_LACK_NONE};

            if (clause->type != POLICY_CLAUSE_RECIPE || !policy_matches(policy, rule, view))
                continue;
            if (recipe_holds(&clause->recipe, view, &miss))
                approvals |= counted_approvals(&clause->recipe, view);
            else
                (void)policy_text_lack(clause, view, &miss, why);
        }
    }
    return approvals;
}

/* ---- approvals ------------------------------------------------------------------------- */

/* Is `time_ms` neither in the future nor older than `max_age_ms` (0: any age)? */
static bool fresh(uint64_t now_ms, uint64_t time_ms, uint64_t max_age_ms)
{
    return time_ms <= now_ms && (max_age_ms == 0 || now_ms - time_ms <= max_age_ms);
}

static uint64_t excluded(const struct policy_view *view, uint32_t exclude)
{
    uint64_t persons = 0;

    if ((exclude >> POLICY_EXCLUDE_REQUESTER & 1) != 0) persons |= view->requesters;
    if ((exclude >> POLICY_EXCLUDE_AUTHOR & 1) != 0)
        persons |= view->authors | view->named_authors;
    if ((exclude >> POLICY_EXCLUDE_EVALUATOR & 1) != 0) persons |= view->evaluators;
    if ((exclude >> POLICY_EXCLUDE_DEPLOYER & 1) != 0) persons |= view->deployers;
    if ((exclude >> POLICY_EXCLUDE_OWNER & 1) != 0) persons |= view->owners;
    return persons;
}

enum policy_void policy_approval_void(const struct policy_approvals *clause,
                                      const struct policy_view *view,
                                      const struct policy_approval *approval)
{
    const struct policy_person *person = &view->persons[approval->person];
    const uint64_t bit = UINT64_C(1) << approval->person;

    if (approval->stale) return POLICY_VOID_STALE;
    if ((clause->meanings >> approval->meaning & 1) == 0) return POLICY_VOID_MEANING;
    if (!person->active) return POLICY_VOID_INACTIVE;
    if ((person->roles & clause->roles) == 0) return POLICY_VOID_ROLE;
    if (clause->human_only && person->kind != POLICY_ACTOR_HUMAN) return POLICY_VOID_NOT_HUMAN;
    if ((excluded(view, clause->exclude) & bit) != 0) return POLICY_VOID_EXCLUDED;
    if (!fresh(view->now_ms, approval->time_ms, clause->max_age_ms)) return POLICY_VOID_OLD;
    if (clause->distinct == POLICY_DISTINCT_ORG_UNIT && person->unit[0] == '\0')
        return POLICY_VOID_GROUP;
    if (clause->distinct == POLICY_DISTINCT_SITE && person->site[0] == '\0')
        return POLICY_VOID_GROUP;
    return POLICY_VOID_NONE;
}

uint64_t policy_clause_eligible(const struct policy_approvals *clause,
                                const struct policy_view *view)
{
    uint64_t persons = 0;

    for (uint32_t i = 0; i < view->approvals_count; i++)
        if (policy_approval_void(clause, view, &view->approvals[i]) == POLICY_VOID_NONE)
            persons |= UINT64_C(1) << view->approvals[i].person;
    return persons;
}

/* ---- evidence -------------------------------------------------------------------------- */

static bool concerns(const struct policy_evidence_need *need,
                     const struct policy_result *result)
{
    return (!result->retracted || result->may_fail) && policy_evidence_about(need, result);
}

static bool in_suite(const struct policy_evidence_need *need,
                     const struct policy_result *result, const char *suite)
{
    return concerns(need, result) && strcmp(result->suite, suite) == 0;
}

bool policy_test_data_accepted(enum policy_test_data need, const struct policy_result *result)
{
    if (result->stopped_data != NULL) return false;
    if (need == 0) return true;
    if (result->training_data != NULL) return false;
    return need != POLICY_TEST_DATA_DECLARED || result->names_data;
}

/* A behaviour digest is an author's statement. It therefore connects only evaluations, and only
 * for a clause that trusts authors. */
static bool artifact_accepted(const struct policy_evidence_need *need,
                              const struct policy_result *result)
{
    if (result->of_other_model) return false;
    if (!result->of_copy) return true;
    return need->kind <= POLICY_EVIDENCE_ROBUSTNESS && !need->exclude_author;
}

/* Is the verdict good enough for the clause, or do thresholds decide in its place? */
static bool verdict_suffices(const struct policy_evidence_need *need,
                             const struct policy_result *result)
{
    const bool has_limits = need->thresholds.count > 0 || result->limits == POLICY_LIMITS_MET;
    const bool doubtful = result->too_few && need->thresholds.count == 0 &&
                          need->at_least == POLICY_VERDICT_PASSED;

    if (result->measured && has_limits) return true;
    return result->verdict >= need->at_least && !doubtful;
}

enum policy_reading policy_evidence_read(const struct policy_evidence_need *need,
                                         const struct policy_view *view,
                                         const struct policy_result *result)
{
    if (!verdict_suffices(need, result)) {
        if (view->inconclusive_fails) return READING_FAILURE;
        return result->verdict == POLICY_VERDICT_FAILED ? READING_FAILURE : READING_LACKING;
    }
    const enum threshold_outcome outcome = policy_thresholds_judge(need, view, result, NULL);

    if (outcome == THRESHOLD_LACKING || outcome == THRESHOLD_TOO_FEW) return READING_LACKING;
    if (outcome != THRESHOLD_MET) return READING_FAILURE;
    /* A good result that the clause does not accept counts neither for nor against. */
    if (result->retracted) return READING_NOTHING;
    if (!fresh(view->now_ms, result->time_ms, need->max_age_ms)) return READING_NOTHING;
    if (!artifact_accepted(need, result)) return READING_NOTHING;
    if (!policy_test_data_accepted(need->test_data, result)) return READING_NOTHING;
    if (!policy_recorder_accepted(need, view, result)) return READING_NOTHING;
    return READING_PASS;
}

bool policy_evidence_about(const struct policy_evidence_need *need,
                           const struct policy_result *result)
{
    if (result->kind != need->kind) return false;
    return need->suite[0] == '\0' || strcmp(result->suite, need->suite) == 0;
}

void policy_evidence_limit(const struct policy_evidence_need *need,
                           const struct policy_view *view, struct policy_result *result)
{
    static const enum policy_limits limits[] = {[THRESHOLD_MET] = POLICY_LIMITS_MET,
                                                [THRESHOLD_TOO_FEW] = POLICY_LIMITS_LACKING,
                                                [THRESHOLD_LACKING] = POLICY_LIMITS_LACKING,
                                                [THRESHOLD_NO_BASELINE] = POLICY_LIMITS_LACKING,
                                                [THRESHOLD_MISSED] = POLICY_LIMITS_MISSED};

    if (need->thresholds.count == 0 || !policy_evidence_about(need, result) ||
        policy_result_incomplete(result))
        return;
    const enum threshold_outcome outcome = policy_thresholds_judge(need, view, result, NULL);

    if (outcome == THRESHOLD_LACKING && need->suite[0] == '\0') return;
    if (limits[outcome] > result->limits) result->limits = limits[outcome];
    result->too_few |= policy_too_few(need, view, result);
}

void policy_apply_limits(const struct policy *policy, const struct policy_view *view,
                         struct policy_result *results)
{
    for (uint32_t i = 0; view->results_count > 0 && i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        if (rule->effect != POLICY_EFFECT_REQUIRE || !policy_matches(policy, rule, view))
            continue;
        for (uint32_t k = 0; k < rule->clauses_count; k++) {
            if (rule->clauses[k].type != POLICY_CLAUSE_EVIDENCE) continue;
            for (uint32_t n = 0; n < view->results_count; n++)
                policy_evidence_limit(&rule->clauses[k].evidence, view, &results[n]);
        }
    }
}

static void keep_newest(const struct policy_result **newest, const struct policy_result *result)
{
    if (result != NULL && (*newest == NULL || policy_result_newer(result, *newest)))
        *newest = result;
}

/* Find a result of the suite that misses a limit, and that no newer pass of the same
 * tests has replaced. A pass of other tests must not hide it. */
static const struct policy_result *remaining_miss(const struct policy_evidence_need *need,
                                                  const struct policy_view *view,
                                                  const char *suite)
{
    const struct policy_result *passes[POLICY_RESULTS_MAX];
    uint32_t passes_count = 0;

    ASSERT(view->results_count <= POLICY_RESULTS_MAX);
    for (uint32_t i = 0; i < view->results_count; i++)
        if (in_suite(need, &view->results[i], suite) &&
            policy_evidence_read(need, view, &view->results[i]) == READING_PASS)
            passes[passes_count++] = &view->results[i];
    for (uint32_t i = 0; i < view->results_count; i++) {
        const struct policy_result *result = &view->results[i];
        bool remains = true;

        if (!in_suite(need, result, suite) || !policy_miss_persists(need, view, result))
            continue;
        if (!view->inconclusive_fails && policy_result_incomplete(result)) continue;
        for (uint32_t k = 0; remains && k < passes_count; k++)
            remains = !policy_miss_replaced(view, result, passes[k]);
        if (remains) return result;
    }
    return NULL;
}

/* Find the newest result of a suite for each reading. The newest failure is compared with the
 * newest pass, and only one of them is kept. If time and index are equal, the failure wins. */
static void find_newest_of_suite(const struct policy_evidence_need *need,
                                 const struct policy_view *view, const char *suite,
                                 const struct policy_result *ret_newest[READING_FAILURE + 1])
{
    const struct policy_result **pass = &ret_newest[READING_PASS],
                               **failure = &ret_newest[READING_FAILURE];

    for (uint32_t i = 0; i < view->results_count; i++) {
        const struct policy_result *result = &view->results[i];

        if (!in_suite(need, result, suite)) continue;
        if (*pass != NULL && policy_result_newer(*pass, result)) continue;
        if (*failure != NULL && policy_result_newer(*failure, result)) continue;
        keep_newest(&ret_newest[policy_evidence_read(need, view, result)], result);
    }
    if (*pass != NULL && *failure != NULL) {
        if (policy_result_newer(*pass, *failure))
            *failure = NULL;
        else
            *pass = NULL;
    }
    if (*pass != NULL && need->thresholds.count > 0)
        *failure = remaining_miss(need, view, suite);
    if (*failure != NULL) *pass = NULL;
}

const struct policy_result *policy_evidence_failure(const struct policy_evidence_need *need,
                                                    const struct policy_view *view,
                                                    const char *suite)
{
    const struct policy_result *newest[READING_FAILURE + 1] = {NULL};

    find_newest_of_suite(need, view, suite, newest);
    return newest[READING_FAILURE];
}

/* Is results[at] the first of its suite that the clause is about? */
static bool first_of_suite(const struct policy_evidence_need *need,
                           const struct policy_view *view, uint32_t at)
{
    if (!concerns(need, &view->results[at])) return false;
    for (uint32_t i = 0; i < at; i++)
        if (in_suite(need, &view->results[i], view->results[at].suite)) return false;
    return true;
}

static bool evidence_holds(const struct policy_evidence_need *need,
                           const struct policy_view *view, struct policy_miss *miss)
{
    const struct policy_result *failure = NULL, *lacking = NULL;
    uint32_t holding = 0, failing = 0;

    for (uint32_t i = 0; i < view->results_count; i++) {
        const struct policy_result *newest[READING_FAILURE + 1] = {NULL};

        if (!first_of_suite(need, view, i)) continue;
        find_newest_of_suite(need, view, view->results[i].suite, newest);
        holding += newest[READING_PASS] != NULL;
        failing += newest[READING_FAILURE] != NULL;
        keep_newest(&failure, newest[READING_FAILURE]);
        if (newest[READING_PASS] == NULL) keep_newest(&lacking, newest[READING_LACKING]);
    }
    if (failing == 0 && holding >= need->count) return true;
    miss->lack = failing > 0 ? POLICY_LACK_FAILURE : POLICY_LACK_EVIDENCE;
    miss->have = failing > 0 ? failing : holding;
    miss->need = need->count;
    miss->result = failing > 0 ? failure : lacking;
    return false;
}

/* ---- other clauses --------------------------------------------------------------------- */

static bool lacks(struct policy_miss *miss, enum policy_lack lack)
{
    miss->lack = lack;
    return false;
}

static bool input_holds(bool needed, enum policy_input worst, struct policy_miss *miss)
{
    if (worst == 0) return needed ? lacks(miss, POLICY_LACK_INPUT_NONE) : true;
    return worst < POLICY_INPUT_UNPINNED || lacks(miss, POLICY_LACK_INPUT);
}

static bool licences_hold(const struct policy_clause *clause, const struct policy_view *view,
                          struct policy_miss *miss)
{
    for (uint32_t i = 0; i < view->licences_count; i++) {
        const struct policy_licence *licence = &view->licences[i];
        const struct policy_licence_list *list =
            licence->is_data ? &clause->licences.data : &clause->licences.base;

        if (list->count == 0 || licence_accepted(list, licence->text)) continue;
        miss->have = i;
        return lacks(miss, POLICY_LACK_LICENCE);
    }
    return true;
}

static bool field_compares(const struct policy_field_need *need,
                           const struct policy_field *field)
{
    const bool among =
        field->text != NULL && text_among(field->text, need->texts, need->texts_count);

    switch (need->op) {
    case POLICY_OP_IS:
        return field->number == need->number;
    case POLICY_OP_IS_NOT:
        return field->number != need->number;
    case POLICY_OP_AT_LEAST:
        return field->number >= need->number;
    case POLICY_OP_AT_MOST:
        return field->number <= need->number;
    case POLICY_OP_ONE_OF:
        return among;
    case POLICY_OP_NONE_OF:
        return !among;
    }
    UNREACHABLE("policy_decode() rejects unknown comparisons");
}

static bool field_holds(const struct policy_field_need *need, const struct policy_view *view,
                        struct policy_miss *miss)
{
    for (uint32_t i = 0; i < view->fields_count; i++) {
        const struct policy_field *field = &view->fields[i];

        if (strcmp(field->name, need->name) != 0) continue;
        if ((field->text != NULL) != (need->texts_count > 0)) break;
        return field_compares(need, field) || lacks(miss, POLICY_LACK_FIELD);
    }
    return lacks(miss, POLICY_LACK_FIELD_NONE);
}

static bool delay_holds(uint64_t delay_ms, const struct policy_view *view,
                        struct policy_miss *miss)
{
    if (view->requested_ms == 0 || view->requested_ms > view->now_ms)
        return lacks(miss, POLICY_LACK_REQUEST);
    miss->have = view->now_ms - view->requested_ms;
    miss->need = delay_ms;
    return miss->have >= delay_ms || lacks(miss, POLICY_LACK_DELAY);
}

/* Is there an open incident of at least this severity or, for severity 0, an unreviewed
 * break-glass? */
static bool is_open(uint32_t severity, const struct policy_view *view)
{
    return severity == 0 ? view->unreviewed_breakglass : view->incidents >> severity != 0;
}

/* The roles of a suspended actor satisfy no PERMIT or REQUIRE, but still trigger a FORBID. */
static bool actor_holds(uint64_t roles, enum policy_effect effect,
                        const struct policy_view *view, struct policy_miss *miss)
{
    const struct policy_person *actor = &view->persons[view->actor];
    const bool counts_now = actor->active || effect == POLICY_EFFECT_FORBID;

    if (counts_now && (actor->roles & roles) != 0) return true;
    return lacks(miss, POLICY_LACK_ROLE);
}

bool policy_clause_holds(const struct policy_clause *clause, enum policy_effect effect,
                         const struct policy_view *view, struct policy_miss *miss)
{
    switch (clause->type) {
    case POLICY_CLAUSE_ACTOR_ROLE:
        return actor_holds(clause->actor_roles, effect, view, miss);
    case POLICY_CLAUSE_EVIDENCE:
        return evidence_holds(&clause->evidence, view, miss);
    case POLICY_CLAUSE_INPUT_EVIDENCE:
        return policy_inputs_hold(&clause->input_evidence, view->inputs, view->inputs_count,
                                  miss);
    case POLICY_CLAUSE_RECIPE:
        return recipe_holds(&clause->recipe, view, miss);
    case POLICY_CLAUSE_BASE_OK:
        return input_holds(clause->input_needed, view->base, miss);
    case POLICY_CLAUSE_DATA_OK:
        return input_holds(clause->input_needed, view->data, miss);
    case POLICY_CLAUSE_LICENCES:
        return licences_hold(clause, view, miss);
    case POLICY_CLAUSE_FIELD:
        return field_holds(&clause->field, view, miss);
    case POLICY_CLAUSE_DELAY:
        return delay_holds(clause->delay_ms, view, miss);
    case POLICY_CLAUSE_STATE:
        return ((view->states & clause->state.states) != 0) != clause->state.negated ||
               lacks(miss, POLICY_LACK_STATE);
    case POLICY_CLAUSE_OPEN:
        return is_open(clause->open.severity, view) != clause->open.negated ||
               lacks(miss, POLICY_LACK_OPEN);
    case POLICY_CLAUSE_VALID_FOR:
    case POLICY_CLAUSE_MONITOR:
        return true;
    case POLICY_CLAUSE_APPROVALS:
        break;
    }
    UNREACHABLE("approvals are decided together");
}
