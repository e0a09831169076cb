/* A read tries the filter of event ids, the cache, the pending puts and then the store.
 * Invariants:
 * - Each key has at most one pending put, which an open-addressed table finds.
 * - A write goes through the cache, so a cached value is always current.
 * - Subject states live only in their own cache until a flush encodes them.
 * - After a flush nothing is pending, and the store has every value. */
#include "ledger/storage/state.h"

#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/arena.h"
#include "base/assert.h"
#include "base/bytes.h"
#include "base/fail.h"
#include "ledger/storage/answer_reads.h"
#include "ledger/storage/value_cache.h"
#include "store/budget.h"
#include "store/store.h"

/* ---- the filter of event ids ----------------------------------------------------------- */

/* A filter that recognises most new event ids without reading the store.
 *
 * Ids start with their creation time, but an actor's clients can submit them out of order. The
 * filter keeps three hash bits for each of the newest few thousand ids, and the largest prefix
 * of all older ones. An id with a larger prefix and an unknown hash has never been used. An id
 * from the far future makes the filter ineffective, but not incorrect. */

enum { RECENT_IDS_WORDS = RECENT_IDS / 2 }; /* 1 in 300 false positives */

/* Initialise it with zeros, then set `older`. */
struct recent_ids {
    uint64_t older; /* the largest prefix of any id that is not in `halves` */
    uint64_t count;
    struct {
        uint64_t largest;
        uint64_t bits[RECENT_IDS_WORDS];
    } halves[2]; /* of up to RECENT_IDS each, filled in turn */
};

/* The three bits of an id are in one word, so that a lookup reads one word of each half. */
static uint64_t bits_of(uint64_t hash)
{
    return UINT64_C(1) << hash % 64 | UINT64_C(1) << (hash >> 32) % 64 |
           UINT64_C(1) << (hash >> 38) % 64;
}

/* `beginning`: the id's first 8 bytes, big-endian. */
static void recent_ids_add(struct recent_ids *ids, uint64_t beginning, uint64_t hash)
{
    const size_t half = ids->count / RECENT_IDS % 2;

    if (ids->count++ % RECENT_IDS == 0) {
        if (ids->halves[half].largest > ids->older) ids->older = ids->halves[half].largest;
        memset(&ids->halves[half], 0, sizeof ids->halves[half]);
    }
    if (beginning > ids->halves[half].largest) ids->halves[half].largest = beginning;
    ids->halves[half].bits[hash / 64 % RECENT_IDS_WORDS] |= bits_of(hash);
}

/* Return true if the id is certainly new, and false if it may have been used. */
static bool recent_ids_new(const struct recent_ids *ids, uint64_t beginning, uint64_t hash)
{
    const size_t word = hash / 64 % RECENT_IDS_WORDS;
    const uint64_t bits = bits_of(hash);

    return beginning > ids->older && (ids->halves[0].bits[word] & bits) != bits &&
           (ids->halves[1].bits[word] & bits) != bits;
}

/* ---- the cache of subject states ------------------------------------------------------- */

/* Each event is added to about five lists, and most events share the same ones. Those are
 * therefore modified in place and encoded once per flush. */

enum { BUCKETS = 8192, KEPT_MAX = 8192 }; /* about 4 MiB */

/* The fields that a lookup reads come before the subject state, which is large. */
struct entry {
    uint64_t hash;
    struct entry *next; /* in its bucket */
    struct entry *next_changed, *next_told, *older;
    size_t key_size;
    bool changed, told;
    struct state_subject state; /* callers hold a pointer to it */
    uint8_t key[];
};

struct subject_cache {
    struct arena *arena; /* of entries */
    size_t count;
    struct entry *changed, *told, *newest;
    struct entry *buckets[BUCKETS];
};

