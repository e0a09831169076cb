/* Reports the value of each cap (governance/state/cap.h) to the reference model. */
#include <stdio.h>

#include "eligibility/driver.h"
#include "governance/eligibility/provenance.h"
#include "governance/rules/artifacts/older_findings.h"
#include "governance/rules/artifacts/result_list.h"
#include "governance/rules/artifacts/summaries.h"
#include "governance/state/application.h"
#include "governance/state/cap.h"
#include "governance/state/serving.h"
#include "governance/state/shortlist.h"
#include "governance/state/test_sets.h"

#define PUT_CAP(name) printf(" %s=%u", #name, (unsigned)(name))

void caps_put(void)
{
    printf("%s", caps_are_small() ? "small" : "real");
    PUT_CAP(RESULTS_RECENT_MAX);
    PUT_CAP(RESULTS_LISTED_MAX);
    PUT_CAP(RESULTS_ARCHIVED_MAX);
    PUT_CAP(RESULT_SERIES_MAX);
    PUT_CAP(RESULT_APPROVALS_MAX);
    PUT_CAP(PROVENANCE_INPUTS_MAX);
    PUT_CAP(TEST_SET_STOPS_MAX);
    PUT_CAP(SHORTLIST_MAX);
    PUT_CAP(HOSTED_VERSIONS_MAX);
    PUT_CAP(SIBLINGS_RECENT_MAX);
    PUT_CAP(RECENT_FINDINGS_MAX);
    PUT_CAP(SIMILAR_FINDINGS_MAX);
    PUT_CAP(FOLLOWERS_MAX);
    PUT_CAP(OBSERVATIONS_MAX);
}
