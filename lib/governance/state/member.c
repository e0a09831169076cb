#include "governance/state/member.h"

#include "base/assert.h"
#include "governance/state/value.h"

enum { PENDING_HEAD = 1 + 8 };

static bool decode_identity(struct bytes value, void *ret)
{
    struct bytes_reader reader = bytes_reader(value.data, value.size);
    struct identity *identity = ret;

    bytes_get_copy(&reader, identity->ledger_id.bytes, 32);
    identity->name = bytes_get_sized(&reader, 1);
    identity->config = bytes_of(value.data + reader.at, value.size - reader.at);
    return !reader.bad && identity->name.size <= LIMIT_NAME_SIZE;
}

enum tally_err identity_get(const struct entries *entries, bool *ret_found,
                            struct identity *ret_identity)
{
    return entry_read(entries, KEY_OF_META("identity"), "identity", decode_identity,
                      ret_identity, ret_found);
}

enum tally_err identity_put(const struct entries *entries, const struct identity *identity)
{
    const size_t size = 32 + 1 + identity->name.size + identity->config.size;
    uint8_t *value = arena_alloc(entries->arena, size);
    struct bytes_writer writer = bytes_writer(value, size);

    if (value == NULL) return TALLY_E_NO_MEMORY;
    bytes_put(&writer, identity->ledger_id.bytes, 32);
    bytes_put_sized(&writer, identity->name, 1);
    bytes_put(&writer, identity->config.data, identity->config.size);
    ASSERT(!writer.bad && writer.at == size);
    return entry_put(entries, KEY_OF_META("identity"), bytes_of(value, size));
}

/* ---- Configs before and after the one in force ---- */

enum tally_err former_config_get(const struct entries *entries, struct bytes *ret_config)
{
    return entry_get(entries, KEY_OF_META("former"), ret_config);
}

enum tally_err former_config_put(const struct entries *entries, struct bytes config)
{
    return entry_put(entries, KEY_OF_META("former"), config);
}

enum tally_err pending_config_get(const struct entries *entries, struct bytes *ret_config,
                                  uint64_t *ret_index)
{
    struct bytes value;

    *ret_config = (struct bytes){0};
    *ret_index = 0;
    const enum tally_err err = entry_get(entries, KEY_OF_META("pending"), &value);
    if (err != TALLY_OK || value.data == NULL) return err;
    struct bytes_reader reader = bytes_reader(value.data, value.size);
    if (bytes_get_u8(&reader) == 0) return TALLY_OK;
    *ret_index = bytes_get_u64(&reader);
    if (reader.bad || value.size == PENDING_HEAD)
        return entry_damaged(entries, "pending cluster configuration");
    *ret_config = bytes_of(value.data + PENDING_HEAD, value.size - PENDING_HEAD);
    return TALLY_OK;
}

enum tally_err pending_config_put(const struct entries *entries, struct bytes config,
                                  uint64_t index)
{
    const size_t size = PENDING_HEAD + config.size;
    uint8_t *value = arena_alloc(entries->arena, size);
    struct bytes_writer writer = bytes_writer(value, size);

    if (value == NULL) return TALLY_E_NO_MEMORY;
    bytes_put_u8(&writer, config.size > 0);
    bytes_put_u64(&writer, index);
    bytes_put(&writer, config.data, config.size);
    ASSERT(!writer.bad && writer.at == size);
    return entry_put(entries, KEY_OF_META("pending"), bytes_of(value, size));
}

static void code_member(struct codec *codec, void *value)
{
    VALUE_NUMBER(codec, *(uint32_t *)value, 4);
}

enum tally_err next_member_get(const struct entries *entries, uint32_t *ret_id)
{
    return value_get(entries, KEY_OF_META("next_member"), "id of the next member", code_member,
                     ret_id);
}

enum tally_err next_member_put(const struct entries *entries, uint32_t id)
{
    return value_put(entries, KEY_OF_META("next_member"), code_member, &id);
}

/* ---- root keys ---- */

static void code_root(struct codec *codec, void *value)
{
    struct root_keys *root = value;

    VALUE_NUMBER(codec, root->threshold, 1);
    VALUE_NUMBER(codec, root->count, 1);
    if (!value_check(codec, root->count <= LIMIT_GENESIS_SIGNERS)) return;
    value_bytes(codec, root->keys, root->count * sizeof root->keys[0]);
    value_hash(codec, &root->set_by);
}

enum tally_err root_keys_get(const struct entries *entries, struct root_keys *ret_root)
{
    return value_require(entries, KEY_OF_META("root"), "set of root keys", code_root, ret_root);
}

enum tally_err root_keys_put(const struct entries *entries, const struct root_keys *root)
{
    ASSERT(root->count <= LIMIT_GENESIS_SIGNERS);
    return value_put(entries, KEY_OF_META("root"), code_root, root);
}