/* Read a subject state from the store; a missing one is all zeros. */
static enum tally_err read_subject(struct store *store, struct bytes key,
                                   struct state_subject *ret_subject_state,
                                   struct tally_diag *diag)
{
    struct store_value value;
    enum tally_err err = store_get(store, STORE_STATE, key, &value, diag);

    *ret_subject_state = (struct state_subject){0};
    if (err != TALLY_OK) return err == TALLY_E_NOT_FOUND ? TALLY_OK : err;
    ret_subject_state->found = subject_state_decode(bytes_of(value.data, value.size),
                                                    &ret_subject_state->subject_state);
    store_value_free(&value);
    if (ret_subject_state->found) return TALLY_OK;
    return fail(diag, TALLY_E_CORRUPT, "the stored state of a subject cannot be decoded");
}

static void visit_entry(const struct entry *entry, state_visit *visit, void *context)
{
    uint8_t value[SUBJECT_STATE_SIZE_MAX];

    visit(context, bytes_of(entry->key, entry->key_size),
          bytes_of(value, subject_state_encode(&entry->state.subject_state, value)));
}

/* Write the changed subject states with state_add(). Errors: TALLY_E_NO_MEMORY. */
static enum tally_err subject_cache_put(struct subject_cache *subject_cache,
                                        struct ledger_state *state)
{
    for (const struct entry *entry = subject_cache->changed; entry != NULL;
         entry = entry->next_changed) {
        uint8_t value[SUBJECT_STATE_SIZE_MAX];
        const enum tally_err err = state_add(
            state, STORE_STATE, bytes_of(entry->key, entry->key_size),
            bytes_of(value, subject_state_encode(&entry->state.subject_state, value)));

        if (err != TALLY_OK) return err;
    }
    return TALLY_OK;
}

static void subject_cache_clear(struct subject_cache *subject_cache)
{
    for (const struct entry *entry = subject_cache->newest; entry != NULL; entry = entry->older)
        subject_cache->buckets[entry->hash % BUCKETS] = NULL;
    subject_cache->changed = subject_cache->told = subject_cache->newest = NULL;
    arena_reset(subject_cache->arena);
    subject_cache->count = 0;
}

/* Call this after a flush. It invalidates pointers to subject states, and empties the cache if
 * it has grown large. */
static void subject_cache_flushed(struct subject_cache *subject_cache)
{
    for (struct entry *entry = subject_cache->changed; entry != NULL;
         entry = entry->next_changed)
        entry->changed = entry->told = false;
    subject_cache->changed = subject_cache->told = NULL;
    if (subject_cache->count > KEPT_MAX) subject_cache_clear(subject_cache);
}

/* ---- opening --------------------------------------------------------------------------- */

enum { PUTS_FIRST = 1024 }; /* initial capacity */

/* The index entry of a pending put. It is small because memory access dominates the cost of a
 * lookup. */
struct slot {
    uint32_t hash; /* the lower half */
    uint32_t put;  /* its number, from 1; 0: the slot is free */
};

struct ledger_state {
    struct store *store;
    uint64_t seed;
    bool decisions_only;
    struct arena *arena; /* keys and values of pending puts */
    struct store_put *puts;
    size_t puts_count, puts_capacity;
    struct slot *slots;
    size_t slots_count; /* a power of two, at least twice the puts */
    uint32_t *written;  /* numbers of puts to STORE_STATE: state_written() */
    size_t written_count, written_capacity;
    struct value_cache *cache; /* of current values, pending or stored */
    struct subject_cache subjects;
    struct recent_ids ids;
    state_observer *observe; /* may be NULL */
    void *observer;
    state_observer *invalidate; /* may be NULL */
    void *invalidated;
    struct answer_reads *answer_reads;
};

static bool is_event_id(enum store_family family, struct bytes key)
{
    return family == STORE_STATE && key.data[0] == 'i';
}

static uint64_t id_beginning(struct bytes key)
{
    struct bytes_reader reader = bytes_reader(key.data + 1, key.size - 1);

    return bytes_get_u64(&reader);
}

