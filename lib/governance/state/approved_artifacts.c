#include "governance/state/approved_artifacts.h"

#include <stdlib.h>

static void approved_key(const struct tally_hash *list, struct entry_key *ret_key)
{
    const struct bytes parts[] = {text_bytes("a"), bytes_of(list->bytes, sizeof list->bytes)};

    entry_key_parts('J', parts, 2, ret_key);
}

static void decode_approved(struct value_reader *reader, void *ret)
{
    struct approved_artifacts *approved = ret;

    value_hashes(reader, &approved->roots);
    value_names(reader, &approved->environments);
}

static void encode_approved(struct bytes_writer *writer, const void *from)
{
    const struct approved_artifacts *approved = from;

    value_put_hashes(writer, &approved->roots);
    value_put_names(writer, &approved->environments);
}

enum tally_err approved_artifacts_get(const struct entries *entries,
                                      const struct tally_hash *list,
                                      struct approved_artifacts *ret_approved)
{
    struct entry_key key;

    *ret_approved = (struct approved_artifacts){.roots.count = 0};
    approved_key(list, &key);
    return value_get(entries, &key, "list of approved artifacts", decode_approved,
                     ret_approved);
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

enum tally_err approved_artifacts_add(const struct entries *entries,
                                      const struct tally_hash *list,
                                      const struct tally_hash *root, const char *environment)
{
    struct approved_artifacts approved;
    struct entry_key key;
    enum tally_err err = approved_artifacts_get(entries, list, &approved);

    if (hashes_have(&approved.roots, root) && names_have(&approved.environments, environment))
        return err;
    if (err == TALLY_OK) err = hashes_add(entries->arena, &approved.roots, root);
    if (err == TALLY_OK) err = names_add(entries->arena, &approved.environments, environment);
    /* The stored value must not depend on the order in which an upgrade finds the approvals. */
    if (err == TALLY_OK)
        qsort((void *)approved.environments.items, approved.environments.count,
              sizeof *approved.environments.items, compare_names);
    approved_key(list, &key);
    return err == TALLY_OK ? value_put(entries, &key, encode_approved, &approved) : err;
}
