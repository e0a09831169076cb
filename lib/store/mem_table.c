#include "store/mem_table.h"

#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "program/allocated.h"

/* Where an item is, or would go. */
struct position {
    size_t leaf, at;
};

struct mem_item *mem_item_new(struct bytes key, struct bytes value)
{
    struct mem_item *item = alloc_or_stop(sizeof *item + key.size + value.size);

    item->key_size = key.size;
    item->value_size = value.size;
    memcpy(item->data, key.data, key.size);
    if (value.size > 0) memcpy(item->data + key.size, value.data, value.size);
    return item;
}

struct bytes mem_item_key(const struct mem_item *item)
{
    return bytes_of(item->data, item->key_size);
}

struct bytes mem_item_value(const struct mem_item *item)
{
    return bytes_of(item->data + item->key_size, item->value_size);
}

static bool precedes(const struct mem_item *item, struct bytes key, bool after)
{
    const int order = bytes_compare(mem_item_key(item), key);

    return order < 0 || (after && order == 0);
}

/* Return the position of the first item that is not before `key`. If there is none, return
 * the position after the last item of the last leaf. */
static struct position find(const struct mem_table *table, struct bytes key, bool after)
{
    struct position position = {0, 0};
    size_t high = table->count;
    const struct mem_leaf *leaf;

    if (table->count == 0) return position;
    while (position.leaf < high) { /* the first leaf whose last item is not before `key` */
        const size_t middle = position.leaf + (high - position.leaf) / 2;

        leaf = table->leaves[middle];
        if (precedes(leaf->items[leaf->count - 1], key, after)) {
            position.leaf = middle + 1;
        } else {
            high = middle;
        }
    }
    if (position.leaf == table->count) {
        position.leaf--;
        position.at = table->leaves[position.leaf]->count;
        return position;
    }
    leaf = table->leaves[position.leaf];
    high = leaf->count;
    while (position.at < high) {
        const size_t middle = position.at + (high - position.at) / 2;

        if (precedes(leaf->items[middle], key, after)) {
            position.at = middle + 1;
        } else {
            high = middle;
        }
    }
    return position;
}

static struct mem_item *item_at(const struct mem_table *table, struct position position)
{
    if (position.leaf >= table->count || position.at >= table->leaves[position.leaf]->count)
        return NULL;
    return table->leaves[position.leaf]->items[position.at];
}

struct mem_item *mem_table_seek(const struct mem_table *table, struct bytes key, bool after)
{
    return item_at(table, find(table, key, after));
}

struct mem_item *mem_table_get(const struct mem_table *table, struct bytes key)
{
    struct mem_item *item = mem_table_seek(table, key, false);

    return item != NULL && bytes_equal(mem_item_key(item), key) ? item : NULL;
}

struct mem_item *mem_table_seek_back(const struct mem_table *table, struct bytes key,
                                     bool before)
{
    const struct position next = find(table, key, !before);

    if (next.at == 0 && next.leaf == 0) return NULL;
    const struct mem_leaf *leaf = table->leaves[next.at == 0 ? next.leaf - 1 : next.leaf];

    return leaf->items[(next.at == 0 ? leaf->count : next.at) - 1];
}

/* Insert an empty leaf at index `at` of the directory. */
static struct mem_leaf *add_leaf(struct mem_table *table, size_t at)
{
    struct mem_leaf *leaf = alloc_or_stop(sizeof *leaf);

    leaf->count = 0;
    ALLOCATED(ARRAY_RESERVE(table->leaves, table->capacity, table->count + 1));
    memmove(&table->leaves[at + 1], &table->leaves[at], (table->count - at) * sizeof(void *));
    table->leaves[at] = leaf;
    table->count++;
    return leaf;
}

/* Split a full leaf to insert at `position`. At the end of the table the old leaf stays
 * full, so that keys inserted in order fill their leaves. */
static struct position split(struct mem_table *table, struct position position)
{
    const size_t half = MEM_TABLE_LEAF / 2;
    struct mem_leaf *left = table->leaves[position.leaf];
    struct mem_leaf *right = add_leaf(table, position.leaf + 1);

    if (position.leaf + 2 == table->count && position.at == left->count) {
        return (struct position){position.leaf + 1, 0};
    }
    memcpy(right->items, &left->items[half], half * sizeof(void *));
    left->count = right->count = half;
    if (position.at <= half) return position;
    return (struct position){position.leaf + 1, position.at - half};
}

static void insert(struct mem_table *table, struct position position, struct mem_item *item)
{
    struct mem_leaf *leaf;

    if (table->count == 0) add_leaf(table, 0);
    if (table->leaves[position.leaf]->count == MEM_TABLE_LEAF)
        position = split(table, position);
    leaf = table->leaves[position.leaf];
    memmove(&leaf->items[position.at + 1], &leaf->items[position.at],
            (leaf->count - position.at) * sizeof(void *));
    leaf->items[position.at] = item;
    leaf->count++;
}

static void remove_at(struct mem_table *table, struct position position)
{
    struct mem_leaf *leaf = table->leaves[position.leaf];

    leaf->count--;
    memmove(&leaf->items[position.at], &leaf->items[position.at + 1],
            (leaf->count - position.at) * sizeof(void *));
    if (leaf->count > 0) return;
    free(leaf);
    table->count--;
    memmove(&table->leaves[position.leaf], &table->leaves[position.leaf + 1],
            (table->count - position.leaf) * sizeof(void *));
}

struct mem_item *mem_table_set(struct mem_table *table, struct bytes key, struct mem_item *item)
{
    const struct position position = find(table, key, false);
    struct mem_item *old = item_at(table, position);

    if (old != NULL && !bytes_equal(mem_item_key(old), key)) old = NULL;
    if (old != NULL && item != NULL) {
        table->leaves[position.leaf]->items[position.at] = item;
    } else if (old != NULL) {
        remove_at(table, position);
    } else if (item != NULL) {
        insert(table, position, item);
    }
    return old;
}

struct mem_table mem_table_copy(const struct mem_table *table)
{
    struct mem_table copy = {0};

    for (size_t i = 0; i < table->count; i++) {
        struct mem_item *const *items = table->leaves[i]->items;
        struct mem_leaf *leaf = add_leaf(&copy, i);

        leaf->count = table->leaves[i]->count;
        for (size_t k = 0; k < leaf->count; k++)
            leaf->items[k] = mem_item_new(mem_item_key(items[k]), mem_item_value(items[k]));
    }
    return copy;
}

void mem_table_clear(struct mem_table *table)
{
    for (size_t i = 0; i < table->count; i++) {
        for (size_t k = 0; k < table->leaves[i]->count; k++) free(table->leaves[i]->items[k]);
        free(table->leaves[i]);
    }
    free(table->leaves);
    *table = (struct mem_table){0};
}
