#include "governance/eligibility/failures.h"

struct search {
    struct inquiry *inquiry;
    const struct finding *failure;
    uint32_t count;
    struct evidence_pass *passes;
};

/* Add the newer valid passes of this artifact whose authority covers `subject` (NULL: all). */
static enum tally_err add_passes(struct search *search, const struct registration *artifact,
                                 const char *subject)
{
    const struct entries *entries = search->inquiry->entries;
    const struct finding *failure = search->failure;
    const struct test test = {failure->detail, failure->label, failure->test_digest};
    struct passes passes;
    enum tally_err err = passes_get(entries, registration_results(artifact), &test, &passes);

    for (uint32_t i = 0; i < passes.count && err == TALLY_OK; i++) {
        const struct pass *pass = &passes.items[i];
        bool valid = false;

        if (pass->index > failure->index &&
            (subject == NULL || authority_covers(&pass->authority, subject)))
            err = inquiry_pass_counts(search->inquiry, &pass->event, pass->index, &valid);
        if (!valid) continue;
        search->passes =
            arena_grow(entries->arena, search->passes, search->count, sizeof *search->passes);
        if (search->passes == NULL) return TALLY_E_NO_MEMORY;
        search->passes[search->count++] = (struct evidence_pass){pass, artifact->root};
    }
    return err;
}

enum tally_err failure_find_remedy(const struct evidence *evidence, struct concern *concern)
{
    const struct finding *failure = concern->finding;
    const struct provenance_item *target = concern->item,
                                 *version = evidence->provenance->items;
    const char *covered = concern->binding ? target->subject : NULL;
    struct search search = {.inquiry = evidence->inquiry, .failure = failure};
    struct registration failed;
    enum tally_err err = content_registration(search.inquiry->entries, failure->subject,
                                              &failure->root, &failed);

    if (err == TALLY_OK) err = add_passes(&search, &failed, covered);
    if (err == TALLY_OK && failed.index != target->registration.index)
        err = add_passes(&search, &target->registration, covered);
    if (err == TALLY_OK && target != version)
        err = add_passes(&search, &version->registration, version->subject);
    if (err != TALLY_OK) return err;
    return evidence_clears_failure(evidence, failure, search.passes, search.count,
                                   &concern->remedy);
}
