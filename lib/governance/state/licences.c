#include "governance/state/licences.h"

static void decode_licence(struct value_reader *reader, void *ret)
{
    struct stated_licence *licence = ret;

    licence->index = bytes_get_u64(&reader->bytes);
    licence->subject = value_string(reader);
    licence->text = value_string(reader);
    if (!value_ends(reader)) value_corrections(reader, &licence->corrections);
}

static void encode_licence(struct bytes_writer *writer, const void *from)
{
    const struct stated_licence *licence = from;

    bytes_put_u64(writer, licence->index);
    value_put_string(writer, licence->subject);
    value_put_string(writer, licence->text);
    if (licence->corrections.count > 0) value_put_corrections(writer, &licence->corrections);
}

#define CONTENT_KEY(content) KEY_OF_PARTS('K', text_bytes(""), hash_bytes(content))

static enum tally_err get(const struct entries *entries, const struct entry_key *key,
                          struct stated_licence *ret_licence)
{
    *ret_licence = (struct stated_licence){.subject = "", .text = ""};
    return value_get(entries, key, "licence", decode_licence, ret_licence);
}

enum tally_err licence_of_subject(const struct entries *entries, const char *path,
                                  struct stated_licence *ret_licence)
{
    return get(entries, KEY_OF_TEXT('K', path), ret_licence);
}

enum tally_err licence_of_content(const struct entries *entries,
                                  const struct tally_hash *content,
                                  struct stated_licence *ret_licence)
{
    return get(entries, CONTENT_KEY(content), ret_licence);
}

static bool is_empty(const struct stated_licence *licence)
{
    return licence->text[0] == '\0' && licence->corrections.count == 0;
}

enum tally_err licence_put(const struct entries *entries, const struct stated_licence *licence)
{
    if (is_empty(licence)) return TALLY_OK;
    return value_put(entries, KEY_OF_TEXT('K', licence->subject), encode_licence, licence);
}

enum tally_err licence_put_first(const struct entries *entries,
                                 const struct stated_licence *licence, struct hashes keys)
{
    const struct stated_licence stated = {
        .index = licence->index, .subject = licence->subject, .text = licence->text};
    enum tally_err err = TALLY_OK;

    if (is_empty(licence)) return TALLY_OK;
    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++) {
        struct stated_licence first;

        const struct entry_key *key = CONTENT_KEY(&keys.items[i]);
        err = get(entries, key, &first);
        if (err == TALLY_OK && first.index == 0)
            err = value_put(entries, key, encode_licence, &stated);
    }
    return err;
}
