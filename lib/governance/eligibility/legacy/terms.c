#include "governance/eligibility/legacy/terms.h"

#include "governance/authority/in_force.h"
#include "governance/eligibility/requirements.h"
#include "governance/state/legacy/limits.h"

/* ---- clauses ---- */

static enum tally_err read_clauses(const struct entries *entries, uint64_t version,
                                   struct requirements *clauses)
{
    struct policy policy;
    enum tally_err err = in_force_decode(entries, version, &policy);

    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < policy.rules_count; i++) {
        const struct policy_rule *rule = &policy.rules[i];

        for (uint32_t k = 0; k < rule->clauses_count && err == TALLY_OK; k++)
            if (rule->clauses[k].type == POLICY_CLAUSE_EVIDENCE)
                err = requirements_add(&policy, &rule->clauses[k], entries->arena, clauses);
    }
    return err;
}

/* The fingerprint covers exactly the parts that were not stored. A recipe's clause is not in
 * the policy. */
static enum tally_err complete_clauses(const struct entries *entries, uint64_t policy_version,
                                       struct requirements *kept)
{
    struct requirements clauses = {.count = 0};
    enum tally_err err = TALLY_OK;
    bool read = false;

    for (uint32_t i = 0; i < kept->count && err == TALLY_OK; i++) {
        struct requirement *to = &kept->items[i];

        if (to->evidence_kind == 0) continue;
        if (!read) err = read_clauses(entries, policy_version, &clauses);
        read = true;
        to->at_least = POLICY_VERDICT_PASSED;
        for (uint32_t k = 0; k < clauses.count; k++) {
            if (clauses.items[k].fingerprint != to->fingerprint) continue;
            to->at_least = clauses.items[k].at_least;
            to->exclude_author = clauses.items[k].exclude_author;
            to->by = clauses.items[k].by;
        }
    }
    return err;
}

/* ---- results ---- */

/* The result that met a recipe's test tells its digest and its evaluator. */
static enum tally_err complete_recipe(const struct entries *entries,
                                      const struct result *result, uint32_t number,
                                      struct terms *terms, uint32_t stored_count)
{
    for (uint32_t i = 0; i < stored_count && terms_automatic(terms); i++) {
        struct measurement measurement;

        if (terms->passes[i].index != result->index || terms->passes[i].requirement == 0)
            continue;
        struct requirement *clause =
            &terms->requirements.items[terms->passes[i].requirement - 1];
        const enum tally_err err = measurement_get(entries, result, number, &measurement);

        clause->tests = measurement.test_digest;
        clause->recorder = (const char *)arena_copy(entries->arena, result->by.items[0]).data;
        if (err != TALLY_OK) return err;
        if (clause->recorder == NULL) return TALLY_E_NO_MEMORY;
    }
    return TALLY_OK;
}

/* Depend on the result for this requirement, unless the approval depends on a newer one of its
 * suite for it. */
static enum tally_err depend(struct arena *arena, const struct result *result,
                             uint32_t requirement, struct terms *terms)
{
    const struct approval_pass pass = {.event = result->event,
                                       .index = result->index,
                                       .kind = result->kind,
                                       .suite =
                                           (const char *)arena_copy(arena, result->suite).data,
                                       .requirement = (uint16_t)requirement};

    if (pass.suite == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < terms->passes_count; i++) {
        struct approval_pass *known = &terms->passes[i];

        if (known->kind != pass.kind || known->requirement != requirement ||
            strcmp(known->suite, pass.suite) != 0)
            continue;
        if (known->index < pass.index) *known = pass;
        return TALLY_OK;
    }
    return terms_add_pass(arena, terms, &pass);
}

/* The persons and the baselines of that time are not known, so every pass is taken to have met
 * each clause whose absolute limits it meets. */
static enum tally_err add_result(const struct entries *entries, const struct result *result,
                                 uint32_t number, struct terms *terms)
{
    bool retracted = false, for_clause = false;
    uint64_t retraction = 0;
    enum tally_err err = retracted_get(entries, &result->event, &retracted, &retraction);

    if (retracted && retraction < terms->changed_index) return err;
    for (uint32_t i = 0; i < terms->requirements.count && err == TALLY_OK; i++) {
        const struct requirement *clause = &terms->requirements.items[i];
        bool meets = !result->measured;

        if (!requirement_about(clause, result->kind, result->suite)) continue;
        /* The pass for a recipe's clause is stored. */
        if (terms_automatic(terms) && clause->recorder != NULL) continue;
        if (clause->thresholds.count > 0)
            err = measurement_meets(entries, result, number, &clause->thresholds, &meets);
        if (meets) err = depend(entries->arena, result, i + 1, terms);
        for_clause |= meets;
    }
    if (err != TALLY_OK || for_clause || result->measured) return err;
    return depend(entries->arena, result, 0, terms);
}

/* A relative limit has no baseline any more. A clause with no other limit would count any
 * value, so it counts none. */
static void forget_baselines(struct terms *terms)
{
    for (uint32_t i = 0; i < terms->passes_count; i++) {
        struct approval_pass *pass = &terms->passes[i];

        if (pass->requirement == 0) continue;
        const struct thresholds *limits =
            &terms->requirements.items[pass->requirement - 1].thresholds;

        pass->compared = limits->count > 0 && !thresholds_have_absolute(limits);
    }
}

/* Read the result with this number. If it replaced one that is still kept, read that one
 * instead, and update *number. */
static enum tally_err read_original(const struct entries *entries,
                                    const struct tally_hash *list, uint32_t *number,
                                    struct result *ret_result)
{
    const enum tally_err err = result_get(entries, list, *number, ret_result);

    if (err != TALLY_OK || !ret_result->has_former) return err;
    *number += RESULTS_MAX;
    return result_get(entries, list, *number, ret_result);
}

/* Is it a possible pass that was recorded under this model before the approval? */
static bool could_have_counted(const struct terms *terms, uint64_t model,
                               const struct result *result)
{
    if (result->owning_subject != model || result->index > terms->changed_index) return false;
    return result->verdict == POLICY_VERDICT_PASSED || result->measured;
}

enum tally_err legacy_terms_complete(const struct entries *entries, const char *version,
                                     const struct registration *registration,
                                     uint64_t policy_version, struct terms *terms)
{
    const uint32_t stored_count = terms->passes_count;
    uint32_t count = 0;
    uint64_t model = 0;

    if (terms->complete) return TALLY_OK;
    enum tally_err err = complete_clauses(entries, policy_version, &terms->requirements);

    if (err == TALLY_OK) err = owning_subject_of(entries, version, &model);
    if (err == TALLY_OK) err = results_count(entries, &registration->root, &count);
    /* All clauses of a recipe get their recorders first, because add_result() recognises those
 * clauses by them. It also changes the passes that complete_recipe() searches. */
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        struct result result;
        uint32_t number = i;

        err = read_original(entries, &registration->root, &number, &result);
        if (err == TALLY_OK && could_have_counted(terms, model, &result))
            err = complete_recipe(entries, &result, number, terms, stored_count);
    }
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        struct result result;
        uint32_t number = i;

        err = read_original(entries, &registration->root, &number, &result);
        if (err == TALLY_OK && could_have_counted(terms, model, &result))
            err = add_result(entries, &result, number, terms);
    }
    forget_baselines(terms);
    return err;
}
