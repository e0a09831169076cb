/* Stores how data sets, runs and versions were recorded, and compares that with a recipe. */
#include <stdio.h>

#include "crypto/hash.h"
#include "governance/rules/authorisation.h"
#include "governance/rules/recipes/match.h"
#include "governance/state/data_files.h"

/* ---- storing ---- */

static enum tally_err add_code(const struct entries *entries, const struct event *event,
                               struct hashes *code)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < event->refs_count && err == TALLY_OK; i++) {
        struct tally_hash root;

        if (event->refs[i].rel != REL_PRODUCED_BY) continue;
        err = code_root_get(entries, &event->refs[i].event_hash, &root);
        if (err == TALLY_OK) err = hashes_add(entries->arena, code, &root);
    }
    return err;
}

enum tally_err match_store_origin(const struct govern *govern, const struct event *event,
                                  const struct facts *facts)
{
    const struct entries *entries = &govern->entries;
    char run[LIMIT_SUBJECT_SIZE + 1];
    const bool has_run = subject_run(event, run);
    struct ledger_key key = {.line = 0};
    struct origin origin;
    bool found;

    if (event->type == EVENT_CODE_REGISTERED)
        return code_root_put(entries, &event->hash, artifacts_used(event));
    if (!has_run && event->type != EVENT_DATASET_REGISTERED &&
        event->type != EVENT_RUN_STARTED && event->type != EVENT_RUN_COMPLETED)
        return TALLY_OK;
    enum tally_err err = origin_get(entries, event->subject, &origin);
    if (err == TALLY_OK) err = key_get(entries, facts->actor_key.bytes, &found, &key);
    if (err == TALLY_OK && event->type == EVENT_RUN_STARTED)
        err = add_code(entries, event, &origin.code);
    if (err != TALLY_OK) return err;
    *(event->type == EVENT_RUN_COMPLETED ? &origin.completed : &origin.registered) =
        (struct origin_step){event->actor, {.line = key.line, .index = govern->index}};
    if (has_run) {
        origin.run = run;
        origin.pickle = event->version_registered.pickle;
    }
    return origin_put(entries, event->subject, &origin);
}

/* ---- comparing ---- */

#define FAULT(match, ...) MATCH_FAULT(match, RULE_RECIPE_ORIGIN, __VA_ARGS__)

static bool is_among(const struct tally_hash *roots, uint32_t count,
                     const struct tally_hash *root)
{
    for (uint32_t i = 0; i < count; i++)
        if (hash_equal(&roots[i], root)) return true;
    return false;
}

/* The approval trusts this step, so it depends on the key that signed it. */
static enum tally_err check_step(struct match *match, const struct origin_step *step,
                                 const struct recipe_texts *actors, const char *subject,
                                 const char *verb)
{
    uint64_t since = UINT64_MAX;
    bool permitted = false;

    for (uint32_t i = 0; i < actors->count; i++)
        permitted = permitted || strcmp(actors->items[i], step->actor) == 0;
    if (!permitted) {
        FAULT(match, "%s was %s by %s, which the recipe does not name for that", subject, verb,
              step->actor[0] == '\0' ? "an unknown principal" : step->actor);
        return TALLY_OK;
    }
    const enum tally_err err = key_compromise_get(match->entries, step->signature.line, &since);
    if (step->signature.index >= since)
        FAULT(match, "%s was %s with a compromised key", subject, verb);
    authorisation_add_signature(match->facts, &step->signature);
    return err;
}

/* From feature level 5 on, a name that fits several models is for the longest of them.
 * Otherwise "{model}.*" would let model/acme use the data of model/acme.eu. *ret_model is the
 * longer model for which the name is, or NULL. */
static enum tally_err find_longer_model(struct match *match, const char *name,
                                        const char **ret_model)
{
    static const char prefix[] = "model/";
    enum tally_err err = TALLY_OK;

    *ret_model = NULL;
    if (!inquiry_at_level_5(&match->inquiry) ||
        recipe_patterns_match_any_model(&match->recipe->datasets, name))
        return TALLY_OK;
    for (size_t size = strlen(name);
         size > strlen(match->model) && err == TALLY_OK && *ret_model == NULL; size--) {
        char model[sizeof prefix + LIMIT_NAME_SIZE];
        struct subject_state state;
        bool found = false;

        (void)snprintf(model, sizeof model, "%s%.*s", prefix, (int)size, name);
        if (!recipe_patterns_match(&match->recipe->datasets, model + strlen(prefix), name))
            continue;
        err = subject_state_find(match->entries, model, strlen(model), &found, &state);
        if (err == TALLY_OK && found) *ret_model = inquiry_text(&match->inquiry, "%s", model);
    }
    return err;
}

