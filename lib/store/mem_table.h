/* mem_table - An ordered in-memory map from byte strings to byte strings.
 *
 * It is a two-level tree of sorted leaves under one directory. An update moves at most one leaf
 * and the directory, so a million keys in any order cost about a microsecond each. Several
 * threads may read a table while none changes it. */
#ifndef STORE_MEM_TABLE_H
#define STORE_MEM_TABLE_H

#include <stddef.h>

#include "base/bytes.h"

enum { MEM_TABLE_LEAF = 256 };

struct mem_item {
    size_t key_size, value_size;
    uint8_t data[]; /* key, value */
};

struct mem_leaf {
    size_t count; /* >= 1 */
    struct mem_item *items[MEM_TABLE_LEAF];
};

/* Zeros are an empty table. */
struct mem_table {
    struct mem_leaf **leaves;
    size_t count, capacity; /* of leaves */
};

/* A new item, malloc'd. */
struct mem_item *mem_item_new(struct bytes key, struct bytes value);
struct bytes mem_item_key(const struct mem_item *item);
struct bytes mem_item_value(const struct mem_item *item);

/* The item with this key, or NULL. Owned by the table. */
struct mem_item *mem_table_get(const struct mem_table *table, struct bytes key);
/* The first item whose key is >= `key`, or > `key` when `after`; NULL: none. */
struct mem_item *mem_table_seek(const struct mem_table *table, struct bytes key, bool after);
/* The last item whose key is <= `key`, or < `key` when `before`; NULL: none. */
struct mem_item *mem_table_seek_back(const struct mem_table *table, struct bytes key,
                                     bool before);
/* Insert or replace the item with `key`, or remove it if `item` is NULL. The table takes
 * ownership of `item`. Returns the old item, which the caller must free(), or NULL. */
struct mem_item *mem_table_set(struct mem_table *table, struct bytes key,
                               struct mem_item *item);
/* Return a table with a copy of each item. */
struct mem_table mem_table_copy(const struct mem_table *table);
/* Free all items and leave the table empty. */
void mem_table_clear(struct mem_table *table);

#endif
