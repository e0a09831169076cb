#include "governance/eligibility/hosted.h"

#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "formats/event/hosted.h"
#include "governance/eligibility/legacy/hosted.h"
#include "governance/eligibility/shortlisted.h"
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

/* ---- the versions at an endpoint ------------------------------------------------------- */

/* Versions in the order of their latest approvals, the newest first. */
struct ordered {
    struct names names;
    uint32_t count;
    uint64_t *indexes; /* of those approvals */
};

/* Adds a version if it has the question's identifier and the question accepts it. */
static enum tally_err add_ordered(const struct entries *entries,
                                  const struct eligibility_question *question, const char *name,
                                  struct ordered *list)
{
    struct registration version;
    struct stage stage;

    if (!eligibility_accepts(question, name) || names_have(&list->names, name)) return TALLY_OK;
    if (strlen(name) > VERSION_SIZE_MAX) return entry_damaged(entries, "name of a version");
    enum tally_err err = registration_get(entries, name, &version);

    if (err != TALLY_OK || !hosted_is_answered(question->hosted, version.hosted)) return err;
    err = stage_get(entries, name, question->environment, &stage);
    if (err == TALLY_OK) err = names_add(entries->arena, &list->names, name);
    if (err == TALLY_OK)
        err = ARENA_APPEND(entries->arena, list->indexes, list->count, stage.index);
    if (err != TALLY_OK) return err;
    uint32_t at = list->count - 1;

    for (; at > 0 && list->indexes[at - 1] < stage.index; at--) {
        list->indexes[at] = list->indexes[at - 1];
        list->names.items[at] = list->names.items[at - 1];
    }
    list->indexes[at] = stage.index;
    list->names.items[at] = name;
    return TALLY_OK;
}

/* If the artifact of a version is still deployed as the version's model, adds the version and
 * the others of that model with this artifact. */
static enum tally_err add_deployed(const struct entries *entries,
                                   const struct eligibility_question *question,
                                   const char *name, struct ordered *list)
{
    struct registration version;
    struct shortlist same;
    const char *model = NULL;
    enum tally_err err = registration_get(entries, name, &version);

    if (err == TALLY_OK)
        err = endpoint_index_model(entries, question->endpoint, &version.root, &model);
    if (err != TALLY_OK || model == NULL || !subject_same_top(model, name)) return err;
    err = shortlisted_versions(entries, &version.root, question->environment, question->version,
                               &same);
    for (uint32_t i = 0; err == TALLY_OK && i < same.versions.count; i++)
        if (subject_same_top(model, same.versions.items[i]))
            err = add_ordered(entries, question, same.versions.items[i], list);
    return err == TALLY_OK ? add_ordered(entries, question, name, list) : err;
}

/* The version or the model to which the question is limited, or NULL. */
static const char *scope_of(const struct eligibility_question *question)
{
    return question->version != NULL ? question->version : question->model;
}

enum tally_err hosted_deployed(const struct entries *entries, uint32_t level,
                               const struct eligibility_question *question,
                               struct names *ret_versions)
{
    enum endpoint_past past = ENDPOINT_PAST_UNKNOWN;
    const char *scope = scope_of(question);
    struct ordered found = {.count = 0};
    struct names listed;
    enum tally_err err = TALLY_OK;

    *ret_versions = found.names;
    if (level_has(level, FEATURE_ENDPOINT_LISTS_DEPLOYED))
        err = endpoint_index_past(entries, question->endpoint, &past);
    if (err != TALLY_OK) return err;
    if (past == ENDPOINT_PAST_UNKNOWN)
        return legacy_hosted_at_endpoint(entries, question, ret_versions);
    err = hosted_index_get(entries, &question->hosted[HOSTED_ASKS_DIGEST],
                           text_bytes(question->endpoint), &listed);
    for (uint32_t i = 0; err == TALLY_OK && i < listed.count; i++)
        if (scope == NULL || subject_same_top(scope, listed.items[i]))
            err = add_deployed(entries, question, listed.items[i], &found);
    *ret_versions = found.names;
    return err;
}

/* ---- the versions in an environment ---------------------------------------------------- */

/* Lists the approved versions that may answer the question, the newest approval last. A model
 * without a list of its own has lost no version at level 7, and keeps its answers of level
 * 6. */
static enum tally_err find_approved(const struct inquiry *inquiry,
                                    const struct eligibility_question *question,
                                    struct names *ret_versions)
{
    const struct entries *entries = inquiry->entries;
    const struct tally_hash *digest = &question->hosted[HOSTED_ASKS_DIGEST];
    struct registration named;
    bool has_own_list = false;

    if (scope_of(question) == NULL || !inquiry_has(inquiry, FEATURE_HOSTED_LISTS_PER_MODEL))
        return hosted_index_get(entries, digest, question->environment, ret_versions);
    enum tally_err err =
        hosted_model_index_get(entries, digest, question->environment, scope_of(question),
                               ret_versions, &has_own_list);

