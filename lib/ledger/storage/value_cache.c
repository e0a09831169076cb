/* Items are appended to a ring buffer, and found through a set-associative index. Positions
 * count all bytes that were ever appended, so an overwritten item has one below `oldest`. A
 * lookup and a write both take the first slot with the hash, so no former value is found. */
#include "ledger/storage/value_cache.h"

#include <stdlib.h>
#ifdef __linux__
#include <sys/mman.h>
#endif

#include "base/assert.h"

enum { WAYS = 4, BYTES_PER_SET = 512, ITEMS_MIN = 16 };
#define ABSENT UINT32_MAX /* as a value_size */

struct slot {
    uint64_t hash, position; /* position 0: unused */
};

/* The key and the value follow it. */
struct header {
    uint32_t key_size, value_size;
};

struct value_cache {
    size_t size, size_max;
    uint64_t oldest, next; /* positions */
    struct slot *slots;
    uint8_t *ring;
};

static size_t slots_count(size_t size)
{
    return size / BYTES_PER_SET * WAYS;
}

/* Start again with an empty ring. Returns false, and changes nothing, without memory. */
static bool start_ring(struct value_cache *cache, size_t size)
{
    ASSERT(size >= 4096 && (size & (size - 1)) == 0);
    struct slot *slots = calloc(slots_count(size), sizeof *slots);
    uint8_t *ring = malloc(size);

    if (slots == NULL || ring == NULL) {
        free(slots);
        free(ring);
        return false;
    }
    free(cache->slots);
    free(cache->ring);
    cache->slots = slots;
    cache->ring = ring;
    cache->oldest = cache->next = cache->size = size;
    return true;
}

/* Lookups are at random addresses, so with small pages most of them would miss the TLB. */
static void prefer_huge_pages(void *memory, size_t size)
{
#ifdef __linux__
    enum { HUGE_PAGE = 2 << 20 };
    const size_t skip = (HUGE_PAGE - (uintptr_t)memory % HUGE_PAGE) % HUGE_PAGE;

    if (size >= skip + HUGE_PAGE)
        (void)madvise((uint8_t *)memory + skip, (size - skip) / HUGE_PAGE * HUGE_PAGE,
                      MADV_HUGEPAGE);
#else
    (void)memory;
    (void)size;
#endif
}

static void grow(struct value_cache *cache)
{
    if (start_ring(cache, cache->size_max)) {
        prefer_huge_pages(cache->slots, slots_count(cache->size) * sizeof *cache->slots);
        prefer_huge_pages(cache->ring, cache->size);
    }
    cache->size_max = cache->size; /* a failed allocation is not repeated */
}

struct value_cache *value_cache_open(size_t size, size_t size_max)
{
    struct value_cache *cache = malloc(sizeof *cache);

    if (cache == NULL) return NULL;
    *cache = (struct value_cache){.size_max = size_max};
    if (start_ring(cache, size)) return cache;
    free(cache);
    return NULL;
}

void value_cache_close(struct value_cache *cache)
{
    if (cache == NULL) return;
    free(cache->slots);
    free(cache->ring);
    free(cache);
}

static size_t offset_of(const struct value_cache *cache, uint64_t position)
{
    return (size_t)(position & (cache->size - 1));
}

static void wrap_around(struct value_cache *cache)
{
    cache->next += cache->size - offset_of(cache, cache->next);
}

void value_cache_clear(struct value_cache *cache)
{
    wrap_around(cache);
    cache->oldest = cache->next;
}

/* Return the slot with this hash, or else the oldest one of its set. */
static struct slot *find_slot(const struct value_cache *cache, uint64_t hash)
{
    struct slot *set = &cache->slots[(hash & (cache->size / BYTES_PER_SET - 1)) * WAYS];
    struct slot *oldest = set;

    for (size_t i = 0; i < WAYS; i++) {
        if (set[i].hash == hash) return &set[i];
        if (set[i].position < oldest->position) oldest = &set[i];
    }
    return oldest;
}

bool value_cache_get(const struct value_cache *cache, uint64_t hash, struct bytes key,
                     struct bytes *ret_value)
{
    const struct slot *slot = find_slot(cache, hash);
    struct header header;

    if (slot->hash != hash || slot->position < cache->oldest) return false;
    const uint8_t *item = cache->ring + offset_of(cache, slot->position);

    memcpy(&header, item, sizeof header);
    if (!bytes_equal(bytes_of(item + sizeof header, header.key_size), key)) return false;
    *ret_value = header.value_size == ABSENT
                     ? (struct bytes){0}
                     : bytes_of(item + sizeof header + key.size, header.value_size);
    return true;
}

void value_cache_set(struct value_cache *cache, uint64_t hash, struct bytes key,
                     const struct bytes *value)
{
    const struct header header = {(uint32_t)key.size,
                                  value == NULL ? ABSENT : (uint32_t)value->size};
    const size_t size = sizeof header + key.size + (value == NULL ? 0 : value->size);

    if (cache->size < cache->size_max && cache->next - cache->oldest + size > cache->size)
        grow(cache);
    struct slot *slot = find_slot(cache, hash);

    *slot = (struct slot){.hash = hash};
    if (size > cache->size / ITEMS_MIN) return;
    if (offset_of(cache, cache->next) + size > cache->size) wrap_around(cache);
    struct bytes_writer item = bytes_writer(cache->ring + offset_of(cache, cache->next), size);

    bytes_put(&item, &header, sizeof header);
    bytes_put(&item, key.data, key.size);
    if (value != NULL) bytes_put(&item, value->data, value->size);
    slot->position = cache->next;
    cache->next += size;
    if (cache->next - cache->oldest > cache->size) cache->oldest = cache->next - cache->size;
}
