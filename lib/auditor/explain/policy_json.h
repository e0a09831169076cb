/* policy_json - Describes the rules of a policy in words, and the differences between two
 * policies. A JSON result is a new object, or NULL without memory. Thread-safe. */
#ifndef EXPLAIN_POLICY_JSON_H
#define EXPLAIN_POLICY_JSON_H

#include "formats/event/event.h"
#include "governance/policy/policy.h"

struct json_t;

/* Returns the encoded policy of a genesis or a publication, and no bytes for other events. */
static inline struct bytes event_policy(const struct event *event)
{
    if (event->type == EVENT_LEDGER_GENESIS) return event->genesis.policy;
    return event->type == EVENT_POLICY_PUBLISHED ? event->policy_published.policy
                                                 : (struct bytes){0};
}

/* Returns {name, keep_withdrawn, roles, environments, rules}.
 *
 * A rule is {id, name, effect, match, clauses}. `match` has a list for each key by which the
 * policy language selects events; an empty list matches everything. A clause is {text, items,
 * truncated}. Its text abbreviates long lists, so `items` has all of its thresholds, licences
 * or values. A clause that counts approvals also has `voters`: {roles, people_only}. */
struct json_t *policy_json(const struct policy *policy);

/* Returns {added, removed, changed, settings}, and pairs the rules by their ids. The first two
 * list rules, `changed` lists {before, after}, and `settings` lists {setting, before, after}
 * for the other members of policy_json(). In a pair, each clause that the other side lacks
 * also has `changed` and `changed_items`. Those are the items that its counterpart lacks; the
 * changed clauses of the two sides are paired in their order. */
struct json_t *policy_changes_json(const struct policy *before, const struct policy *after);

#endif
