/* policy_thresholds - Judges a result by the thresholds of an evidence clause, and finds the
 * results of the version in use that it is compared with. Pure and thread-safe. */
#ifndef POLICY_POLICY_THRESHOLDS_H
#define POLICY_POLICY_THRESHOLDS_H

#include "governance/policy/policy_decide.h"

/* Do `by` and `exclude_author` of the clause accept the person who recorded a pass? */
bool policy_recorder_accepted(const struct policy_evidence_need *need,
                              const struct policy_view *view,
                              const struct policy_result *result);

/* Does the result state fewer samples than the clause demands, or none? Always false below
 * feature level 6. */
bool policy_too_few(const struct policy_evidence_need *need, const struct policy_view *view,
                    const struct policy_result *result);

/* The newest result of the version in use that is of the same test as `result`, has this
 * metric, and was recorded by a person whom the clause accepts; NULL if there is none. One with
 * too few samples is chosen only if it states no number, and no other has enough. */
const struct policy_result *policy_baseline(const struct policy_evidence_need *need,
                                            const struct policy_view *view,
                                            const struct policy_result *result,
                                            const char *name, const char *group);

/* Among the baselines of all versions in use for a relative limit, the one that is hardest to
 * reach; NULL if there is none. */
const struct policy_result *policy_strictest_baseline(const struct policy_evidence_need *need,
                                                      const struct policy_view *view,
                                                      const struct policy_result *result,
                                                      const struct threshold *threshold);
/* A copy of the view whose `version_in_use` is the one that explains the outcome of the result:
 * the one with the strictest baseline for the limit that decides, or one that has none. */
struct policy_view policy_deciding_view(const struct policy_evidence_need *need,
                                        const struct policy_view *view,
                                        const struct policy_result *result);

/* Judge one limit of the clause. For a relative one, *in_use becomes the version that
 * decides. */
enum threshold_outcome policy_limit_judge(const struct policy_evidence_need *need,
                                          const struct policy_view *view,
                                          const struct policy_result *result,
                                          const struct threshold *threshold,
                                          struct threshold_miss *ret_miss, uint32_t *in_use);
/* Like thresholds_judge(), with the baselines of every version in use. From feature level 6 on,
 * a result that states too few samples misses no limit, unless it is a failure already. */
enum threshold_outcome policy_thresholds_judge(const struct policy_evidence_need *need,
                                               const struct policy_view *view,
                                               const struct policy_result *result,
                                               struct threshold_miss *ret_miss);

/* Does the result miss a limit, and does the clause accept its recorder? Then only a pass that
 * policy_miss_replaced() accepts removes it. Below feature level 5 the limit must be
 * absolute. */
bool policy_miss_persists(const struct policy_evidence_need *need,
                          const struct policy_view *view, const struct policy_result *result);
/* Is the pass newer and of the same tests? From feature level 5 on, an author's pass replaces
 * only a miss that the same principal recorded, or an author who is not merely named. */
bool policy_miss_replaced(const struct policy_view *view, const struct policy_result *miss,
                          const struct policy_result *pass);

/* Results are ordered by time, and then by record index. */
bool policy_result_newer(const struct policy_result *a, const struct policy_result *b);

#endif
