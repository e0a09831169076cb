#include "governance/rules/artifacts/tested_data.h"

#include "governance/rules/artifacts/registrations.h"
#include "governance/state/content.h"
#include "governance/state/test_data.h"

static enum tally_err add_keys(struct arena *arena, const struct hashes *keys,
                               struct test_data *data)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < keys->count && err == TALLY_OK; i++)
        err = test_data_add(arena, data, &keys->items[i]);
    return err;
}

/* The test digest is the manifest root of a folder or the SHA-256 of a file. The latter is also
 * the weight digest of a data set that consists of this file. */
static enum tally_err add_tests(const struct entries *entries, const struct tally_hash *digest,
                                struct test_data *data)
{
    struct tally_hash key;
    struct hashes keys;
    enum tally_err err = test_data_add(entries->arena, data, digest);

    content_key(digest, &key);
    if (err == TALLY_OK) err = test_data_add(entries->arena, data, &key);
    if (err == TALLY_OK) err = registrations_keys_of(entries, digest, &keys);
    return err == TALLY_OK ? add_keys(entries->arena, &keys, data) : err;
}

static enum tally_err add_named(const struct entries *entries, const struct event_ref *ref,
                                struct test_data *data)
{
    struct registration registration;
    const char *path = NULL;
    enum tally_err err = registered_path_get(entries, &ref->event_hash, &path);

    if (err != TALLY_OK || path == NULL) return err;
    data->named = true;
    err = registration_get(entries, path, &registration);
    return err == TALLY_OK ? add_keys(entries->arena, &registration.keys, data) : err;
}

/* The files that a named data set shares with others, as far as they fit. Truncating the list
 * would make the evaluation count as on training data. */
static enum tally_err add_shared(const struct entries *entries, const struct event_ref *ref,
                                 struct test_data *data)
{
    struct registration registration;
    const char *path = NULL;
    enum tally_err err = registered_path_get(entries, &ref->event_hash, &path);

    if (err != TALLY_OK || path == NULL) return err;
    err = registration_get(entries, path, &registration);
    for (uint32_t i = 0; i < registration.shared.count && err == TALLY_OK; i++)
        if (data->count < TEST_DATA_PREFIXES_MAX)
            err = test_data_add(entries->arena, data, &registration.shared.items[i]);
    return err;
}

enum tally_err tested_data_of(const struct entries *entries, const struct event *event,
                              struct test_data *ret_data)
{
    *ret_data = (struct test_data){.count = 0};
    if (event->type != EVENT_EVALUATION_RECORDED) return TALLY_OK;
    enum tally_err err = add_tests(entries, &event->judged.suite_digest, ret_data);

    for (uint32_t i = 0; i < event->refs_count && err == TALLY_OK; i++)
        if (event->refs[i].rel == REL_TESTED_ON)
            err = add_named(entries, &event->refs[i], ret_data);
    for (uint32_t i = 0; i < event->refs_count && err == TALLY_OK; i++)
        if (event->refs[i].rel == REL_TESTED_ON)
            err = add_shared(entries, &event->refs[i], ret_data);
    return err;
}
