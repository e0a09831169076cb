#include "governance/state/finding_summary.h"

/* ---- summaries ---- */

static struct entry_key *key_of_summary(const struct registration *version,
                                        struct bytes environment, struct entry_key *ret_key)
{
    uint8_t name[LIMIT_SUBJECT_SIZE];
    struct bytes_writer writer = bytes_writer(name, sizeof name);

    bytes_put(&writer, version->root.bytes, TALLY_HASH_BYTES);
    bytes_put_u8(&writer, 's');
    bytes_put_u64(&writer, version->index);
    bytes_put(&writer, environment.data, environment.size);
    return entry_key_make('W', name, writer.at, ret_key);
}

static void code_summary(struct codec *codec, void *value)
{
    struct finding_summary *summary = value;
    uint32_t count = summary->copies.count;

    VALUE_NUMBER(codec, summary->index, 8);
    value_hash(codec, &summary->context);
    value_grounds(codec, &summary->grounds);
    value_indexes(codec, &summary->listed);
    VALUE_NUMBER(codec, summary->omitted_effects, 4);
    value_findings(codec, &summary->copies);
    VALUE_LIST(codec, summary->copies_keys, count);
    value_check(codec, count == summary->copies.count);
    for (uint32_t i = 0; i < count; i++) value_hashes(codec, &summary->copies_keys[i]);
}

enum tally_err finding_summary_get(const struct entries *entries,
                                   const struct registration *version, struct bytes environment,
                                   struct finding_summary *ret_summary)
{
    *ret_summary = (struct finding_summary){.index = 0};
    return value_get(entries, key_of_summary(version, environment, NEW_KEY),
                     "summary of an approval's findings", code_summary, ret_summary);
}

enum tally_err finding_summary_put(const struct entries *entries,
                                   const struct registration *version, struct bytes environment,
                                   const struct finding_summary *summary)
{
    return value_put(entries, key_of_summary(version, environment, NEW_KEY), code_summary,
                     summary);
}

/* ---- passes that summaries rely on ---- */

#define CLEARED_KEY(store, pass)                                                               \
    entry_key_numbered('J', (store) == AMONG_PASSES ? "fp" : "fr", sizeof "fp", pass, 8,       \
                       NEW_KEY)

static void code_keys(struct codec *codec, void *value)
{
    value_hashes(codec, value);
}

enum tally_err cleared_keys_get(const struct entries *entries, enum pass_store store,
                                uint64_t pass, struct hashes *ret_keys)
{
    *ret_keys = (struct hashes){.count = 0};
    return value_get(entries, CLEARED_KEY(store, pass),
                     "list of the failures that a pass cleared", code_keys, ret_keys);
}

enum tally_err cleared_keys_add(const struct entries *entries, enum pass_store store,
                                uint64_t pass, const struct tally_hash *key)
{
    struct hashes keys;
    enum tally_err err = cleared_keys_get(entries, store, pass, &keys);

    if (err != TALLY_OK || hashes_have(&keys, key)) return err;
    err = hashes_add(entries->arena, &keys, key);
    return err == TALLY_OK ? value_put(entries, CLEARED_KEY(store, pass), code_keys, &keys)
                           : err;
}

/* ---- followers ---- */

#define FOLLOWERS_KEY(key) KEY_OF_PARTS('J', text_bytes("ff"), hash_bytes(key))

enum tally_err followers_get(const struct entries *entries, const struct tally_hash *key,
                             struct names *ret_versions)
{
    *ret_versions = (struct names){.count = 0};
    return value_get(entries, FOLLOWERS_KEY(key), "list of versions that use a set of weights",
                     value_code_names, ret_versions);
}

enum tally_err followers_add(const struct entries *entries, const struct tally_hash *key,
                             const char *version)
{
    struct names versions;
    enum tally_err err = followers_get(entries, key, &versions);

    if (err != TALLY_OK || names_have(&versions, version)) return err;
    err = names_add(entries->arena, &versions, version);
    if (err != TALLY_OK) return err;
    if (versions.count > FOLLOWERS_MAX)
        versions = (struct names){versions.count - 1, versions.items + 1};
    return value_put(entries, FOLLOWERS_KEY(key), value_code_names, &versions);
}

/* ---- updates ---- */

#define UPDATE_KEY(version) KEY_OF_PARTS('J', text_bytes("ft"), text_bytes(version))

static void code_update(struct codec *codec, void *value)
{
    struct summary_update *update = value;

    VALUE_NUMBER(codec, update->time_ms, 8);
    VALUE_NUMBER(codec, update->key_compromises, 4);
}

enum tally_err summary_update_get(const struct entries *entries, const char *version,
                                  struct summary_update *ret_update)
{
    *ret_update = (struct summary_update){.time_ms = 0};
    return value_get(entries, UPDATE_KEY(version), "time of a summary of findings", code_update,
                     ret_update);
}

enum tally_err summary_update_put(const struct entries *entries, const char *version,
                                  struct summary_update update)
{
    return value_put(entries, UPDATE_KEY(version), code_update, &update);
}
