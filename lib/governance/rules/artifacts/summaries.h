/* summaries - Updates the summaries of the approvals that an event affects, from feature
 * level 7 on (eligibility/current_findings.h).
 *
 * A version is updated at its promotion, when the findings on its weights or on its nearest
 * inputs change, and by its first result after a week or after a key compromise. An event thus
 * updates a bounded number of versions. An update changes no verdict, but it marks the passes
 * that clear failures, and those are kept longer. Every pass that stops counting must be given
 * to summaries_lose_pass(). Errors are those of the entries. */
#ifndef ARTIFACTS_SUMMARIES_H
#define ARTIFACTS_SUMMARIES_H

#include "governance/rules/govern.h"
#include "governance/state/cap.h"
#include "governance/state/finding_summary.h"

/* The open findings with the same concern_effect() that a summary lists. */
#define SIMILAR_FINDINGS_MAX CAP(8, 2)

/* Void the summaries that were made before this record, and whose provenance has the key. */
TALLY_NODISCARD enum tally_err summaries_reopen(const struct entries *entries,
                                                const struct tally_hash *key, uint64_t index);
/* The pass in this record is retracted or leaves a store. Void the summaries that rely on it,
 * and add to facts->changed_keys. */
TALLY_NODISCARD enum tally_err summaries_lose_pass(struct facts *facts, enum pass_store store,
                                                   uint64_t pass);

/* Call it after every other change that the event makes to results, findings and approvals. */
govern_const_step summaries_change;

#endif
