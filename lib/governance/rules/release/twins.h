/* twins - Finds the decisions about the versions of one model that have the same behaviour.
 *
 * From feature level 5 on, a rejection or a withdrawal of an approval covers all of them. A
 * version is its own twin. Results live in entries->arena; errors are those of the entries. */
#ifndef GOVERNANCE_RULES_TWINS_H
#define GOVERNANCE_RULES_TWINS_H

#include "governance/state/value.h"

/* The record of the newest finding against a twin for this environment; 0 if there is none.
 * `kinds` is a set of 1 << enum finding_kind. */
TALLY_NODISCARD enum tally_err twins_newest_finding(const struct entries *entries,
                                                    const char *version,
                                                    struct bytes environment, uint32_t kinds,
                                                    uint64_t *ret_index);
/* The twins that are approved in the environment. */
TALLY_NODISCARD enum tally_err twins_approved(const struct entries *entries,
                                              const char *version, struct bytes environment,
                                              struct names *ret_twins);

#endif
