/* base/alloc - The policy for failed allocations.
 *
 * Code that can undo its work returns TALLY_E_NO_MEMORY. Code that cannot, such as a step of a
 * node's state machine, uses ALLOCATED(), which ends the process with a message and the exit
 * code TALLY_E_NO_MEMORY. libtally runs in other people's processes and must not use it.
 *
 * Call alloc_stop_for_node() before the first thread starts. The others are
 * thread-safe. */
#ifndef BASE_ALLOC_H
#define BASE_ALLOC_H

#include <stdbool.h>
#include <stddef.h>

#define ALLOCATED(condition) ((condition) ? (void)0 : alloc_stop())

/* Report that memory ran out, and exit without running any cleanup. */
_Noreturn void alloc_stop(void);

/* Like malloc(), but stops instead of returning NULL. The programs give it to Jansson, because
 * a document that silently lacks a member could be printed or signed. */
void *alloc_or_stop(size_t size);
/* From this call on, stop when an arena or a buffer cannot allocate. A node must
 * never mistake its own lack of memory for invalid input, because other members would then
 * derive different records. `report` prints the message and must not allocate; NULL selects
 * standard error. */
void alloc_stop_for_node(void (*report)(const char *line));
/* Arenas and buffers call this after a failure. It returns unless this process is a node. */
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