/* Does the recipe permit the name for this model? *ret_other is the model for which the name is
 * instead, or NULL. */
static enum tally_err judge_name(struct match *match, const char *subject, bool *ret_named,
                                 const char **ret_other)
{
    static const char prefix[] = "dataset/";

    *ret_named = false;
    *ret_other = NULL;
    if (strncmp(subject, prefix, strlen(prefix)) != 0 ||
        !recipe_patterns_match(&match->recipe->datasets, match->model,
                               subject + strlen(prefix)))
        return TALLY_OK;
    const enum tally_err err = find_longer_model(match, subject + strlen(prefix), ret_other);

    *ret_named = err == TALLY_OK && *ret_other == NULL;
    return err;
}

static enum tally_err is_named(struct match *match, const char *subject, bool *ret_named)
{
    const char *other = NULL;

    return judge_name(match, subject, ret_named, &other);
}

/* Is it a data set that the recipe permits by its name or its manifest root? */
static enum tally_err is_permitted(struct match *match, const char *subject,
                                   bool *ret_permitted)
{
    const struct recipe *recipe = match->recipe;
    struct registration registration;
    enum tally_err err = registration_get(match->entries, subject, &registration);

    if (err == TALLY_OK) err = is_named(match, subject, ret_permitted);
    if (err == TALLY_OK && !*ret_permitted)
        *ret_permitted =
            is_among(recipe->data_roots, recipe->data_roots_count, &registration.root);
    return err;
}

/* A file belongs to the first data set that had it, and to the one that consists of it. Data
 * sets that copy it later do not matter. */
static enum tally_err check_files(struct match *match, const char *dataset, struct hashes keys)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++) {
        const char *first = "";
        bool permitted = false, named = true;
        struct content content;

        err = content_get(match->entries, &keys.items[i], &content);
        if (err == TALLY_OK) err = data_file_first_get(match->entries, &keys.items[i], &first);
        if (err == TALLY_OK && first[0] == '\0') first = content.first;
        if (err != TALLY_OK || first[0] == '\0') continue;
        err = is_permitted(match, first, &permitted);
        if (err == TALLY_OK && !permitted && content.first[0] != '\0')
            err = is_named(match, content.first, &named);
        if (err == TALLY_OK && !named) err = is_permitted(match, content.first, &permitted);
        if (!permitted)
            FAULT(match, "%s has a file of %s, which the recipe does not permit", dataset,
                  first);
    }
    return err;
}

/* A name proves nothing by itself. The data must have been registered by a principal that the
 * approvers named, and must not be other data under a new name. */
static enum tally_err check_named_data(struct match *match, const char *dataset,
                                       const struct registration *registration)
{
    struct origin origin;
    enum tally_err err = origin_get(match->entries, dataset, &origin);

    if (err == TALLY_OK)
        err = check_step(match, &origin.registered, &match->recipe->registrars, dataset,
                         "registered");
    for (uint32_t i = 0; i < registration->keys.count && err == TALLY_OK; i++) {
        struct content content;
        bool named = true;

        err = content_get(match->entries, &registration->keys.items[i], &content);
        if (err == TALLY_OK && content.first[0] != '\0')
            err = is_named(match, content.first, &named);
        if (!named)
            FAULT(match, "%s has the content of %s, which the recipe does not permit", dataset,
                  content.first);
    }
    if (err == TALLY_OK) err = check_files(match, dataset, registration_own(registration));
    if (err == TALLY_OK) err = check_files(match, dataset, registration->shared);
    return err == TALLY_OK ? check_files(match, dataset, registration->overlaps) : err;
}

/* *has_data is set if the input is a data set. The sources of one that is permitted only by its
 * name are added to `inputs`. */
