#include "governance/state/code.h"

#include "governance/state/subject.h"

#define CODE_KEY(root) KEY_OF_PARTS('J', text_bytes("c"), hash_bytes(root))

enum tally_err code_first_get(const struct entries *entries, const char *path,
                              const char **ret_first)
{
    struct subject_state code;
    bool found = false;
    const enum tally_err err = subject_state_find(entries, path, strlen(path), &found, &code);

    *ret_first = path;
    if (err != TALLY_OK || !found || !code.has_bytes) return err;
    return value_get(entries, CODE_KEY(&code.manifest_root), "first name of code",
                     value_decode_string, ret_first);
}

enum tally_err code_first_add(const struct entries *entries, const char *path,
                              const struct tally_hash *root)
{
    const char *first = NULL;

    const struct entry_key *key = CODE_KEY(root);
    const enum tally_err err =
        value_get(entries, key, "first name of code", value_decode_string, &first);

    if (err != TALLY_OK || first != NULL) return err;
    return entry_put(entries, key, bytes_of(path, strlen(path) + 1));
}
