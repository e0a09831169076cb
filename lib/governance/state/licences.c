#include "governance/state/licences.h"

static void decode_licence(struct value_reader *reader, void *ret)
{
    struct stated_licence *licence = ret;

    licence->index = bytes_get_u64(&reader->bytes);
    licence->subject = value_string(reader);
    licence->text = value_string(reader);
}

static void encode_licence(struct bytes_writer *writer, const void *from)
{
    const struct stated_licence *licence = from;

    bytes_put_u64(writer, licence->index);
    value_put_string(writer, licence->subject);
    value_put_string(writer, licence->text);
}

static void key_of_content(const struct tally_hash *content, struct entry_key *ret_key)
{
    uint8_t name[1 + TALLY_HASH_BYTES] = {0};

    memcpy(name + 1, content->bytes, sizeof content->bytes);
    entry_key_make('K', name, sizeof name, ret_key);
}

static enum tally_err get(const struct entries *entries, const struct entry_key *key,
                          struct stated_licence *ret_licence)
{
    *ret_licence = (struct stated_licence){.subject = "", .text = ""};
    return value_get(entries, key, "licence", decode_licence, ret_licence);
}

enum tally_err licence_of_subject(const struct entries *entries, const char *path,
                                  struct stated_licence *ret_licence)
{
    struct entry_key key;

    entry_key_make('K', path, strlen(path), &key);
    return get(entries, &key, ret_licence);
}

enum tally_err licence_of_content(const struct entries *entries,
                                  const struct tally_hash *content,
                                  struct stated_licence *ret_licence)
{
    struct entry_key key;

    key_of_content(content, &key);
    return get(entries, &key, ret_licence);
}

enum tally_err licence_put(const struct entries *entries, const char *path,
                           const struct registration *registration, const char *text)
{
    const struct stated_licence licence = {registration->index, path, text};
    struct entry_key key;
    enum tally_err err;

    if (text[0] == '\0') return TALLY_OK;
    entry_key_make('K', path, strlen(path), &key);
    err = value_put(entries, &key, encode_licence, &licence);
    for (uint32_t i = 0; i < registration->own_count && err == TALLY_OK; i++) {
        struct stated_licence first;

        key_of_content(&registration->keys.items[i], &key);
        err = get(entries, &key, &first);
        if (err == TALLY_OK && first.index == 0)
            err = value_put(entries, &key, encode_licence, &licence);
    }
    return err;
}
