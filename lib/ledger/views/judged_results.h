/* judged_results - The view that tells which results of a version count, and how the ledger
 * judges them.
 *
 * A policy's thresholds can overrule the verdict in an event, and a clause can refuse a pass,
 * so no surface may rely on that verdict. The view works on any entries, such as those of a
 * node or of a replay. Results live in the arena of the entries, and errors are those of the
 * entries. One thread. */
#ifndef VIEWS_JUDGED_RESULTS_H
#define VIEWS_JUDGED_RESULTS_H

#include "governance/eligibility/verdict.h"
#include "governance/policy/policy_decide.h"
#include "ledger/answers/approval_check.h"

/* ---- one record ---- */

struct judgement {
    /* The evaluation is a failure, or the report is a breach that has not ended. */
    bool adverse;
    const char *miss; /* the missed threshold as text, or "" */
};

/* Judge the allowed event in record `index`. Only an evaluation or a monitoring report can be
 * adverse. */
TALLY_NODISCARD enum tally_err judgement_of(const struct entries *entries,
                                            const struct event *event, uint64_t index,
                                            struct judgement *ret_judgement);

/* ---- the suites of a version, under the approval that it has ---- */

struct judged_suite {
    const char *name;
    /* The result to show: the newest open failure, or a failure that has ended and is newer
     * than `basis`, or else `basis`. Its kind is the category of the suite. */
    const struct result *shown;
    /* Of that result: "passed", "measured", "failed" or "inconclusive". A pass that does not
     * count is inconclusive. */
    const char *outcome;
    const char *miss; /* the threshold that it missed, or "" */
    /* The result on which the approval now depends: a failure that ends it, or the newest
     * result that counts, or else the newest valid one. NULL: the suite has only failures that
     * do not end the approval. */
    const struct result *basis;
    const char *fault; /* why `basis` is no pass, as text; NULL: it is one */
    bool fails;        /* `basis` is a failure */
};
struct judged_suites {
    uint32_t count;
    struct judged_suite *items; /* in the order in which the state stores their first results */
};

/* Judge each evaluation suite of the verdict's version by the clauses of its approval. Without
 * an approval, every complete run that is not a failure counts. */
TALLY_NODISCARD enum tally_err judged_suites_find(struct inquiry *inquiry,
                                                  const struct verdict *verdict,
                                                  struct judged_suites *ret_suites);
/* Has an evaluation of a registered version's weights, or of a source, failed without being
 * cleared? The time matters, because a pass stops clearing a failure when a withdrawal of its
 * test data takes effect. */
TALLY_NODISCARD enum tally_err judged_failure_is_open(const struct entries *entries,
                                                      const char *version, uint64_t time_ms,
                                                      bool *ret_failed);

/* ---- the results of a version, for an approval that it would get now ---- */

struct judged_results {
    uint32_t count;
    struct tally_version_result *items; /* newest first */
};

/* For feature level 5 and later. If `tried` is true, approval_check_try() has just evaluated
 * this version under a policy. Otherwise no clause is asked, and so no result counts. */
TALLY_NODISCARD enum tally_err judged_results_find(const struct approval_check *checker,
                                                   const char *version, bool tried,
                                                   struct judged_results *ret_results);

/* List the metrics for approvers, each beside its thresholds and the value of the version in
 * use. They are those of the evaluation that represents each category and suite in the view of
 * a transition: the one that `judged` names or, if that is NULL, the newest. The list is in the
 * arena and borrows from the view. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err metric_rows_of(const struct policy *policy,
                                              const struct policy_view *facts,
                                              const struct judged_results *judged,
                                              struct arena *arena,
                                              struct tally_approval_metrics *ret_metrics);

#endif
