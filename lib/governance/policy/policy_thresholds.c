#include "governance/policy/policy_thresholds.h"

#include <string.h>

#include "crypto/hash.h"

bool policy_result_newer(const struct policy_result *a, const struct policy_result *b)
{
    return a->time_ms > b->time_ms || (a->time_ms == b->time_ms && a->index > b->index);
}

/* `result` has a known recorder. */
static bool has_party(const struct policy_result *result, uint64_t persons)
{
    return (persons >> result->by & 1) != 0 || (persons & result->behind) != 0;
}

/* Does the clause accept the recorder of a miss or of a baseline? It ignores named authors,
 * because naming an evaluator must neither hide a miss nor lower a baseline. */
static bool is_independent_enough(const struct policy_evidence_need *need,
                                  const struct policy_view *view,
                                  const struct policy_result *result)
{
    /* An unknown person has no role, and could be the author. */
    if (result->by == POLICY_NOBODY) return need->by_roles == 0 && !need->exclude_author;
    if (need->by_roles != 0 && (view->persons[result->by].roles & need->by_roles) == 0)
        return false;
    return !need->exclude_author || !has_party(result, view->authors);
}

bool policy_recorder_accepted(const struct policy_evidence_need *need,
                              const struct policy_view *view,
                              const struct policy_result *result)
{
    if (!is_independent_enough(need, view, result)) return false;
    return !need->exclude_author || !has_party(result, view->named_authors);
}

bool policy_too_few(const struct policy_evidence_need *need, const struct policy_view *view,
                    const struct policy_result *result)
{
    return !view->ignores_min_samples &&
           result->metrics.samples < thresholds_min_samples(&need->thresholds);
}

static bool is_same_test(const struct policy_result *a, const struct policy_result *b)
{
    return a->kind == b->kind && strcmp(a->suite, b->suite) == 0 &&
           hash_equal(&a->test_digest, &b->test_digest);
}

static const struct policy_result *baseline_of(uint32_t in_use,
                                               const struct policy_evidence_need *need,
                                               const struct policy_view *view,
                                               const struct policy_result *result,
                                               const char *name, const char *group)
{
    const struct policy_result *enough = NULL, *unstated = NULL;

    for (uint32_t i = 0; i < view->baselines_count; i++) {
        const struct policy_result *other = &view->baselines[i];
        const bool too_few = policy_too_few(need, view, other);
        const struct policy_result **newest = too_few ? &unstated : &enough;

        if (other->in_use != in_use || other->retracted) continue;
        if (too_few && other->metrics.samples != 0) continue; /* it states too few samples */
        if (*newest != NULL && !policy_result_newer(other, *newest)) continue;
        if (!is_same_test(other, result)) continue;
        if (!is_independent_enough(need, view, other)) continue;
        if (metrics_find(&other->metrics, name, group) != NULL) *newest = other;
    }
    return enough != NULL ? enough : unstated;
}

const struct policy_result *policy_baseline(const struct policy_evidence_need *need,
                                            const struct policy_view *view,
                                            const struct policy_result *result,
                                            const char *name, const char *group)
{
    return baseline_of(view->in_use, need, view, result, name, group);
}

/* Is `a` harder to reach than `b`? A baseline that has the metric several times counts with the
 * value that is hardest to reach, so `a` is unless some value of `b` reaches it. */
static bool is_stricter(const struct threshold *no_worse, const struct policy_result *a,
                        const struct policy_result *b)
{
    const char *name = metrics_name(&b->metrics, no_worse->name);

    for (uint32_t i = 0; i < b->metrics.count; i++) {
        const struct metrics one = {.count = 1, .items = &b->metrics.items[i]};

        if (strcmp(one.items->name, name) == 0 &&
            thresholds_judge(&(struct thresholds){1, no_worse}, &one, &a->metrics, NULL) ==
                THRESHOLD_MET)
            return false;
    }
    return true;
}

/* The baselines of all versions in use for one relative limit. */
struct comparison {
    const struct policy_result *strictest; /* NULL: no version has one */
    bool incomplete;
    uint32_t without; /* if it is incomplete: the first version that has none */
};

static struct comparison compare(const struct policy_evidence_need *need,
                                 const struct policy_view *view,
                                 const struct policy_result *result,
                                 const struct threshold *threshold)
{
    const struct threshold no_worse = {
        threshold->name, threshold->group, threshold->kind, {0, 0}};
    struct comparison found = {.strictest = NULL};

    for (uint32_t i = 0; i == 0 || i < view->versions_in_use_count; i++) {
        const struct policy_result *next =
            baseline_of(i, need, view, result, threshold->name, threshold->group);

        if (next == NULL && !found.incomplete) found.without = i;
        found.incomplete |= next == NULL;
        if (next != NULL &&
            (found.strictest == NULL || is_stricter(&no_worse, next, found.strictest)))
            found.strictest = next;
    }
    return found;
}

