#include "governance/state/auth_chain.h"

#include "base/assert.h"

static bool decode_basis(struct bytes value, void *ret)
{
    struct bytes_reader reader = bytes_reader(value.data, value.size);
    struct basis *basis = ret;

    basis->count = bytes_get_u16(&reader);
    if (basis->count > BASIS_MAX) return false;
    for (uint32_t i = 0; i < basis->count; i++) {
        basis->items[i].line = bytes_get_u32(&reader);
        basis->items[i].index = bytes_get_u64(&reader);
    }
    return bytes_reader_done(&reader);
}

static enum tally_err get(const struct entries *entries, char letter, uint64_t index,
                          struct basis *ret_basis)
{
    struct entry_key key;

    ret_basis->count = 0;
    entry_key_numbered(letter, NULL, 0, index, 8, &key);
    return entry_read(entries, &key, "authorisation chain of a record", decode_basis, ret_basis,
                      NULL);
}

static enum tally_err put(const struct entries *entries, char letter, uint64_t index,
                          const struct basis *basis)
{
    const size_t size = 2 + basis->count * (size_t)(4 + 8);
    uint8_t *value = arena_alloc(entries->arena, size);
    struct bytes_writer writer = bytes_writer(value, size);
    struct entry_key key;

    if (value == NULL) return TALLY_E_NO_MEMORY;
    bytes_put_u16(&writer, (uint16_t)basis->count);
    for (uint32_t i = 0; i < basis->count; i++) {
        bytes_put_u32(&writer, basis->items[i].line);
        bytes_put_u64(&writer, basis->items[i].index);
    }
    ASSERT(!writer.bad && writer.at == size);
    entry_key_numbered(letter, NULL, 0, index, 8, &key);
    return entry_put(entries, &key, bytes_of(value, size));
}

enum tally_err basis_get(const struct entries *entries, uint64_t index, struct basis *ret_basis)
{
    return get(entries, 'y', index, ret_basis);
}

enum tally_err basis_put(const struct entries *entries, uint64_t index,
                         const struct basis *basis)
{
    return put(entries, 'y', index, basis);
}

enum tally_err basis_of_early_release_get(const struct entries *entries, uint64_t index,
                                          struct basis *ret_basis)
{
    return get(entries, 'Y', index, ret_basis);
}

enum tally_err basis_of_early_release_put(const struct entries *entries, uint64_t index,
                                          const struct basis *basis)
{
    return put(entries, 'Y', index, basis);
}

enum tally_err theft_get(const struct entries *entries, uint32_t line, uint64_t *ret_since)
{
    struct entry_key key;

    *ret_since = UINT64_MAX;
    entry_key_numbered('y', NULL, 0, line, 4, &key);
    return entry_read(entries, &key, "report of a key compromise", entry_decode_number,
                      ret_since, NULL);
}

enum tally_err theft_put(const struct entries *entries, uint32_t line, uint64_t since)
{
    struct entry_key key;

    entry_key_numbered('y', NULL, 0, line, 4, &key);
    return entry_put_number(entries, &key, since);
}
