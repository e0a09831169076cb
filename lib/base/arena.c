#include "base/arena.h"

#include <stdalign.h>
#include <stdarg.h>
#include <stdckdint.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"

#ifdef TALLY_ADDRESS_SANITIZER
#include <sanitizer/asan_interface.h>
enum { POISONS = 1 };
#else
enum { POISONS = 0 };
#define ASAN_POISON_MEMORY_REGION(address, size)   ((void)0)
#define ASAN_UNPOISON_MEMORY_REGION(address, size) ((void)0)
#endif

enum { CHUNK_SIZE = 64 * 1024, ALIGNMENT = alignof(max_align_t) };
/* The poisoned bytes after each allocation, which do not count towards the limit. */
enum { GAP = POISONS ? 2 * ALIGNMENT : 0 };

struct chunk {
    struct chunk *next;
    size_t size, used; /* of data */
    alignas(max_align_t) uint8_t data[];
};

struct arena {
    size_t size_max, used;
    struct chunk *first, *current; /* all chunks; the one that is filled now, or NULL */
    struct arena *next, **link;    /* in the list of its scope; `link` is NULL without one */
};

static _Thread_local struct arena_scope *innermost;

static void join_scope(struct arena *arena)
{
    if (innermost == NULL) return;
    arena->next = innermost->first;
    arena->link = &innermost->first;
    if (arena->next != NULL) arena->next->link = &arena->next;
    innermost->first = arena;
}

static void leave_scope(const struct arena *arena)
{
    if (arena->link == NULL) return;
    *arena->link = arena->next;
    if (arena->next != NULL) arena->next->link = arena->link;
}

void arena_scope_begin(struct arena_scope *ret_scope)
{
    *ret_scope = (struct arena_scope){.outer = innermost};
    innermost = ret_scope;
}

void arena_scope_end(struct arena_scope *scope, bool closes)
{
    innermost = scope->outer;
    while (scope->first != NULL) {
        struct arena *arena = scope->first;

        scope->first = arena->next;
        arena->link = NULL;
        if (closes)
            arena_close(arena);
        else
            join_scope(arena);
    }
}

enum tally_err arena_open(size_t size_max, struct arena **ret_arena)
{
    struct arena *arena = calloc(1, sizeof *arena);

    if (arena == NULL) {
        if (size_max == 0) alloc_failed();
        return TALLY_E_NO_MEMORY;
    }
    arena->size_max = size_max == 0 ? SIZE_MAX : size_max;
    join_scope(arena);
    *ret_arena = arena;
    return TALLY_OK;
}

static void free_chunks(struct chunk **list)
{
    while (*list != NULL) {
        struct chunk *next = (*list)->next;

        free(*list);
        *list = next;
    }
}

void arena_close(struct arena *arena)
{
    if (arena == NULL) return;
    leave_scope(arena);
    free_chunks(&arena->first);
    free(arena);
}

void arena_reset(struct arena *arena)
{
    /* Reuse would make stale pointers valid again, whereas freed memory stays poisoned. */
    if (POISONS) free_chunks(&arena->first);
    arena->current = NULL;
    arena->used = 0;
}

void arena_remove_limit(struct arena *arena)
{
    arena->size_max = SIZE_MAX;
}

/* Return an empty chunk with `size` bytes, which follows the current one. If no kept chunk is
 * large enough, they are all freed. Otherwise an arena that is reset after each request would
 * keep a further chunk whenever a request needs a larger allocation than any before. */
static struct chunk *next_chunk(struct arena *arena, size_t size)
{
    struct chunk **kept = arena->current == NULL ? &arena->first : &arena->current->next;
    struct chunk **link = kept;

    while (*link != NULL && (*link)->size < size) link = &(*link)->next;
    struct chunk *chunk = *link;

