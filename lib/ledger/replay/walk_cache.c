/* Keys are hashed into buckets, and each bucket has the number of its last write. A collision
 * can therefore only drop a valid walk. A kept walk starts from the stored registration, and
 * points to nothing outside its own arena. */
#include "ledger/replay/walk_cache.h"

#include <stdlib.h>

#include "base/work.h"
#include "crypto/hash.h"
#include "governance/eligibility/provenance_source.h"
#include "ledger/replay/walk_compare.h"

enum { WALKS_MAX = 128, CACHE_SIZE_MAX = 32 << 20, BUCKETS = UINT16_MAX + 1 };

struct kept_walk {
    struct kept_walk *next; /* used less recently */
    struct arena *arena;    /* holds this struct too */
    struct provenance_query query;
    struct registration registration;
    struct provenance provenance;
    uint64_t work, registration_work;
    uint64_t valid_at; /* a number of writes */
    bool is_stale;     /* the current event may still use its result */
    uint32_t reads_count;
    uint16_t *reads; /* buckets */
};

struct walk_cache {
    struct ledger_state *state;
    bool checks;
    struct kept_walk *walks;
    size_t count, size;
    uint64_t hits;
    bool is_read[UINT8_MAX + 1]; /* by the tag of a key; other writes are ignored */
    uint64_t writes;
    uint64_t written_at[BUCKETS];
};

/* ---- invalidation ---- */

static uint16_t bucket_of(struct bytes key)
{
    uint8_t hash[8];

    hash_short(0, key.data, key.size, hash);
    return (uint16_t)bytes_little(hash, sizeof(uint16_t));
}

static void note_write(void *context, struct bytes key)
{
    struct walk_cache *cache = context;

    if (cache->is_read[key.data[0]]) cache->written_at[bucket_of(key)] = ++cache->writes;
}

static bool is_valid(const struct walk_cache *cache, const struct kept_walk *walk)
{
    for (uint32_t i = 0; i < walk->reads_count && walk->valid_at != cache->writes; i++)
        if (cache->written_at[walk->reads[i]] > walk->valid_at) return false;
    return true;
}

/* Returns NULL unless there is a valid walk, which becomes the first. */
static struct kept_walk *find(struct walk_cache *cache, const struct provenance_query *query)
{
    for (struct kept_walk **link = &cache->walks; *link != NULL; link = &(*link)->next) {
        struct kept_walk *walk = *link;

        if (walk->is_stale || walk->query.level != query->level) continue;
        if (walk->query.reads_current != query->reads_current) continue;
        if (strcmp(walk->query.subject, query->subject) != 0) continue;
        walk->is_stale = !is_valid(cache, walk);
        if (walk->is_stale) return NULL;
        walk->valid_at = cache->writes;
        *link = walk->next;
        walk->next = cache->walks;
        cache->walks = walk;
        return walk;
    }
    return NULL;
}

static void trim(struct walk_cache *cache, size_t count_max, size_t size_max)
{
    cache->count = cache->size = 0;
    for (struct kept_walk **link = &cache->walks; *link != NULL;) {
        struct kept_walk *walk = *link;
        const size_t size = cache->size + arena_used(walk->arena);

        if (walk->is_stale || cache->count == count_max || size > size_max) {
            *link = walk->next;
            arena_close(walk->arena);
        } else {
            cache->count++;
            cache->size = size;
            link = &walk->next;
        }
    }
}

/* ---- keeping a walk ---- */

struct recording {
    struct walk_cache *cache;
    const struct entries *from;
    struct kept_walk *walk;
};

static enum tally_err note_read(void *context, const struct entry_key *key, struct arena *arena,
                                struct bytes *ret_value, struct tally_diag *diag)
{
    const struct recording *recording = context;
    struct kept_walk *walk = recording->walk;

    /* note_write() hears of no other writes. */
    ASSERT(key->family == ENTRY_STATE && key->data[0] != 's');
    recording->cache->is_read[key->data[0]] = true;
    const enum tally_err err = ARENA_APPEND(walk->arena, walk->reads, walk->reads_count,
                                            bucket_of(bytes_of(key->data, key->size)));

    if (err != TALLY_OK) return err;
    return recording->from->get(recording->from->context, key, arena, ret_value, diag);
}

static bool fits(const struct kept_walk *walk, const struct provenance_query *query)
{
    return query->registration == NULL ||
           walk_same_registration(query->registration, &walk->registration);
}

/* The provenance stays empty if the query is not about the stored registration. */
static enum tally_err record(struct recording recording, const struct provenance_query *query)
{
    struct kept_walk *walk = recording.walk;
    const struct entries entries = {.get = note_read,
                                    .context = &recording,
                                    .arena = walk->arena,
                                    .diag = recording.from->diag};
    const uint64_t before = work_done();
    enum tally_err err = registration_get(&entries, query->subject, &walk->registration);

    if (err != TALLY_OK || !fits(walk, query)) return err;
    walk->registration_work = work_done() - before;
    walk->query = *query;
    walk->query.registration = &walk->registration;
    walk->query.subject = arena_strdup(walk->arena, query->subject);
    if (walk->query.subject == NULL) return TALLY_E_NO_MEMORY;
    err = provenance_walk(&entries, &walk->query, &walk->provenance);
    walk->work = work_done() - before - walk->registration_work;
    return err;
}

