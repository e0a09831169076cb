/* evidence - Records the results that policies can require as evidence, from
 * evaluation.recorded, risk.assessed and attestation.attached events. */
#ifndef ARTIFACTS_EVIDENCE_H
#define ARTIFACTS_EVIDENCE_H

#include "governance/rules/module.h"
#include "governance/state/content.h"

/* Return the event's enum policy_evidence_kind, or 0 if it is not evidence. */
uint8_t evidence_kind(const struct event *event);
/* Return the test of an event that has a kind. It borrows from the event. */
struct test evidence_test(const struct event *event);
/* enum policy_verdict of an event that has a kind. Call it after evidence_gather(). */
uint8_t evidence_verdict(const struct event *event, const struct facts *facts);
/* Can the result clear an earlier failure of its test? */
bool evidence_clears(const struct event *event, const struct facts *facts);
/* Does the event add such a result? Call the next two functions only if it does. */
bool evidence_adds(const struct event *event);
govern_step evidence_gather;
govern_step evidence_change;
/* Note who retracts a result. As with a typed failure, only its recorder can remove a result
 * that misses a threshold. */
govern_const_step evidence_retract;

#endif
