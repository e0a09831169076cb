#include "governance/state/hosted_index.h"

#include "formats/event/hosted.h"

#define PREFIX "hosted/"

static struct entry_key *key_of(const struct tally_hash *digest, struct bytes environment,
                                struct entry_key *ret_key)
{
    char name[sizeof PREFIX + 2 * sizeof digest->bytes] = PREFIX;

    bytes_hex(digest->bytes, sizeof digest->bytes, name + strlen(PREFIX));
    return entry_key_parts('E', (const struct bytes[]){text_bytes(name), environment}, 2,
                           ret_key);
}

enum tally_err hosted_index_get(const struct entries *entries, const struct tally_hash *digest,
                                struct bytes environment, struct names *ret_versions)
{
    *ret_versions = (struct names){.count = 0};
    return value_get(entries, key_of(digest, environment, NEW_KEY), "index of a hosted model",
                     value_decode_names, ret_versions);
}

enum tally_err hosted_index_add(const struct entries *entries, const char *identifier,
                                struct bytes environment, const char *version)
{
    struct names before, after = {.count = 0};
    struct tally_hash digest;

    if (identifier == NULL) return TALLY_OK;
    hosted_digest(identifier, &digest);
    enum tally_err err = hosted_index_get(entries, &digest, environment, &before);
    const bool full = before.count == HOSTED_INDEX_MAX && !names_have(&before, version);

    for (uint32_t i = full ? 1 : 0; i < before.count && err == TALLY_OK; i++)
        if (strcmp(before.items[i], version) != 0)
            err = names_add(entries->arena, &after, before.items[i]);
    if (err == TALLY_OK) err = names_add(entries->arena, &after, version);
    return err == TALLY_OK ? value_put(entries, key_of(&digest, environment, NEW_KEY),
                                       value_encode_names, &after)
                           : err;
}
