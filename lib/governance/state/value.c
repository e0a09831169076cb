#include "governance/state/value.h"

#include "base/text/text.h"
#include "crypto/hash.h"

enum { LONG_COUNT = 255, SMALL_VALUE_SIZE = 2048 };

enum tally_err value_get(const struct entries *entries, const struct entry_key *key,
                         const char *what, value_decode *decode, void *ret)
{
    struct value_reader reader = {.arena = entries->arena};
    struct bytes value;
    const enum tally_err err = entry_get(entries, key, &value);

    if (err != TALLY_OK || value.data == NULL) return err;
    reader.bytes = bytes_reader(value.data, value.size);
    decode(&reader, ret);
    if (reader.out_of_memory) return TALLY_E_NO_MEMORY;
    return bytes_reader_done(&reader.bytes) ? TALLY_OK : entry_damaged(entries, what);
}

enum tally_err value_put(const struct entries *entries, const struct entry_key *key,
                         value_encode *encode, const void *from)
{
    uint8_t small[SMALL_VALUE_SIZE], *buffer = small;
    size_t size = sizeof small;

    while (buffer != NULL) {
        struct bytes_writer writer = bytes_writer(buffer, size);

        encode(&writer, from);
        if (!writer.bad) return entry_put(entries, key, bytes_of(buffer, writer.at));
        size *= 4;
        buffer = arena_alloc(entries->arena, size);
    }
    return TALLY_E_NO_MEMORY;
}

/* ---- parts ---- */

const char *value_string(struct value_reader *reader)
{
    struct bytes_reader *bytes = &reader->bytes;
    const size_t left = bytes->bad ? 0 : bytes->size - bytes->at;
    const char *string = left == 0 ? "" : (const char *)bytes->data + bytes->at;
    const size_t size = strnlen(string, left);

    /* No stored string is longer than a subject, and any of them may become part of a key. */
    if (size > LIMIT_SUBJECT_SIZE) bytes->bad = true;
    return bytes_get(bytes, size + 1) == NULL ? "" : string;
}

void value_decode_string(struct value_reader *reader, void *ret)
{
    *(const char **)ret = value_string(reader);
}

void value_hash(struct value_reader *reader, struct tally_hash *ret_hash)
{
    bytes_get_copy(&reader->bytes, ret_hash->bytes, sizeof ret_hash->bytes);
}

bool value_flag(struct value_reader *reader)
{
    const uint8_t flag = bytes_get_u8(&reader->bytes);

    if (flag > 1) reader->bytes.bad = true;
    return flag == 1;
}

void *value_list(struct value_reader *reader, size_t size, uint32_t *ret_count)
{
    struct bytes_reader *bytes = &reader->bytes;
    uint32_t count = bytes_get_u8(bytes);
    void *items;

    *ret_count = 0;
    if (count == LONG_COUNT) count = bytes_get_u32(bytes);
    if (count > bytes->size - bytes->at) bytes->bad = true;
    if (bytes->bad || count == 0) return NULL;
    items = arena_list(reader->arena, count, size);
    if (items == NULL)
        reader->out_of_memory = bytes->bad = true;
    else
        *ret_count = count;
    return items;
}

void value_put_string(struct bytes_writer *writer, const char *string)
{
    bytes_put(writer, string, strlen(string) + 1);
}

void value_put_hash(struct bytes_writer *writer, const struct tally_hash *hash)
{
    bytes_put(writer, hash->bytes, sizeof hash->bytes);
}

void value_put_count(struct bytes_writer *writer, uint32_t count)
{
    bytes_put_u8(writer, (uint8_t)(count < LONG_COUNT ? count : LONG_COUNT));
    if (count >= LONG_COUNT) bytes_put_u32(writer, count);
}

/* ---- sets ---- */

bool names_have(const struct names *names, const char *name)
{
    return text_among(name, names->items, names->count);
}

enum tally_err names_add(struct arena *arena, struct names *names, const char *name)
{
    if (names_have(names, name)) return TALLY_OK;
    return ARENA_APPEND(arena, names->items, names->count, name);
}

enum tally_err names_add_all(struct arena *arena, struct names *names, const struct names *from)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < from->count && err == TALLY_OK; i++)
        err = names_add(arena, names, from->items[i]);
    return err;
}

enum tally_err names_add_copies(struct arena *arena, struct names *names,
                                const struct bytes *from, uint32_t count)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        const char *copy = (const char *)arena_copy(arena, from[i]).data;

        err = copy == NULL ? TALLY_E_NO_MEMORY : names_add(arena, names, copy);
    }
    return err;
}

void value_names(struct value_reader *reader, struct names *ret_names)
{
    ret_names->items = value_list(reader, sizeof *ret_names->items, &ret_names->count);
    for (uint32_t i = 0; i < ret_names->count; i++) ret_names->items[i] = value_string(reader);
}

void value_put_names(struct bytes_writer *writer, const struct names *names)
{
    value_put_count(writer, names->count);
    for (uint32_t i = 0; i < names->count; i++) value_put_string(writer, names->items[i]);
}

void value_decode_names(struct value_reader *reader, void *ret)
{
    value_names(reader, ret);
}

void value_encode_names(struct bytes_writer *writer, const void *from)
{
    value_put_names(writer, from);
}

bool hashes_have(const struct hashes *hashes, const struct tally_hash *hash)
{
    return hash_among(hash, hashes->items, hashes->count);
}

enum tally_err hashes_add(struct arena *arena, struct hashes *hashes,
                          const struct tally_hash *hash)
{
    if (hashes_have(hashes, hash)) return TALLY_OK;
    return ARENA_APPEND(arena, hashes->items, hashes->count, *hash);
}

enum tally_err hashes_add_all(struct arena *arena, struct hashes *hashes, struct hashes from)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < from.count && err == TALLY_OK; i++)
        err = hashes_add(arena, hashes, &from.items[i]);
    return err;
}

void value_hashes(struct value_reader *reader, struct hashes *ret_hashes)
{
    ret_hashes->items = value_list(reader, sizeof *ret_hashes->items, &ret_hashes->count);
    for (uint32_t i = 0; i < ret_hashes->count; i++) value_hash(reader, &ret_hashes->items[i]);
}

void value_put_hashes(struct bytes_writer *writer, const struct hashes *hashes)
{
    value_put_count(writer, hashes->count);
    for (uint32_t i = 0; i < hashes->count; i++) value_put_hash(writer, &hashes->items[i]);
}