static enum tally_err check_input(struct match *match, const char *input, struct names *inputs,
                                  bool *has_data)
{
    const struct recipe *recipe = match->recipe;
    const enum event_subject_kind kind = event_subject_kind(input, NULL);
    const char *other = NULL;
    bool named = false;
    struct registration registration;
    enum tally_err err = registration_get(match->entries, input, &registration);

    if (err != TALLY_OK) return err;
    if (kind == SUBJECT_BASE) {
        if (!is_among(recipe->base_roots, recipe->base_roots_count, &registration.root))
            FAULT(match, "%s does not have the manifest root of a base in the recipe", input);
        return TALLY_OK;
    }
    if (kind != SUBJECT_DATASET) {
        FAULT(match, "the version is built from %s, but a recipe permits no source version",
              input);
        return TALLY_OK;
    }
    *has_data = true;
    if (is_among(recipe->data_roots, recipe->data_roots_count, &registration.root))
        return TALLY_OK;
    err = judge_name(match, input, &named, &other);
    if (other != NULL)
        FAULT(match, "the recipe does not permit %s, whose name is for %s", input, other);
    if (!named) {
        FAULT(match, "the recipe does not permit %s", input);
        return err;
    }
    for (uint32_t i = 0; i < registration.inputs.count && err == TALLY_OK; i++)
        err = names_add(match->entries->arena, inputs, registration.inputs.items[i]);
    return err == TALLY_OK ? check_named_data(match, input, &registration) : err;
}

static enum tally_err check_run(struct match *match, const char *path,
                                const struct registration *version)
{
    const struct recipe *recipe = match->recipe;
    const struct recipe_texts service = {1, &recipe->service};
    struct registration run = {.index = 0};
    struct origin origin;
    struct names inputs = {.count = 0};
    bool has_data = false;
    enum tally_err err = origin_get(match->entries, path, &origin);

    if (err == TALLY_OK) err = registration_get(match->entries, path, &run);
    if (err == TALLY_OK) err = check_step(match, &origin.registered, &service, path, "started");
    if (err == TALLY_OK)
        err = check_step(match, &origin.completed, &service, path, "completed");
    if (err != TALLY_OK) return err;
    if (origin.code.count == 0) FAULT(match, "%s names no training code", path);
    for (uint32_t i = 0; i < origin.code.count; i++)
        if (!is_among(recipe->code_roots, recipe->code_roots_count, &origin.code.items[i]))
            FAULT(match, "%s ran code that does not have a manifest root in the recipe", path);
    /* The inputs of a version include those of its run. */
    for (uint32_t i = 0; i < version->inputs.count && err == TALLY_OK; i++)
        err = names_add(match->entries->arena, &inputs, version->inputs.items[i]);
    for (uint32_t i = 0; i < inputs.count && err == TALLY_OK; i++)
        err = check_input(match, inputs.items[i], &inputs, &has_data);
    for (uint32_t i = 0; i < version->inputs.count; i++)
        if (!names_have(&run.inputs, version->inputs.items[i]))
            FAULT(match, "the version names %s, but its run does not",
                  version->inputs.items[i]);
    if (!has_data) FAULT(match, "%s names no data set", path);
    return err;
}

/* Weights that were registered before have a history that the run does not explain, such as a
 * rejection under another name. Only a copy of an input may be among them. */
static void check_weights(struct match *match, const struct provenance_item *version)
{
    const struct registration *registration = &version->registration;

    for (uint32_t i = 0; i < registration->keys.count; i++) {
        const struct content *content = &version->contents[i];
        const bool own = i < registration->own_count;

        if (!own && names_have(&registration->inputs, content->first)) continue;
        if (content->first[0] != '\0' && strcmp(content->first, version->subject) != 0)
            FAULT(match, "the version has weights that were first registered as %s",
                  content->first);
        for (uint32_t k = 0; k < content->claims_count; k++)
            if (!names_have(&registration->inputs, content->claims[k].input))
                FAULT(match, "another run or version of %s names %s as an input of the weights",
                      content->claims[k].model, content->claims[k].input);
    }
}

enum tally_err match_origin(struct match *match, const struct provenance_item *version)
{
    const struct recipe_texts service = {1, &match->recipe->service};
    const uint8_t kind = version->registration.kind;
    struct origin origin;
    enum tally_err err = origin_get(match->entries, version->subject, &origin);

    if (err != TALLY_OK) return err;
    if (origin.run[0] == '\0') {
        FAULT(match, "the version names no training run; register it with --run");
        return TALLY_OK;
    }
    if (kind != POLICY_KIND_ADAPTER && kind != POLICY_KIND_FULL)
        FAULT(match, "a recipe covers only versions of the kinds adapter and full");
    if (origin.pickle) FAULT(match, "a file of the version can run code when it is loaded");
    err = check_step(match, &origin.registered, &service, version->subject, "registered");
    if (err == TALLY_OK) err = check_run(match, origin.run, &version->registration);
    check_weights(match, version);
    return err;
}