static bool note_largest_id(void *context, struct bytes key, struct bytes value)
{
    (void)value;
    ((struct recent_ids *)context)->older = id_beginning(key);
    return false;
}

static uint64_t mix(uint64_t a, uint64_t b)
{
    const unsigned __int128 product = (unsigned __int128)a * b;

    return (uint64_t)product ^ (uint64_t)(product >> 64);
}

static uint64_t hash_of(const struct ledger_state *state, enum store_family family,
                        struct bytes key)
{
    const uint64_t factor = state->seed | UINT64_C(0x9e3779b97f4a7c15);
    uint64_t hash = state->seed ^ ((uint64_t)family << 56) ^ key.size;
    uint64_t word = 0;
    size_t at = 0;

    for (; key.size - at >= sizeof word; at += sizeof word) {
        memcpy(&word, key.data + at, sizeof word);
        hash = mix(hash ^ word, factor);
    }
    for (word = 0; at < key.size; at++) word = word << 8 | key.data[at];
    hash = mix(hash ^ word, factor);
    return hash ^ hash >> 29;
}

enum tally_err state_open_sized(struct store *store, enum state_cache_size cache_size,
                                struct ledger_state **ret_state)
{
    struct ledger_state *state = calloc(1, sizeof *state);

    if (state == NULL) return TALLY_E_NO_MEMORY;
    state->store = store;
    state->puts_capacity = PUTS_FIRST;
    state->slots_count = 2 * (size_t)PUTS_FIRST;
    state->puts = calloc(state->puts_capacity, sizeof *state->puts);
    state->slots = calloc(state->slots_count, sizeof *state->slots);
    state->cache = value_cache_open(
        cache_size, cache_size == STATE_CACHE_FULL ? budget_get().value_cache : 0);
    if (state->puts == NULL || state->slots == NULL || state->cache == NULL ||
        arena_open(0, &state->arena) != TALLY_OK ||
        answer_reads_open(&state->answer_reads) != TALLY_OK ||
        arena_open(0, &state->subjects.arena) != TALLY_OK) {
        state_close(state);
        return TALLY_E_NO_MEMORY;
    }
    if (getentropy(&state->seed, sizeof state->seed) != 0) {
        state_close(state);
        return TALLY_E_IO;
    }
    state->ids.older = UINT64_MAX;
    *ret_state = state;
    return TALLY_OK;
}

enum tally_err state_open(struct store *store, struct ledger_state **ret_state)
{
    return state_open_sized(store, STATE_CACHE_FULL, ret_state);
}

void state_filter_ids(struct ledger_state *state)
{
    state->ids.older = 0;
    if (store_scan_back(state->store, STORE_STATE, bytes_of("i", 1), note_largest_id,
                        &state->ids, NULL) != TALLY_OK)
        state->ids.older = UINT64_MAX; /* later lookups report the damage */
}

void state_decisions_only(struct ledger_state *state)
{
    state->decisions_only = true;
}

void state_observe(struct ledger_state *state, state_observer *observe, void *context)
{
    state->observe = observe;
    state->observer = context;
}

void state_invalidate_with(struct ledger_state *state, state_observer *invalidate,
                           void *context)
{
    state->invalidate = invalidate;
    state->invalidated = context;
}

void state_report(const struct ledger_state *state, struct bytes key)
{
    if (state->observe != NULL) state->observe(state->observer, key);
}

struct answer_reads *state_answer_reads(const struct ledger_state *state)
{
    return state->answer_reads;
}

struct store *state_store(const struct ledger_state *state)
{
    return state->store;
}

static bool is_discarded(const struct ledger_state *state, enum store_family family)
{
    return state->decisions_only && family != STORE_STATE && family != STORE_META;
}

