#include "ledger/read/search_cache.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "formats/event/event_terms.h"

enum { BUCKETS = 32749 }; /* a prime */

struct span {
    struct span *next; /* in its bucket */
    struct span_id id;
    uint32_t entries, postings_count;
    uint32_t postings[];
};

struct search_cache {
    pthread_mutex_t lock;
    size_t size, size_max;
    uint32_t victim; /* the bucket that is emptied next */
    struct span *buckets[BUCKETS];
};

void postings_match(struct postings postings, struct postings terms, bool matches[SPAN_ENTRIES])
{
    for (uint32_t i = 0, k = 0; i < postings.count && k < terms.count;) {
        const uint32_t has = postings.items[i] / SPAN_ENTRIES,
                       wanted = terms.items[k] / SPAN_ENTRIES;

        if (has == wanted) matches[postings.items[i] % SPAN_ENTRIES] = true;
        if (has <= wanted)
            i++;
        else
            k++;
    }
}

static size_t span_size(uint32_t postings_count)
{
    return sizeof(struct span) + postings_count * sizeof(uint32_t);
}

/* Returns the link to the span, or the null link at the end of its bucket. */
static struct span **find_span(struct search_cache *cache, struct span_id id)
{
    const uint64_t hash = id.list % BUCKETS * 7919 + (uint64_t)id.type * 104729 + id.number;
    struct span **link = &cache->buckets[hash % BUCKETS];

    while (*link != NULL && ((*link)->id.list != id.list || (*link)->id.number != id.number ||
                             (*link)->id.type != id.type))
        link = &(*link)->next;
    return link;
}

static void drop_span(struct search_cache *cache, struct span **link)
{
    struct span *span = *link;

    *link = span->next;
    cache->size -= span_size(span->postings_count);
    free(span);
}

static void shrink_to(struct search_cache *cache, size_t size)
{
    while (cache->size > size) {
        if (cache->buckets[cache->victim] != NULL)
            drop_span(cache, &cache->buckets[cache->victim]);
        else
            cache->victim = (cache->victim + 1) % BUCKETS;
    }
}

struct search_cache *search_cache_open(size_t size_max)
{
    struct search_cache *cache = calloc(1, sizeof *cache);

    if (cache == NULL) return NULL;
    (void)pthread_mutex_init(&cache->lock, NULL);
    cache->size_max = size_max;
    return cache;
}

void search_cache_close(struct search_cache *cache)
{
    if (cache == NULL) return;
    shrink_to(cache, 0);
    (void)pthread_mutex_destroy(&cache->lock);
    free(cache);
}

uint32_t search_cache_match(struct search_cache *cache, struct span_id id,
                            struct postings terms, bool matches[SPAN_ENTRIES])
{
    uint32_t entries = 0;

    (void)pthread_mutex_lock(&cache->lock);
    const struct span *span = *find_span(cache, id);

    if (span != NULL) {
        postings_match((struct postings){span->postings_count, span->postings}, terms, matches);
        entries = span->entries;
    }
    (void)pthread_mutex_unlock(&cache->lock);
    return entries;
}

/* Returns a new span with the postings of both, or NULL without memory. `old` may be NULL. */
static struct span *join_postings(const struct span *old, struct postings added)
{
    const uint32_t kept = old == NULL ? 0 : old->postings_count;
    struct span *span = malloc(span_size(kept + added.count));

    if (span == NULL) return NULL;
    span->postings_count = kept + added.count;
    if (added.count > 0) memcpy(span->postings, added.items, added.count * sizeof(uint32_t));
    if (kept == 0) return span;
    memcpy(span->postings + added.count, old->postings, kept * sizeof(uint32_t));
    qsort(span->postings, span->postings_count, sizeof(uint32_t), event_terms_compare);
    return span;
}

void search_cache_extend(struct search_cache *cache, struct span_id id, uint32_t from,
                         uint32_t to, struct postings added)
{
    (void)pthread_mutex_lock(&cache->lock);
    struct span **link = find_span(cache, id);
    const uint32_t indexed = *link == NULL ? 0 : (*link)->entries;
    struct span *span = indexed == from ? join_postings(*link, added) : NULL;

    if (span != NULL) {
        if (*link != NULL) drop_span(cache, link);
        span->id = id;
        span->entries = to;
        span->next = *link;
        *link = span;
        cache->size += span_size(span->postings_count);
        shrink_to(cache, cache->size_max);
    }
    (void)pthread_mutex_unlock(&cache->lock);
}
