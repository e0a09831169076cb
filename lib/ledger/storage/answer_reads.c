#include "ledger/storage/answer_reads.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "crypto/hash.h"
#include "governance/state/shown.h"

enum {
    MARKS = 1 << 20,
    BUCKETS = 1 << 17,
    SIZE_MAX_BYTES = 64 * 1024 * 1024, /* of all sets; the cache is emptied at this size */
};

struct kept {
    struct kept *next;
    struct cached_reads set;
    uint32_t keys[];
};

struct tables {
    atomic_uint_least32_t marks[MARKS]; /* by fingerprint: the last flush that wrote it */
    struct kept *buckets[BUCKETS];
};

struct answer_reads {
    atomic_uint_least32_t flushes;   /* that have ended */
    atomic_uint_least32_t unmarked;  /* the last flush that found no tables */
    _Atomic(struct tables *) tables; /* NULL until the first use */
    pthread_mutex_t lock;            /* guards the buckets and `size` */
    size_t size;
};

enum tally_err answer_reads_open(struct answer_reads **ret_cache)
{
    *ret_cache = calloc(1, sizeof **ret_cache);
    if (*ret_cache == NULL) return TALLY_E_NO_MEMORY;
    (void)pthread_mutex_init(&(*ret_cache)->lock, NULL);
    return TALLY_OK;
}

static size_t size_of(const struct cached_reads *set)
{
    return sizeof(struct kept) + set->count * sizeof *set->keys;
}

static void drop(struct answer_reads *cache, struct kept **link)
{
    struct kept *kept = *link;

    *link = kept->next;
    cache->size -= size_of(&kept->set);
    free(kept);
}

static void drop_all(struct answer_reads *cache, struct tables *tables)
{
    for (size_t i = 0; i < BUCKETS && cache->size > 0; i++)
        while (tables->buckets[i] != NULL) drop(cache, &tables->buckets[i]);
}

void answer_reads_close(struct answer_reads *cache)
{
    if (cache == NULL) return;
    struct tables *tables = atomic_load(&cache->tables);

    if (tables != NULL) drop_all(cache, tables);
    free(tables);
    (void)pthread_mutex_destroy(&cache->lock);
    free(cache);
}

uint32_t answer_reads_fingerprint(struct bytes key)
{
    uint8_t hash[8];
    uint32_t fingerprint;

    hash_short(0, key.data, key.size, hash);
    memcpy(&fingerprint, hash, sizeof fingerprint);
    return fingerprint;
}

/* ---- flushes ---- */

void answer_reads_mark(struct answer_reads *cache, const struct store_put *puts, size_t count)
{
    struct tables *tables = atomic_load(&cache->tables);
    const uint32_t flush = atomic_load(&cache->flushes) + 1;

    if (tables == NULL) {
        atomic_store(&cache->unmarked, flush);
        return;
    }
    for (size_t i = 0; i < count; i++)
        if (puts[i].family == STORE_STATE && shown(puts[i].key))
            atomic_store(&tables->marks[answer_reads_fingerprint(puts[i].key) % MARKS], flush);
}

void answer_reads_flushed(struct answer_reads *cache)
{
    /* Before the counter wraps, it stops one below the last mark. No set that contains an entry
     * written since then is valid again. */
    if (atomic_load(&cache->flushes) < UINT32_MAX - 1) atomic_fetch_add(&cache->flushes, 1);
}

/* ---- sets ---- */

uint32_t answer_reads_begin(struct answer_reads *cache)
{
    pthread_mutex_lock(&cache->lock);
    if (atomic_load(&cache->tables) == NULL)
        atomic_store(&cache->tables, calloc(1, sizeof(struct tables)));
    pthread_mutex_unlock(&cache->lock);
    return atomic_load(&cache->flushes);
}

/* The link to the question's set, or the end of its bucket. */
static struct kept **link_of(struct tables *tables, const struct tally_hash *question)
{
    uint32_t number;

    memcpy(&number, question->bytes, sizeof number);
    struct kept **link = &tables->buckets[number % BUCKETS];

    while (*link != NULL && !hash_equal(&(*link)->set.question, question))
        link = &(*link)->next;
    return link;
}

void answer_reads_keep(struct answer_reads *cache, const struct cached_reads *set)
{
    struct tables *tables = atomic_load(&cache->tables);
    struct kept *kept = tables == NULL ? NULL : malloc(size_of(set));

    if (kept == NULL) return;
    kept->set = *set;
    kept->set.keys = memcpy(kept->keys, set->keys, set->count * sizeof *set->keys);
    pthread_mutex_lock(&cache->lock);
    if (cache->size > SIZE_MAX_BYTES) drop_all(cache, tables);
    struct kept **link = link_of(tables, &set->question);

    if (*link != NULL) drop(cache, link);
    kept->next = *link;
    *link = kept;
    cache->size += size_of(set);
    pthread_mutex_unlock(&cache->lock);
}

static bool holds(struct answer_reads *cache, struct tables *tables,
                  const struct cached_reads *set, uint64_t time_ms)
{
    if (atomic_load(&cache->unmarked) > set->flushes || time_ms < set->from_ms ||
        (set->until_ms != 0 && time_ms >= set->until_ms))
        return false;
    for (uint32_t i = 0; i < set->count; i++)
        if (atomic_load(&tables->marks[set->keys[i] % MARKS]) > set->flushes) return false;
    return true;
}

static bool has_any(const struct cached_reads *set, const uint32_t *keys, uint32_t count)
{
    for (uint32_t i = 0; i < set->count; i++)
        for (uint32_t k = 0; k < count; k++)
            if (set->keys[i] == keys[k]) return true;
    return false;
}

bool answer_reads_disjoint(struct answer_reads *cache, const struct tally_hash *question,
                           uint64_t time_ms, const uint32_t *keys, uint32_t count)
{
    struct tables *tables = atomic_load(&cache->tables);

    if (tables == NULL) return false;
    pthread_mutex_lock(&cache->lock);
    const struct kept *kept = *link_of(tables, question);
    const bool disjoint = kept != NULL && holds(cache, tables, &kept->set, time_ms) &&
                          !has_any(&kept->set, keys, count);

    pthread_mutex_unlock(&cache->lock);
    return disjoint;
}
