#include "governance/eligibility/legacy/hosted.h"

#include "governance/state/application.h"
#include "governance/state/serving.h"
#include "governance/state/subject.h"

enum tally_err legacy_hosted_contain(const struct entries *entries, const struct identifier *id,
                                     struct registration *application)
{
    enum tally_err err = TALLY_OK;

    /* The owner of a fine-tune is an input of the application's base. */
    for (uint32_t i = 0; i < id->count && !id->hosted.is_tuned && err == TALLY_OK; i++) {
        struct content content;

        err = content_get_current(entries, &id->keys[i], &content);
        if (err == TALLY_OK && content.claims_count > 0)
            err = hashes_add(entries->arena, &application->keys, &id->keys[i]);
    }
    return err;
}

enum tally_err legacy_hosted_drop_claims(struct arena *arena,
                                         struct provenance_item *application)
{
    const struct registration *registration = &application->registration;
    const struct names *versions = &application->contents[0].versions; /* of its root */
    const char *first = versions->count > 0 ? versions->items[0] : application->subject;

    for (uint32_t i = registration->own_count; i < registration->keys.count; i++) {
        struct content *content = &application->contents[i];
        /* Other items share the stored list. */
        struct input_claim *claims = arena_list(arena, content->claims_count, sizeof *claims);
        uint32_t kept = 0;

        if (claims == NULL) return TALLY_E_NO_MEMORY;
        for (uint32_t k = 0; k < content->claims_count; k++)
            if (subject_same_top(content->claims[k].model, first))
                claims[kept++] = content->claims[k];
        content->claims = claims;
        content->claims_count = kept;
    }
    return TALLY_OK;
}

enum tally_err legacy_hosted_deployed(const struct entries *entries,
                                      const struct eligibility_question *question,
                                      const char **ret_model)
{
    struct names versions = {.count = 0};
    enum tally_err err = hosted_index_get(entries, &question->hosted[HOSTED_ASKS_DIGEST],
                                          question->environment, &versions);

    for (uint32_t i = 0; i < versions.count && err == TALLY_OK && *ret_model == NULL; i++) {
        struct registration version;

        err = registration_get(entries, versions.items[i], &version);
        if (err == TALLY_OK)
            err = endpoint_index_model(entries, question->endpoint, &version.root, ret_model);
    }
    return err;
}

enum tally_err legacy_hosted_at_endpoint(const struct entries *entries,
                                         const struct eligibility_question *question,
                                         struct names *ret_versions)
{
    const struct tally_hash *digest = &question->hosted[HOSTED_ASKS_DIGEST];
    struct names known, started = {.count = 0};
    enum tally_err err = hosted_index_get(entries, digest, question->environment, &known);

    *ret_versions = (struct names){.count = 0};
    if (err == TALLY_OK)
        err = hosted_index_get(entries, digest, text_bytes(question->endpoint), &started);
    for (uint32_t i = 0; i < known.count + started.count && err == TALLY_OK; i++) {
        const char *model = NULL, *name = i < known.count ? known.items[known.count - 1 - i]
                                                          : started.items[i - known.count];
        struct registration version;

        err = registration_get(entries, name, &version);
        if (err == TALLY_OK)
            err = endpoint_index_model(entries, question->endpoint, &version.root, &model);
        if (model != NULL && eligibility_accepts(question, name) &&
            subject_same_top(model, name))
            err = names_add(entries->arena, ret_versions, name);
    }
    return err;
}

enum tally_err legacy_hosted_base(const struct entries *entries, const char *identifier,
                                  struct bytes environment, const char **ret_base)
{
    struct registration newest;
    struct tally_hash digest;
    struct names versions;

    hosted_digest(identifier, &digest);
    enum tally_err err = hosted_index_get(entries, &digest, environment, &versions);

    if (err != TALLY_OK || versions.count == 0) return err;
    err = registration_get(entries, versions.items[versions.count - 1], &newest);
    if (err == TALLY_OK && newest.inputs.count > 0) *ret_base = newest.inputs.items[0];
    return err;
}
