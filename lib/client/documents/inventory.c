#include "client/documents/inventory.h"

#include <stdlib.h>
#include <string.h>

#include "crypto/hash.h"

/* An erasure.requested event, or one hash of an erasure.executed event. */
struct inventory_erasure {
    bool executed;
    struct tally_hash request;
    struct tally_hash hash; /* executed: the document; otherwise the event that names it */
};

static bool is_wanted(const struct inventory *inventory, const struct tally_hash *hash)
{
    for (size_t i = 0; i < inventory->only_count; i++)
        if (hash_equal(&inventory->only[i], hash)) return true;
    return inventory->only_count == 0;
}

static const char *keep(struct inventory *inventory, const char *text)
{
    return (const char *)arena_copy(inventory->arena, bytes_of(text, strlen(text))).data;
}

static bool add_mention(struct inventory *inventory, uint64_t index, const struct event *event,
                        const struct event_document *document)
{
    const struct inventory_entry entry = {.id = document->id,
                                          .index = index,
                                          .event = event->hash,
                                          .type = event->type,
                                          .subject = keep(inventory, event->subject),
                                          .role = keep(inventory, document->role)};
    struct inventory_entry *entries =
        arena_grow(inventory->arena, inventory->entries, inventory->count, sizeof entry);

    if (entries == NULL || entry.subject == NULL || entry.role == NULL) return false;
    inventory->entries = entries;
    entries[inventory->count++] = entry;
    return true;
}

static bool add_erasure(struct inventory *inventory, struct inventory_erasure erasure)
{
    struct inventory_erasure *erasures = arena_grow(inventory->arena, inventory->erasures,
                                                    inventory->erasures_count, sizeof erasure);

    if (erasures == NULL) return false;
    inventory->erasures = erasures;
    erasures[inventory->erasures_count++] = erasure;
    return true;
}

enum tally_err inventory_add(struct inventory *inventory, uint64_t index,
                             const struct event *event)
{
    const struct event_erasure *erasure = &event->erasure;
    struct event_documents named;

    if ((inventory->arena == NULL && arena_open(0, &inventory->arena) != TALLY_OK) ||
        (inventory->scratch == NULL && arena_open(0, &inventory->scratch) != TALLY_OK))
        return TALLY_E_NO_MEMORY;
    arena_reset(inventory->scratch, 0);
    bool good = event_documents(event, inventory->scratch, &named) == TALLY_OK;

    for (uint32_t i = 0; good && i < named.count; i++)
        if (is_wanted(inventory, &named.items[i].id.hash))
            good = add_mention(inventory, index, event, &named.items[i]);
    if (good && event->type == EVENT_ERASURE_REQUESTED)
        good = add_erasure(inventory,
                           (struct inventory_erasure){false, event->hash, erasure->event});
    if (event->type == EVENT_ERASURE_EXECUTED)
        for (uint32_t i = 0; good && i < erasure->commitments_count; i++)
            good = add_erasure(inventory, (struct inventory_erasure){true, erasure->event,
                                                                     erasure->commitments[i]});
    return good ? TALLY_OK : TALLY_E_NO_MEMORY;
}

/* ---- orders -------------------------------------------------------------------------- */

static int by_id(const void *a, const void *b)
{
    const struct inventory_entry *x = a, *y = b;
    const int order = memcmp(&x->id.hash, &y->id.hash, sizeof x->id.hash);

    return order != 0 ? order : (int)x->id.salted - (int)y->id.salted;
}

static int by_mention(const void *a, const void *b)
{
    const struct inventory_entry *x = a, *y = b;
    const int order = by_id(a, b);

    return order != 0 ? order : memcmp(&x->event, &y->event, sizeof x->event);
}

/* Each request sorts directly before its executions. */
static int by_request(const void *a, const void *b)
{
    const struct inventory_erasure *x = a, *y = b;
    const int order = memcmp(&x->request, &y->request, sizeof x->request);

    return order != 0 ? order : (int)x->executed - (int)y->executed;
}

/* ---- the result ---------------------------------------------------------------------- */

/* Merges the neighbours that `compare` finds equal. An entry that is not erased wins. */
static void merge(struct inventory *inventory, int (*compare)(const void *, const void *))
{
    uint32_t last = 0;

    for (uint32_t i = 1; i < inventory->count; i++) {
        const struct inventory_entry *one = &inventory->entries[i];
        struct inventory_entry *kept = &inventory->entries[last];

        if (compare(kept, one) != 0)
            inventory->entries[++last] = *one;
        else if (kept->erased != one->erased ? kept->erased : one->index < kept->index)
            *kept = *one;
    }
    inventory->count = last + 1;
}

static void mark_erased(struct inventory *inventory, const struct tally_hash *event,
                        const struct tally_hash *hash)
{
    for (int salted = 0; salted < 2; salted++) {
        const struct inventory_entry key = {.id = {*hash, salted == 1}, .event = *event};
        struct inventory_entry *found =
            bsearch(&key, inventory->entries, inventory->count, sizeof key, by_mention);

        if (found != NULL) found->erased = true;
    }
}

void inventory_finish(struct inventory *inventory)
{
    const struct inventory_erasure *request = NULL;

    if (inventory->count == 0) return;
    qsort(inventory->entries, inventory->count, sizeof *inventory->entries, by_mention);
    merge(inventory, by_mention); /* an event may name a document twice */
    if (inventory->erasures_count > 0)
        qsort(inventory->erasures, inventory->erasures_count, sizeof *request, by_request);
    for (uint32_t i = 0; i < inventory->erasures_count; i++) {
        const struct inventory_erasure *one = &inventory->erasures[i];

        if (!one->executed)
            request = one;
        else if (request != NULL && hash_equal(&request->request, &one->request))
            mark_erased(inventory, &request->hash, &one->hash);
    }
    merge(inventory, by_id);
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
    arena_close(inventory->arena);
    arena_close(inventory->scratch);
    *inventory = (struct inventory){0};
}
