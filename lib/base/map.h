/* base/map - A typed map from strings to values, in an arena.
 *
 *     MAP_OF(struct sum) sums = {0};
 *     struct sum *sum = MAP_PUT(arena, &sums, "model/m");
 *
 * A zeroed map is empty. Keys are copied, values never move, and nothing can be removed.
 * Iteration follows the order of insertion. A map belongs to one thread at a time. */
#ifndef BASE_MAP_H
#define BASE_MAP_H

#include "base/arena.h"

struct map {
    struct map_node *first, *last;
    size_t count;
};

/* `value` only carries the type. */
#define MAP_OF(type)                                                                           \
    union {                                                                                    \
        struct map map;                                                                        \
        __typeof__(type) *value;                                                               \
    }

/* Return a pointer to the key's value, or NULL if the key is absent. */
#define MAP_GET(of, key) ((__typeof__((of)->value))map_get(&(of)->map, key))
/* Like MAP_GET(), but add an absent key with a zeroed value. NULL without memory. */
#define MAP_PUT(arena, of, key)                                                                \
    ((__typeof__((of)->value))map_put(arena, &(of)->map, key, sizeof *(of)->value))
/* A loop that declares `each` and points it at every value, including those that it adds. */
#define MAP_EACH(of, each)                                                                     \
    for (__typeof__(*(of)->value) *(each) = map_next(&(of)->map, NULL); (each) != NULL;        \
         (each) = map_next(&(of)->map, each))

/* Return the key of a value in a map. */
const char *map_key(const void *value);

/* For the macros. */
void *map_get(const struct map *map, const char *key);
void *map_put(struct arena *arena, struct map *map, const char *key, size_t value_size);
void *map_next(const struct map *map, const void *value);

#endif
