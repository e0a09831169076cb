#include "governance/state/code.h"

#include "governance/state/subject.h"

static void key_of(const struct tally_hash *root, struct entry_key *ret_key)
{
    const struct bytes parts[] = {text_bytes("c"), bytes_of(root->bytes, sizeof root->bytes)};

    entry_key_parts('J', parts, 2, ret_key);
}

enum tally_err code_first_get(const struct entries *entries, const char *path,
                              const char **ret_first)
{
    struct subject_state code;
    struct entry_key key;
    bool found = false;
    const enum tally_err err = subject_state_find(entries, path, strlen(path), &found, &code);

    *ret_first = path;
    if (err != TALLY_OK || !found || !code.has_bytes) return err;
    key_of(&code.manifest_root, &key);
    return value_get(entries, &key, "first name of code", value_decode_string, ret_first);
}

enum tally_err code_first_add(const struct entries *entries, const char *path,
                              const struct tally_hash *root)
{
    const char *first = NULL;
    struct entry_key key;

    key_of(root, &key);
    const enum tally_err err =
        value_get(entries, &key, "first name of code", value_decode_string, &first);

    if (err != TALLY_OK || first != NULL) return err;
    return entry_put(entries, &key, bytes_of(path, strlen(path) + 1));
}
