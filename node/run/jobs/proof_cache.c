#include "run/jobs/proof_cache.h"

#include <pthread.h>
#include <stdlib.h>

#include "crypto/hash.h"
#include "program/allocated.h"

enum {
    ITEMS_MAX = 4096,
    SLOTS = 2 * ITEMS_MAX, /* so that a search always meets a free slot */
    SIZE_MAX_TOTAL = 16 << 20,
};

struct proof_slot {
    struct tally_hash key;
    struct buffer *file; /* NULL: free */
};

struct proof_cache {
    pthread_mutex_t lock;
    struct buffer *shared; /* NULL before the first */
    uint64_t shared_until_ms;
    size_t count, size; /* files, and their bytes */
    struct proof_slot slots[SLOTS];
};

struct proof_cache *proof_cache_open(void)
{
    struct proof_cache *cache = allocated(calloc(1, sizeof *cache));

    pthread_mutex_init(&cache->lock, NULL);
    return cache;
}

static void drop_files(struct proof_cache *cache)
{
    for (size_t i = 0; i < SLOTS; i++) {
        buffer_release(cache->slots[i].file);
        cache->slots[i].file = NULL;
    }
    cache->count = cache->size = 0;
}

void proof_cache_close(struct proof_cache *cache)
{
    if (cache == NULL) return;
    drop_files(cache);
    buffer_release(cache->shared);
    pthread_mutex_destroy(&cache->lock);
    free(cache);
}

/* Returns the key's slot, or the free one that it would take. */
static struct proof_slot *find_slot(struct proof_cache *cache, const struct tally_hash *key)
{
    uint32_t at = ((uint32_t)key->bytes[0] << 8 | key->bytes[1]) % SLOTS;

    while (cache->slots[at].file != NULL && !hash_equal(&cache->slots[at].key, key))
        at = (at + 1) % SLOTS;
    return &cache->slots[at];
}

struct buffer *proof_cache_get(struct proof_cache *cache, const struct tally_hash *key)
{
    pthread_mutex_lock(&cache->lock);
    struct buffer *file = find_slot(cache, key)->file;

    if (file != NULL) (void)buffer_hold(file);
    pthread_mutex_unlock(&cache->lock);
    return file;
}

void proof_cache_put(struct proof_cache *cache, const struct tally_hash *key, struct bytes file)
{
    pthread_mutex_lock(&cache->lock);
    if (cache->count == ITEMS_MAX || cache->size + file.size > SIZE_MAX_TOTAL)
        drop_files(cache);
    struct proof_slot *slot = find_slot(cache, key);

    if (slot->file == NULL) {
        *slot = (struct proof_slot){*key, allocated(buffer_copy(file))};
        cache->count++;
        cache->size += file.size;
    }
    pthread_mutex_unlock(&cache->lock);
}

void proof_cache_share(struct proof_cache *cache, struct bytes checkpoint, uint64_t now_ms)
{
    pthread_mutex_lock(&cache->lock);
    if (now_ms >= cache->shared_until_ms) {
        if (cache->shared != NULL && !bytes_equal(buffer_bytes(cache->shared), checkpoint))
            drop_files(cache);
        buffer_release(cache->shared);
        cache->shared = allocated(buffer_copy(checkpoint));
        cache->shared_until_ms = now_ms + PROOF_CACHE_SHARED_MS;
    }
    pthread_mutex_unlock(&cache->lock);
}

struct buffer *proof_cache_shared(struct proof_cache *cache, uint64_t now_ms)
{
    pthread_mutex_lock(&cache->lock);
    struct buffer *shared = now_ms < cache->shared_until_ms ? buffer_hold(cache->shared) : NULL;

    pthread_mutex_unlock(&cache->lock);
    return shared;
}
