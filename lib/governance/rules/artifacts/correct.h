/* correct - Implements the rules for corrections of a licence or of the kind of an environment.
 *
 * Such a correction can permit what the policy denied, so it needs the signers of an override.
 * Errors are those of the entries. */
#ifndef GOVERNANCE_RULES_CORRECT_H
#define GOVERNANCE_RULES_CORRECT_H

#include "governance/rules/govern.h"

/* Both require event_corrects_registration(). The first sets facts->facts.objection. */
TALLY_NODISCARD enum tally_err correct_gather(const struct govern *govern,
                                              const struct batch *batch,
                                              const struct event *event, struct facts *facts);
TALLY_NODISCARD enum tally_err correct_change(const struct govern *govern,
                                              const struct event *event);

#endif
