/* Reports the value of each cap (governance/state/cap.h) to the reference model. */
#include <stdio.h>

#include "eligibility/driver.h"
#include "governance/state/cap.h"
#include "governance/state/serving.h"

#define PUT_CAP(name) printf(" %s=%u", #name, (unsigned)(name))

void caps_put(void)
{
    printf("%s", caps_are_small() ? "small" : "real");
    PUT_CAP(OBSERVATIONS_MAX);
}
