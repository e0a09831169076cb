/* rollbacks - Makes a rollback for safety or fairness a stop, from feature level 9 on.
 *
 * Its finding is stored with the weights of the artifact that was live (findings.h), and a
 * verdict decides which approvals it stops (eligibility/verdict.h). Results live in the
 * entries' arena; errors are those of the entries. */
#ifndef ARTIFACTS_ROLLBACKS_H
#define ARTIFACTS_ROLLBACKS_H

#include "governance/rules/govern.h"

/* Is the event a rollback that stops its artifact? */
bool rollbacks_stops(const struct event *event, const struct facts *facts);
/* Turn the finding of such a rollback into a stop. It must have its signers' authority. */
TALLY_NODISCARD enum tally_err rollbacks_make_stop(const struct event *event,
                                                   const struct facts *facts,
                                                   struct finding *rollback);
/* Both are stopping rollbacks of one artifact at one endpoint. Does the newer repeat the
 * older, and stop everything that it does? */
bool rollbacks_replaces(const struct finding *older, const struct finding *newer);

/* The content keys of the stopping rollback that an event about an endpoint overrides; none if
 * it names no such record. */
TALLY_NODISCARD enum tally_err rollbacks_overridden_keys(const struct event *event,
                                                         const struct facts *facts,
                                                         struct hashes *ret_keys);
/* The records of the rollbacks that a new approval of the version there would end for it. */
TALLY_NODISCARD enum tally_err rollbacks_against(const struct entries *entries,
                                                 const char *version, struct bytes environment,
                                                 struct indexes *ret_rollbacks);

#endif
