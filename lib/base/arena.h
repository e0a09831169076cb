/* base/arena - An arena allocator with an optional size limit.
 *
 * All memory is freed at once, which suits the data of one block, message or request. An arena
 * belongs to one thread at a time. AddressSanitizer reports any access outside an allocation,
 * or after a reset. */
#ifndef BASE_ARENA_H
#define BASE_ARENA_H

#include <stdarg.h>
#include <stddef.h>
#include <tally/err.h>

#include "base/bytes.h"

struct arena;

/* Create an arena that allocates at most `size_max` bytes in total; 0 means no limit. Errors:
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err arena_open(size_t size_max, struct arena **ret_arena);
/* Free the arena and all its allocations. NULL is accepted. */
void arena_close(struct arena *arena);
/* Discard all allocations, and keep the limit and the memory for reuse. */
void arena_reset(struct arena *arena);
/* Remove the limit. No function adds one to an open arena, which program/region.h relies on. */
void arena_remove_limit(struct arena *arena);

/* Allocate `size` bytes (0 is allowed), aligned for any type and not zeroed. Returns NULL at
 * the limit or if out of memory. */
void *arena_alloc(struct arena *arena, size_t size);
/* The same, zeroed; NULL also when count * size does not fit a size_t. */
void *arena_zalloc(struct arena *arena, size_t count, size_t size);
/* Copy into the arena and append a NUL, which is not counted. `data` is NULL if out of
 * memory. */
struct bytes arena_copy(struct arena *arena, struct bytes bytes);
/* Copy a string, or format one of any length. They return NULL without memory. */
char *arena_strdup(struct arena *arena, const char *text);
char *arena_printf(struct arena *arena, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
char *arena_vprintf(struct arena *arena, const char *format, va_list arguments)
    __attribute__((format(printf, 2, 0)));
/* A zeroed list of `count` items that arena_grow() can extend; NULL without memory. */
void *arena_list(struct arena *arena, uint32_t count, size_t size);
/* Make space for one more item in a list of `count` items. The list is empty or comes from
 * these two functions. Returns the list, which may have moved; NULL without memory. */
void *arena_grow(struct arena *arena, void *items, uint32_t count, size_t size);
/* Append a value to such a list, and increment `count`. It yields TALLY_OK, or
 * TALLY_E_NO_MEMORY and then changes nothing. It evaluates `items` and `count` twice:
 *
 *     return ARENA_APPEND(arena, list->items, list->count, item); */
#define ARENA_APPEND(arena, items, count, ...)                                                 \
    (arena_extend(arena, &(items), (uint32_t)(count), sizeof *(items))                         \
         ? ((items)[(count)++] = (__VA_ARGS__), TALLY_OK)                                      \
         : TALLY_E_NO_MEMORY)
bool arena_extend(struct arena *arena, void *items_address, uint32_t count, size_t size);
/* Return the bytes allocated since the arena was opened or reset. */
size_t arena_used(const struct arena *arena);

/* The open arenas that a thread has opened since arena_scope_begin(), for trap.h. */
struct arena_scope {
    struct arena_scope *outer;
    struct arena *first;
};
void arena_scope_begin(struct arena_scope *ret_scope);
/* End the innermost scope. Its arenas are closed, or else pass to the enclosing scope. */
void arena_scope_end(struct arena_scope *scope, bool closes);

#endif
