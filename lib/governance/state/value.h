/* value - Encodes and decodes state entries (entry.h).
 *
 * One function, a value_code, states each format. It passes the fields to the functions below,
 * which read or write them. It must not change its value unless codec->reads is set.
 *
 * A string is stored with its NUL and decoded in place. A list is prefixed with its count.
 * Decoded lists live in entries->arena, and arena_grow() can extend them. A value may come from
 * a hostile status proof, so every count is checked against the remaining bytes. */
#ifndef GOVERNANCE_STATE_VALUE_H
#define GOVERNANCE_STATE_VALUE_H

#include "base/assert.h"
#include "governance/state/entry.h"

struct codec {
    bool reads; /* from `in`; otherwise it writes to `out` */
    struct bytes_reader in;
    struct bytes_writer out;
    struct arena *arena;
    bool out_of_memory;
    bool unreadable; /* what was written could not be read back */
};

typedef void value_code(struct codec *codec, void *value);

/* Decode the value of a key into *ret, which is unchanged if the key is absent. `what` names
 * the value in the diagnostic if it is corrupt. */
TALLY_NODISCARD enum tally_err value_get(const struct entries *entries,
                                         const struct entry_key *key, const char *what,
                                         value_code *code, void *ret);
/* The same, and tell whether the key is present. ret_found may be NULL. */
TALLY_NODISCARD enum tally_err value_find(const struct entries *entries,
                                          const struct entry_key *key, const char *what,
                                          value_code *code, void *ret, bool *ret_found);
/* The same for a value whose absence is corruption. */
TALLY_NODISCARD enum tally_err value_require(const struct entries *entries,
                                             const struct entry_key *key, const char *what,
                                             value_code *code, void *ret);
TALLY_NODISCARD enum tally_err value_put(const struct entries *entries,
                                         const struct entry_key *key, value_code *code,
                                         const void *from);

/* After an error these read "", zeros or an empty list, and the error remains. A string may
 * become part of a key, so it is corrupt above LIMIT_SUBJECT_SIZE. A long one has no limit. */
void value_string(struct codec *codec, const char **string);
void value_long_string(struct codec *codec, const char **string);
value_code value_code_string; /* a value that is one string: a const char * */
void value_bytes(struct codec *codec, void *data, size_t size);
void value_hash(struct codec *codec, struct tally_hash *hash);
/* A byte string that is prefixed with its size in `number_size` bytes. */
void value_sized(struct codec *codec, struct bytes *bytes, size_t number_size);
void value_flag(struct codec *codec, bool *flag);

/* Write the number in `size` bytes and return it, or return the number that is read. It is
 * inline because every event calls it many times, and a constant size avoids memcpy(). */
static inline uint64_t value_number(struct codec *codec, uint64_t number, size_t size)
{
    ASSERT(size <= sizeof number);
    if (codec->reads) return bytes_get_number(&codec->in, size);
    if (size < sizeof number && number >> 8 * size != 0) codec->unreadable = true;
    bytes_put_number(&codec->out, number, size);
    return number;
}
/* The same for an integer or an enumeration that is read into `field`. */
#define VALUE_NUMBER(codec, field, size)                                                       \
    ((codec)->reads ? (void)((field) = (__typeof__(field))value_number(codec, 0, size))        \
                    : (void)value_number(codec, (uint64_t)(field), size))
/* The count of a list: one byte below 255; otherwise 255 and a u32. Reading it allocates that
 * many zeroed items. */
#define VALUE_LIST(codec, items, count) value_list(codec, &(items), sizeof *(items), &(count))
void value_list(struct codec *codec, void *items_address, size_t size, uint32_t *count);

/* Does an optional part follow? `present` tells when writing, and is stored as a flag. */
bool value_optional(struct codec *codec, bool present);
/* The same without a flag, for fields that a later feature level appends to a value. */
bool value_continues(const struct codec *codec, bool present);
/* A value that is read is corrupt unless `valid` holds. Returns false if it is corrupt for any
 * reason. Writing goes on, and only sets codec->unreadable. */
bool value_check(struct codec *codec, bool valid);

/* A set of strings, in the order in which they were added. */
struct names {
    uint32_t count;
    const char **items;
};
bool names_have(const struct names *names, const char *name);
/* Add a name unless it is there. It is borrowed. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err names_add(struct arena *arena, struct names *names,
                                         const char *name);
TALLY_NODISCARD enum tally_err names_add_all(struct arena *arena, struct names *names,
                                             const struct names *from);
/* Add a copy of each of `count` names, unless it is there. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err names_add_copies(struct arena *arena, struct names *names,
                                                const struct bytes *from, uint32_t count);
void value_names(struct codec *codec, struct names *names);
value_code value_code_names; /* a value that is one set of names */

/* The same for hashes, which are copied. */
struct hashes {
    uint32_t count;
    struct tally_hash *items;
};
bool hashes_have(const struct hashes *hashes, const struct tally_hash *hash);
TALLY_NODISCARD enum tally_err hashes_add(struct arena *arena, struct hashes *hashes,
                                          const struct tally_hash *hash);
TALLY_NODISCARD enum tally_err hashes_add_all(struct arena *arena, struct hashes *hashes,
                                              struct hashes from);
void value_hashes(struct codec *codec, struct hashes *hashes);

#endif
