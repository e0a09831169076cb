#include "governance/state/entry.h"

#include "base/assert.h"
#include "base/fail.h"
#include "base/work.h"

struct entry_key *entry_key_numbered(char tag, const void *data, size_t size, uint64_t number,
                                     size_t number_size, struct entry_key *ret_key)
{
    struct bytes_writer writer = bytes_writer(ret_key->data, sizeof ret_key->data);

    bytes_put_u8(&writer, (uint8_t)tag);
    bytes_put(&writer, data, size);
    if (number_size > 0) bytes_put_number(&writer, number, number_size);
    ASSERT(!writer.bad);
    ret_key->family = ENTRY_STATE;
    ret_key->size = writer.at;
    return ret_key;
}

struct entry_key *entry_key_make(char tag, const void *data, size_t size,
                                 struct entry_key *ret_key)
{
    return entry_key_numbered(tag, data, size, 0, 0, ret_key);
}

struct entry_key *entry_key_parts(char tag, const struct bytes *parts, size_t count,
                                  struct entry_key *ret_key)
{
    struct bytes_writer writer = bytes_writer(ret_key->data, sizeof ret_key->data);

    bytes_put_u8(&writer, (uint8_t)tag);
    for (size_t i = 0; i < count; i++) {
        if (i > 0) bytes_put_u8(&writer, 0);
        bytes_put(&writer, parts[i].data, parts[i].size);
    }
    ASSERT(!writer.bad);
    ret_key->family = ENTRY_STATE;
    ret_key->size = writer.at;
    return ret_key;
}

struct entry_key *entry_key_meta(const char *name, struct entry_key *ret_key)
{
    ret_key->family = ENTRY_META;
    ret_key->size = strlen(name);
    ASSERT(ret_key->size <= sizeof ret_key->data);
    memcpy(ret_key->data, name, ret_key->size);
    return ret_key;
}

enum tally_err entry_get(const struct entries *entries, const struct entry_key *key,
                         struct bytes *ret_value)
{
    *ret_value = (struct bytes){0};
    const enum tally_err err =
        entries->get(entries->context, key, entries->arena, ret_value, entries->diag);

    work_charge(WORK_ACCESS + ret_value->size);
    return err;
}

enum tally_err entry_keys(const struct entries *entries, const struct entry_key *prefix,
                          struct entry_keys *ret_keys)
{
    ASSERT(entries->keys != NULL && prefix->family == ENTRY_STATE);
    *ret_keys = (struct entry_keys){.count = 0};
    const enum tally_err err =
        entries->keys(entries->context, bytes_of(prefix->data, prefix->size), entries->arena,
                      ret_keys, entries->diag);

    work_charge(WORK_ACCESS * (1 + (uint64_t)ret_keys->count));
    return err;
}

enum tally_err entry_put(const struct entries *entries, const struct entry_key *key,
                         struct bytes value)
{
    work_charge(WORK_ACCESS + value.size);
    return entries->put(entries->context, key, value);
}

enum tally_err entry_damaged(const struct entries *entries, const char *what)
{
    return fail(entries->diag, TALLY_E_CORRUPT,
                "the stored %s is corrupt and cannot be decoded", what);
}

enum tally_err entry_read(const struct entries *entries, const struct entry_key *key,
                          const char *what, entry_decode *decode, void *ret, bool *ret_found)
{
    struct bytes value;
    const enum tally_err err = entry_get(entries, key, &value);

    if (ret_found != NULL) *ret_found = value.data != NULL;
    if (err != TALLY_OK || value.data == NULL) return err;
    return decode(value, ret) ? TALLY_OK : entry_damaged(entries, what);
}

bool entry_decode_number(struct bytes value, void *ret)
{
    struct bytes_reader reader = bytes_reader(value.data, value.size);

    *(uint64_t *)ret = bytes_get_u64(&reader);
    return bytes_reader_done(&reader);
}

bool entry_decode_hash(struct bytes value, void *ret)
{
    if (value.size != sizeof(struct tally_hash)) return false;
    memcpy(ret, value.data, value.size);
    return true;
}

enum tally_err entry_put_number(const struct entries *entries, const struct entry_key *key,
                                uint64_t number)
{
    uint8_t value[8];
    struct bytes_writer writer = bytes_writer(value, sizeof value);

    bytes_put_u64(&writer, number);
    return entry_put(entries, key, bytes_of(value, sizeof value));
}
