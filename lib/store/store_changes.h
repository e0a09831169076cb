/* store_changes - The values that a store with history has written since its newest mark.
 *
 * With that mark, a copy of them is the store as it was at the time of copying, whatever is
 * written later. A copy never changes, so any number of threads may hold and read it. */
#ifndef STORE_STORE_CHANGES_H
#define STORE_STORE_CHANGES_H

#include "store/mem_table.h"
#include "store/store.h"

enum { STORE_CHANGES_SIZE_MAX = 4 << 20 };

struct store_changes {
    _Atomic size_t holders;
    uint64_t mark;
    size_t size;                                 /* of the items, in bytes */
    struct mem_table tables[STORE_FAMILIES + 1]; /* the last family has the blocks */
};

/* The caller holds the result of these three. The last two return NULL for NULL. */
struct store_changes *store_changes_open(uint64_t mark);
struct store_changes *store_changes_copy(const struct store_changes *changes);
struct store_changes *store_changes_hold(struct store_changes *changes);
void store_changes_release(struct store_changes *changes); /* NULL is accepted */

/* Add writes to *changes, which may be NULL. Beyond STORE_CHANGES_SIZE_MAX, it is released and
 * becomes NULL. */
void store_changes_add(struct store_changes **changes, const struct store_put *puts,
                       size_t count);

#endif
