#include "governance/rules/release/counted_results.h"

#include "governance/policy/policy_clauses.h"
#include "governance/policy/policy_thresholds.h"

/* A metric can have several values, of which the least favourable one counts. */
static enum tally_err add_values(struct arena *arena, const struct metrics *from,
                                 const struct threshold *threshold, struct metric **items,
                                 uint32_t *count)
{
    const char *name = metrics_name(from, threshold->name);

    for (uint32_t i = 0; i < from->count; i++) {
        if (strcmp(from->items[i].name, name) != 0 ||
            strcmp(from->items[i].group, threshold->group) != 0)
            continue;
        *items = arena_grow(arena, *items, *count, sizeof **items);
        if (*items == NULL) return TALLY_E_NO_MEMORY;
        (*items)[(*count)++] = from->items[i];
    }
    return TALLY_OK;
}

enum tally_err counted_results_keep_baselines(struct arena *arena,
                                              const struct policy_evidence_need *need,
                                              const struct policy_view *view,
                                              const struct policy_result *result,
                                              struct approval_pass *pass)
{
    struct metric *items = NULL;
    uint32_t count = 0;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < need->thresholds.count && err == TALLY_OK; i++) {
        const struct threshold *threshold = &need->thresholds.items[i];
        const struct policy_result *baseline =
            threshold_is_relative(threshold->kind)
                ? policy_strictest_baseline(need, view, result, threshold)
                : NULL;

        if (baseline != NULL)
            err = add_values(arena, &baseline->metrics, threshold, &items, &count);
    }
    pass->compared = count > 0;
    pass->tests = result->test_digest;
    pass->baseline = (struct metrics){.count = count, .items = items};
    return err;
}

static bool counts(const struct policy_evidence_need *need, const struct policy_view *view,
                   const struct policy_result *result)
{
    return policy_evidence_about(need, result) &&
           policy_evidence_read(need, view, result) == READING_PASS;
}

/* Depend on the result at `position` if it is the newest that the clause counts in its
 * suite. */
static enum tally_err add_if_newest(struct arena *arena, const struct facts_view *facts,
                                    const struct policy_evidence_need *need,
                                    uint32_t requirement, uint32_t position,
                                    struct terms *terms)
{
    const struct policy_view *view = &facts->view;
    const struct policy_result *result = &view->results[position];
    struct approval_pass pass = {.event = facts->result_events[position],
                                 .index = result->index,
                                 .kind = (uint8_t)result->kind,
                                 .suite = result->suite,
                                 .requirement = (uint16_t)requirement};

    if (!counts(need, view, result)) return TALLY_OK;
    for (uint32_t i = 0; i < view->results_count; i++) {
        const struct policy_result *other = &view->results[i];

        if (other->index > result->index && strcmp(other->suite, result->suite) == 0 &&
            counts(need, view, other))
            return TALLY_OK;
    }
    const enum tally_err err = counted_results_keep_baselines(arena, need, view, result, &pass);

    return err == TALLY_OK ? terms_add_pass(arena, terms, &pass) : err;
}

enum tally_err counted_results_add(struct arena *arena, const struct facts_view *view,
                                   struct terms *terms)
{
    const uint32_t count = view->view.results_count;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < terms->requirements.count; i++) {
        const struct policy_evidence_need *need = terms->requirements.items[i].need;

        for (uint32_t k = 0; need != NULL && k < count && err == TALLY_OK; k++)
            err = add_if_newest(arena, view, need, i + 1, k, terms);
    }
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        const struct policy_result *result = &view->results[i];
        const struct policy_evidence_need any_pass = {
            .kind = result->kind, .suite = "", .at_least = POLICY_VERDICT_PASSED};

        if (!terms_depend_on(terms, (uint8_t)result->kind, text_bytes(result->suite)))
            err = add_if_newest(arena, view, &any_pass, 0, i, terms);
    }
    return err;
}
