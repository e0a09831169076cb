#include "governance/eligibility/hosted.h"

#include "crypto/hash.h"
#include "formats/event/hosted.h"
#include "governance/state/application.h"

struct eligibility_question hosted_question(const struct eligibility_question *question)
{
    struct eligibility_question read = *question;
    struct tally_hash any;

    if (!hosted_is_asked(read.root.bytes, read.weights, read.weights_count)) return read;
    hosted_any_files(&any);
    read.hosted = read.weights;
    read.any_prompt = hash_equal(&read.hosted[HOSTED_ASKS_FILES], &any);
    read.weights += HOSTED_ASKS_WEIGHTS;
    read.weights_count -= HOSTED_ASKS_WEIGHTS;
    return read;
}

/* Finds the newest of the versions that has the question's identifier; NULL if none has. */
static enum tally_err find_named(const struct entries *entries,
                                 const struct eligibility_question *question,
                                 const struct names *versions, const char **ret_version)
{
    enum tally_err err = TALLY_OK;

    *ret_version = NULL;
    for (uint32_t i = versions->count; i > 0 && err == TALLY_OK && *ret_version == NULL; i--) {
        struct registration version;

        err = registration_get(entries, versions->items[i - 1], &version);
        if (err == TALLY_OK && hosted_is_answered(question->hosted, version.hosted))
            *ret_version = versions->items[i - 1];
    }
    return err;
}

static const char *why_unknown(struct inquiry *inquiry,
                               const struct eligibility_question *question, const char *named,
                               const struct content *weights)
{
    struct tally_hash none;

    hosted_no_files(&none);
    if (named == NULL && weights->versions.count > 0)
        return inquiry_text(inquiry,
                            "this identifier is not registered as a version, but %s has "
                            "another spelling of it",
                            weights->versions.items[0]);
    if (named == NULL) return "this hosted model was never registered as a version";
    if (question->any_prompt)
        return inquiry_text(inquiry,
                            "no version that the question accepts is approved with this hosted "
                            "model, which is registered as %s",
                            named);
    return inquiry_text(inquiry, "this hosted model is registered as %s, but %s", named,
                        hash_equal(&question->hosted[HOSTED_ASKS_FILES], &none)
                            ? "with prompts or settings, and none were given to compare"
                            : "not with these prompts and settings");
}

enum tally_err hosted_deployed(const struct entries *entries,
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

enum tally_err hosted_relatives(struct inquiry *inquiry,
                                const struct eligibility_question *question,
                                struct hosted_relatives *ret_relatives)
{
    const struct entries *entries = inquiry->entries;
    struct names approved = {.count = 0}, *versions = &ret_relatives->versions;
    const char *named = NULL;
    struct content weights;
    struct tally_hash key;

    content_key(&question->hosted[HOSTED_ASKS_WEIGHTS], &key);
    enum tally_err err = content_get(entries, &key, &weights);

    if (err == TALLY_OK) err = find_named(entries, question, &weights.versions, &named);
    if (err != TALLY_OK) return err;
    *ret_relatives = (struct hosted_relatives){
        .first = weights.first, .why = why_unknown(inquiry, question, named, &weights)};
    if (!question->any_prompt || !inquiry_at_level_5(inquiry)) return TALLY_OK;
    if (question->endpoint != NULL && inquiry_at_level_6(inquiry))
        err = hosted_deployed(entries, question, versions);
    ret_relatives->deployed = versions->count > 0;
    if (err != TALLY_OK || ret_relatives->deployed) return err;
    err = hosted_index_get(entries, &question->hosted[HOSTED_ASKS_DIGEST],
                           question->environment, &approved);
    for (uint32_t i = approved.count; i > 0 && err == TALLY_OK; i--)
        err = names_add(entries->arena, versions, approved.items[i - 1]);
    /* It explains the no if nothing is approved. */
    if (err == TALLY_OK && named != NULL) err = names_add(entries->arena, versions, named);
    return err;
}

static bool may_run(const struct hosted_relatives *relatives, const struct tally_hash *root)
{
    for (uint32_t i = 0; i < relatives->verdicts_count; i++)
        if (relatives->verdicts[i].reasons == 0 &&
            hash_equal(&relatives->verdicts[i].registration.root, root))
            return true;
    return false;
}

void hosted_warn_stopped(struct inquiry *inquiry, const struct hosted_relatives *relatives,
                         struct warnings *warnings)
{
    for (uint32_t i = 0; i < relatives->verdicts_count && inquiry_at_level_6(inquiry); i++) {
        const struct verdict *verdict = &relatives->verdicts[i];
        uint32_t reasons = verdict->reasons;

        /* An ordinary end matters only for a deployed artifact that no version lets run. */
        if (!relatives->deployed || may_run(relatives, &verdict->registration.root)) {
            if ((reasons & REASON(RETIRED)) != 0) reasons &= ~REASON(NOT_APPROVED);
            reasons &= ~(REASON(RETIRED) | REASON(APPROVAL_EXPIRED) | REASON(MODEL_ARCHIVED));
        }
        if (reasons == 0 || verdict->stage.index == 0) continue;
        WARNINGS_PRINTF(inquiry, warnings, "stopped_application", verdict->registration.index,
                        "the prompts were not compared, so the caller may be %s, which may not "
                        "run: %s",
                        verdict->version,
                        verdict_text(inquiry, verdict, reason_first(reasons)));
    }
}

void hosted_warn_approvers(struct inquiry *inquiry, const struct registration *version,
                           struct warnings *warnings)
{
    struct hosted hosted;

    if (version->hosted == NULL) return;
    WARNINGS_PRINTF(inquiry, warnings, "hosted", version->index,
                    "the model is %s; nobody has hashed its weights, so its identity "
                    "rests on the provider's word",
                    version->hosted);
    if (hosted_parse(version->hosted, &hosted, NULL) == TALLY_OK && hosted.movable != NULL)
        WARNINGS_PRINTF(inquiry, warnings, "movable_identifier", version->index,
                        "the model behind %s can change without a new approval: %s",
                        version->hosted, hosted.movable);
}
