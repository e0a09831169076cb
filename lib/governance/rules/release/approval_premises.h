/* approval_premises - Records what a new approval rests on, from feature level 6 on: the
 * circumstances of its promotion, and the corrections that it needed. Call both functions once
 * the policy's view is complete. Errors and threads are as in govern.h. */
#ifndef RELEASE_APPROVAL_PREMISES_H
#define RELEASE_APPROVAL_PREMISES_H

#include "governance/rules/govern.h"
#include "governance/state/terms.h"

/* Add a correction to the authorisation chain of a promotion if the policy would deny that with
 * one of the statements that the correction replaced. Other events are ignored. */
TALLY_NODISCARD enum tally_err approval_premises_gather(const struct govern *govern,
                                                        const struct event *event,
                                                        struct facts *facts);
/* Fill in everything but tier_max, for an allowed promotion. */
TALLY_NODISCARD enum tally_err approval_premises_make(const struct govern *govern,
                                                      const struct facts *facts,
                                                      struct premises *premises);

#endif
