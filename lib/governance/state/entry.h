/* entry - Defines the key-value interface to a ledger's governance state.
 *
 * The rules read and change the state only through `struct entries`. The same rules therefore
 * run in a node, in an audit, and on any other source of values. The other files of
 * lib/governance/state define the keys and the encodings of the values, each with a struct and
 * functions to get and put it. None of them makes decisions.
 *
 * Errors     Unless it documents others, every function in lib/governance/state can return
 *            TALLY_E_CORRUPT (a value with an invalid encoding), TALLY_E_IO and
 *            TALLY_E_NO_MEMORY. A missing value is not an error: the result is then zeros, or
 *            *ret_found is false.
 * Ownership  Pointers in a decoded struct refer to entries->arena.
 * Encoding   Numbers are big-endian. Each key of ENTRY_STATE begins with a one-character tag:
 *
 *   B I N O        registration.h     what subjects were registered with
 *   D              delegation.h       delegations to services
 *   E              serving.h, application.h  what endpoints serve; the bases of hosted models
 *   F P W          content.h          findings about weights and data, and passes
 *   H              finding.h, in_use.h, delegation.h  breaches; observed versions; lost keys
 *                  serving.h          what endpoints served earlier
 *   J              in_use.h, results.h, registration.h, application.h  indexes for decisions
 *                  data_files.h       the test digests of evaluations without metrics
 *                  retraction.h       retracted subjects, and what registrations stated
 *                  late_marks.h       the times of restrictions
 *                  attestations.h     the attestations of bases and data sets
 *   C T            terms.h            the terms of approvals
 *   G              data_files.h       the files that data sets list
 *   K              licences.h, classes.h  licences, and the classes of data sets
 *   L              in_use.h, terms.h  versions in use; environments with thresholds
 *   M              results.h          the metrics of results
 *   S              test_data.h        the data on which artifacts were evaluated
 *   Q R            recipe.h           recipes, and the origins of subjects
 *   U d j          serving.h          endpoints, aliases, and since when artifacts serve
 *   c q V x X      stage.h            requests, votes, stages
 *   e i m r s t w  subject.h          subjects, types, events
 *   g              governance.h       ledger-wide state, and policies
 *   h o u          duty.h             emergencies, holds, retention, commitments
 *   A k p z Z      people.h           keys, principals, role rosters
 *   v              results.h          results about artifacts
 *   y Y            auth_chain.h       authorisation chains and key compromises
 *   a b l n        legacy/assertion.h findings and lineage at feature levels 1 to 3
 *   f              legacy/weights.h   weights at feature level 3
 *
 * The entries of level 4 are maintained at every level, so that an upgrade only changes the
 * rules. shown.h defines which entries a status proof can contain. */
#ifndef ENTRY_ENTRY_H
#define ENTRY_ENTRY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <tally/err.h>
#include <tally/verify.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "base/count.h"
#include "base/limits.h"

enum entry_family {
    ENTRY_STATE,  /* the governance state */
    ENTRY_META,   /* the ledger's identity, members and readers: member.h, reading.h */
    ENTRY_RECORD, /* the locations of records; no rule reads them */
};

struct entry_key {
    enum entry_family family;
    size_t size;
    uint8_t data[1 + 16 + LIMIT_SUBJECT_SIZE];
};

struct subject_state; /* subject.h */

/* Keys of ENTRY_STATE, in ascending order. A NUL follows each. */
struct entry_keys {
    uint32_t count;
    struct bytes *items;
};

/* Access to the current state. */
struct entries {
    /* Copy the value into `arena`. Its data is NULL if the key is absent. */
    enum tally_err (*get)(void *context, const struct entry_key *key, struct arena *arena,
                          struct bytes *ret_value, struct tally_diag *diag);
    /* Store a value, which the next get() sees. The key and the value are copied. NULL if these
     * entries are read-only. */
    enum tally_err (*put)(void *context, const struct entry_key *key, struct bytes value);
    /* An optional fast path that returns a subject's state already decoded. If it is NULL,
     * get() is used. */
    enum tally_err (*subject)(void *context, const struct entry_key *key, bool *ret_found,
                              struct subject_state *ret_subject_state, struct tally_diag *diag);
    /* As entry_keys(), in `arena`. NULL unless events are decided on these entries. */
    enum tally_err (*keys)(void *context, struct bytes prefix, struct arena *arena,
                           struct entry_keys *ret_keys, struct tally_diag *diag);
    void *context;
    struct arena *arena;
    struct tally_diag *diag; /* receives the name of a corrupt value; may be NULL */
    /* value_put() fails for a value that could not be read back. Only a trial sets it, because
     * released logs may hold such values. */
    bool checks_writes;
};