    if (chunk != NULL) {
        *link = chunk->next;
    } else {
        const size_t capacity = size > CHUNK_SIZE ? size : CHUNK_SIZE;

        free_chunks(kept);
        chunk = malloc(sizeof *chunk + capacity);
        if (chunk == NULL) {
            if (arena->size_max == SIZE_MAX) alloc_failed();
            return NULL;
        }
        chunk->size = capacity;
        ASAN_POISON_MEMORY_REGION(chunk->data, capacity);
    }
    chunk->used = 0;
    chunk->next = *kept;
    *kept = chunk;
    return chunk;
}

void *arena_alloc(struct arena *arena, size_t size)
{
    const size_t rounded = (size + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
    const size_t taken = rounded + GAP;
    struct chunk *chunk;
    void *given;

    if (size > PTRDIFF_MAX || rounded > arena->size_max - arena->used) return NULL;
    chunk = arena->current;
    if (chunk == NULL || chunk->size - chunk->used < taken) {
        chunk = next_chunk(arena, taken);
        if (chunk == NULL) return NULL;
        arena->current = chunk;
    }
    given = chunk->data + chunk->used;
    chunk->used += taken;
    arena->used += rounded;
    ASAN_UNPOISON_MEMORY_REGION(given, size);
    return given;
}

void *arena_zalloc(struct arena *arena, size_t count, size_t size)
{
    size_t total;

    if (ckd_mul(&total, count, size)) return nullptr;
    void *given = arena_alloc(arena, total);

    if (given != nullptr) memset(given, 0, total);
    return given;
}

struct bytes arena_copy(struct arena *arena, struct bytes bytes)
{
    uint8_t *copy = bytes.size == SIZE_MAX ? NULL : arena_alloc(arena, bytes.size + 1);

    if (copy == NULL) return (struct bytes){0};
    if (bytes.size > 0) memcpy(copy, bytes.data, bytes.size);
    copy[bytes.size] = 0;
    return (struct bytes){copy, bytes.size};
}

char *arena_strdup(struct arena *arena, const char *text)
{
    const size_t size = strlen(text) + 1;
    char *copy = arena_alloc(arena, size);

    return copy == NULL ? NULL : memcpy(copy, text, size);
}

char *arena_printf(struct arena *arena, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    char *text = arena_vprintf(arena, format, arguments);
    va_end(arguments);
    return text;
}

char *arena_vprintf(struct arena *arena, const char *format, va_list arguments)
{
    va_list measured;

    va_copy(measured, arguments);
    const int size = vsnprintf(NULL, 0, format, measured);
    va_end(measured);
    char *text = size < 0 ? NULL : arena_alloc(arena, (size_t)size + 1);

    if (text != NULL) (void)vsnprintf(text, (size_t)size + 1, format, arguments);
    return text;
}

/* The capacity of a list is at least the next power of two above its count. */
void *arena_list(struct arena *arena, uint32_t count, size_t size)
{
    size_t capacity = 1;

    while (capacity < count) capacity *= 2;
    uint8_t *items = arena_zalloc(arena, capacity, size);

    if (items != NULL)
        ASAN_POISON_MEMORY_REGION(items + count * size, (capacity - count) * size);
    return items;
}

void *arena_grow(struct arena *arena, void *items, uint32_t count, size_t size)
{
    void *grown;

    if ((count & (count - 1)) != 0) {
        ASAN_UNPOISON_MEMORY_REGION((uint8_t *)items + count * size, size);
        return items;
    }
    grown = arena_list(arena, count + 1, size);
    if (grown != NULL && count > 0) memcpy(grown, items, count * size);
    return grown;
}

bool arena_extend(struct arena *arena, void *items_address, uint32_t count, size_t size)
{
    void *items;

    memcpy(&items, items_address, sizeof items);
    items = arena_grow(arena, items, count, size);
    if (items != NULL) memcpy(items_address, &items, sizeof items);
    return items != NULL;
}

size_t arena_used(const struct arena *arena)
{
    return arena->used;
}
