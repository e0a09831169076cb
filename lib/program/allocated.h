/* program/allocated - The exit after a failed allocation, for code that cannot undo its work.
 *
 * The process ends with a message and the exit code TALLY_E_NO_MEMORY. libtally runs in other
 * people's processes, so it can neither include nor link this folder.
 *
 * These checks are for memory from malloc(), also through another library. An arena can refuse
 * an allocation because of its size limit, which input can reach, so its results must not come
 * here. Return the error, or use a region (region.h).
 *
 * Call alloc_stop_for_node() before the first thread starts. The others are thread-safe. */
#ifndef PROGRAM_ALLOCATED_H
#define PROGRAM_ALLOCATED_H

#ifdef TALLY_IN_LIBRARY
#error "libtally must not exit after a failed allocation; return TALLY_E_NO_MEMORY"
#endif

#include "base/alloc.h"
#include "base/arena.h"

/* Report that memory ran out, and exit without running any cleanup. */
_Noreturn void alloc_stop(void);

/* Hide the functions that allocate from an arena until the end of the block, so that a call to
 * one does not compile. tools/dev/exits.py finds the results that arrive indirectly. */
#define FORBID_ARENA_CALLS                                                                     \
    HIDE_FUNCTION(arena_open);                                                                 \
    HIDE_FUNCTION(arena_alloc);                                                                \
    HIDE_FUNCTION(arena_zalloc);                                                               \
    HIDE_FUNCTION(arena_copy);                                                                 \
    HIDE_FUNCTION(arena_strdup);                                                               \
    HIDE_FUNCTION(arena_printf);                                                               \
    HIDE_FUNCTION(arena_vprintf);                                                              \
    HIDE_FUNCTION(arena_list);                                                                 \
    HIDE_FUNCTION(arena_grow);                                                                 \
    HIDE_FUNCTION(arena_extend);                                                               \
    HIDE_FUNCTION(map_put)

#define HIDE_FUNCTION(name) __attribute__((unused)) const char(name) = 0

/* Exit unless the condition holds. */
#define ALLOCATED(condition)                                                                   \
    do {                                                                                       \
        FORBID_ARENA_CALLS;                                                                    \
        (condition) ? (void)0 : alloc_stop();                                                  \
    } while (0)

/* Yield `pointer`, or exit if it is NULL. Uses cannot be nested. */
#define allocated(pointer)                                                                     \
    ({                                                                                         \
        FORBID_ARENA_CALLS;                                                                    \
        pointer_or_stop(pointer);                                                              \
    })

/* For this folder only. */
static inline void *pointer_or_stop(void *pointer)
{
    if (pointer == NULL) alloc_stop();
    return pointer;
}

/* Like malloc(), but exit instead of returning NULL. The programs give it to Jansson, because
 * a document that silently lacks a member could be printed or signed. */
void *alloc_or_stop(size_t size);
/* Return a new arena without a limit, or exit. Its allocations can fail like any arena's. */
struct arena *arena_or_stop(void);

/* From this call on, exit whenever alloc_failed() is called. A node must never mistake its own
 * lack of memory for invalid input, because other members would then derive different records.
 * `report` prints the message and must not allocate; NULL selects standard error. */
void alloc_stop_for_node(void (*report)(const char *line));

#endif
