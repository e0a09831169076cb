/* signers_authority - Computes the authority of an event: the subjects against which its
 * signers could have recorded the same event. The authority is stored with a finding, and with
 * a pass that may clear one.
 *
 * Whether the signers may record the event changes only at the scope of one of their roles, or
 * at a subject that a rule of the policy names. The decision is repeated for each of these. */
#ifndef ARTIFACTS_SIGNERS_AUTHORITY_H
#define ARTIFACTS_SIGNERS_AUTHORITY_H

#include "governance/rules/govern.h"

/* Call it after the policy's view was gathered. The result lives in the entries' arena; errors
 * are those of the entries. */
TALLY_NODISCARD enum tally_err authority_of_signers(const struct event *event,
                                                    const struct facts *facts,
                                                    struct authority *ret_authority);

#endif
