#include "client/documents/inventory.h"

#include <stdlib.h>
#include <string.h>

#include "client/read/history.h"
#include "crypto/hash.h"

const char *inventory_notice_kind(const struct document_id *id, char to[INVENTORY_KIND_SIZE])
{
    bytes_hex(id->hash.bytes, 8, stpcpy(to, "withheld-"));
    return to;
}

static bool add_reference(struct inventory *inventory, uint64_t index,
                          const struct event *event, const struct event_documents *named,
                          const struct event_document *document)
{
    char kind[INVENTORY_KIND_SIZE];
    const struct inventory_entry entry = {
        .id = document->id,
        .withheld = event_document(named, inventory_notice_kind(&document->id, kind)) != NULL,
        .index = index,
        .event = event->hash,
        .type = event->type,
        .files_root =
            event->artifacts_count > 0 ? event->artifacts[0].files_root : event->files_root,
        .claimed_time_ms = event->claimed_time_ms,
        .subject = arena_strdup(inventory->arena, event->subject),
        .role = arena_strdup(inventory->arena, document->role)};

    return entry.subject != NULL && entry.role != NULL &&
           ARENA_APPEND(inventory->arena, inventory->entries, inventory->count, entry) ==
               TALLY_OK;
}

enum tally_err inventory_add(struct inventory *inventory, uint64_t index,
                             const struct event *event)
{
    struct event_documents named;

    if ((inventory->arena == NULL && arena_open(0, &inventory->arena) != TALLY_OK) ||
        (inventory->scratch == NULL && arena_open(0, &inventory->scratch) != TALLY_OK))
        return TALLY_E_NO_MEMORY;
    arena_reset(inventory->scratch);
    bool good = event_documents(event, inventory->scratch, &named) == TALLY_OK;

    for (uint32_t i = 0; good && i < named.count; i++)
        if (inventory->only_count == 0 ||
            hash_among(&named.items[i].id.hash, inventory->only, inventory->only_count))
            good = add_reference(inventory, index, event, &named, &named.items[i]);
    return good ? erasure_index_add(&inventory->erasures, index, event) : TALLY_E_NO_MEMORY;
}

static int by_id(const void *a, const void *b)
{
    const struct inventory_entry *x = a, *y = b;
    const int order = memcmp(&x->id.hash, &y->id.hash, sizeof x->id.hash);

    return order != 0 ? order : (int)x->id.salted - (int)y->id.salted;
}

void inventory_finish(struct inventory *inventory)
{
    uint32_t last = 0;

    if (inventory->count == 0) return;
    for (uint32_t i = 0; i < inventory->count; i++) {
        struct inventory_entry *entry = &inventory->entries[i];

        entry->erased =
            erasure_index_find(&inventory->erasures, &entry->event, &entry->id.hash, NULL);
    }
    qsort(inventory->entries, inventory->count, sizeof *inventory->entries, by_id);
    /* Merge the entries of each document. An entry that is not erased wins. */
    for (uint32_t i = 1; i < inventory->count; i++) {
        const struct inventory_entry *one = &inventory->entries[i];
        struct inventory_entry *kept = &inventory->entries[last];

        if (by_id(kept, one) != 0)
            inventory->entries[++last] = *one;
        else if (kept->erased != one->erased ? kept->erased : one->index < kept->index)
            *kept = *one;
    }
    inventory->count = last + 1;
}

static enum tally_err add_event(void *inventory, const struct history_event *item)
{
    return inventory_add(inventory, item->index, &item->event);
}

enum tally_err inventory_read(struct inventory *inventory, struct cluster cluster, uint64_t to,
                              struct tally_diag *diag)
{
    const struct tally_log_query query = {.to = to};
    const enum tally_err err = history_scan_query(cluster, &query, add_event, inventory, diag);

    inventory_finish(inventory);
    return err;
}

const struct inventory_entry *inventory_find(const struct inventory *inventory,
                                             const struct document_id *id)
{
    const struct inventory_entry key = {.id = *id};

    if (inventory->count == 0) return NULL;
    return bsearch(&key, inventory->entries, inventory->count, sizeof key, by_id);
}

void inventory_close(struct inventory *inventory)
{
    erasure_index_free(&inventory->erasures);
    arena_close(inventory->arena);
    arena_close(inventory->scratch);
    *inventory = (struct inventory){0};
}
