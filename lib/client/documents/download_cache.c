/* A map from hashes in hex to results. Only the contents are outside the arena. */
#include "client/documents/download_cache.h"

#include "base/text/out_values.h"

const struct download *download_cache_find(const struct download_cache *cache,
                                           const struct tally_hash *hash,
                                           enum download_level level)
{
    const struct cached_download *entry = MAP_GET(&cache->entries, OUT_HEX(hash->bytes));

    return entry != NULL && entry->known >= level ? &entry->result : NULL;
}

void download_cache_note(struct download_cache *cache, const struct tally_hash *hash,
                         enum download_level level)
{
    struct cached_download *entry = MAP_GET(&cache->entries, OUT_HEX(hash->bytes));

    if (cache->is_full) return;
    if (entry == NULL && cache->entries.map.count < DOWNLOAD_CACHE_COUNT &&
        (cache->arena != NULL || arena_open(0, &cache->arena) == TALLY_OK))
        entry = MAP_PUT(cache->arena, &cache->entries, OUT_HEX(hash->bytes));
    if (entry == NULL) return;
    if (entry->wanted == DOWNLOAD_NOTHING) cache->missed++;
    entry->hash = *hash;
    if (level > entry->wanted) entry->wanted = level;
}

bool download_cache_lacks(const struct cached_download *entry)
{
    return entry->wanted > entry->known;
}

static void drop_result(struct download_cache *cache, struct cached_download *entry)
{
    cache->bytes -= entry->result.document.size;
    document_free(&entry->result.document);
    entry->result = (struct download){0};
    entry->known = DOWNLOAD_NOTHING;
}

void download_cache_set(struct download_cache *cache, struct cached_download *entry,
                        enum download_level level, struct download *result)
{
    drop_result(cache, entry);
    const bool fits = result->document.size <= DOWNLOAD_CACHE_BYTES - cache->bytes;

    cache->is_full |= !fits;
    entry->known = fits ? level : DOWNLOAD_STATE;
    if (!fits) document_free(&result->document);
    entry->result = *result;
    cache->bytes += result->document.size;
}

void download_cache_forget(struct download_cache *cache, const struct tally_hash *hash)
{
    struct cached_download *entry = MAP_GET(&cache->entries, OUT_HEX(hash->bytes));

    if (entry != NULL) drop_result(cache, entry);
}

void download_cache_close(struct download_cache *cache)
{
    MAP_EACH (&cache->entries, entry) drop_result(cache, entry);
    arena_close(cache->arena);
    *cache = (struct download_cache){0};
}