void state_close(struct ledger_state *state)
{
    if (state == NULL) return;
    arena_close(state->arena);
    arena_close(state->subjects.arena);
    answer_reads_close(state->answer_reads);
    free(state->puts);
    free(state->slots);
    free(state->written);
    value_cache_close(state->cache);
    free(state);
}

/* ---- the cache of values --------------------------------------------------------------- */

/* Event ids are looked up once, tree nodes and lists not at all. */
static bool cacheable(enum store_family family, struct bytes key)
{
    return family == STORE_STATE && !is_event_id(family, key);
}

/* ---- pending puts ---------------------------------------------------------------------- */

static struct store_put *put_in(const struct ledger_state *state, const struct slot *slot)
{
    return &state->puts[slot->put - 1];
}

/* The slot of the key, or the free one where it belongs. */
static struct slot *find_slot(const struct ledger_state *state, uint64_t hash,
                              enum store_family family, struct bytes key)
{
    for (size_t at = hash & (state->slots_count - 1);;
         at = (at + 1) & (state->slots_count - 1)) {
        struct slot *slot = &state->slots[at];

        if (slot->put == 0) return slot;
        if (slot->hash != (uint32_t)hash) continue;
        if (put_in(state, slot)->family == family && bytes_equal(put_in(state, slot)->key, key))
            return slot;
    }
}

/* Double the capacity for puts and the number of slots. */
static enum tally_err grow_puts(struct ledger_state *state)
{
    const size_t capacity = state->puts_capacity * 2, count = state->slots_count * 2;
    struct store_put *puts = realloc(state->puts, capacity * sizeof *puts);
    struct slot *slots;

    if (puts == NULL) return TALLY_E_NO_MEMORY;
    state->puts = puts;
    slots = calloc(count, sizeof *slots);
    if (slots == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < state->slots_count; i++) {
        const struct slot *from = &state->slots[i];
        size_t at = from->hash & (count - 1);

        if (from->put == 0) continue;
        while (slots[at].put != 0) at = (at + 1) & (count - 1);
        slots[at] = *from;
    }
    free(state->slots);
    state->slots = slots;
    state->slots_count = count;
    state->puts_capacity = capacity;
    return TALLY_OK;
}

enum tally_err state_add(struct ledger_state *state, enum store_family family, struct bytes key,
                         struct bytes value)
{
    uint8_t *copy;

    ASSERT(key.size > 0);
    if (is_discarded(state, family)) return TALLY_OK;
    if (state->puts_count == state->puts_capacity && grow_puts(state) != TALLY_OK)
        return TALLY_E_NO_MEMORY;
    copy = arena_alloc(state->arena, key.size + value.size);
    if (copy == NULL) return TALLY_E_NO_MEMORY;
    memcpy(copy, key.data, key.size);
    if (value.size > 0) memcpy(copy + key.size, value.data, value.size);
    state->puts[state->puts_count++] =
        (struct store_put){.family = family,
                           .key = bytes_of(copy, key.size),
                           .value = bytes_of(copy + key.size, value.size)};
    return TALLY_OK;
}

enum tally_err state_erase(struct ledger_state *state, enum store_family family,
                           struct bytes key)
{
    const enum tally_err err = state_add(state, family, key, (struct bytes){0});

    ASSERT(family != STORE_STATE && !is_discarded(state, family));
    if (err == TALLY_OK) state->puts[state->puts_count - 1].erase = true;
    return err;
}

enum tally_err state_set(struct ledger_state *state, enum store_family family, struct bytes key,
                         struct bytes value)
{
    const uint64_t hash = hash_of(state, family, key);
    enum tally_err err;

