/* `struct region` is never defined. A pointer to one is a pointer to an arena that
 * region_open() created, so a trap (base/trap.h) closes regions as it closes other arenas. */
#include "program/region.h"

#include <stdarg.h>
#include <string.h>

struct region *region_open(void)
{
    return (struct region *)arena_or_stop();
}

struct arena *region_arena(struct region *region)
{
    return (struct arena *)region;
}

void region_close(struct region *region)
{
    arena_close(region_arena(region));
}

void region_reset(struct region *region)
{
    arena_reset(region_arena(region));
}

void *region_alloc(struct region *region, size_t size)
{
    return pointer_or_stop(arena_alloc(region_arena(region), size));
}

void *region_zalloc(struct region *region, size_t count, size_t size)
{
    return pointer_or_stop(arena_zalloc(region_arena(region), count, size));
}

struct bytes region_copy(struct region *region, struct bytes bytes)
{
    const struct bytes copy = arena_copy(region_arena(region), bytes);

    if (copy.data == NULL) alloc_stop();
    return copy;
}

char *region_strdup(struct region *region, const char *text)
{
    return pointer_or_stop(arena_strdup(region_arena(region), text));
}

char *region_printf(struct region *region, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    char *text = arena_vprintf(region_arena(region), format, arguments);
    va_end(arguments);
    return pointer_or_stop(text);
}

void region_extend(struct region *region, void *items_address, uint32_t count, size_t size)
{
    uint8_t *items;

    if (!arena_extend(region_arena(region), items_address, count, size)) alloc_stop();
    /* A list that its owner has shortened still holds an old item here. */
    memcpy(&items, items_address, sizeof items);
    memset(items + count * size, 0, size);
}

void *region_map_put(struct region *region, struct map *map, const char *key, size_t value_size)
{
    return pointer_or_stop(map_put(region_arena(region), map, key, value_size));
}
