#include "store/store_overlay.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "store/mem_table.h"
#include "store/store_internal.h"

/* A key is in at most one of its family's two tables. */
enum { OLDER, NEWER, AGES };

struct store_overlay {
    struct store store;
    struct store *base;
    struct mem_table tables[STORE_FAMILIES][AGES];
};

static enum tally_err put(struct store *store, const struct store_put *puts, size_t count,
                          struct tally_diag *diag)
{
    struct store_overlay *self = (struct store_overlay *)store;

    (void)diag;
    for (size_t i = 0; i < count; i++) {
        struct mem_table *tables = self->tables[puts[i].family];
        struct mem_item *item = mem_item_new(puts[i].key, puts[i].value);

        ASSERT(!puts[i].erase);
        if (item == NULL) return TALLY_E_NO_MEMORY;
        free(mem_table_set(&tables[OLDER], puts[i].key, NULL));
        free(mem_table_set(&tables[NEWER], puts[i].key, item));
    }
    return TALLY_OK;
}

static enum tally_err get(struct store *store, enum store_family family, struct bytes key,
                          struct store_value *ret_value, struct tally_diag *diag)
{
    struct store_overlay *self = (struct store_overlay *)store;
    const struct mem_item *item = mem_table_get(&self->tables[family][NEWER], key);

    if (item == NULL) item = mem_table_get(&self->tables[family][OLDER], key);
    if (item == NULL) return store_get(self->base, family, key, ret_value, diag);
    uint8_t *copy = malloc(item->value_size + 1);

    if (copy == NULL) return TALLY_E_NO_MEMORY;
    memcpy(copy, mem_item_value(item).data, item->value_size);
    *ret_value = (struct store_value){.data = copy, .size = item->value_size, .handle = copy};
    return TALLY_OK;
}

/* ---- scans ---- */

/* Merges the overlay's items into a scan of the base. */
struct merge {
    const struct mem_item **items; /* ascending */
    size_t count, taken;
    bool back, ended;
    store_visit *visit;
    void *context;
};

static int compare_items(const void *a, const void *b)
{
    return bytes_compare(mem_item_key(*(const struct mem_item *const *)a),
                         mem_item_key(*(const struct mem_item *const *)b));
}

/* Counts the items from `start` on that begin with `prefix`, and lists them if `to` is set. */
static size_t list_items(const struct mem_table *tables, struct bytes prefix,
                         struct bytes start, const struct mem_item **to)
{
    size_t count = 0;

    for (size_t age = 0; age < AGES; age++) {
        for (const struct mem_item *item = mem_table_seek(&tables[age], start, false);
             item != NULL && bytes_begin_with(mem_item_key(item), prefix);
             item = mem_table_seek(&tables[age], mem_item_key(item), true), count++)
            if (to != NULL) to[count] = item;
    }
    return count;
}

/* Visits the items up to `key`, or all if that is NULL. Returns whether one had that key. */
static bool visit_items(struct merge *merge, const struct bytes *key)
{
    while (!merge->ended && merge->taken < merge->count) {
        const struct mem_item *item =
            merge->items[merge->back ? merge->count - 1 - merge->taken : merge->taken];
        const int order = key == NULL ? 0 : bytes_compare(mem_item_key(item), *key);

        if (merge->back ? order < 0 : order > 0) break;
        merge->taken++;
        merge->ended = !merge->visit(merge->context, mem_item_key(item), mem_item_value(item));
        if (key != NULL && order == 0) return true;
    }
    return false;
}

static bool visit_base(void *context, struct bytes key, struct bytes value)
{
    struct merge *merge = context;

    if (!visit_items(merge, &key) && !merge->ended)
        merge->ended = !merge->visit(merge->context, key, value);
    return !merge->ended;
}

static enum tally_err scan_merged(struct store *store, enum store_family family,
                                  struct bytes prefix, struct bytes start, struct merge merge,
                                  struct tally_diag *diag)
{
    struct store_overlay *self = (struct store_overlay *)store;

    merge.count = list_items(self->tables[family], prefix, start, NULL);
    merge.items = calloc(merge.count + 1, sizeof(const struct mem_item *));
    if (merge.items == NULL) return TALLY_E_NO_MEMORY;
    (void)list_items(self->tables[family], prefix, start, merge.items);
    qsort(merge.items, merge.count, sizeof(const struct mem_item *), compare_items);
    const enum tally_err err =
        merge.back ? store_scan_back(self->base, family, prefix, visit_base, &merge, diag)
                   : store_scan(self->base, family, prefix, start, visit_base, &merge, diag);

    if (err == TALLY_OK) (void)visit_items(&merge, NULL);
    free(merge.items);
    return err;
}

static enum tally_err scan(struct store *store, enum store_family family, struct bytes prefix,
                           struct bytes from, store_visit *visit, void *context,
                           struct tally_diag *diag)
{
    return scan_merged(store, family, prefix, bytes_compare(from, prefix) > 0 ? from : prefix,
                       (struct merge){.visit = visit, .context = context}, diag);
}

static enum tally_err scan_back(struct store *store, enum store_family family,
                                struct bytes prefix, store_visit *visit, void *context,
                                struct tally_diag *diag)
{
    return scan_merged(store, family, prefix, prefix,
                       (struct merge){.back = true, .visit = visit, .context = context}, diag);
}

/* ---- the rest ---- */

static enum tally_err append(struct store *store, const struct store_append *step,
                             uint64_t last, struct tally_diag *diag)
{
    (void)store;
    (void)last;
    (void)diag;
    ASSERT(step->blocks_count == 0 && step->truncate_from == 0);
    return TALLY_OK;
}

static enum tally_err read_blocks(struct store *store, struct store_collect *collect,
                                  struct tally_diag *diag)
{
    struct store *base = ((struct store_overlay *)store)->base;

    return base->ops->read(base, collect, diag);
}

static void close_overlay(struct store *store)
{
    struct store_overlay *self = (struct store_overlay *)store;

    for (size_t age = 0; age < AGES; age++) store_overlay_age(store);
    store_close(self->base);
    free(self);
}

/* A replay needs no other operations. */
static const struct store_ops ops = {.close = close_overlay,
                                     .append = append,
                                     .read = read_blocks,
                                     .put = put,
                                     .get = get,
                                     .scan = scan,
                                     .scan_back = scan_back};

enum tally_err store_overlay_open(struct store *base, struct store **ret_store)
{
    struct store_overlay *self = calloc(1, sizeof *self);

    if (self == NULL) return TALLY_E_NO_MEMORY;
    store_begin(&self->store, &ops);
    self->base = base;
    self->store.last = store_last(base);
    *ret_store = &self->store;
    return TALLY_OK;
}

void store_overlay_age(struct store *store)
{
    struct store_overlay *self = (struct store_overlay *)store;

    ASSERT(store->ops == &ops);
    for (size_t family = 0; family < STORE_FAMILIES; family++) {
        struct mem_table *tables = self->tables[family];

        mem_table_clear(&tables[OLDER]);
        tables[OLDER] = tables[NEWER];
        tables[NEWER] = (struct mem_table){0};
    }
}