    if (err != TALLY_OK || question->version == NULL || !has_own_list) return err;
    err = registration_get(entries, question->version, &named);
    if (err != TALLY_OK || !hosted_is_answered(question->hosted, named.hosted)) return err;
    return names_add(entries->arena, ret_versions, question->version);
}

/* A full list may have lost the question's versions at level 6, so a no must not claim that
 * none of them is approved. */
static enum tally_err explain_displaced(const struct inquiry *inquiry,
                                        const struct eligibility_question *question,
                                        struct hosted_relatives *relatives)
{
    struct names listed;

    if (!inquiry_has(inquiry, FEATURE_HOSTED_LISTS_PER_MODEL)) return TALLY_OK;
    const enum tally_err err =
        hosted_index_get(inquiry->entries, &question->hosted[HOSTED_ASKS_DIGEST],
                         question->environment, &listed);

    if (err == TALLY_OK && listed.count >= HOSTED_VERSIONS_MAX)
        relatives->why =
            "no version that the question accepts is among the listed approvals of this "
            "hosted model; if one was approved below feature level 7, renew it, or "
            "record an observation at an endpoint where it is live";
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
    enum tally_err err = content_get_current(entries, &key, &weights);

    if (err == TALLY_OK) err = find_named(entries, question, &weights.versions, &named);
    if (err != TALLY_OK) return err;
    *ret_relatives = (struct hosted_relatives){
        .first = weights.first, .why = why_unknown(inquiry, question, named, &weights)};
    if (!question->any_prompt || !inquiry_has(inquiry, FEATURE_HOSTED_MODELS)) return TALLY_OK;
    if (question->endpoint != NULL && inquiry_has(inquiry, FEATURE_ANY_PROMPT_AT_ENDPOINT))
        err = hosted_deployed(entries, inquiry->governance.level, question, versions);
    ret_relatives->deployed = versions->count > 0;
    if (err != TALLY_OK || ret_relatives->deployed) return err;
    err = find_approved(inquiry, question, &approved);
    ret_relatives->is_partial = inquiry_has(inquiry, FEATURE_HOSTED_LISTS_PER_MODEL) &&
                                question->version == NULL &&
                                approved.count >= HOSTED_VERSIONS_MAX;
    if (err == TALLY_OK && named != NULL)
        err = explain_displaced(inquiry, question, ret_relatives);
    for (uint32_t i = approved.count; i > 0 && err == TALLY_OK; i--)
        err = names_add(entries->arena, versions, approved.items[i - 1]);
    /* It explains the no if nothing is approved. */
    if (err == TALLY_OK && named != NULL) err = names_add(entries->arena, versions, named);
    return err;
}

/* ---- warnings -------------------------------------------------------------------------- */

static bool may_run(const struct hosted_relatives *relatives, const struct tally_hash *root)
{
    for (uint32_t i = 0; i < relatives->verdicts.count; i++)
        if (relatives->verdicts.items[i].reasons == 0 &&
            hash_equal(&relatives->verdicts.items[i].registration.root, root))
            return true;
    return false;
}

void hosted_warn_stopped(struct inquiry *inquiry, const struct hosted_relatives *relatives,
                         struct warnings *warnings)
{
    for (uint32_t i = 0; i < relatives->verdicts.count &&
                         inquiry_has(inquiry, FEATURE_STOPPED_APPLICATION_WARNING);
         i++) {
        const struct verdict *verdict = &relatives->verdicts.items[i];
        uint32_t reasons = verdict->reasons;

        /* An ordinary end matters only for a deployed artifact that no version lets run. */
        if (!relatives->deployed || may_run(relatives, &verdict->registration.root)) {
            if ((reasons & REASON(RETIRED)) != 0) reasons &= ~REASON(NOT_APPROVED);
            reasons &= ~(REASON(RETIRED) | REASON(APPROVAL_EXPIRED) | REASON(MODEL_ARCHIVED));
        }
        if (reasons == 0 || verdict->stage.index == 0) continue;
        WARNINGS_PRINTF(inquiry, warnings,
                        CAUSE("stopped_application", verdict->registration.index,
                              .subject = verdict->version),
                        "the prompts were not compared, so the caller may be %s, which may not "
                        "run: %s",
                        verdict->version,
                        verdict_text(inquiry, verdict, reason_first(reasons)));
    }
}

void hosted_warn_approvers(struct inquiry *inquiry, const struct verdict *verdict,
                           struct warnings *warnings)
{
    const struct registration *version = &verdict->registration;
    struct hosted hosted;

    if (version->hosted == NULL) return;
    WARNINGS_PRINTF(inquiry, warnings,
                    CAUSE("hosted", version->index, .subject = verdict->version),
                    "the model is %s; nobody has hashed its weights, so its identity "
                    "rests on the provider's word",
                    version->hosted);
    if (hosted_parse(version->hosted, &hosted, NULL) == TALLY_OK && hosted.movable != NULL)
        WARNINGS_PRINTF(
            inquiry, warnings,
            CAUSE("movable_identifier", version->index, .subject = verdict->version),
            "the model behind %s can change without a new approval: %s", version->hosted,
            hosted.movable);
}
