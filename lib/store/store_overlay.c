#include "store/store_overlay.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "store/mem_table.h"
#include "store/store_internal.h"

/* A key is in at most one of its family's first two tables, which hide the third. That one
 * is borrowed from `shared`. */
enum { OLDER, NEWER, SHARED, AGES };

struct store_overlay {
    struct store store;
    struct store *base;
    struct store_changes *shared;                      /* or NULL */
    struct mem_table tables[STORE_FAMILIES + 1][AGES]; /* the last family has the blocks */
};

static enum tally_err put(struct store *store, const struct store_put *puts, size_t count,
                          struct tally_diag *diag)
{
    struct store_overlay *self = (struct store_overlay *)store;

    (void)diag;
    for (size_t i = 0; i < count; i++) {
        struct mem_table *tables = self->tables[puts[i].family];

        ASSERT(!puts[i].erase);
        free(mem_table_set(&tables[OLDER], puts[i].key, NULL));
        free(mem_table_set(&tables[NEWER], puts[i].key,
                           mem_item_new(puts[i].key, puts[i].value)));
    }
    return TALLY_OK;
}

static enum tally_err get(struct store *store, enum store_family family, struct bytes key,
                          struct store_value *ret_value, struct tally_diag *diag)
{
    struct store_overlay *self = (struct store_overlay *)store;
    const struct mem_item *item = mem_table_get(&self->tables[family][NEWER], key);

    if (item == NULL) item = mem_table_get(&self->tables[family][OLDER], key);
    if (item == NULL) item = mem_table_get(&self->tables[family][SHARED], key);
    if (item != NULL) return store_value_copy(mem_item_value(item), ret_value);
    return self->base->ops->get(self->base, family, key, ret_value, diag);
}

/* Merges the overlay's items into a scan of the base. A scan costs only what it visits. */
struct merge {
    const struct mem_table *tables;
    struct bytes prefix;
    const struct mem_item *next; /* NULL: no further item has the prefix */
    bool back, ended;
    store_visit *visit;
    void *context;
};

/* Compare two keys in the order of the scan. */
static int compare(const struct merge *merge, struct bytes a, struct bytes b)
{
    return merge->back ? bytes_compare(b, a) : bytes_compare(a, b);
}

/* Find the next item from `key` on, or beyond it. */
static void seek(struct merge *merge, struct bytes key, bool beyond)
{
    merge->next = NULL;
    for (size_t age = 0; age < AGES; age++) {
        const struct mem_item *item = (merge->back ? mem_table_seek_back : mem_table_seek)(
            &merge->tables[age], key, beyond);

        if (item == NULL || !bytes_begin_with(mem_item_key(item), merge->prefix)) continue;
        if (merge->next == NULL ||
            compare(merge, mem_item_key(item), mem_item_key(merge->next)) < 0)
            merge->next = item;
    }
}

/* Visits the items up to `key`, or all if that is NULL. Returns whether one had that key. */
static bool visit_items(struct merge *merge, const struct bytes *key)
{
    while (!merge->ended && merge->next != NULL) {
        const struct mem_item *item = merge->next;
        const int order = key == NULL ? -1 : compare(merge, mem_item_key(item), *key);

        if (order > 0) break;
        merge->ended = !merge->visit(merge->context, mem_item_key(item), mem_item_value(item));
        seek(merge, mem_item_key(item), true);
        if (order == 0) return true;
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

static enum tally_err scan(struct store *store, enum store_family family, struct bytes prefix,
                           struct bytes from, bool back, store_visit *visit, void *context,
                           struct tally_diag *diag)
{
    struct store_overlay *self = (struct store_overlay *)store;
    struct merge merge = {self->tables[family], prefix, .back = back, .visit = visit,
                          .context = context};
    uint8_t last[STORE_KEY_SIZE_MAX]; /* the largest key with the prefix */

    if (back) {
        ASSERT(prefix.size <= sizeof last);
        memset(last, UINT8_MAX, sizeof last);
        if (prefix.size > 0) memcpy(last, prefix.data, prefix.size);
    }
    seek(&merge, back ? bytes_of(last, sizeof last) : from, false);
    const enum tally_err err =
        self->base->ops->scan(self->base, family, prefix, from, back, visit_base, &merge, diag);

    if (err == TALLY_OK) (void)visit_items(&merge, NULL);
    return err;
}

static void close_overlay(struct store *store)
{
    struct store_overlay *self = (struct store_overlay *)store;

    for (size_t age = 0; age < AGES; age++) store_overlay_age(store);
    store_close(self->base);
    free(self);
}

static const struct store_ops ops = {.close = close_overlay,
                                     .append = store_rows_append,
                                     .read = store_rows_read,
                                     .put = put,
                                     .get = get,
                                     .scan = scan};

enum tally_err store_overlay_open(struct store *base, struct store **ret_store)
{
    struct store_overlay *self = calloc(1, sizeof *self);

    ASSERT(base->ops->read == store_rows_read);
    if (self == NULL) return TALLY_E_NO_MEMORY;
    store_begin(&self->store, &ops);
    self->base = base;
    self->store.last = store_last(base);
    *ret_store = &self->store;
    return TALLY_OK;
}

void store_overlay_share(struct store *store, struct store_changes *changes)
{
    struct store_overlay *self = (struct store_overlay *)store;

    ASSERT(store->ops == &ops && self->shared == NULL);
    self->shared = store_changes_hold(changes);
    for (size_t family = 0; family <= STORE_FAMILIES; family++)
        self->tables[family][SHARED] = changes->tables[family];
}

void store_overlay_age(struct store *store)
{
    struct store_overlay *self = (struct store_overlay *)store;

    ASSERT(store->ops == &ops);
    for (size_t family = 0; family <= STORE_FAMILIES; family++) {
        struct mem_table *tables = self->tables[family];

        mem_table_clear(&tables[OLDER]);
        tables[OLDER] = tables[NEWER];
        tables[NEWER] = tables[SHARED] = (struct mem_table){0};
    }
    store_changes_release(self->shared);
    self->shared = NULL;
}
