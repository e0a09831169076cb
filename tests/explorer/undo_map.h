/* undo_map - A hash table from bytes to bytes whose newest writes can be undone.
 *
 * The writes form a log, and a newer one hides an older one with the same key. Keys and values
 * are copied. A lack of memory ends the process. A map belongs to one thread at a time. */
#ifndef EXPLORER_UNDO_MAP_H
#define EXPLORER_UNDO_MAP_H

#include "base/bytes.h"

struct undo_map;

struct undo_map *undo_map_open(void);
void undo_map_close(struct undo_map *map);

/* The data is NULL if the key is absent. It is valid until its write is undone. */
struct bytes undo_map_get(const struct undo_map *map, struct bytes key);
void undo_map_put(struct undo_map *map, struct bytes key, struct bytes value);

size_t undo_map_writes(const struct undo_map *map);
/* Undo all but the first `writes` writes. */
void undo_map_keep(struct undo_map *map, size_t writes);
/* Hide the newest `writes` writes from readers, until the next call. The map must not change
 * while any are hidden. */
void undo_map_hide(struct undo_map *map, size_t writes);

/* Visit each key once, in no particular order. */
void undo_map_keys(const struct undo_map *map, void (*visit)(void *context, struct bytes key),
                   void *context);

#endif
