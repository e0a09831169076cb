#include "governance/state/data_files.h"

#include "formats/event/event.h"
#include "governance/state/content.h"

static void code_keys(struct codec *codec, void *value)
{
    value_hashes(codec, value);
}

enum tally_err data_files_get(const struct entries *entries, const char *path,
                              struct hashes *ret_keys)
{
    *ret_keys = (struct hashes){.count = 0};
    return value_get(entries, KEY_OF_TEXT('G', path), "list of files of a data set", code_keys,
                     ret_keys);
}

enum tally_err data_files_put(const struct entries *entries, const char *path,
                              const struct hashes *keys)
{
    return value_put(entries, KEY_OF_TEXT('G', path), code_keys, keys);
}

#define FILE_KEY(file) KEY_OF_PARTS('G', text_bytes(""), hash_bytes(file))

enum tally_err data_file_first_get(const struct entries *entries, const struct tally_hash *file,
                                   const char **ret_path)
{
    *ret_path = "";
    return value_get(entries, FILE_KEY(file), "first data set of a file", value_code_string,
                     ret_path);
}

enum tally_err data_file_first_put(const struct entries *entries, const struct tally_hash *file,
                                   const char *path)
{
    return value_put(entries, FILE_KEY(file), value_code_string, &path);
}

static void code_newest(struct codec *codec, void *value)
{
    struct newest_data *newest = value;

    VALUE_NUMBER(codec, newest->any, 8);
    VALUE_NUMBER(codec, newest->large, 8);
}

enum tally_err newest_data_get(const struct entries *entries, struct newest_data *ret_newest)
{
    *ret_newest = (struct newest_data){.any = 0};
    return value_get(entries, KEY_OF_TEXT('G', "newest"), "newest data sets", code_newest,
                     ret_newest);
}

enum tally_err newest_data_put(const struct entries *entries, const struct newest_data *newest)
{
    return value_put(entries, KEY_OF_TEXT('G', "newest"), code_newest, newest);
}

enum tally_err data_sets_identified(const struct entries *entries,
                                    const struct tally_hash *digest, struct names *sets)
{
    struct tally_hash keys[2] = {*digest};
    enum tally_err err = TALLY_OK;

    content_key(digest, &keys[1]);
    for (size_t i = 0; i < 2 && err == TALLY_OK; i++) {
        struct content content;

        err = content_get_current(entries, &keys[i], &content);
        if (err != TALLY_OK) return err;
        const char *set = content_origin(&content);

        /* Without another name, the findings against retracted data must still be found. */
        if (event_subject_kind(set, NULL) != SUBJECT_DATASET) set = content.first;
        if (event_subject_kind(set, NULL) == SUBJECT_DATASET)
            err = names_add(entries->arena, sets, set);
    }
    return err;
}

#define TEST_KEY(event) KEY_OF_PARTS('J', text_bytes("t"), hash_bytes(event))

enum tally_err test_digest_get(const struct entries *entries, const struct tally_hash *event,
                               struct tally_hash *digest)
{
    return entry_read(entries, TEST_KEY(event), "test digest", entry_decode_hash, digest, NULL);
}

enum tally_err test_digest_put(const struct entries *entries, const struct tally_hash *event,
                               const struct tally_hash *digest)
{
    return entry_put(entries, TEST_KEY(event), hash_bytes(digest));
}