/* Build a key from a one-character tag followed by `data`. These functions return ret_key. */
struct entry_key *entry_key_make(char tag, const void *data, size_t size,
                                 struct entry_key *ret_key);
/* The same, followed by a number of `number_size` bytes. */
struct entry_key *entry_key_numbered(char tag, const void *data, size_t size, uint64_t number,
                                     size_t number_size, struct entry_key *ret_key);
/* Build a key from parts separated by zero bytes. No part contains a zero byte, so different
 * lists give different keys. */
struct entry_key *entry_key_parts(char tag, const struct bytes *parts, size_t count,
                                  struct entry_key *ret_key);
/* A key of ENTRY_META. */
struct entry_key *entry_key_meta(const char *name, struct entry_key *ret_key);

/* The same as expressions, for a key that lives until the end of the enclosing block. They
 * clear the key first, so the look-ups that every event makes call the functions instead. */
#define NEW_KEY                       (&(struct entry_key){.size = 0})
#define KEY_OF_BYTES(tag, data, size) entry_key_make(tag, data, size, NEW_KEY)
#define KEY_OF_TEXT(tag, text)        KEY_OF_BYTES(tag, text, strlen(text))
#define KEY_OF_HASH(tag, hash)        KEY_OF_BYTES(tag, (hash)->bytes, TALLY_HASH_BYTES)
#define KEY_OF_HASH_AND(tag, hash, number, number_size)                                        \
    entry_key_numbered(tag, (hash)->bytes, TALLY_HASH_BYTES, number, number_size, NEW_KEY)
#define KEY_OF_NUMBER(tag, prefix, number, number_size)                                        \
    entry_key_numbered(tag, prefix, strlen(prefix), number, number_size, NEW_KEY)
#define KEY_OF_PARTS(tag, ...)                                                                 \
    entry_key_parts(tag, (const struct bytes[]){__VA_ARGS__},                                  \
                    COUNT(((const struct bytes[]){__VA_ARGS__})), NEW_KEY)
#define KEY_OF_META(name) entry_key_meta(name, NEW_KEY)

TALLY_NODISCARD enum tally_err entry_get(const struct entries *entries,
                                         const struct entry_key *key, struct bytes *ret_value);
TALLY_NODISCARD enum tally_err entry_put(const struct entries *entries,
                                         const struct entry_key *key, struct bytes value);

/* List the keys that begin with a prefix. This reads all of those entries from disk, so no
 * answer and no frequent event may use it. The entries must have keys(). */
TALLY_NODISCARD enum tally_err entry_keys(const struct entries *entries,
                                          const struct entry_key *prefix,
                                          struct entry_keys *ret_keys);

/* Decode a value. Returns false if its encoding is invalid. */
typedef bool entry_decode(struct bytes value, void *ret);
/* Read a value and decode it into *ret, which is unchanged if the key is absent. `what` names
 * the value in the diagnostic if it is corrupt. ret_found may be NULL. */
TALLY_NODISCARD enum tally_err entry_read(const struct entries *entries,
                                          const struct entry_key *key, const char *what,
                                          entry_decode *decode, void *ret, bool *ret_found);
/* Decoders for an 8-byte number and for a hash. */
entry_decode entry_decode_number, entry_decode_hash;
TALLY_NODISCARD enum tally_err entry_put_number(const struct entries *entries,
                                                const struct entry_key *key, uint64_t number);
/* Set the diagnostic to "the stored <what> is corrupt ..." and return TALLY_E_CORRUPT. */
TALLY_NODISCARD enum tally_err entry_damaged(const struct entries *entries, const char *what);

static inline struct bytes hash_bytes(const struct tally_hash *hash)
{
    return bytes_of(hash->bytes, sizeof hash->bytes);
}

#endif
