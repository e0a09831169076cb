/* result_fates - Decides which results of one kind and suite stay in their list, from feature
 * level 7 on.
 *
 * "Results" in docs/spec/rules.md states the rules. They depend on the order of the
 * records and never on that of the slots. Pure and thread-safe. */
#ifndef ARTIFACTS_RESULT_FATES_H
#define ARTIFACTS_RESULT_FATES_H

#include "governance/rules/artifacts/result_uses.h"
#include "governance/state/test_data.h"

/* A series keeps so many of its newest results, and so many that no newer one repeats. */
#define RESULTS_RECENT_MAX CAP(3, 2)

/* A result with everything that is stored about it. */
struct full_result {
    struct result result;
    uint32_t number;                /* its slot */
    struct measurement measurement; /* has the test digest even if there are no metrics */
    struct test_data data;          /* with its sets */
    uint64_t retracted_index;       /* or 0 */
    bool is_valid;                  /* it is not retracted, and depends on no compromised key */
    bool has_left;                  /* its recorder is suspended or has no role */
    /* Set by result_fates_decide(): */
    bool is_needed;   /* by an approval or an open request */
    bool is_repeated; /* by a newer valid result of its series */
    bool may_miss;    /* a promotion could find that it misses a limit */
    enum result_fate { FATE_STAYS, FATE_ARCHIVED, FATE_DROPPED } fate;
};

struct suite_results {
    uint32_t count;
    struct full_result *items; /* the newest first */
    struct result_uses uses;
};

/* Do both have the same kind, suite, recorder and model? */
bool result_same_series(const struct result *a, const struct result *b);
/* Must the slot stay in use, because approvals from below feature level 6 may need it? */
bool result_is_early(const struct result *result);
void result_fates_decide(struct suite_results *suite);
/* Is this result of an archive the worst of its series for some limit? The results need only
 * their measurements and `is_valid`, and may be in any order. */
bool result_is_worst_miss(const struct suite_results *archive, const struct full_result *one);

#endif
