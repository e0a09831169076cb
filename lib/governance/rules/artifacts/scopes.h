/* scopes - Computes the authority of an event: the subjects against which its signers could
 * have recorded the same event. The authority is stored with a finding, and with a pass that
 * may clear one. */
#ifndef GOVERNANCE_RULES_SCOPES_H
#define GOVERNANCE_RULES_SCOPES_H

#include "governance/rules/govern.h"

/* Call it after the policy's view was gathered. The result lives in the entries' arena; errors
 * are those of the entries. */
TALLY_NODISCARD enum tally_err scopes_of_signers(const struct govern *govern,
                                                 const struct batch *batch,
                                                 const struct event *event,
                                                 const struct facts *facts,
                                                 struct authority *ret_authority);

#endif
