/* value_cache - A cache of the raw values of state entries, and of their absence.
 *
 * Size          When it is first full, it starts again, empty, at its largest size. After that,
 *               or if the memory is not available, new values displace the oldest ones.
 * Invalidation  The owner passes every write to value_cache_set(), or clears the cache.
 *
 * The owner also supplies the hash of each key. One thread at a time uses a cache. */
#ifndef STORAGE_VALUE_CACHE_H
#define STORAGE_VALUE_CACHE_H

#include "base/bytes.h"

struct value_cache;

/* `size` is a power of two of at least 4 KiB. So is `size_max`, unless it is below `size`, in
 * which case the cache never grows. The index takes another eighth. Returns NULL without
 * memory. */
struct value_cache *value_cache_open(size_t size, size_t size_max);
void value_cache_close(struct value_cache *cache); /* NULL is accepted */
void value_cache_clear(struct value_cache *cache);

/* Returns false if the key is not cached. The value's data is NULL if the key is known to be
 * absent, and otherwise valid until the next value_cache_set(). */
bool value_cache_get(const struct value_cache *cache, uint64_t hash, struct bytes key,
                     struct bytes *ret_value);
/* `value` is NULL for an absent key. An item above 1/16 of the size only removes the former. */
void value_cache_set(struct value_cache *cache, uint64_t hash, struct bytes key,
                     const struct bytes *value);

#endif
