/* policy_clauses - Evaluates single clauses of a policy rule. Pure and thread-safe. */
#ifndef POLICY_POLICY_CLAUSES_H
#define POLICY_POLICY_CLAUSES_H

#include "governance/policy/policy_decide.h"
#include "governance/policy/policy_text.h"

/* Does the clause hold in a rule with this effect? It must not be an APPROVALS clause. If it
 * does not hold, the `lack`, `have` and `need` of *miss are set. */
bool policy_clause_holds(const struct policy_clause *clause, enum policy_effect effect,
                         const struct policy_view *view, struct policy_miss *miss);
/* The persons with an approval that counts for the clause. */
uint64_t policy_clause_eligible(const struct policy_approvals *clause,
                                const struct policy_view *view);

/* What one result means for an evidence clause. */
enum policy_reading {
    READING_NOTHING, /* the clause does not accept its recorder, age, artifact or data */
    READING_LACKING, /* it lacks a metric or a verdict */
    READING_PASS,    /* the clause counts it */
    READING_FAILURE,
};
/* Is the result of the clause's kind and suite? */
bool policy_evidence_about(const struct policy_evidence_need *need,
                           const struct policy_result *result);
/* Judge a result that the clause is about. This function decides both before an approval and
 * after it (eligibility/concerns.c). */
enum policy_reading policy_evidence_read(const struct policy_evidence_need *need,
                                         const struct policy_view *view,
                                         const struct policy_result *result);
/* Add the clause's thresholds to result->limits, if they apply to the result. */
void policy_evidence_limit(const struct policy_evidence_need *need,
                           const struct policy_view *view, struct policy_result *result);
/* The same for every result of the view, which are `results`, and every matching REQUIRE. */
void policy_apply_limits(const struct policy *policy, const struct policy_view *view,
                         struct policy_result *results);
/* The result by which a suite fails the clause; NULL if it does not. */
const struct policy_result *policy_evidence_failure(const struct policy_evidence_need *need,
                                                    const struct policy_view *view,
                                                    const char *suite);
/* Was it typed as inconclusive? Such a run can neither meet nor miss a threshold. */
static inline bool policy_result_incomplete(const struct policy_result *result)
{
    return result->verdict == POLICY_VERDICT_INCONCLUSIVE && !result->measured;
}
/* Does an evidence clause with this `test_data` accept the data of the result? */
bool policy_test_data_accepted(enum policy_test_data need, const struct policy_result *result);

/* ---- recipe ---------------------------------------------------------------------------- */

/* Evaluates the `recipe` clause, which holds if the event names a recipe that
 * enough people have approved. Pure and thread-safe. */

/* Return the set of view->recipe_approvals that count for a `recipe` clause that holds, in a
 * rule that matches. If the set is empty, `why` gets a sentence with the cause. */
uint32_t policy_recipe_counted(const struct policy *policy, const struct policy_view *view,
                               char why[POLICY_TEXT_SIZE]);

#endif
