#include "governance/state/classes.h"

enum { CLASS_MAX = 4 }; /* of DataClass in event.proto */

#define FIRST_KEY         KEY_OF_TEXT('K', "class")
#define SUBJECT_KEY(path) KEY_OF_PARTS('K', text_bytes("class"), text_bytes(path))
#define OWNERS_KEY(key)   KEY_OF_PARTS('J', text_bytes("class"), hash_bytes(key))

/* Append a number to a key, and return the key. */
static const struct entry_key *extended(struct entry_key *key, uint64_t number, size_t size)
{
    struct bytes_writer writer =
        bytes_writer(key->data + key->size, sizeof key->data - key->size);

    bytes_put_number(&writer, number, size);
    ASSERT(!writer.bad);
    key->size += writer.at;
    return key;
}

#define CONTENT_KEY(key) extended(KEY_OF_PARTS('K', text_bytes(""), hash_bytes(key)), 'c', 1)

static void code_class(struct codec *codec, uint8_t *data_class)
{
    VALUE_NUMBER(codec, *data_class, 1);
    value_check(codec, *data_class <= CLASS_MAX);
}

static void code_stated(struct codec *codec, void *value)
{
    struct stated_class *stated = value;

    VALUE_NUMBER(codec, stated->index, 8);
    code_class(codec, &stated->data_class);
    value_hashes(codec, &stated->keys);
    VALUE_LIST(codec, stated->corrections, stated->corrections_count);
    for (uint32_t i = 0; i < stated->corrections_count; i++) {
        VALUE_NUMBER(codec, stated->corrections[i].index, 8);
        code_class(codec, &stated->corrections[i].data_class);
        code_class(codec, &stated->corrections[i].covered);
    }
    value_check(codec, stated->corrections_count <= CORRECTIONS_MAX);
}

enum tally_err class_of_subject(const struct entries *entries, const char *path,
                                struct stated_class *ret_stated)
{
    *ret_stated = (struct stated_class){.index = 0};
    return value_get(entries, SUBJECT_KEY(path), "class of a data set", code_stated,
                     ret_stated);
}

enum tally_err classes_exist(const struct entries *entries, bool *ret_exist)
{
    struct bytes value = {0};
    const enum tally_err err = entry_get(entries, FIRST_KEY, &value);

    *ret_exist = value.data != NULL;
    return err;
}

enum tally_err class_put(const struct entries *entries, const char *path,
                         const struct stated_class *stated, uint64_t index)
{
    bool exist;
    enum tally_err err = classes_exist(entries, &exist);

    if (err == TALLY_OK && !exist) err = entry_put_number(entries, FIRST_KEY, index);
    for (uint32_t i = 0; i < stated->keys.count && err == TALLY_OK; i++)
        err = value_put(entries, extended(OWNERS_KEY(&stated->keys.items[i]), stated->index, 8),
                        value_code_string, &path);
    return err == TALLY_OK ? value_put(entries, SUBJECT_KEY(path), code_stated, stated) : err;
}

static void code_content(struct codec *codec, void *value)
{
    struct classed_content *content = value;

    value_string(codec, &content->highest);
    value_names(codec, &content->corrected);
    value_string(codec, &content->lister);
    VALUE_NUMBER(codec, content->lister_index, 8);
}

enum tally_err classed_content_get(const struct entries *entries, const struct tally_hash *key,
                                   struct classed_content *ret_content)
{
    *ret_content = (struct classed_content){.highest = "", .lister = ""};
    return value_get(entries, CONTENT_KEY(key), "class of a content", code_content,
                     ret_content);
}

enum tally_err classed_content_put(const struct entries *entries, const struct tally_hash *key,
                                   const struct classed_content *content)
{
    return value_put(entries, CONTENT_KEY(key), code_content, content);
}

enum tally_err classed_owners(const struct entries *entries, const struct tally_hash *key,
                              struct names *ret_owners)
{
    struct entry_keys keys = {.count = 0};
    enum tally_err err = entry_keys(entries, OWNERS_KEY(key), &keys);

    *ret_owners = (struct names){.count = 0};
    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++) {
        const char *path = "";

        err = value_require(entries,
                            KEY_OF_BYTES('J', keys.items[i].data + 1, keys.items[i].size - 1),
                            "owner of a content", value_code_string, &path);
        if (err == TALLY_OK)
            err = ARENA_APPEND(entries->arena, ret_owners->items, ret_owners->count, path);
    }
    return err;
}
