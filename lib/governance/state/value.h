/* value - Encodes and decodes state entries of variable size (entry.h).
 *
 * A string is stored with its NUL and decoded in place. A list is prefixed with its count.
 * Decoded lists live in entries->arena, and arena_grow() can extend them. A value may come from
 * a hostile status proof, so every count is checked against the remaining bytes. */
#ifndef GOVERNANCE_STATE_VALUE_H
#define GOVERNANCE_STATE_VALUE_H

#include "governance/state/entry.h"

struct value_reader {
    struct bytes_reader bytes;
    struct arena *arena;
    bool out_of_memory;
};

typedef void value_decode(struct value_reader *reader, void *ret);
typedef void value_encode(struct bytes_writer *writer, const void *from);

/* Decode the value of a key into *ret, which is unchanged if the key is absent. `what` names
 * the value in the diagnostic if it is corrupt. */
TALLY_NODISCARD enum tally_err value_get(const struct entries *entries,
                                         const struct entry_key *key, const char *what,
                                         value_decode *decode, void *ret);
TALLY_NODISCARD enum tally_err value_put(const struct entries *entries,
                                         const struct entry_key *key, value_encode *encode,
                                         const void *from);

/* After an error these return "", zeros or an empty list, and the reader stays in its error
 * state. */
const char *value_string(struct value_reader *reader);
value_decode value_decode_string; /* a value that is one string, into a const char * */
void value_hash(struct value_reader *reader, struct tally_hash *ret_hash);
bool value_flag(struct value_reader *reader);
/* Is nothing left to read? Fields that a later feature level appends are absent then. */
static inline bool value_ends(const struct value_reader *reader)
{
    return reader->bytes.bad || bytes_reader_done(&reader->bytes);
}
/* Read a count, and allocate a zeroed list of that many items of `size` bytes. */
void *value_list(struct value_reader *reader, size_t size, uint32_t *ret_count);

void value_put_string(struct bytes_writer *writer, const char *string);
void value_put_hash(struct bytes_writer *writer, const struct tally_hash *hash);
/* One byte below 255; otherwise 255 and a u32. */
void value_put_count(struct bytes_writer *writer, uint32_t count);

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
void value_names(struct value_reader *reader, struct names *ret_names);
void value_put_names(struct bytes_writer *writer, const struct names *names);
value_decode value_decode_names; /* a value that is one set of names */
value_encode value_encode_names;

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
void value_hashes(struct value_reader *reader, struct hashes *ret_hashes);
void value_put_hashes(struct bytes_writer *writer, const struct hashes *hashes);

#endif
