/* denial_account - The reasons and remedies that denial_tell() collects before it prints them.
 *
 * It is private to the files denial*.c. Every text is static, borrowed from the caller, or in
 * the region. A failed request to a node only makes a reason less specific. One thread. */
#ifndef STATUS_DENIAL_ACCOUNT_H
#define STATUS_DENIAL_ACCOUNT_H

#include "auditor/status/denial.h"
#include "client/read/history.h"
#include "governance/policy/policy_text.h"
#include "program/region.h"

struct denial_account {
    struct cluster cluster;
    struct region *region;
    const struct event *event;
    const struct tally_outcome *outcome;
    struct denial_why why;
    const char *actor, *subject; /* as users write them: "alice", "scorer/1" */
    struct policy policy;        /* that decided; it has no rules if it is unknown */
    bool is_overtaken;           /* see denial_overtaken() */
    /* For a vote or a promotion, the present state of its version and its request; or NULL. */
    const struct tally_approvals_result *approvals;
    const struct tally_approval *request;
    /* Of the request's demands. NULL also if they come from another policy than `policy`. */
    const struct tally_demand_facts *demand_facts;

    struct sentences reasons, remedies;
    bool has_told_class; /* a reason says which data class makes a rule apply */
};

/* Adds a reason and a remedy. It skips one that is NULL, or that an earlier one contains. */
void denial_add(struct denial_account *account, const char *reason, const char *remedy);
bool denial_fails(const struct denial_account *account, uint16_t id);

/* Adds why the policy would not count a vote. */
void denial_explain_vote(struct denial_account *account);
/* Adds what the failed rules of the policy miss. */
void denial_explain_policy(struct denial_account *account);
/* Does a failed rule of the policy say that several people must sign? */
bool denial_needs_several(const struct denial_account *account);

/* Returns a built-in rule's text. If the text begins with a noun that stands for one subject,
 * that subject replaces the noun. `event` may be NULL. */
const char *denial_rule_text(const struct event *event, uint16_t id, char to[POLICY_TEXT_SIZE]);
/* Returns a new array of further sentences about a failed built-in rule, or NULL. */
struct json_t *denial_rule_details(struct cluster cluster, const struct event *event,
                                   uint16_t id);
/* Does the dry run say that a permit lacks the clause with this index? */
bool denial_why_is_unmet(struct denial_why why, const struct policy_rule *rule,
                         uint32_t clause);
/* Does the rule fail for a promotion that merely comes after another one? `rule` is NULL for a
 * built-in rule. */
bool denial_fails_latecomer(const struct policy_rule *rule, uint16_t id);

#endif
