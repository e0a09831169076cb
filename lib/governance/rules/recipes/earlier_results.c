#include "governance/rules/recipes/earlier_results.h"

#include <inttypes.h>

#include "governance/policy/policy_thresholds.h"
#include "governance/state/result_marks.h"

static bool misses(const struct recipe_test *test, const struct metric_range *range,
                   struct threshold_miss *ret_miss)
{
    const struct policy_evidence_need *need = test->need;

    for (uint32_t i = 0; i < need->thresholds.count; i++) {
        const struct threshold *limit = &need->thresholds.items[i];
        const struct policy_result worst = {.kind = need->kind,
                                            .suite = need->suite,
                                            .test_digest = *test->digest,
                                            .metrics = *metric_range_worst(range, limit->kind)};
        uint32_t in_use = 0;

        if (worst.metrics.samples != 0 && policy_too_few(need, test->view, &worst))
            return false;
        if (policy_limit_judge(need, test->view, &worst, limit, ret_miss, &in_use) ==
            THRESHOLD_MISSED)
            return true;
    }
    return false;
}

/* The approval that is renewed has judged each later result, so a miss that the marks lack has
 * a finding. */
enum tally_err earlier_results_judge(struct inquiry *inquiry, const struct recipe_test *test,
                                     const char **ret_fault)
{
    const char *suite = test->need->suite;
    const struct tally_hash id =
        test_id_of((uint8_t)test->need->kind, text_bytes(suite), test->digest);
    const struct tally_hash archive = archive_of(test->list, &id);
    struct list_marks of_list;
    struct test_marks of_test;
    enum tally_err err = list_marks_get(inquiry->entries, test->list, &of_list);

    *ret_fault = NULL;
    if (err == TALLY_OK) err = test_marks_get(inquiry->entries, &archive, &of_test);
    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < of_test.ranges.count && *ret_fault == NULL; i++) {
        char text[THRESHOLD_TEXT_SIZE];
        struct threshold_miss miss;

        if (misses(test, &of_test.ranges.items[i], &miss))
            *ret_fault = inquiry_text(inquiry, "in an earlier result of the suite %s, %s",
                                      suite, threshold_miss_text(&miss, text));
    }
    if (*ret_fault != NULL || test->is_renewal) return TALLY_OK;
    if (of_list.failed_index != 0)
        *ret_fault =
            inquiry_text(inquiry, "the artifact has failed a test (record %" PRIu64 ")",
                         of_list.failed_index);
    else if (of_list.has_lost)
        *ret_fault = inquiry_text(inquiry,
                                  "the artifact had %d or more results below feature level 7, "
                                  "so a miss may have been replaced",
                                  RESULTS_OF_ONE_MAX);
    else if (of_test.ranges.is_incomplete)
        *ret_fault = inquiry_text(inquiry,
                                  "the results of the suite %s have more than %d different "
                                  "lists of metrics or sizes, so a miss may have been dropped",
                                  suite, METRIC_RANGES_MAX);
    return TALLY_OK;
}
