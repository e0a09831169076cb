#include "governance/rules/artifacts/tested_data.h"

#include "formats/event/level.h"
#include "governance/eligibility/provenance.h"
#include "governance/rules/artifacts/registrations.h"
#include "governance/state/content.h"
#include "governance/state/data_files.h"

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

/* Add the data sets that the evaluation names, and their keys. */
static enum tally_err add_named(const struct entries *entries, const struct event *event,
                                struct test_data *data)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < event->refs_count && err == TALLY_OK; i++) {
        struct registration set;
        const char *path = NULL;

        if (event->refs[i].rel == REL_TESTED_ON)
            err = registered_path_get(entries, &event->refs[i].event_hash, &path);
        if (err != TALLY_OK || path == NULL) continue;
        data->named = true;
        err = registration_get(entries, path, &set);
        if (err == TALLY_OK) err = add_keys(entries->arena, &set.keys, data);
        if (err == TALLY_OK) err = names_add(entries->arena, &data->sets, path);
    }
    return err;
}

/* The files that a data set shares with others. Below feature level 6, those that do not
 * fit are left out, and the list is not marked as truncated. */
static enum tally_err add_shared(const struct entries *entries, uint32_t level,
                                 const char *path, struct test_data *data)
{
    struct registration set;
    enum tally_err err = registration_get(entries, path, &set);

    for (uint32_t i = 0; i < set.shared.count && err == TALLY_OK; i++)
        if (level >= LEVEL_APPLICATIONS || data->count < TEST_DATA_PREFIXES_MAX)
            err = test_data_add(entries->arena, data, &set.shared.items[i]);
    return err;
}

/* A training data set that has every file of a source is a source too. Status proofs do not
 * have the lists of files, so this is decided here. A full list may omit files. */
static enum tally_err add_containers(const struct entries *entries,
                                     const struct provenance *trained, const char *path,
                                     const struct registration *source, uint32_t number,
                                     struct test_data *data)
{
    enum { FULL_LIST = 64 };
    struct hashes files;
    enum tally_err err = data_files_get(entries, path, &files);

    for (uint32_t i = 0; i < trained->count && err == TALLY_OK; i++) {
        const struct provenance_item *item = &trained->items[i];
        const struct registration *set = &item->registration;
        const struct hashes own = registration_own(set);
        bool contains = provenance_is_training_data(item) && !item->is_source_only;
        uint32_t count = 0;

        for (uint32_t k = 0; k < files.count && contains; k++) {
            if (hashes_have(&source->keys, &files.items[k])) continue;
            contains = hashes_have(&set->shared, &files.items[k]) ||
                       hashes_have(&own, &files.items[k]);
            count++;
        }
        if (!contains || count == 0 || count >= FULL_LIST) continue;
        for (uint32_t k = 0; k < own.count && err == TALLY_OK; k++)
            err = test_data_add_source(entries->arena, data, number, &own.items[k]);
    }
    return err;
}

/* What a model generated is not derived from its training data, so only data sets lead on. */
static enum tally_err add_sources(const struct entries *entries, uint32_t level,
                                  const char *version, struct provenance *trained,
                                  uint32_t number, struct test_data *data)
{
    struct registration tested;
    struct names sets = {.count = 0};
    enum tally_err err = registration_get(entries, data->sets.items[number], &tested);

    if (err == TALLY_OK) err = names_add_all(entries->arena, &sets, &tested.inputs);
    for (uint32_t i = 0; i < sets.count && err == TALLY_OK && !data->truncated; i++) {
        struct registration set;

        if (event_subject_kind(sets.items[i], NULL) != SUBJECT_DATASET) continue;
        err = registration_get(entries, sets.items[i], &set);
        if (err == TALLY_OK) err = names_add_all(entries->arena, &sets, &set.inputs);
        if (names_have(&data->sets, sets.items[i])) continue;
        for (uint32_t k = 0; err == TALLY_OK && k < set.own_count; k++)
            err = test_data_add_source(entries->arena, data, number, &set.keys.items[k]);
        if (err != TALLY_OK || set.shared.count == 0) continue;
        if (trained->count == 0)
            err = provenance_read(entries, level, version, NULL, NULL, trained);
        if (err == TALLY_OK)
            err = add_containers(entries, trained, sets.items[i], &set, number, data);
    }
    if (err == TALLY_OK) test_data_mark(data, number, tested.keys);
    if (err == TALLY_OK) test_data_mark(data, number, tested.shared);
    return err;
}

enum tally_err tested_data_of(const struct entries *entries, const struct event *event,
                              uint32_t level, struct test_data *ret_data)
{
    struct provenance trained = {.count = 0}; /* read when it is first needed */

    *ret_data = (struct test_data){.count = 0};
    if (event->type != EVENT_EVALUATION_RECORDED) return TALLY_OK;
    enum tally_err err = add_tests(entries, &event->judged.suite_digest, ret_data);

    if (err == TALLY_OK) err = add_named(entries, event, ret_data);
    if (err == TALLY_OK && level >= LEVEL_APPLICATIONS)
        err = data_sets_identified(entries, &event->judged.suite_digest, &ret_data->sets);
    for (uint32_t i = 0; i < ret_data->sets.count && err == TALLY_OK; i++)
        err = add_shared(entries, level, ret_data->sets.items[i], ret_data);
    if (level < LEVEL_APPLICATIONS) ret_data->sets.count = 0; /* they are not stored there */
    for (uint32_t i = 0; i < ret_data->sets.count && err == TALLY_OK; i++)
        err = add_sources(entries, level, event->subject, &trained, i, ret_data);
    return err;
}
