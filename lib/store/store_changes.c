#include "store/store_changes.h"

#include <stdlib.h>

#include "base/count.h"
#include "program/allocated.h"

struct store_changes *store_changes_open(uint64_t mark)
{
    struct store_changes *changes = allocated(calloc(1, sizeof *changes));

    changes->holders = 1;
    changes->mark = mark;
    return changes;
}

struct store_changes *store_changes_copy(const struct store_changes *changes)
{
    if (changes == NULL) return NULL;
    struct store_changes *copy = store_changes_open(changes->mark);

    copy->size = changes->size;
    for (size_t i = 0; i < COUNT(copy->tables); i++)
        copy->tables[i] = mem_table_copy(&changes->tables[i]);
    return copy;
}

struct store_changes *store_changes_hold(struct store_changes *changes)
{
    if (changes != NULL) changes->holders++;
    return changes;
}

void store_changes_release(struct store_changes *changes)
{
    if (changes == NULL || --changes->holders > 0) return;
    for (size_t i = 0; i < COUNT(changes->tables); i++) mem_table_clear(&changes->tables[i]);
    free(changes);
}

static size_t size_of(const struct mem_item *item)
{
    return item == NULL ? 0 : sizeof *item + item->key_size + item->value_size;
}

void store_changes_add(struct store_changes **changes, const struct store_put *puts,
                       size_t count)
{
    for (size_t i = 0; i < count && *changes != NULL; i++) {
        struct store_changes *self = *changes;
        struct mem_item *item = puts[i].erase ? NULL : mem_item_new(puts[i].key, puts[i].value);
        struct mem_item *old = mem_table_set(&self->tables[puts[i].family], puts[i].key, item);

        self->size = self->size + size_of(item) - size_of(old);
        free(old);
        if (self->size <= STORE_CHANGES_SIZE_MAX) continue;
        store_changes_release(self);
        *changes = NULL;
    }
}
