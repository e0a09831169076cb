#include "ledger/storage/subject_cache.h"

#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "base/arena.h"
#include "ledger/storage/codec.h"

enum { BUCKETS = 8192, KEPT_MAX = 8192 }; /* about 4 MiB */

/* The fields that a lookup reads come before the subject state, which is large. */
struct entry {
    uint64_t hash;
    struct entry *next; /* in its bucket */
    struct entry *next_changed, *next_told;
    size_t key_size;
    bool changed, told;
    struct state_subject state; /* callers hold a pointer to it */
    uint8_t key[];
};

struct subject_cache {
    struct arena *arena; /* of entries */
    size_t count;
    struct entry *changed, *told;
    struct entry *buckets[BUCKETS];
};

enum tally_err subject_cache_open(struct subject_cache **ret_cache)
{
    struct subject_cache *subject_cache = calloc(1, sizeof *subject_cache);

    if (subject_cache == NULL || arena_open(0, &subject_cache->arena) != TALLY_OK) {
        free(subject_cache);
        return TALLY_E_NO_MEMORY;
    }
    *ret_cache = subject_cache;
    return TALLY_OK;
}

void subject_cache_close(struct subject_cache *subject_cache)
{
    if (subject_cache == NULL) return;
    arena_close(subject_cache->arena);
    free(subject_cache);
}

/* Read a subject state from the store; a missing one is all zeros. */
static enum tally_err load(struct store *store, struct bytes key,
                           struct state_subject *ret_subject_state, struct tally_diag *diag)
{
    struct store_value value;
    enum tally_err err = store_get(store, STORE_STATE, key, &value, diag);

    *ret_subject_state = (struct state_subject){0};
    if (err != TALLY_OK) return err == TALLY_E_NOT_FOUND ? TALLY_OK : err;
    ret_subject_state->found = subject_state_decode(bytes_of(value.data, value.size),
                                                    &ret_subject_state->subject_state);
    store_value_free(&value);
    if (ret_subject_state->found) return TALLY_OK;
    tally_diag_set(diag, "the stored state of a subject cannot be decoded");
    return TALLY_E_CORRUPT;
}

enum tally_err subject_cache_find(struct subject_cache *subject_cache, struct store *store,
                                  struct bytes key, uint64_t hash,
                                  struct state_subject **ret_subject_state,
                                  struct tally_diag *diag)
{
    struct entry **bucket = &subject_cache->buckets[hash % BUCKETS];
    struct entry *entry = *bucket;
    enum tally_err err;

    while (entry != NULL &&
           (entry->hash != hash || !bytes_equal(bytes_of(entry->key, entry->key_size), key))) {
        entry = entry->next;
    }
    if (entry == NULL) {
        entry = arena_alloc(subject_cache->arena, sizeof *entry + key.size);
        if (entry == NULL) return TALLY_E_NO_MEMORY;
        err = load(store, key, &entry->state, diag);
        if (err != TALLY_OK) return err;
        entry->changed = entry->told = false;
        entry->hash = hash;
        entry->key_size = key.size;
        memcpy(entry->key, key.data, key.size);
        entry->next = *bucket;
        *bucket = entry;
        subject_cache->count++;
    }
    *ret_subject_state = &entry->state;
    return TALLY_OK;
}

void subject_cache_changed(struct subject_cache *subject_cache,
                           struct state_subject *subject_state, bool told)
{
    struct entry *entry =
        (struct entry *)(void *)((uint8_t *)subject_state - offsetof(struct entry, state));

    subject_state->found = true;
    if (told && !entry->told) {
        entry->told = true;
        entry->next_told = subject_cache->told;
        subject_cache->told = entry;
    }
    if (entry->changed) return;
    entry->changed = true;
    entry->next_changed = subject_cache->changed;
    subject_cache->changed = entry;
}

void subject_cache_told(struct subject_cache *subject_cache, state_visit *visit, void *context)
{
    for (struct entry *entry = subject_cache->told; entry != NULL; entry = entry->next_told) {
        uint8_t value[SUBJECT_STATE_SIZE_MAX];

        visit(context, bytes_of(entry->key, entry->key_size),
              bytes_of(value, subject_state_encode(&entry->state.subject_state, value)));
        entry->told = false;
    }
    subject_cache->told = NULL;
}

void subject_cache_pending(const struct subject_cache *subject_cache, state_visit *visit,
                           void *context)
{
    for (const struct entry *entry = subject_cache->changed; entry != NULL;
         entry = entry->next_changed) {
        uint8_t value[SUBJECT_STATE_SIZE_MAX];

        visit(context, bytes_of(entry->key, entry->key_size),
              bytes_of(value, subject_state_encode(&entry->state.subject_state, value)));
    }
}

enum tally_err subject_cache_put(struct subject_cache *subject_cache,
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

void subject_cache_flushed(struct subject_cache *subject_cache)
{
    for (struct entry *entry = subject_cache->changed; entry != NULL;
         entry = entry->next_changed)
        entry->changed = entry->told = false;
    subject_cache->changed = subject_cache->told = NULL;
    if (subject_cache->count <= KEPT_MAX) return;
    memset(subject_cache->buckets, 0, sizeof subject_cache->buckets);
    arena_reset(subject_cache->arena, 0);
    subject_cache->count = 0;
}
