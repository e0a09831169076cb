#include "governance/state/auth_chain.h"

#include "base/assert.h"

static bool decode_auth_chain(struct bytes value, void *ret)
{
    struct bytes_reader reader = bytes_reader(value.data, value.size);
    struct auth_chain *auth_chain = ret;

    auth_chain->count = bytes_get_u16(&reader);
    if (auth_chain->count > AUTH_CHAIN_MAX) return false;
    for (uint32_t i = 0; i < auth_chain->count; i++) {
        auth_chain->items[i].line = bytes_get_u32(&reader);
        auth_chain->items[i].index = bytes_get_u64(&reader);
    }
    return bytes_reader_done(&reader);
}

static enum tally_err get(const struct entries *entries, char tag, uint64_t index,
                          struct auth_chain *ret_auth_chain)
{
    struct entry_key key;

    ret_auth_chain->count = 0;
    entry_key_numbered(tag, NULL, 0, index, 8, &key);
    return entry_read(entries, &key, "authorisation chain of a record", decode_auth_chain,
                      ret_auth_chain, NULL);
}

static enum tally_err put(const struct entries *entries, char tag, uint64_t index,
                          const struct auth_chain *auth_chain)
{
    const size_t size = 2 + auth_chain->count * (size_t)(4 + 8);
    uint8_t *value = arena_alloc(entries->arena, size);
    struct bytes_writer writer = bytes_writer(value, size);
    struct entry_key key;

    if (value == NULL) return TALLY_E_NO_MEMORY;
    bytes_put_u16(&writer, (uint16_t)auth_chain->count);
    for (uint32_t i = 0; i < auth_chain->count; i++) {
        bytes_put_u32(&writer, auth_chain->items[i].line);
        bytes_put_u64(&writer, auth_chain->items[i].index);
    }
    ASSERT(!writer.bad && writer.at == size);
    entry_key_numbered(tag, NULL, 0, index, 8, &key);
    return entry_put(entries, &key, bytes_of(value, size));
}

enum tally_err auth_chain_get(const struct entries *entries, uint64_t index,
                              struct auth_chain *ret_auth_chain)
{
    return get(entries, 'y', index, ret_auth_chain);
}

enum tally_err auth_chain_put(const struct entries *entries, uint64_t index,
                              const struct auth_chain *auth_chain)
{
    return put(entries, 'y', index, auth_chain);
}

enum tally_err auth_chain_of_early_release_get(const struct entries *entries, uint64_t index,
                                               struct auth_chain *ret_auth_chain)
{
    return get(entries, 'Y', index, ret_auth_chain);
}

enum tally_err auth_chain_of_early_release_put(const struct entries *entries, uint64_t index,
                                               const struct auth_chain *auth_chain)
{
    return put(entries, 'Y', index, auth_chain);
}

enum tally_err key_compromise_get(const struct entries *entries, uint32_t line,
                                  uint64_t *ret_since)
{
    struct entry_key key;

    *ret_since = UINT64_MAX;
    entry_key_numbered('y', NULL, 0, line, 4, &key);
    return entry_read(entries, &key, "report of a key compromise", entry_decode_number,
                      ret_since, NULL);
}

enum tally_err key_compromise_put(const struct entries *entries, uint32_t line, uint64_t since)
{
    struct entry_key key;

    entry_key_numbered('y', NULL, 0, line, 4, &key);
    return entry_put_number(entries, &key, since);
}
