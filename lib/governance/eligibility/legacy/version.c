#include "governance/eligibility/legacy/version.h"

#include "crypto/hash.h"

enum { VERSION_SIZE_MAX = sizeof "model//version/" - 1 + 2 * LIMIT_NAME_SIZE };

static enum tally_err look_at(const struct entries *entries,
                              const struct legacy_question *question, const char *name,
                              struct version *ret_version)
{
    struct subject_state subject_state;
    bool found;
    enum tally_err err =
        subject_state_find(entries, name, strlen(name), &found, &subject_state);

    *ret_version = (struct version){.name = NULL};
    if (err != TALLY_OK || !subject_state.registered ||
        !hash_equal(&subject_state.manifest_root, &question->root))
        return err;
    ret_version->name = name;
    ret_version->ended = subject_state.ended;
    err = owning_subject_of(entries, name, &ret_version->owning_subject);
    return err == TALLY_OK
               ? stage_get(entries, name, question->environment, &ret_version->stage)
               : err;
}

enum tally_err version_named(const struct entries *entries,
                             const struct legacy_question *question,
                             struct version *ret_version)
{
    return look_at(entries, question, question->version, ret_version);
}

static bool is_of_model(const char *version, const char *model)
{
    const char *name = strchr(model, '/');
    const size_t size =
        name == NULL ? strlen(model) : (size_t)(name + 1 - model) + strcspn(name + 1, "/");

    return strncmp(version, model, size) == 0 && version[size] == '/';
}

/* Replace *name with the version approved before it, or with the newest if it is empty. Its
 * data is NULL if there is none. */
static enum tally_err step_back(const struct entries *entries,
                                const struct legacy_question *question, struct bytes *name)
{
    const enum tally_err err =
        name->size == 0 ? approved_get(entries, &question->root, question->environment, name)
                        : approved_before(entries, *name, question->environment, name);

    return err == TALLY_OK && name->size > VERSION_SIZE_MAX
               ? entry_damaged(entries, "name of a version")
               : err;
}

enum tally_err version_next(const struct entries *entries,
                            const struct legacy_question *question, struct version *version)
{
    struct bytes name = text_bytes(version->name);
    enum tally_err err;

    do {
        err = step_back(entries, question, &name);
    } while (err == TALLY_OK && name.data != NULL && question->model != NULL &&
             !is_of_model((const char *)name.data, question->model));
    *version = (struct version){.name = NULL};
    if (err != TALLY_OK || name.data == NULL) return err;
    return look_at(entries, question, (const char *)name.data, version);
}