/* Sets *ret_walk only if the walk can be kept. */
static enum tally_err add(struct walk_cache *cache, const struct entries *entries,
                          const struct provenance_query *query, struct kept_walk **ret_walk)
{
    struct arena *arena = NULL;

    if (cache->count >= WALKS_MAX || cache->size >= CACHE_SIZE_MAX) return TALLY_OK;
    if (arena_open(0, &arena) != TALLY_OK) return TALLY_E_NO_MEMORY;
    struct kept_walk *walk = arena_alloc(arena, sizeof *walk);
    enum tally_err err = TALLY_E_NO_MEMORY;

    if (walk != NULL) {
        *walk =
            (struct kept_walk){.next = cache->walks, .arena = arena, .valid_at = cache->writes};
        err = record((struct recording){cache, entries, walk}, query);
    }
    if (err != TALLY_OK || walk->provenance.count == 0) {
        arena_close(arena);
        return err;
    }
    cache->count++;
    cache->size += arena_used(arena);
    *ret_walk = cache->walks = walk;
    return TALLY_OK;
}

/* ---- using a walk ---- */

static void *copy_of(struct arena *arena, const void *from, size_t size)
{
    void *copy = arena_alloc(arena, size);

    return copy == NULL ? NULL : memcpy(copy, from, size);
}

/* Copy what current_findings_read() changes. Items with the same key share its `older`. */
static enum tally_err unshare_contents(struct arena *arena, struct provenance *provenance)
{
    struct older_findings **of_keys =
        arena_zalloc(arena, provenance->keys_count, sizeof(void *));

    provenance->items =
        copy_of(arena, provenance->items, provenance->count * sizeof *provenance->items);
    if (of_keys == NULL || provenance->items == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < provenance->count; i++) {
        struct provenance_item *item = &provenance->items[i];
        const uint32_t count = item->registration.keys.count;

        item->contents = copy_of(arena, item->contents, count * sizeof *item->contents);
        if (item->contents == NULL) return TALLY_E_NO_MEMORY;
        for (uint32_t k = 0; k < count; k++) {
            if (item->contents[k].older == NULL) continue;
            struct older_findings **older = &of_keys[item->key_numbers[k]];

            if (*older == NULL)
                *older = copy_of(arena, item->contents[k].older, sizeof **older);
            if (*older == NULL) return TALLY_E_NO_MEMORY;
            item->contents[k].older = *older;
        }
    }
    return TALLY_OK;
}

static enum tally_err read_walk(void *context, const struct entries *entries,
                                const struct provenance_query *query,
                                struct provenance *ret_provenance)
{
    struct walk_cache *cache = context;
    const uint64_t before = work_done();

    if (entries->context != cache->state)
        return provenance_walk(entries, query, ret_provenance);
    struct kept_walk *walk = find(cache, query);
    const bool was_kept = walk != NULL;
    enum tally_err err = was_kept ? TALLY_OK : add(cache, entries, query, &walk);

    work_meter.done = before;
    *ret_provenance = (struct provenance){.count = 0};
    if (err != TALLY_OK) return err;
    if (walk == NULL || !fits(walk, query))
        return provenance_walk(entries, query, ret_provenance);
    const uint64_t work =
        walk->work + (query->registration == NULL ? walk->registration_work : 0);

    if (was_kept) cache->hits++;
    *ret_provenance = walk->provenance;
    if (query->reads_current) err = unshare_contents(entries->arena, ret_provenance);
    if (err == TALLY_OK && cache->checks)
        err = walk_check(entries, query, ret_provenance, work);
    work_meter.done = before + work;
    return err;
}

/* ---- opening ---- */

struct walk_cache *walk_cache_open(struct ledger_state *state)
{
    const char *checks = getenv("TALLY_CHECK_CACHES");
    struct walk_cache *cache = calloc(1, sizeof *cache);

    if (cache == NULL) return NULL;
    cache->state = state;
    cache->checks = checks != NULL && strcmp(checks, "1") == 0;
    state_invalidate_with(state, note_write, cache);
    return cache;
}

void walk_cache_close(struct walk_cache *cache)
{
    if (cache == NULL) return;
    state_invalidate_with(cache->state, NULL, NULL);
    trim(cache, 0, 0);
    free(cache);
}

uint64_t walk_cache_hits(const struct walk_cache *cache)
{
    return cache->hits;
}

void walk_cache_begin(struct walk_cache *cache)
{
    /* A quarter stays free for the walks of the event. */
    enum { COUNT_KEPT = WALKS_MAX / 4 * 3, SIZE_KEPT = CACHE_SIZE_MAX / 4 * 3 };

    if (cache == NULL) return;
    if (cache->count > COUNT_KEPT || cache->size > SIZE_KEPT)
        trim(cache, COUNT_KEPT, SIZE_KEPT);
    provenance_use_source((struct provenance_source){read_walk, cache});
}

void walk_cache_end(void)
{
    provenance_use_source((struct provenance_source){0});
}
