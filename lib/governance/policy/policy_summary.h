/* policy_summary - Says in a short phrase whose consent a policy demanded for a promotion.
 *
 * Examples: "two approvers, neither an author", "a recipe with two approvers, neither an
 * author", "no vote required", "at least one approver, not an author".
 *
 * The promotion must be one that the ledger allowed under this policy. A reader of records
 * seldom knows every fact by which rules match, so the summary has only what holds for every
 * value of the facts that are not known. It states the rule, and not who voted. Pure and
 * thread-safe; nothing here allocates.
 *
 * Evidence pages have the text, so a change of wording needs a new edition of them. */
#ifndef POLICY_POLICY_SUMMARY_H
#define POLICY_POLICY_SUMMARY_H

#include "governance/policy/policy.h"

enum { POLICY_SUMMARY_SIZE = 512 };

/* The facts as the ledger saw them at the promotion. Zero or NULL means "not known". */
struct promotion_facts {
    const char *subject;     /* required: model/<name>/version/<version> */
    const char *environment; /* required: its name, such as "production" */
    bool by_recipe;          /* required: the promotion names a recipe */
    /* environment_kind_word(); "" if the ledger used none, as below feature level 4. */
    const char *environment_kind;
    /* A risk assessment or an ancestor can raise a version's tier above its model's. Unless
     * `tier_is_exact`, the tier is therefore taken as a lower bound. */
    enum policy_tier tier;
    bool tier_is_exact;
    enum policy_kind kind;
    enum policy_actor actor; /* of the principal that promoted */
    enum policy_class data_class;
    /* As in struct policy_view. They are used only with `knows_ancestors`. */
    bool knows_ancestors;
    uint32_t ancestors_count, ancestor_kinds;
    const char *const *ancestors;
};

struct policy_summary {
    /* "not known" unless `is_known`. It can contain names of roles, so escape it. */
    char text[POLICY_SUMMARY_SIZE];
    bool is_known;
    bool is_exact;        /* otherwise the policy may have demanded more than `text` says */
    bool excludes_author; /* votes or a recipe were required, and no author could give one */
    /* The rules that certainly applied, in the order of their ids: each REQUIRE that matched,
     * and the PERMIT if only one can have held. They point into the policy. */
    uint32_t rules_count;
    const struct policy_rule *rules[POLICY_RULES_MAX];
};

/* Summarise the demands of a policy. Cannot fail. */
void policy_summarise(const struct policy *policy, const struct promotion_facts *facts,
                      struct policy_summary *ret_summary);
/* Does the rule require votes or a recipe? The text is about these rules only. */
bool policy_asks_consent(const struct policy_rule *rule);

#endif
