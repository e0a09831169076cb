#include "governance/state/value.h"

#include "base/fail.h"
#include "base/text/text.h"
#include "base/work.h"
#include "crypto/hash.h"
#include "governance/state/hash_index.h"

enum { LONG_COUNT = 255, SMALL_VALUE_SIZE = 2048 };

enum tally_err value_find(const struct entries *entries, const struct entry_key *key,
                          const char *what, value_code *code, void *ret, bool *ret_found)
{
    struct bytes value;
    const enum tally_err err = entry_get(entries, key, &value);

    if (ret_found != NULL) *ret_found = value.data != NULL;
    if (err != TALLY_OK || value.data == NULL) return err;
    struct codec codec = {
        .reads = true, .in = bytes_reader(value.data, value.size), .arena = entries->arena};

    code(&codec, ret);
    if (codec.out_of_memory) return TALLY_E_NO_MEMORY;
    return bytes_reader_done(&codec.in) ? TALLY_OK : entry_damaged(entries, what);
}

enum tally_err value_get(const struct entries *entries, const struct entry_key *key,
                         const char *what, value_code *code, void *ret)
{
    return value_find(entries, key, what, code, ret, NULL);
}

enum tally_err value_require(const struct entries *entries, const struct entry_key *key,
                             const char *what, value_code *code, void *ret)
{
    bool found;
    const enum tally_err err = value_find(entries, key, what, code, ret, &found);

    if (err != TALLY_OK || found) return err;
    return entry_damaged(entries, what);
}

enum tally_err value_put(const struct entries *entries, const struct entry_key *key,
                         value_code *code, const void *from)
{
    uint8_t small[SMALL_VALUE_SIZE], *buffer = small;
    size_t size = sizeof small;

    while (buffer != NULL) {
        struct codec codec = {.out = bytes_writer(buffer, size)};

        code(&codec, (void *)from);
        /* A released log may hold such a value that nothing read, so apply accepts it. */
        if (codec.unreadable && entries->checks_writes)
            return fail(entries->diag, TALLY_E_CORRUPT,
                        "a state entry of the kind '%c' could not be read back", key->data[0]);
        if (!codec.out.bad) return entry_put(entries, key, bytes_of(buffer, codec.out.at));
        size *= 4;
        buffer = arena_alloc(entries->arena, size);
    }
    return TALLY_E_NO_MEMORY;
}

/* ---- parts ---- */

bool value_check(struct codec *codec, bool valid)
{
    if (codec->reads && !valid) codec->in.bad = true;
    if (!codec->reads && !valid) codec->unreadable = true;
    return !codec->in.bad;
}

/* Returns the length of the string. */
static inline size_t code_text(struct codec *codec, const char **string)
{
    struct bytes_reader *in = &codec->in;

    if (!codec->reads) {
        const size_t size = strlen(*string);

        bytes_put(&codec->out, *string, size + 1);
        return size;
    }
    const size_t left = in->bad ? 0 : in->size - in->at;
    const char *text = left == 0 ? "" : (const char *)in->data + in->at;
    const size_t size = text[0] == '\0' ? 0 : strnlen(text, left);

    *string = bytes_get(in, size + 1) == NULL ? "" : text;
    return size;
}

void value_long_string(struct codec *codec, const char **string)
{
    (void)code_text(codec, string);
}

void value_string(struct codec *codec, const char **string)
{
    if (!value_check(codec, code_text(codec, string) <= LIMIT_SUBJECT_SIZE)) *string = "";
}

void value_code_string(struct codec *codec, void *value)
{
    value_string(codec, value);
}

void value_bytes(struct codec *codec, void *data, size_t size)
{
    if (codec->reads)
        bytes_get_copy(&codec->in, data, size);
    else
        bytes_put(&codec->out, data, size);
}

void value_hash(struct codec *codec, struct tally_hash *hash)
{
    const uint8_t *from = codec->reads ? bytes_get(&codec->in, sizeof hash->bytes) : NULL;

    if (from != NULL) /* a constant size needs no call */
        memcpy(hash->bytes, from, sizeof hash->bytes);
    else
        value_bytes(codec, hash->bytes, sizeof hash->bytes);
}

void value_sized(struct codec *codec, struct bytes *bytes, size_t number_size)
{
    if (codec->reads)
        *bytes = bytes_get_sized(&codec->in, number_size);
    else
        bytes_put(&codec->out, bytes->data,
                  (size_t)value_number(codec, bytes->size, number_size));
}

bool value_optional(struct codec *codec, bool present)
{
    const uint64_t flag = value_number(codec, present, 1);

    return value_check(codec, flag <= 1) && flag == 1;
}

void value_flag(struct codec *codec, bool *flag)
{
    const bool set = value_optional(codec, !codec->reads && *flag);

    if (codec->reads) *flag = set;
}

bool value_continues(const struct codec *codec, bool present)
{
    return codec->reads ? !codec->in.bad && !bytes_reader_done(&codec->in) : present;
}

void value_list(struct codec *codec, void *items_address, size_t size, uint32_t *count)
{
    const uint32_t given = codec->reads ? 0 : *count;
    uint64_t stored = value_number(codec, given < LONG_COUNT ? given : LONG_COUNT, 1);
    void *items = NULL;

    if (stored == LONG_COUNT) stored = value_number(codec, given, 4);
    if (!codec->reads) return;
    if (value_check(codec, stored <= codec->in.size - codec->in.at) && stored > 0) {
        items = arena_list(codec->arena, (uint32_t)stored, size);
        if (items == NULL) codec->out_of_memory = codec->in.bad = true;
    }
    *count = items == NULL ? 0 : (uint32_t)stored;
    memcpy(items_address, &items, sizeof items);
}

/* ---- sets ---- */

bool names_have(const struct names *names, const char *name)
{
    work_compare(names->count);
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

void value_names(struct codec *codec, struct names *names)
{
    VALUE_LIST(codec, names->items, names->count);
    for (uint32_t i = 0; i < names->count; i++) value_string(codec, &names->items[i]);
}

void value_code_names(struct codec *codec, void *value)
{
    value_names(codec, value);
}

bool hashes_have(const struct hashes *hashes, const struct tally_hash *hash)
{
    work_compare(hashes->count);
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
    struct hash_index index = hash_index_of(arena, hashes);

    return hash_index_add_all(&index, from);
}

void value_hashes(struct codec *codec, struct hashes *hashes)
{
    VALUE_LIST(codec, hashes->items, hashes->count);
    for (uint32_t i = 0; i < hashes->count; i++) value_hash(codec, &hashes->items[i]);
}
