#include "governance/policy/policy_thresholds.h"

#include <string.h>

#include "crypto/hash.h"

bool policy_result_newer(const struct policy_result *a, const struct policy_result *b)
{
    return a->time_ms > b->time_ms || (a->time_ms == b->time_ms && a->index > b->index);
}

bool policy_recorder_accepted(const struct policy_evidence_need *need,
                              const struct policy_view *view,
                              const struct policy_result *result)
{
    if (need->by_roles != 0 && (result->by == POLICY_NOBODY ||
                                (view->persons[result->by].roles & need->by_roles) == 0))
        return false;
    /* An unknown person could be the author. */
    return !need->exclude_author ||
           (result->by != POLICY_NOBODY && (view->authors >> result->by & 1) == 0 &&
            (view->authors & result->behind) == 0);
}

const struct policy_result *policy_baseline(const struct policy_evidence_need *need,
                                            const struct policy_view *view,
                                            const struct policy_result *result,
                                            const char *name, const char *group)
{
    const struct policy_result *newest = NULL;

    for (uint32_t i = 0; i < view->baselines_count; i++) {
        const struct policy_result *other = &view->baselines[i];

        if (!other->retracted && other->kind == result->kind &&
            (newest == NULL || policy_result_newer(other, newest)) &&
            strcmp(other->suite, result->suite) == 0 &&
            hash_equal(&other->test_digest, &result->test_digest) &&
            policy_recorder_accepted(need, view, other) &&
            metrics_find(&other->metrics, name, group) != NULL)
            newest = other;
    }
    return newest;
}

enum threshold_outcome policy_thresholds_judge(const struct policy_evidence_need *need,
                                               const struct policy_view *view,
                                               const struct policy_result *result,
                                               struct threshold_miss *ret_miss)
{
    static const struct metrics none;
    struct threshold_miss worst = {.outcome = THRESHOLD_MET}, miss;

    for (uint32_t i = 0; i < need->thresholds.count && worst.outcome != THRESHOLD_MISSED; i++) {
        const struct threshold *threshold = &need->thresholds.items[i];
        const struct metrics *baseline = NULL;

        if (view->version_in_use != NULL && threshold_is_relative(threshold->kind) &&
            metrics_find(&result->metrics, threshold->name, threshold->group) != NULL) {
            const struct policy_result *other =
                policy_baseline(need, view, result, threshold->name, threshold->group);

            baseline = other != NULL ? &other->metrics : &none;
        }
        if (thresholds_judge(&(struct thresholds){1, threshold}, &result->metrics, baseline,
                             &miss) > worst.outcome)
            worst = miss;
    }
    if (ret_miss != NULL) *ret_miss = worst;
    return worst.outcome;
}

bool policy_misses_absolute(const struct policy_evidence_need *need,
                            const struct policy_view *view, const struct policy_result *result)
{
    return thresholds_judge(&need->thresholds, &result->metrics, NULL, NULL) ==
               THRESHOLD_MISSED &&
           policy_recorder_accepted(need, view, result);
}
