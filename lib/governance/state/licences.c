#include "governance/state/licences.h"

static void code_licence(struct codec *codec, void *value)
{
    struct stated_licence *licence = value;

    VALUE_NUMBER(codec, licence->index, 8);
    value_string(codec, &licence->subject);
    value_long_string(codec, &licence->text);
    if (value_continues(codec, licence->corrections.count > 0))
        value_corrections(codec, &licence->corrections);
}

#define CONTENT_KEY(content) KEY_OF_PARTS('K', text_bytes(""), hash_bytes(content))

static enum tally_err get(const struct entries *entries, const struct entry_key *key,
                          struct stated_licence *ret_licence)
{
    *ret_licence = (struct stated_licence){.subject = "", .text = ""};
    return value_get(entries, key, "licence", code_licence, ret_licence);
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
    return value_put(entries, KEY_OF_TEXT('K', licence->subject), code_licence, licence);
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
            err = value_put(entries, key, code_licence, &stated);
    }
    return err;
}

enum tally_err licence_replace_first(const struct entries *entries,
                                     const struct tally_hash *content,
                                     const struct stated_licence *licence)
{
    const struct stated_licence stated = {
        .index = licence->index, .subject = licence->subject, .text = licence->text};

    return value_put(entries, CONTENT_KEY(content), code_licence, &stated);
}
