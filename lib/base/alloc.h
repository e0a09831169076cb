/* base/alloc - Growing arrays, and the handler for failed allocations.
 *
 * After a failed allocation, libtally returns TALLY_E_NO_MEMORY. Only the programs can exit
 * instead (program/allocated.h).
 *
 * Call alloc_on_failure() before the first thread starts. The others are thread-safe. */
#ifndef BASE_ALLOC_H
#define BASE_ALLOC_H

#include <stdbool.h>
#include <stddef.h>

/* Set the function that alloc_failed() calls. Only a node has one: libtally neither calls nor
 * exports this function. */
void alloc_on_failure(void (*handler)(void));
/* Buffers, and arenas without a size limit, call this when malloc() has failed. */
void alloc_failed(void);

/* Make space for `count` items in an array from malloc(), which may be NULL with a capacity of
 * 0. The capacity at least doubles, and new items are not initialised. It yields false without
 * memory, and then leaves both unchanged:
 *
 *     if (!ARRAY_RESERVE(list->items, list->capacity, list->count + 1))
 *         return TALLY_E_NO_MEMORY; */
#define ARRAY_RESERVE(items, capacity, count)                                                  \
    array_reserve(&(items), &(capacity), count, sizeof *(items))
bool array_reserve(void *items_address, size_t *capacity, size_t count, size_t item_size);

#endif
