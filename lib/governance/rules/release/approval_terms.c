#include "governance/rules/release/approval_terms.h"

#include "crypto/hash.h"
#include "governance/eligibility/inquiry.h"
#include "governance/eligibility/requirements.h"

static enum tally_err add_voters(const struct entries *entries, const struct event *event,
                                 const struct request *request, struct terms *terms)
{
    enum tally_err err = TALLY_OK;

    terms->voters =
        arena_zalloc(entries->arena, request->approvals_count, sizeof *terms->voters);
    if (terms->voters == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < request->approvals_count && err == TALLY_OK; i++) {
        struct approval vote;
        bool withdrawn = false;

        err = approval_at(entries, &event->transition.request, i, &vote);
        if (err == TALLY_OK) err = retracted_get(entries, &vote.event, &withdrawn, NULL);
        if (err != TALLY_OK || withdrawn) continue;
        const char *principal = (const char *)arena_copy(entries->arena, vote.by).data;

        if (principal == NULL) return TALLY_E_NO_MEMORY;
        terms->voters[terms->voters_count++] = (struct voter){principal, vote.index};
    }
    return err;
}

static bool is_listed(const struct request *request, const struct tally_hash *event)
{
    for (uint32_t i = 0; i < request->evidence_count; i++)
        if (hash_equal(&request->evidence[i], event)) return true;
    return false;
}

static enum tally_err add_pass(struct arena *arena, const struct result *result,
                               uint32_t requirement, struct terms *terms)
{
    const char *suite = (const char *)arena_copy(arena, result->suite).data;

    terms->passes =
        arena_grow(arena, terms->passes, terms->passes_count, sizeof *terms->passes);
    if (suite == NULL || terms->passes == NULL) return TALLY_E_NO_MEMORY;
    terms->passes[terms->passes_count++] = (struct approval_pass){
        result->event, result->index, result->kind, suite, (uint16_t)requirement};
    return TALLY_OK;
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
static enum tally_err add_evidence(const struct entries *entries, const struct event *event,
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
        if (err != TALLY_OK || (result.verdict != POLICY_VERDICT_PASSED && !result.measured) ||
            result.owning_subject != model || !is_listed(request, &result.event))
            continue;
        err = add_result(entries, &result, i, terms);
    }
    return err;
}

static bool has_thresholds(const struct requirements *requirements)
{
    for (uint32_t i = 0; i < requirements->count; i++)
        if (requirements->items[i].thresholds.count > 0) return true;
    return false;
}

enum tally_err approval_terms_put(const struct govern *govern, const struct event *event,
                                  const struct facts *facts)
{
    const struct entries *entries = &govern->entries;
    const struct decide_governed *governed = &facts->facts.governed;
    const struct bytes environment = text_bytes(event->environment);
    struct terms terms = {.changed_index = govern->index,
                          .by_kind = facts->governance.level >= LEVEL_ELIGIBILITY};
    uint64_t lifetime_ms;
    enum tally_err err = transition_environment_put(entries, &event->hash, environment);

    if (err == TALLY_OK && governed->policy != NULL) {
        terms.tier = (uint8_t)governed->view->tier;
        err = requirements_of(governed->policy, governed->view, entries->arena,
                              &terms.requirements);
        if (err == TALLY_OK)
            err = requirements_add_permit(governed->policy, governed->view, entries->arena,
                                          &terms.requirements);
    }
    if (err == TALLY_OK && !hash_is_zero(&event->transition.request)) {
        err = add_voters(entries, event, &facts->request, &terms);
        if (err == TALLY_OK) err = add_evidence(entries, event, &facts->request, &terms);
    }
    if (err == TALLY_OK) err = recipes_terms(govern, facts, &terms);
    if (err == TALLY_OK && has_thresholds(&terms.requirements))
        err = limited_environments_add(entries, &event->transition.manifest_root,
                                       event->environment);
    lifetime_ms = requirements_lifetime_ms(&terms.requirements);
    if (lifetime_ms != 0) terms.expires_ms = time_after(govern->time_ms, lifetime_ms);
    return err == TALLY_OK ? terms_put(entries, event->subject, environment, &terms) : err;
}
