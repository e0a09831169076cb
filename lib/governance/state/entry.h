/* entry - what a ledger keeps of who may do what: a value for each key.
 *
 * What it is    Rules read and change this state through `struct entries` alone. So the same
 *               rules run in a node, in an audit, and wherever else somebody can say what the
 *               value of a key is. The other files of lib/governance/state know the keys and
 *               the bytes of the values: a struct, how to get one, how to put one.
 * Never does    decide anything.
 * Errors        of every function in lib/governance/state, if it does not say more:
 *               TALLY_E_CORRUPT (a value that was never written so), TALLY_E_IO,
 *               TALLY_E_NO_MEMORY. That there is no value is no error: what is asked for is
 *               then zeros, or *ret_found false.
 * Ownership     What a struct borrows lives in entries->arena.
 * Bytes         Numbers are big-endian. One letter begins each key of ENTRY_STATE:
 *
 *   B I N O        registration.h     what subjects were registered with
 *   F P W          content.h          findings about weights and data, and passes
 *   C T            terms.h            the terms of approvals
 *   U d j          serving.h          endpoints, aliases, and since when artifacts serve
 *   c q V x X      stage.h            requests, votes, stages
 *   e i m r s t w  subject.h          subjects, types, events
 *   g              governance.h       what counts for all events, and policies
 *   h o u          duty.h             emergencies, holds, retention, commitments
 *   k p z Z        people.h           keys, principals, who has a role
 *   v              results.h          results about artifacts
 *   y Y            basis.h            what records rest on
 *   a b l n        legacy/mark.h      findings and lineage at feature levels 1 to 3
 *   f              legacy/weights.h   weights at feature level 3
 *
 * The entries of level 4 are kept at every level, so that an upgrade only changes the rules.
 * shown.h says which entries a status proof can contain. */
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
#include "base/limits.h"

enum entry_family {
    ENTRY_STATE,  /* who may do what */
    ENTRY_META,   /* who this ledger is: member.h */
    ENTRY_RECORD, /* where records are; no rule asks for it */
};

struct entry_key {
    enum entry_family family;
    size_t size;
    uint8_t data[1 + 16 + LIMIT_SUBJECT_SIZE];
};

struct topic; /* subject.h */

/* All entries as they are now. */
struct entries {
    /* The value, copied into `arena`; its data is NULL when there is none. */
    enum tally_err (*get)(void *context, const struct entry_key *key, struct arena *arena,
                          struct bytes *ret_value, struct tally_diag *diag);
    /* This is the value from now on, also for the next get. Both are copied. NULL: these
     * entries are only read. */
    enum tally_err (*put)(void *context, const struct entry_key *key, struct bytes value);
    /* A subject that is at hand decoded, as a short cut; NULL: get() gives its value. */
    enum tally_err (*subject)(void *context, const struct entry_key *key, bool *ret_found,
                              struct topic *ret_topic, struct tally_diag *diag);
    void *context;
    struct arena *arena;
    struct tally_diag *diag; /* says what is damaged; may be NULL */
};

/* `data` behind a letter. */
void entry_key_make(char letter, const void *data, size_t size, struct entry_key *ret_key);
/* The same, and a number of `number_size` bytes behind it. */
void entry_key_numbered(char letter, const void *data, size_t size, uint64_t number,
                        size_t number_size, struct entry_key *ret_key);
/* Parts with a zero byte between them: none has one, so that no two lists make one key. */
void entry_key_parts(char letter, const struct bytes *parts, size_t count,
                     struct entry_key *ret_key);
/* A key of ENTRY_META. */
void entry_key_meta(const char *name, struct entry_key *ret_key);

TALLY_NODISCARD enum tally_err entry_get(const struct entries *entries,
                                         const struct entry_key *key, struct bytes *ret_value);
TALLY_NODISCARD enum tally_err entry_put(const struct entries *entries,
                                         const struct entry_key *key, struct bytes value);

/* Decode a value; false: it was never written so. */
typedef bool entry_decode(struct bytes value, void *ret);
/* The value as `decode` gives it; *ret stays as it is when there is none. `what` names it,
 * should it be damaged. ret_found may be NULL. */
TALLY_NODISCARD enum tally_err entry_read(const struct entries *entries,
                                          const struct entry_key *key, const char *what,
                                          entry_decode *decode, void *ret, bool *ret_found);
/* One that is a number of 8 bytes, or a hash. */
entry_decode entry_decode_number, entry_decode_hash;
TALLY_NODISCARD enum tally_err entry_put_number(const struct entries *entries,
                                                const struct entry_key *key, uint64_t number);
/* TALLY_E_CORRUPT: "the stored <what> does not decode". */
TALLY_NODISCARD enum tally_err entry_damaged(const struct entries *entries, const char *what);

/* A text in a value: its size in u16 before it. */
void entry_text_put(struct bytes_writer *writer, struct bytes text);
struct bytes entry_text_get(struct bytes_reader *reader);

/* Nothing of NULL. */
static inline struct bytes text_bytes(const char *text)
{
    return text == NULL ? bytes_of("", 0) : bytes_of(text, strlen(text));
}

#endif
