/* policy_why - one decision of a policy, rule by rule: what permitted, held and failed, what
 * each clause asks for, what was looked at and what is missing. */
#ifndef EXPLAIN_POLICY_WHY_H
#define EXPLAIN_POLICY_WHY_H

#include "cli/cli.h"
#include "config/policy_config.h"
#include "governance/policy/policy_decide.h"

struct json_t;

struct policy_why {
    const struct policy *policy;
    const struct policy_view *view; /* NULL: not known; then only what failed is told */
    struct policy_decision decision;
    struct policy_misses *misses; /* of it; NULL without a view */
    /* The file that has the rules, and where; NULL: a ledger has them. */
    const char *path;
    const struct policy_rule_place *places;
};

/* A line or more for each rule that matched. */
void policy_why_print(struct cli *cli, const struct policy_why *why);
/* {permitted_by, failed[], held[]}; NULL without memory. */
struct json_t *policy_why_json(const struct policy_why *why);

#endif
