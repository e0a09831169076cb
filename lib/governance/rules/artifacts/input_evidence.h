/* input_evidence - The rules for attestations of bases and data sets, from feature level 8 on.
 * It stores them, and gives them to the `input_evidence` clauses of a promotion
 * (policy/policy_inputs.h). They are no findings, and no answer reads them.
 *
 * Errors are those of the entries. Results live in the entries' arena. */
#ifndef RULES_ARTIFACTS_INPUT_EVIDENCE_H
#define RULES_ARTIFACTS_INPUT_EVIDENCE_H

#include "governance/rules/module.h"
#include "governance/state/attestations.h"

struct compromises;
struct policy;
struct policy_view;
struct provenance;

/* Does the event record an attestation of an input that can help a promotion? */
bool input_evidence_helps(const struct event *event, const struct facts *facts);
/* Store an allowed event if it is an attestation of an input. */
govern_const_step input_evidence_change;

/* Read the failed attestation of an input that the event retracts or overrides; zeros if it
 * names something else. */
TALLY_NODISCARD enum tally_err input_evidence_named_failure(const struct event *event,
                                                            const struct facts *facts,
                                                            struct attestation *ret_failure);

/* Does the attestation in record `index` still count, given the retractions, overrides and
 * compromises? One that is older than feature level 8 is judged in the same way, although no
 * clause reads it. */
TALLY_NODISCARD enum tally_err input_evidence_counts(const struct entries *entries,
                                                     const struct compromises *compromises,
                                                     const struct event *event, uint64_t index,
                                                     bool *ret_counts);

/* Append to view->inputs those that a promotion of the provenance's subject to
 * view->environment examines, with the kinds of attestations that the policy names. */
TALLY_NODISCARD enum tally_err input_evidence_view(const struct facts *facts,
                                                   const struct policy *policy,
                                                   const struct provenance *provenance,
                                                   struct policy_view *view);
/* Add the records by which a promotion meets its clauses to its authorisation chain. Call it
 * once the policy's view is complete. */
govern_step input_evidence_gather_chain;

#endif
