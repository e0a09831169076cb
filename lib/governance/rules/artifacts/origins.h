/* origins - Adds to a new registration what feature level 5 knows about where the artifact
 * comes from: its behaviour, its run and code, and their authors. Errors are those of the
 * entries. */
#ifndef GOVERNANCE_RULES_ORIGINS_H
#define GOVERNANCE_RULES_ORIGINS_H

#include "governance/rules/govern.h"

/* Complete facts->registration, for an event that registrations_about() accepts. */
TALLY_NODISCARD enum tally_err origins_gather(const struct entries *entries,
                                              const struct event *event, struct facts *facts);
/* Store the authors and the first name of the code that a code.registered event registers. */
TALLY_NODISCARD enum tally_err origins_put_code(const struct govern *govern,
                                                const struct event *event,
                                                const struct facts *facts);

#endif
