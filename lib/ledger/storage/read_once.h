/* read_once - Stored entries for one query that reads many of them repeatedly, as the dry run
 * of an approval does. They return what those of entries_stored() would return.
 *
 * Size          At most 2 MiB of raw values, in the query's arena.
 * Invalidation  Every write to the store discards all of them.
 *
 * Apply does not use them. One thread. */
#ifndef STORAGE_READ_ONCE_H
#define STORAGE_READ_ONCE_H

#include "base/map.h"
#include "governance/state/entry.h"
#include "store/store.h"

/* The members are private. */
struct read_once {
    struct entries stored;
    struct store *store;
    uint64_t mark; /* of the store, from before `values` were read */
    MAP_OF(struct bytes) values;
    size_t size; /* bytes, including the discarded values */
};

/* The result is read-only. It is valid while *ret_once is, and until `arena` is reset. */
struct entries read_once_entries(struct store *store, struct arena *arena,
                                 struct tally_diag *diag, struct read_once *ret_once);

#endif
