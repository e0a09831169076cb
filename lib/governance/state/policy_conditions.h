/* policy_conditions - Stores what other policies would have decided about a record, in case the
 * policy that allowed it turns out to be forged (entry.h).
 *
 * Records with the same outcomes share a condition. It has a line above LINE_OF_CONDITIONS, by
 * which authorisation chains name it as they name a key. No answer reads these entries.
 *
 *   key                                                     value
 *   'J' "conditions"                                        u64: how many there are
 *   'J' "condition" line u32                                struct policy_condition
 *   'J' "outcomes", 0, hash of the outcomes                 u64: the line
 *   'J' "other terms", 0, line u32, policy u64, record u64  struct other_terms */
#ifndef GOVERNANCE_STATE_POLICY_CONDITIONS_H
#define GOVERNANCE_STATE_POLICY_CONDITIONS_H

#include "governance/state/finding.h"
#include "governance/state/terms.h"

/* What one policy would have decided. The values are stored. */
struct policy_outcome {
    uint64_t version; /* 0: the table of roles */
    enum { POLICY_WOULD_DENY, POLICY_WOULD_ALLOW, POLICY_WAS_PENDING } kind;
    uint64_t instead;       /* PENDING: the version that would have been in force meanwhile */
    struct grounds grounds; /* ALLOW: what the record's chain would have had in addition */
    struct terms *terms;    /* ALLOW, of a promotion; or NULL. They are stored apart. */
};

struct policy_condition {
    uint64_t honest; /* the version that decided when the condition was last judged */
    uint32_t count;
    struct policy_outcome *items; /* by descending version */
};

/* Read the highest line that is in use, or LINE_OF_CONDITIONS. */
TALLY_NODISCARD enum tally_err policy_conditions_last(const struct entries *entries,
                                                      uint32_t *ret_line);
/* A missing condition is TALLY_E_CORRUPT. */
TALLY_NODISCARD enum tally_err policy_condition_get(const struct entries *entries,
                                                    uint32_t line,
                                                    struct policy_condition *ret_condition);
TALLY_NODISCARD enum tally_err policy_condition_put(const struct entries *entries,
                                                    uint32_t line,
                                                    const struct policy_condition *condition);
/* Find the line of a condition with the same outcomes, or else store it under the next one. */
TALLY_NODISCARD enum tally_err policy_condition_add(const struct entries *entries,
                                                    const struct policy_condition *condition,
                                                    uint32_t *ret_line);

/* The terms that another policy would have given an approval. */
struct other_terms {
    const char *version, *environment;
    struct terms terms;
};
TALLY_NODISCARD enum tally_err other_terms_put(const struct entries *entries, uint32_t line,
                                               uint64_t policy,
                                               const struct other_terms *other);
/* Read all that are stored for a condition and a policy. It uses entry_keys(). */
TALLY_NODISCARD enum tally_err other_terms_list(const struct entries *entries, uint32_t line,
                                                uint64_t policy, struct other_terms **ret_items,
                                                uint32_t *ret_count);

#endif