    if (is_discarded(state, family)) return TALLY_OK;
    /* Grow first, because growing moves the slots. */
    if (state->puts_count == state->puts_capacity && grow_puts(state) != TALLY_OK)
        return TALLY_E_NO_MEMORY;
    struct slot *slot = find_slot(state, hash, family, key);
    if (is_event_id(family, key)) recent_ids_add(&state->ids, id_beginning(key), hash);
    /* An event hash is worth caching only once it is looked up. It is written only once, so the
     * value that a lookup caches stays valid. */
    if (cacheable(family, key) && key.data[0] != 'e')
        value_cache_set(state->cache, hash, key, &value);
    if (slot->put != 0) {
        struct store_put *put = put_in(state, slot);

        if (put->value.size == value.size) {
            /* The bytes are in our own arena; the put only lends them to the store. */
            if (value.size > 0) memcpy((uint8_t *)put->value.data, value.data, value.size);
        } else {
            put->value = arena_copy(state->arena, value);
            if (put->value.data == NULL) return TALLY_E_NO_MEMORY;
        }
    } else {
        err = state_add(state, family, key, value);
        if (err != TALLY_OK) return err;
        *slot = (struct slot){.hash = (uint32_t)hash, .put = (uint32_t)state->puts_count};
    }
    if (family != STORE_STATE) return TALLY_OK;
    if (state->invalidate != NULL) state->invalidate(state->invalidated, key);
    state_report(state, key);
    if (!ARRAY_RESERVE(state->written, state->written_capacity, state->written_count + 1))
        return TALLY_E_NO_MEMORY;
    state->written[state->written_count++] = slot->put - 1;
    return TALLY_OK;
}

static enum tally_err copy_out(struct bytes value, struct arena *arena, struct bytes *ret_value)
{
    *ret_value = arena_copy(arena, value);
    return ret_value->data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

enum tally_err state_get(struct ledger_state *state, enum store_family family, struct bytes key,
                         struct arena *arena, struct bytes *ret_value, struct tally_diag *diag)
{
    const uint64_t hash = hash_of(state, family, key);
    struct store_value stored;
    struct bytes value;

    if (is_event_id(family, key) && recent_ids_new(&state->ids, id_beginning(key), hash))
        return TALLY_E_NOT_FOUND;
    if (cacheable(family, key) && value_cache_get(state->cache, hash, key, &value))
        return value.data == NULL ? TALLY_E_NOT_FOUND : copy_out(value, arena, ret_value);
    const struct slot *slot = find_slot(state, hash, family, key);
    if (slot->put != 0) return copy_out(put_in(state, slot)->value, arena, ret_value);
    enum tally_err err = store_get(state->store, family, key, &stored, diag);
    /* Most entries that decisions look up, such as status assertions, incidents and holds, do
     * not exist. state_set() does not write event hashes through. */
    if (err == TALLY_E_NOT_FOUND && cacheable(family, key) && key.data[0] != 'e')
        value_cache_set(state->cache, hash, key, NULL);
    if (err != TALLY_OK) return err;
    value = bytes_of(stored.data, stored.size);
    if (cacheable(family, key)) value_cache_set(state->cache, hash, key, &value);
    err = copy_out(value, arena, ret_value);
    store_value_free(&stored);
    return err;
}

enum tally_err state_subject(struct ledger_state *state, struct bytes key,
                             struct state_subject **ret_subject_state, struct tally_diag *diag)
{
    const uint64_t hash = hash_of(state, STORE_STATE, key);
    struct entry **bucket = &state->subjects.buckets[hash % BUCKETS];
    struct entry *entry = *bucket;
    enum tally_err err;

