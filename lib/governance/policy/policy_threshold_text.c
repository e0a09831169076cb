#include "governance/policy/policy_threshold_text.h"

#include "governance/policy/policy_thresholds.h"

void policy_threshold_put_advice(struct text *text, const struct policy_evidence_need *need,
                                 const struct policy_view *view,
                                 const struct policy_result *result,
                                 const struct threshold_miss *miss)
{
    const char *in_use = policy_deciding_view(need, view, result).version_in_use;

    if (miss->outcome == THRESHOLD_NO_BASELINE && view->too_many_in_use)
        text_put(text, "; more than %d versions are in use, so take some out of service",
                 POLICY_IN_USE_MAX);
    else if (miss->outcome == THRESHOLD_NO_BASELINE)
        text_put(text, "; evaluate %s with the same suite and tests", in_use);
    else if (miss->outcome == THRESHOLD_MISSED && threshold_is_relative(miss->threshold->kind))
        text_put(text, " (the version in use is %s)", in_use);
    if (policy_miss_persists(need, view, result))
        text_put(text, "; only a newer result of the same tests can replace this one");
}
