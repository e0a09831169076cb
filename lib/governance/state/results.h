/* results - stored state: evaluations, risk assessments and attestations of an artifact
 * (entry.h). Policies ask for them as evidence.
 *
 *   key                     value
 *   'v' manifest root       u16: the number of results
 *   'v' root, number u16    struct result; subject.h says whether it is retracted */
#ifndef GOVERNANCE_STATE_RESULTS_H
#define GOVERNANCE_STATE_RESULTS_H

#include "governance/state/subject.h"

/* A result about bytes, whatever names they have. */
struct result {
    struct tally_hash event, root; /* root: the very bytes that were judged */
    uint8_t kind, verdict;         /* enum policy_evidence_kind, enum policy_verdict */
    uint64_t time_ms, index;
    uint64_t house; /* whose version it is about: house_of() */
    struct parties by;
    struct bytes suite; /* empty: none */
};
enum { RESULTS_MAX = 256 };
TALLY_NODISCARD enum tally_err results_count(const struct entries *entries,
                                             const struct tally_hash *root,
                                             uint32_t *ret_count);
/* Number `number` of these bytes. TALLY_E_CORRUPT also when there is none. */
TALLY_NODISCARD enum tally_err result_get(const struct entries *entries,
                                          const struct tally_hash *root, uint32_t number,
                                          struct result *ret_result);
/* Keep it as number `number`: behind the last one, or in the place of another. */
TALLY_NODISCARD enum tally_err result_put(const struct entries *entries,
                                          const struct tally_hash *root, uint32_t number,
                                          const struct result *result);

#endif