const struct policy_result *policy_strictest_baseline(const struct policy_evidence_need *need,
                                                      const struct policy_view *view,
                                                      const struct policy_result *result,
                                                      const struct threshold *threshold)
{
    return compare(need, view, result, threshold).strictest;
}

enum threshold_outcome policy_limit_judge(const struct policy_evidence_need *need,
                                          const struct policy_view *view,
                                          const struct policy_result *result,
                                          const struct threshold *threshold,
                                          struct threshold_miss *ret_miss, uint32_t *in_use)
{
    static const struct metrics none;
    const struct thresholds one = {1, threshold};

    if (view->version_in_use == NULL || !threshold_is_relative(threshold->kind) ||
        metrics_find(&result->metrics, threshold->name, threshold->group) == NULL)
        return thresholds_judge(&one, &result->metrics, NULL, ret_miss);
    const struct comparison found = compare(need, view, result, threshold);

    if (found.strictest != NULL) {
        const enum threshold_outcome outcome =
            thresholds_judge(&one, &result->metrics, &found.strictest->metrics, ret_miss);

        *in_use = found.strictest->in_use;
        if (outcome == THRESHOLD_MISSED || !found.incomplete) return outcome;
    }
    *in_use = found.without;
    return thresholds_judge(&one, &result->metrics, &none, ret_miss);
}

static struct threshold_miss judge(const struct policy_evidence_need *need,
                                   const struct policy_view *view,
                                   const struct policy_result *result, uint32_t *ret_in_use)
{
    struct threshold_miss worst = {.outcome = THRESHOLD_MET}, miss;

    *ret_in_use = view->in_use;
    for (uint32_t i = 0; i < need->thresholds.count && worst.outcome != THRESHOLD_MISSED; i++) {
        uint32_t in_use = *ret_in_use;

        if (policy_limit_judge(need, view, result, &need->thresholds.items[i], &miss, &in_use) >
            worst.outcome)
            worst = miss;
        else if (worst.outcome != THRESHOLD_MET)
            continue;
        *ret_in_use = in_use;
    }
    return worst;
}

struct policy_view policy_deciding_view(const struct policy_evidence_need *need,
                                        const struct policy_view *view,
                                        const struct policy_result *result)
{
    struct policy_view deciding = *view;

    if (view->versions_in_use_count > 1) {
        (void)judge(need, view, result, &deciding.in_use);
        deciding.version_in_use = view->versions_in_use[deciding.in_use];
    }
    return deciding;
}

enum threshold_outcome policy_thresholds_judge(const struct policy_evidence_need *need,
                                               const struct policy_view *view,
                                               const struct policy_result *result,
                                               struct threshold_miss *ret_miss)
{
    uint32_t in_use;
    struct threshold_miss worst = judge(need, view, result, &in_use);

    if (worst.outcome > THRESHOLD_LACKING && result->verdict != POLICY_VERDICT_FAILED &&
        result->metrics.samples != 0 && policy_too_few(need, view, result)) {
        const struct threshold *minimum = need->thresholds.items;

        while (minimum->kind != THRESHOLD_MIN_SAMPLES) minimum++;
        worst = (struct threshold_miss){minimum, THRESHOLD_TOO_FEW,
                                        worst.outcome == THRESHOLD_MISSED ? worst.metric : NULL,
                                        NULL, result->metrics.samples};
    }
    if (ret_miss != NULL) *ret_miss = worst;
    return worst.outcome;
}

bool policy_miss_persists(const struct policy_evidence_need *need,
                          const struct policy_view *view, const struct policy_result *result)
{
    if (view->failures_ended && result->verdict == POLICY_VERDICT_FAILED) return false;
    const enum threshold_outcome outcome =
        view->any_pass_replaces_miss
            ? thresholds_judge(&need->thresholds, &result->metrics, NULL, NULL)
            : policy_thresholds_judge(need, view, result, NULL);

    return outcome == THRESHOLD_MISSED && is_independent_enough(need, view, result);
}

static bool is_author(const struct policy_view *view, uint8_t person)
{
    return person != POLICY_NOBODY && (view->authors >> person & 1) != 0;
}

bool policy_miss_replaced(const struct policy_view *view, const struct policy_result *miss,
                          const struct policy_result *pass)
{
    if (!policy_result_newer(pass, miss) || !hash_equal(&pass->test_digest, &miss->test_digest))
        return false;
    if (view->any_pass_replaces_miss || is_author(view, miss->by)) return true;
    if (pass->by == POLICY_NOBODY) return false; /* an unknown person could be the author */
    if (pass->by == miss->by) return true;
    return !has_party(pass, view->authors | view->named_authors);
}
