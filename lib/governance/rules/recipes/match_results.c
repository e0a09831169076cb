/* Compares the results of a version, as the policy's view has them, with a recipe's tests. */
#include <inttypes.h>

#include "crypto/hash.h"
#include "governance/eligibility/requirements.h"
#include "governance/policy/policy_clauses.h"
#include "governance/policy/policy_thresholds.h"
#include "governance/rules/artifacts/evidence.h"
#include "governance/rules/recipes/match.h"
#include "governance/rules/release/counted_results.h"

#define FAULT(match, ...) MATCH_FAULT(match, RULE_RECIPE_RESULTS, __VA_ARGS__)

/* The evidence clause that a policy would have for the same test. */
static struct policy_evidence_need need_of(const struct recipe_suite *suite)
{
    return (struct policy_evidence_need){.kind = (enum policy_evidence_kind)suite->category,
                                         .suite = suite->suite,
                                         .at_least = POLICY_VERDICT_PASSED,
                                         .count = 1,
                                         .thresholds = suite->thresholds,
                                         .test_data = POLICY_TEST_DATA_NOT_TRAINING};
}

static bool is_by(const struct policy_view *view, const struct policy_result *result,
                  const char *principal)
{
    return result->by != POLICY_NOBODY && strcmp(view->persons[result->by].id, principal) == 0;
}

/* Copy the view with only the baselines that the suite's evaluator recorded. Otherwise the
 * service could lower the value that its new version is compared with. */
static enum tally_err narrow(const struct match *match, const struct recipe_suite *suite,
                             struct policy_view *ret_view)
{
    const struct policy_view *view = &match->facts->view.view;
    struct policy_result *baselines =
        arena_zalloc(match->entries->arena, view->baselines_count, sizeof *baselines);

    if (baselines == NULL) return TALLY_E_NO_MEMORY;
    *ret_view = *view;
    ret_view->baselines = baselines;
    ret_view->baselines_count = 0;
    for (uint32_t i = 0; i < view->baselines_count; i++)
        if (is_by(view, &view->baselines[i], suite->evaluator))
            baselines[ret_view->baselines_count++] = view->baselines[i];
    return TALLY_OK;
}

/* Why a result of the test does not qualify; NULL if it does. A miss fails the rule at once,
 * so that neither a retraction nor another attempt can hide it. */
static const char *judge(struct match *match, const struct recipe_suite *suite,
                         const struct policy_view *view, const struct policy_result *result)
{
    const struct policy_evidence_need need = need_of(suite);
    struct threshold_miss miss;
    char text[THRESHOLD_TEXT_SIZE];

    if (policy_result_incomplete(result) && !view->below_level_5)
        return "the result is inconclusive";
    if (policy_thresholds_judge(&need, view, result, &miss) == THRESHOLD_MISSED)
        FAULT(match, "in the suite %s, %s (record %" PRIu64 ")", suite->suite,
              threshold_miss_text(&miss, text), result->index);
    if (miss.outcome == THRESHOLD_NO_BASELINE && view->versions_in_use_count > 1)
        return inquiry_text(&match->inquiry, "%s; evaluate %s with the same suite and tests",
                            threshold_miss_text(&miss, text),
                            policy_deciding_view(&need, view, result).version_in_use);
    if (miss.outcome != THRESHOLD_MET)
        return inquiry_text(&match->inquiry, "%s", threshold_miss_text(&miss, text));
    if (result->training_data != NULL)
        return inquiry_text(&match->inquiry, "the result was measured on the training data %s",
                            result->training_data);
    if (result->verdict == POLICY_VERDICT_PASSED || result->measured) return NULL;
    return "the result is not a pass";
}

/* Set *pass to the newest result that qualifies. */
static enum tally_err check_suite(struct match *match, const struct recipe_suite *suite,
                                  struct approval_pass *pass)
{
    const struct policy_evidence_need need = need_of(suite);
    struct facts *facts = match->facts;
    const char *lack = NULL;
    struct policy_view view = {.results_count = 0};
    enum tally_err err = narrow(match, suite, &view);

    for (uint32_t i = 0; i < view.results_count && err == TALLY_OK; i++) {
        struct policy_result *result = &facts->view.results[i];
        const struct tally_hash *event = &facts->view.result_events[i];
        struct event_position position = {.list = 0};
        bool found;

        if (!policy_evidence_about(&need, result) ||
            !hash_equal(&result->test_digest, &suite->digest))
            continue;
        if (inquiry_at_level_5(&match->inquiry)) policy_evidence_limit(&need, &view, result);
        const char *why = judge(match, suite, &view, result);
        if (why == NULL && facts->view.result_reuses[i])
            why = "the report was already recorded for a model that behaves differently";
        err = event_position_get(match->entries, event, &found, &position);
        if (result->retracted || position.list != facts->subject.list ||
            !is_by(&view, result, suite->evaluator))
            continue;
        if (lack == NULL) lack = why;
        if (err != TALLY_OK || why != NULL || result->index < pass->index) continue;
        *pass = (struct approval_pass){.event = *event,
                                       .index = result->index,
                                       .kind = (uint8_t)result->kind,
                                       .suite = suite->suite};
        err = counted_results_keep_baselines(match->entries->arena, &need, &view, result, pass);
    }
    if (pass->index != 0) return err;
    if (lack != NULL) FAULT(match, "in the suite %s, %s", suite->suite, lack);
    FAULT(match,
          "%s has recorded no result with metrics for the %s suite %s on the recipe's tests",
          suite->evaluator, policy_word_text(POLICY_WORD_EVIDENCE, suite->category),
          suite->suite);
    return err;
}

enum tally_err match_results(struct match *match)
{
    const struct policy_view *view = &match->facts->view.view;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < match->recipe->suites_count && err == TALLY_OK; i++)
        err = check_suite(match, &match->recipe->suites[i], &match->facts->recipe->passes[i]);
    if (view->results_count >= RESULTS_OF_ONE_MAX)
        FAULT(match, "the artifact has %d or more results, so a miss may have been replaced",
              RESULTS_OF_ONE_MAX);
    for (uint32_t i = 0; i < view->results_count; i++)
        if (view->results[i].verdict == POLICY_VERDICT_FAILED)
            FAULT(match, "the artifact has failed a %s test (record %" PRIu64 ")",
                  policy_word_text(POLICY_WORD_EVIDENCE, view->results[i].kind),
                  view->results[i].index);
    return err;
}

enum tally_err match_requirements(const struct govern *govern, const struct recipe *recipe,
                                  struct requirements *requirements)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < recipe->suites_count && err == TALLY_OK; i++) {
        const struct policy_clause clause = {.type = POLICY_CLAUSE_EVIDENCE,
                                             .evidence = need_of(&recipe->suites[i])};

        err = requirements_add(&govern->policy.policy, &clause, govern->entries.arena,
                               requirements);
        if (err != TALLY_OK) return err;
        struct requirement *added = &requirements->items[requirements->count - 1];

        added->recorder = recipe->suites[i].evaluator;
        added->tests = recipe->suites[i].digest;
        added->need = NULL; /* match_results() has found its result */
    }
    return err;
}
