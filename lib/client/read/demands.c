#include "client/read/demands.h"

#include "base/fail.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/fact_kinds.h"

/* Returns NULL for a built-in requirement, and for a clause that this policy lacks. */
static const struct policy_clause *clause_of(const struct policy *policy,
                                             const struct tally_demand_facts *facts)
{
    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        if (rule->id == facts->rule && facts->clause < rule->clauses_count)
            return &rule->clauses[facts->clause];
    }
    return NULL;
}

static const char *command_for(const struct policy_clause *clause)
{
    switch (clause->type) {
    case POLICY_CLAUSE_BASE_OK: /* only another version can have other inputs */
    case POLICY_CLAUSE_DATA_OK:
    case POLICY_CLAUSE_LICENCES:
        return "register";
    case POLICY_CLAUSE_INPUT_EVIDENCE:
        return "attest";
    case POLICY_CLAUSE_MONITOR:
        return "monitor";
    case POLICY_CLAUSE_OPEN:
        return clause->open.severity == 0 ? "breakglass review" : "incident close";
    default:
        return NULL;
    }
}

static enum tally_err take(const struct tally_approvals_result *result, size_t index,
                           const struct history_policy *policy, struct arena *arena,
                           struct demands *demands)
{
    const struct tally_approval *item = &result->approvals[index];
    /* The number of a rule means something else in a policy that took effect in between. */
    const bool is_same_policy =
        hash_equal(&policy->digest, (const void *)result->policy_digest);

    demands->is_open = item->by[0] != '\0';
    demands->was_promoted = !hash_is_zero((const void *)item->transition);
    demands->votes_missing = item->votes_missing;
    demands->votes_missing_then = item->votes_missing_then;
    for (size_t i = 0; i < item->demands_count; i++) {
        const struct tally_demand *demand = &item->demands[i];
        const struct tally_demand_facts *facts = &result->demand_facts[index][i];

        if (demand->lacks[0] == '\0') continue;
        const struct policy_clause *clause =
            is_same_policy ? clause_of(&policy->policy, facts) : NULL;
        const struct unmet_demand unmet = {
            .text = arena_printf(arena, "%s: %s", demand->text, demand->lacks),
            .by_votes = text_same(facts->kind, DEMAND_APPROVALS),
            .by_request = text_same(facts->lack, LACK_REQUEST),
        };

        if (unmet.text == NULL) return TALLY_E_NO_MEMORY;
        if (ARENA_APPEND(arena, demands->unmet, demands->unmet_count, unmet) != TALLY_OK)
            return TALLY_E_NO_MEMORY;
        if (text_same(facts->kind, DEMAND_FINDING)) {
            demands->has_finding = true;
            demands->finding_index = facts->record;
        }
        if (clause == NULL || demands->command != NULL || demands->evidence != NULL) continue;
        if (clause->type == POLICY_CLAUSE_EVIDENCE) demands->evidence = &clause->evidence;
        demands->command = command_for(clause);
    }
    return TALLY_OK;
}

enum tally_err demands_read(struct cluster cluster, const struct tally_approvals_query *query,
                            const struct history_policy *policy, struct arena *arena,
                            struct demands *ret_demands, struct tally_diag *diag)
{
    const struct tally_approvals_result *result = NULL;
    enum tally_err err = cluster.calls->approvals(cluster.client, query, &result, diag);
    size_t i = 0;

    *ret_demands = (struct demands){.command = policy->is_any ? NULL : "policy publish"};
    if (err != TALLY_OK) return err;
    /* The last item has no request. */
    for (; i + 1 < result->approvals_count && result->approvals[i].stuck[0] != '\0'; i++)
        ret_demands->stuck = arena_strdup(arena, result->approvals[i].stuck);
    err = i < result->approvals_count
              ? take(result, i, policy, arena, ret_demands)
              : fail(diag, TALLY_E_MALFORMED, "the node's response lacks the requirements");
    cluster.calls->free_result(result);
    return err;
}
