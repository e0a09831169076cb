/* program/region - An arena that has no size limit, and whose allocations never return NULL.
 *
 * If the system has no memory, the process exits (allocated.h). Input must not be able to cause
 * that exit by reaching a limit, so a region is a type of its own: it can serve as an arena,
 * but no arena can become a region. In all else, each function is like its namesake in
 * base/arena.h. A region belongs to one thread at a time. */
#ifndef PROGRAM_REGION_H
#define PROGRAM_REGION_H

#include "base/arena.h"
#include "base/map.h"
#include "program/allocated.h"

struct region;

struct region *region_open(void);
/* Free the region and all its allocations. NULL is accepted. */
void region_close(struct region *region);
/* Discard all allocations, and keep the memory for reuse. */
void region_reset(struct region *region);
/* Lend the region to code that takes an arena and reports its own failures. */
struct arena *region_arena(struct region *region);

/* Allocate `size` bytes that are not zeroed, or `count` zeroed items. */
void *region_alloc(struct region *region, size_t size);
void *region_zalloc(struct region *region, size_t count, size_t size);
/* Copy the bytes and append a NUL, which is not counted. */
struct bytes region_copy(struct region *region, struct bytes bytes);
/* Copy a string, or format one of any length. */
char *region_strdup(struct region *region, const char *text);
char *region_printf(struct region *region, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Append a value to a list that began empty, and increment `count`. The list may move. `items`
 * and `count` are evaluated twice, and the value must not depend on `count`:
 *
 *     REGION_APPEND(region, list->items, list->count, item); */
#define REGION_APPEND(region, items, count, ...)                                               \
    (region_extend(region, &(items), (uint32_t)(count), sizeof *(items)),                      \
     (void)((items)[(count)++] = (__VA_ARGS__)))
/* Append a zeroed item, and yield its address, which is valid until the next append. */
#define REGION_PUSH(region, items, count)                                                      \
    (region_extend(region, &(items), (uint32_t)(count), sizeof *(items)), &(items)[(count)++])
/* Yield the address of the key's value in a map, after adding a zeroed one if it is absent. */
#define REGION_MAP_PUT(region, of, key)                                                        \
    ((__typeof__((of)->value))region_map_put(region, &(of)->map, key, sizeof *(of)->value))

/* For the macros. */
void region_extend(struct region *region, void *items_address, uint32_t count, size_t size);
void *region_map_put(struct region *region, struct map *map, const char *key,
                     size_t value_size);

#endif
