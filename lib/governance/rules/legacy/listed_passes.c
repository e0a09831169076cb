#include "governance/rules/legacy/listed_passes.h"

#include "crypto/hash.h"
#include "governance/eligibility/requirements.h"
#include "governance/state/legacy/limits.h"

static enum tally_err add_pass(struct arena *arena, const struct result *result,
                               uint32_t requirement, struct terms *terms)
{
    const struct approval_pass pass = {.event = result->event,
                                       .index = result->index,
                                       .kind = result->kind,
                                       .suite =
                                           (const char *)arena_copy(arena, result->suite).data,
                                       .requirement = (uint16_t)requirement};

    return terms_add_pass(arena, terms, &pass);
}

/* A measured result is a pass only for the requirements whose thresholds it meets. */
static enum tally_err add_result(const struct entries *entries, const struct result *result,
                                 uint32_t number, struct terms *terms)
{
    const uint32_t before = terms->passes_count;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < terms->requirements.count && err == TALLY_OK; i++) {
        const struct requirement *requirement = &terms->requirements.items[i];
        bool meets = false;

        if (requirement_limits(requirement, result->kind, result->suite))
            err = measurement_meets(entries, result, number, &requirement->thresholds, &meets);
        if (meets) err = add_pass(entries->arena, result, i + 1, terms);
    }
    if (err != TALLY_OK || result->measured || terms->passes_count > before) return err;
    return add_pass(entries->arena, result, 0, terms);
}

/* The approval must not depend on a pass under another model, or that model's team could end
 * the approval by retracting it. */
enum tally_err legacy_terms_add_listed(const struct entries *entries, const struct event *event,
                                       const struct request *request, struct terms *terms)
{
    const struct tally_hash *root = &event->transition.manifest_root;
    uint32_t count = 0;
    uint64_t model = 0;
    enum tally_err err = owning_subject_of(entries, event->subject, &model);

    if (err == TALLY_OK) err = results_count(entries, root, &count);
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        struct result result;

        err = result_get(entries, root, i, &result);
        if (err != TALLY_OK || result.owning_subject != model) continue;
        if (result.verdict != POLICY_VERDICT_PASSED && !result.measured) continue;
        if (hash_among(&result.event, request->evidence, request->evidence_count))
            err = add_result(entries, &result, i, terms);
    }
    return err;
}

enum tally_err legacy_terms_index(const struct entries *entries, const struct event *event,
                                  const struct terms *terms)
{
    for (uint32_t i = 0; i < terms->requirements.count; i++)
        if (terms->requirements.items[i].thresholds.count > 0)
            return limited_environments_add(entries, &event->transition.manifest_root,
                                            event->environment);
    return TALLY_OK;
}
