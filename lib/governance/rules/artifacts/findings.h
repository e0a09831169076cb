/* findings - Attaches the findings and warnings of events to weights, and ends them.
 *
 * This state is maintained at every feature level. Results live in the entries' arena; errors
 * are those of the entries. */
#ifndef GOVERNANCE_RULES_FINDINGS_H
#define GOVERNANCE_RULES_FINDINGS_H

#include "governance/rules/govern.h"

/* The findings that are attached to the weights of the event's subject, under any name. */
TALLY_NODISCARD enum tally_err findings_of_subject(const struct entries *entries,
                                                   const struct event *event,
                                                   const struct facts *facts,
                                                   struct findings *ret_findings);
/* The one among them that this event recorded; *ret_finding is NULL if there is none. */
TALLY_NODISCARD enum tally_err findings_of_event(const struct entries *entries,
                                                 const struct findings *findings,
                                                 const struct tally_hash *event,
                                                 const struct finding **ret_finding);

/* Store a finding under some content keys. If `adds` is false, only remove the earlier findings
 * of its series. */
TALLY_NODISCARD enum tally_err findings_attach(const struct entries *entries,
                                               const struct hashes *keys,
                                               const struct finding *finding, bool adds);

/* Set facts->authority, and check the limit on failures. Call it after the policy's view was
 * gathered. */
TALLY_NODISCARD enum tally_err findings_gather(const struct govern *govern,
                                               const struct batch *batch,
                                               const struct event *event, struct facts *facts);
TALLY_NODISCARD enum tally_err findings_change(const struct govern *govern,
                                               const struct event *event,
                                               const struct facts *facts);

#endif
