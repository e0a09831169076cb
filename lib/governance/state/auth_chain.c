#include "governance/state/auth_chain.h"

#include "governance/state/value.h"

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

enum tally_err auth_chain_get(const struct entries *entries, enum auth_chain_tag tag,
                              uint64_t index, struct auth_chain *ret_auth_chain)
{
    struct entry_key key;

    ret_auth_chain->count = 0;
    entry_key_numbered((char)tag, NULL, 0, index, 8, &key);
    return entry_read(entries, &key, "authorisation chain of a record", decode_auth_chain,
                      ret_auth_chain, NULL);
}

static void encode_auth_chain(struct bytes_writer *writer, const void *from)
{
    const struct auth_chain *auth_chain = from;

    bytes_put_u16(writer, (uint16_t)auth_chain->count);
    for (uint32_t i = 0; i < auth_chain->count; i++) {
        bytes_put_u32(writer, auth_chain->items[i].line);
        bytes_put_u64(writer, auth_chain->items[i].index);
    }
}

enum tally_err auth_chain_put(const struct entries *entries, enum auth_chain_tag tag,
                              uint64_t index, const struct auth_chain *auth_chain)
{
    return value_put(entries, KEY_OF_NUMBER((char)tag, "", index, 8), encode_auth_chain,
                     auth_chain);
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
    return entry_put_number(entries, KEY_OF_NUMBER('y', "", line, 4), since);
}
