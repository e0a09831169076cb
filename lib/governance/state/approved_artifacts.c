#include "governance/state/approved_artifacts.h"

static void key_of_results(const struct registration *artifact, struct entry_key *ret_key)
{
    const struct bytes parts[] = {
        text_bytes("a"), bytes_of(registration_results(artifact)->bytes, TALLY_HASH_BYTES)};

    entry_key_parts('J', parts, 2, ret_key);
}

static void key_of_weights(const char *version, const struct tally_hash *weights,
                           struct entry_key *ret_key)
{
    const char *model = version + strlen("model/");
    const struct bytes parts[] = {text_bytes("w"), bytes_of(model, strcspn(model, "/")),
                                  bytes_of(weights->bytes, sizeof weights->bytes)};

    entry_key_parts('J', parts, 3, ret_key);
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

static enum tally_err get(const struct entries *entries, const struct entry_key *key,
                          struct approved_artifacts *ret_approved)
{
    *ret_approved = (struct approved_artifacts){.roots.count = 0};
    return value_get(entries, key, "list of approved artifacts", decode_approved, ret_approved);
}

enum tally_err approved_with_results(const struct entries *entries,
                                     const struct registration *artifact,
                                     struct approved_artifacts *ret_approved)
{
    struct entry_key key;

    key_of_results(artifact, &key);
    return get(entries, &key, ret_approved);
}

enum tally_err approved_with_weights(const struct entries *entries, const char *version,
                                     const struct registration *registration,
                                     struct approved_artifacts *ret_approved)
{
    enum tally_err err = TALLY_OK;

    *ret_approved = (struct approved_artifacts){.roots.count = 0};
    for (uint32_t i = 0; i < registration->own_count && err == TALLY_OK; i++) {
        struct approved_artifacts some;
        struct entry_key key;

        key_of_weights(version, &registration->keys.items[i], &key);
        err = get(entries, &key, &some);
        if (err == TALLY_OK)
            err = hashes_add_all(entries->arena, &ret_approved->roots, some.roots);
        if (err == TALLY_OK)
            err =
                names_add_all(entries->arena, &ret_approved->environments, &some.environments);
    }
    return err;
}

static enum tally_err add(const struct entries *entries, const struct entry_key *key,
                          const struct tally_hash *root, const char *environment,
                          uint32_t roots_max)
{
    struct approved_artifacts approved;
    enum tally_err err = get(entries, key, &approved);

    if (hashes_have(&approved.roots, root) && names_have(&approved.environments, environment))
        return err;
    if (err == TALLY_OK) err = hashes_add(entries->arena, &approved.roots, root);
    if (err == TALLY_OK) err = names_add(entries->arena, &approved.environments, environment);
    if (approved.roots.count > roots_max)
        approved.roots = (struct hashes){roots_max, approved.roots.items + 1};
    return err == TALLY_OK ? value_put(entries, key, encode_approved, &approved) : err;
}

enum tally_err approved_artifacts_add(const struct entries *entries, const char *version,
                                      const struct registration *registration,
                                      const char *environment)
{
    struct entry_key key;

    key_of_results(registration, &key);
    enum tally_err err = add(entries, &key, &registration->root, environment, UINT32_MAX);

    for (uint32_t i = 0; i < registration->own_count && err == TALLY_OK; i++) {
        key_of_weights(version, &registration->keys.items[i], &key);
        err = add(entries, &key, &registration->root, environment, APPROVED_OF_WEIGHTS_MAX);
    }
    return err;
}
