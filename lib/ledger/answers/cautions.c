#include "ledger/answers/cautions.h"

#include "base/text/text.h"
#include "governance/policy/policy_clauses.h"
#include "governance/policy/policy_thresholds.h"
#include "governance/state/recipe.h"

static enum tally_err add(struct cautions *cautions, const char *type, const char *text)
{
    if (text == NULL) return TALLY_E_NO_MEMORY;
    cautions->items[cautions->count++] = (struct caution){type, text};
    return TALLY_OK;
}

/* Completing a run below feature level 8 did not make a person an author of its version. */
static enum tally_err find_trainer(const struct entries *entries, const struct facts *facts,
                                   struct cautions *cautions)
{
    const struct policy_view *view = &facts->view.view;
    struct origin version, run;
    enum tally_err err = origin_get(entries, view->subject, &version);

    if (err != TALLY_OK || version.run[0] == '\0') return err;
    err = origin_get(entries, version.run, &run);
    for (uint32_t i = 0; i < view->approvals_count && err == TALLY_OK; i++) {
        const struct policy_approval *vote = &view->approvals[i];
        const char *voter = view->persons[vote->person].id;

        if (vote->stale || ((view->authors | view->named_authors) >> vote->person & 1) != 0 ||
            (vote->meaning != POLICY_MEANING_APPROVE &&
             vote->meaning != POLICY_MEANING_REVIEW) ||
            !text_same(voter, run.completed.actor))
            continue;
        return add(
            cautions, "voter_completed_run",
            arena_printf(entries->arena,
                         "%s completed %s, which trained this version, but does not count "
                         "as an author and can vote for it; ask for an independent vote",
                         voter, version.run));
    }
    return err;
}

/* Has a later run of the same tests met the limits? */
static bool is_replaced(const struct policy_view *view, const struct policy_result *miss)
{
    for (uint32_t i = 0; i < view->results_count; i++) {
        const struct policy_result *other = &view->results[i];

        if (!other->retracted && other->limits == POLICY_LIMITS_MET &&
            other->kind == miss->kind && text_same(other->suite, miss->suite) &&
            policy_miss_replaced(view, miss, other))
            return true;
    }
    return false;
}

static bool blocks(const struct policy *policy, const struct policy_view *view,
                   const struct policy_result *result)
{
    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        for (uint32_t k = 0; k < rule->clauses_count; k++) {
            const struct policy_clause *clause = &rule->clauses[k];

            if (clause->type == POLICY_CLAUSE_EVIDENCE && policy_matches(policy, rule, view) &&
                policy_evidence_about(&clause->evidence, result) &&
                policy_evidence_failure(&clause->evidence, view, result->suite) != NULL)
                return true;
        }
    }
    return false;
}

static enum tally_err find_ignored_miss(const struct entries *entries,
                                        const struct facts *facts, struct cautions *cautions)
{
    const struct policy_view *view = &facts->view.view;

    for (uint32_t i = 0; i < view->results_count; i++) {
        const struct policy_result *result = &view->results[i];

        if (!result->of_other_model || result->retracted ||
            result->limits != POLICY_LIMITS_MISSED || is_replaced(view, result) ||
            blocks(facts->facts.governed.policy, view, result))
            continue;
        return add(cautions, "ignored_miss",
                   arena_printf(entries->arena,
                                "the same files missed a limit of the suite %s under another "
                                "model (record %llu), which does not block this promotion; "
                                "repeat that test",
                                result->suite, (unsigned long long)result->index));
    }
    return TALLY_OK;
}

enum tally_err cautions_find(const struct entries *entries, const struct facts *facts,
                             struct cautions *ret_cautions)
{
    ret_cautions->count = 0;
    if (facts->facts.governed.policy == NULL || facts->facts.governed.too_many) return TALLY_OK;
    const enum tally_err err = find_trainer(entries, facts, ret_cautions);

    return err == TALLY_OK ? find_ignored_miss(entries, facts, ret_cautions) : err;
}
