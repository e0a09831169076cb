/* unmet_evidence - Explains why the results of a version do not satisfy a rule that denied its
 * promotion. The facts are a node's unverified response, from just after the denial. */
#ifndef EXPLAIN_UNMET_EVIDENCE_H
#define EXPLAIN_UNMET_EVIDENCE_H

#include <tally/client.h>

#include "formats/event/event.h"
#include "governance/policy/policy.h"

struct json_t;

/* Return a new JSON list of sentences, such as "in suite holdout, auc is 0.51, but must be at
 * least 0.8". Returns NULL if there is nothing to say, or no node responds. */
struct json_t *unmet_evidence(struct tally_client *client, const struct event *event,
                              const struct policy *policy, const struct policy_rule *rule);

#endif
