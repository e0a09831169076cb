/* read_sets - An index from the keys of the state to the readers that have read them.
 *
 * A reader is a small number. Its set only grows, and keys are stored as 64-bit hashes, so the
 * index can name too many readers but never too few. Errors: TALLY_E_NO_MEMORY. One thread. */
#ifndef NOTIFY_READ_SETS_H
#define NOTIFY_READ_SETS_H

#include "governance/state/entry.h"

struct read_sets;

TALLY_NODISCARD enum tally_err read_sets_open(struct read_sets **ret_sets);
void read_sets_close(struct read_sets *sets); /* NULL is accepted */

/* The index's part of a reader. The caller stores it, and sets `newest` to 0 at first. */
struct read_set {
    uint32_t reader;
    uint32_t newest;
};
/* Returns entries that read `from`, and add each key to `set`. They are valid until the next
 * call. `from` must have the fast path for subjects. */
struct entries read_sets_record(struct read_sets *sets, struct read_set *set,
                                const struct entries *from);

/* Has any reader read this key? */
bool read_sets_have(const struct read_sets *sets, struct bytes key);
/* Calls `visit` for each reader of the key. */
void read_sets_each(const struct read_sets *sets, struct bytes key,
                    void (*visit)(void *context, uint32_t reader), void *context);

#endif
