/* results - Stores the evaluations, risk assessments and attestations of an artifact (entry.h).
 * Policies require them as evidence.
 *
 *   key                     value
 *   'v' manifest root       u16: the number of results
 *   'v' root, number u16    struct result; subject.h stores whether it is retracted */
#ifndef GOVERNANCE_STATE_RESULTS_H
#define GOVERNANCE_STATE_RESULTS_H

#include "governance/state/subject.h"

/* A result for an artifact, under whichever name it was recorded. */
struct result {
    struct tally_hash event, root; /* root: the exact artifact that was evaluated */
    uint8_t kind, verdict;         /* enum policy_evidence_kind, enum policy_verdict */
    bool measured; /* nobody typed a verdict, so it is inconclusive; from feature level 4 on */
    uint64_t time_ms, index;
    uint64_t owning_subject; /* the model of the evaluated version; see owning_subject_of() */
    struct parties by;
    struct bytes suite; /* empty: none */
};
enum { RESULTS_MAX = 256 };
TALLY_NODISCARD enum tally_err results_count(const struct entries *entries,
                                             const struct tally_hash *root,
                                             uint32_t *ret_count);
/* Read result `number` of this artifact. A missing result is TALLY_E_CORRUPT. */
TALLY_NODISCARD enum tally_err result_get(const struct entries *entries,
                                          const struct tally_hash *root, uint32_t number,
                                          struct result *ret_result);
/* Store a result as number `number`, which either appends it or replaces another. */
TALLY_NODISCARD enum tally_err result_put(const struct entries *entries,
                                          const struct tally_hash *root, uint32_t number,
                                          const struct result *result);

#endif
