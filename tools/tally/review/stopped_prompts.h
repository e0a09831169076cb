/* stopped_prompts - Searches the revoked and the quarantined versions for the prompts of a
 * requested version. docs/reference/review.md defines what counts as a prompt.
 *
 * The records are unverified responses of a node. One thread. */
#ifndef REVIEW_STOPPED_PROMPTS_H
#define REVIEW_STOPPED_PROMPTS_H

#include "diff/records.h"

struct documents;
struct json_t;

/* Add the warnings `stopped_prompts` to a request that has its `facts` and its `active`, and
 * add to the `limits` of those facts what was not searched. `store` may be NULL.
 * Errors: those of the client, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err stopped_prompts_warn(struct records records,
                                                    const struct documents *store,
                                                    struct json_t *request);

#endif
