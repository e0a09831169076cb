/* policy_threshold_text - Explains what would help a result that does not meet a threshold.
 * Pure and thread-safe. */
#ifndef POLICY_POLICY_THRESHOLD_TEXT_H
#define POLICY_POLICY_THRESHOLD_TEXT_H

#include "base/text/text.h"
#include "governance/policy/policy_decide.h"

/* Continue the text of `miss`, which policy_thresholds_judge() found for the result, with the
 * version in use that decides it or with a remedy. */
void policy_threshold_put_advice(struct text *text, const struct policy_evidence_need *need,
                                 const struct policy_view *view,
                                 const struct policy_result *result,
                                 const struct threshold_miss *miss);

#endif