    while (entry != NULL &&
           (entry->hash != hash || !bytes_equal(bytes_of(entry->key, entry->key_size), key))) {
        entry = entry->next;
    }
    if (entry == NULL) {
        entry = arena_alloc(state->subjects.arena, sizeof *entry + key.size);
        if (entry == NULL) return TALLY_E_NO_MEMORY;
        err = read_subject(state->store, key, &entry->state, diag);
        if (err != TALLY_OK) return err;
        entry->changed = entry->told = false;
        entry->hash = hash;
        entry->key_size = key.size;
        memcpy(entry->key, key.data, key.size);
        entry->next = *bucket;
        *bucket = entry;
        entry->older = state->subjects.newest;
        state->subjects.newest = entry;
        state->subjects.count++;
    }
    *ret_subject_state = &entry->state;
    return TALLY_OK;
}

void state_subject_changed(struct ledger_state *state, struct state_subject *subject_state,
                           bool told)
{
    struct entry *entry =
        (struct entry *)(void *)((uint8_t *)subject_state - offsetof(struct entry, state));

    subject_state->found = true;
    if (told && !entry->told) {
        entry->told = true;
        entry->next_told = state->subjects.told;
        state->subjects.told = entry;
    }
    if (entry->changed) return;
    entry->changed = true;
    entry->next_changed = state->subjects.changed;
    state->subjects.changed = entry;
}

void state_written(struct ledger_state *state, state_visit *visit, void *context)
{
    /* Each visit hashes the value. Without memory, that is only repeated. */
    bool *is_visited = calloc(state->puts_count + 1, sizeof *is_visited);

    for (size_t i = 0; i < state->written_count; i++) {
        const uint32_t number = state->written[i];

        if (is_visited != NULL && is_visited[number]) continue;
        if (is_visited != NULL) is_visited[number] = true;
        visit(context, state->puts[number].key, state->puts[number].value);
    }
    free(is_visited);
    state->written_count = 0;
    for (struct entry *entry = state->subjects.told; entry != NULL; entry = entry->next_told) {
        visit_entry(entry, visit, context);
        entry->told = false;
    }
    state->subjects.told = NULL;
}

void state_pending(struct ledger_state *state, state_visit *visit, void *context)
{
    for (size_t i = 0; i < state->puts_count; i++)
        if (state->puts[i].family == STORE_STATE)
            visit(context, state->puts[i].key, state->puts[i].value);
    for (const struct entry *entry = state->subjects.changed; entry != NULL;
         entry = entry->next_changed)
        visit_entry(entry, visit, context);
}

/* Order by family and key, because the store inserts faster next to the previous key. Each key
 * is put once, so the order has no other effect. */
static int compare_puts(const void *a, const void *b)
{
    const struct store_put *x = a, *y = b;

    if (x->family != y->family) return x->family < y->family ? -1 : 1;
    return bytes_compare(x->key, y->key);
}

static void clear_puts(struct ledger_state *state)
{
    state->puts_count = state->written_count = 0;
    memset(state->slots, 0, state->slots_count * sizeof *state->slots);
    arena_reset(state->arena);
}

size_t state_pending_size(const struct ledger_state *state)
{
    return arena_used(state->arena) +
           state->puts_count * (sizeof *state->puts + 2 * sizeof *state->slots) +
           arena_used(state->subjects.arena);
}

void state_discard(struct ledger_state *state)
{
    /* One large batch must not make every later call clear a large table. */
    state->puts_capacity = PUTS_FIRST;
    state->slots_count = 2 * (size_t)PUTS_FIRST;
    clear_puts(state);
    subject_cache_clear(&state->subjects);
    value_cache_clear(state->cache);
}

enum tally_err state_flush(struct ledger_state *state, struct tally_diag *diag)
{
    enum tally_err err = subject_cache_put(&state->subjects, state);

    /* Reads alone fill the cache too. */
    if (err == TALLY_OK && state->puts_count == 0) subject_cache_flushed(&state->subjects);
    if (err != TALLY_OK || state->puts_count == 0) return err;
    qsort(state->puts, state->puts_count, sizeof *state->puts, compare_puts);
    answer_reads_mark(state->answer_reads, state->puts, state->puts_count);
    err = store_put(state->store, state->puts, state->puts_count, diag);
    if (err != TALLY_OK) return err;
    answer_reads_flushed(state->answer_reads);
    subject_cache_flushed(&state->subjects);
    clear_puts(state);
    return TALLY_OK;
}
