#include "governance/eligibility/mismatch.h"

bool mismatch_is(const struct endpoint *endpoint, bool ever_deployed, const struct served *item)
{
    return ever_deployed && item->how == SERVED_OBSERVED &&
           endpoint_find(endpoint, SERVED_LIVE, &item->manifest_root) == NULL &&
           endpoint_find(endpoint, SERVED_ROLLOUT, &item->manifest_root) == NULL;
}
