#include "ledger/storage/subject_cache.h"

#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "base/arena.h"
#include "ledger/storage/codec.h"

enum { BUCKETS = 8192, KEPT_MAX = 8192 }; /* about 4 MiB */

/* What a search looks at stands before the topic, which is large. */
struct entry {
    uint64_t hash;
    struct entry *next; /* in its bucket */
    struct entry *next_changed, *next_told;
    size_t key_size;
    bool changed, told;
    struct state_topic state; /* callers hold a pointer to it */
    uint8_t key[];
};

struct topics {
    struct arena *arena; /* of entries */
    size_t count;
    struct entry *changed, *told;
    struct entry *buckets[BUCKETS];
};

enum tally_err topics_open(struct topics **ret_topics)
{
    struct topics *topics = calloc(1, sizeof *topics);

    if (topics == NULL || arena_open(0, &topics->arena) != TALLY_OK) {
        free(topics);
        return TALLY_E_NO_MEMORY;
    }
    *ret_topics = topics;
    return TALLY_OK;
}

void topics_close(struct topics *topics)
{
    if (topics == NULL) return;
    arena_close(topics->arena);
    free(topics);
}

/* As the store has it; zeros when it does not. */
static enum tally_err load(struct store *store, struct bytes key, struct state_topic *ret_topic,
                           struct tally_diag *diag)
{
    struct store_value value;
    enum tally_err err = store_get(store, STORE_STATE, key, &value, diag);

    *ret_topic = (struct state_topic){0};
    if (err != TALLY_OK) return err == TALLY_E_NOT_FOUND ? TALLY_OK : err;
    ret_topic->found = topic_decode(bytes_of(value.data, value.size), &ret_topic->topic);
    store_value_free(&value);
    if (ret_topic->found) return TALLY_OK;
    tally_diag_set(diag, "the stored state of a subject cannot be decoded");
    return TALLY_E_CORRUPT;
}

enum tally_err topics_find(struct topics *topics, struct store *store, struct bytes key,
                           uint64_t hash, struct state_topic **ret_topic,
                           struct tally_diag *diag)
{
    struct entry **bucket = &topics->buckets[hash % BUCKETS];
    struct entry *entry = *bucket;
    enum tally_err err;

    while (entry != NULL &&
           (entry->hash != hash || !bytes_equal(bytes_of(entry->key, entry->key_size), key))) {
        entry = entry->next;
    }
    if (entry == NULL) {
        entry = arena_alloc(topics->arena, sizeof *entry + key.size);
        if (entry == NULL) return TALLY_E_NO_MEMORY;
        err = load(store, key, &entry->state, diag);
        if (err != TALLY_OK) return err;
        entry->changed = entry->told = false;
        entry->hash = hash;
        entry->key_size = key.size;
        memcpy(entry->key, key.data, key.size);
        entry->next = *bucket;
        *bucket = entry;
        topics->count++;
    }
    *ret_topic = &entry->state;
    return TALLY_OK;
}

void topics_changed(struct topics *topics, struct state_topic *topic, bool told)
{
    struct entry *entry =
        (struct entry *)(void *)((uint8_t *)topic - offsetof(struct entry, state));

    topic->found = true;
    if (told && !entry->told) {
        entry->told = true;
        entry->next_told = topics->told;
        topics->told = entry;
    }
    if (entry->changed) return;
    entry->changed = true;
    entry->next_changed = topics->changed;
    topics->changed = entry;
}

void topics_told(struct topics *topics, state_visit *visit, void *context)
{
    for (struct entry *entry = topics->told; entry != NULL; entry = entry->next_told) {
        uint8_t value[TOPIC_SIZE_MAX];

        visit(context, bytes_of(entry->key, entry->key_size),
              bytes_of(value, topic_encode(&entry->state.topic, value)));
        entry->told = false;
    }
    topics->told = NULL;
}

enum tally_err topics_put(struct topics *topics, struct ledger_state *state)
{
    for (const struct entry *entry = topics->changed; entry != NULL;
         entry = entry->next_changed) {
        uint8_t value[TOPIC_SIZE_MAX];
        const enum tally_err err =
            state_add(state, STORE_STATE, bytes_of(entry->key, entry->key_size),
                      bytes_of(value, topic_encode(&entry->state.topic, value)));

        if (err != TALLY_OK) return err;
    }
    return TALLY_OK;
}

void topics_flushed(struct topics *topics)
{
    for (struct entry *entry = topics->changed; entry != NULL; entry = entry->next_changed)
        entry->changed = entry->told = false;
    topics->changed = topics->told = NULL;
    if (topics->count <= KEPT_MAX) return;
    memset(topics->buckets, 0, sizeof topics->buckets);
    arena_reset(topics->arena, 0);
    topics->count = 0;
}
