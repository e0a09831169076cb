#include "ledger/apply/batch_cache.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "store/budget.h"

/* The parts from one batch_cache_put(). */
struct item {
    const struct body_part *parts;
    uint32_t count, found;
    struct arena *arena;
    struct buffer *bytes;
};

struct batch_cache {
    pthread_mutex_t lock;
    size_t size, count;
    struct item items[BATCH_CACHE_SLOTS]; /* the oldest first */
};

struct batch_cache *batch_cache_open(void)
{
    struct batch_cache *batch_cache = calloc(1, sizeof *batch_cache);

    if (batch_cache != NULL) (void)pthread_mutex_init(&batch_cache->lock, NULL);
    return batch_cache;
}

static size_t size_of(const struct item *item)
{
    return arena_used(item->arena) + item->bytes->size;
}

static void drop(struct batch_cache *batch_cache, size_t slot)
{
    struct item *item = &batch_cache->items[slot];

    batch_cache->size -= size_of(item);
    arena_close(item->arena);
    buffer_release(item->bytes);
    memmove(item, item + 1, (--batch_cache->count - slot) * sizeof *item);
}

void batch_cache_close(struct batch_cache *batch_cache)
{
    if (batch_cache == NULL) return;
    while (batch_cache->count > 0) drop(batch_cache, batch_cache->count - 1);
    (void)pthread_mutex_destroy(&batch_cache->lock);
    free(batch_cache);
}

/* Evict the oldest items until `size` fits, except those that apply is using. */
static bool evict_for(struct batch_cache *batch_cache, size_t size)
{
    for (size_t slot = 0; batch_cache->count == BATCH_CACHE_SLOTS ||
                          batch_cache->size + size > budget_get().recent_blocks;) {
        if (slot == batch_cache->count) return false;
        if (batch_cache->items[slot].found > 0)
            slot++;
        else
            drop(batch_cache, slot);
    }
    return true;
}

void batch_cache_put(struct batch_cache *batch_cache, const struct body_part *parts,
                     uint32_t count, struct arena *arena, struct buffer *bytes)
{
    const struct item item = {.parts = parts, .count = count, .arena = arena, .bytes = bytes};

    (void)pthread_mutex_lock(&batch_cache->lock);
    if (count > 0 && evict_for(batch_cache, size_of(&item))) {
        (void)buffer_hold(bytes);
        batch_cache->items[batch_cache->count++] = item;
        batch_cache->size += size_of(&item);
    } else {
        arena_close(arena);
    }
    (void)pthread_mutex_unlock(&batch_cache->lock);
}

/* A follower applies the same buffer that it verified. Otherwise compare the trailing signature
 * first, because it shows a difference soonest. */
static bool same(struct bytes a, struct bytes b)
{
    const size_t end = a.size < SIGN_SIGNATURE_BYTES ? 0 : a.size - SIGN_SIGNATURE_BYTES;

    if (a.size != b.size) return false;
    return a.data == b.data ||
           (memcmp(a.data + end, b.data + end, a.size - end) == 0 && bytes_equal(a, b));
}

const struct body_part *batch_cache_find(void *context, struct bytes batch)
{
    struct batch_cache *batch_cache = context;
    const struct body_part *part = NULL;

    (void)pthread_mutex_lock(&batch_cache->lock);
    for (size_t slot = 0; slot < batch_cache->count && part == NULL; slot++) {
        struct item *item = &batch_cache->items[slot];

        if (item->found < item->count && same(item->parts[item->found].batch.bytes, batch))
            part = &item->parts[item->found++];
    }
    (void)pthread_mutex_unlock(&batch_cache->lock);
    return part;
}

void batch_cache_sweep(struct batch_cache *batch_cache)
{
    (void)pthread_mutex_lock(&batch_cache->lock);
    for (size_t slot = batch_cache->count; slot-- > 0;)
        if (batch_cache->items[slot].found > 0) drop(batch_cache, slot);
    (void)pthread_mutex_unlock(&batch_cache->lock);
}
