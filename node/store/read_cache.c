#include "store/read_cache.h"

#include <pthread.h>
#include <stdlib.h>

#include "crypto/hash.h"
#include "program/allocated.h"
#include "store/store_internal.h"

enum {
    SLOTS = 1 << 17,
    PROBES = 4, /* a key is in one of this many consecutive slots */
    DATA_SIZE = 6 << 20,
    ITEM_SIZE_MAX = 16 * 1024, /* of a key and its value */
    PUTS_MAX = 256,            /* a larger write empties the cache, which costs it nothing */
    ABSENT = UINT16_MAX,       /* as the size of a value */
};

struct slot {
    uint64_t epoch; /* the slot is free unless this is the cache's */
    uint32_t at;    /* in `data`: the family in one byte, the key and the value */
    uint16_t key_size, value_size;
};

struct read_cache {
    pthread_mutex_t lock;
    uint64_t epoch;  /* grows whenever the cache is emptied */
    uint64_t ended;  /* writes */
    uint32_t writes; /* in progress */
    uint32_t used;   /* bytes of `data` */
    struct slot slots[SLOTS + PROBES];
    uint8_t data[DATA_SIZE];
};

struct read_cache *read_cache_open(void)
{
    struct read_cache *cache = allocated(calloc(1, sizeof *cache));

    pthread_mutex_init(&cache->lock, NULL);
    cache->epoch = 1;
    return cache;
}

void read_cache_close(struct read_cache *cache)
{
    if (cache == NULL) return;
    pthread_mutex_destroy(&cache->lock);
    free(cache);
}

static void empty(struct read_cache *cache)
{
    cache->epoch++;
    cache->used = 0;
}

struct lookup {
    enum store_family family;
    struct bytes key;
    uint32_t home; /* its first slot */
};

static struct lookup lookup_of(enum store_family family, struct bytes key)
{
    uint8_t hash[8];

    hash_short(family, key.data, key.size, hash);
    return (struct lookup){
        family, key, ((uint32_t)hash[0] << 16 | (uint32_t)hash[1] << 8 | hash[2]) % SLOTS};
}

static bool has_key(const struct read_cache *cache, const struct slot *slot,
                    const struct lookup *lookup)
{
    const uint8_t *item = cache->data + slot->at;

    return slot->epoch == cache->epoch && item[0] == lookup->family &&
           bytes_equal(bytes_of(item + 1, slot->key_size), lookup->key);
}

void read_cache_begin_write(struct read_cache *cache, const struct store_put *puts,
                            size_t count)
{
    pthread_mutex_lock(&cache->lock);
    cache->writes++;
    if (puts == NULL || count > PUTS_MAX) empty(cache);
    for (size_t i = 0; puts != NULL && i < count && cache->used > 0; i++) {
        const struct lookup lookup = lookup_of(puts[i].family, puts[i].key);
        struct slot *slots = &cache->slots[lookup.home];

        /* A key behind a slot that became free can have been stored twice. */
        for (int k = 0; k < PROBES; k++)
            if (has_key(cache, &slots[k], &lookup)) slots[k].epoch = 0;
    }
    pthread_mutex_unlock(&cache->lock);
}

void read_cache_end_write(struct read_cache *cache)
{
    pthread_mutex_lock(&cache->lock);
    cache->writes--;
    cache->ended++;
    pthread_mutex_unlock(&cache->lock);
}

/* Returns the key's slot, or else a free one, or else the one to replace. */
static struct slot *find(struct read_cache *cache, const struct lookup *lookup)
{
    struct slot *slots = &cache->slots[lookup->home];

    for (int i = 0; i < PROBES; i++)
        if (slots[i].epoch != cache->epoch || has_key(cache, &slots[i], lookup))
            return &slots[i];
    return slots;
}

static enum tally_err copy_value(const struct read_cache *cache, const struct slot *slot,
                                 struct store_value *ret_value)
{
    if (slot->value_size == ABSENT) return TALLY_E_NOT_FOUND;
    const uint8_t *value = cache->data + slot->at + 1 + slot->key_size;

    ALLOCATED(store_value_copy(bytes_of(value, slot->value_size), ret_value) == TALLY_OK);
    return TALLY_OK;
}

/* `value` is NULL if the key has none. */
static void keep(struct read_cache *cache, const struct lookup *lookup,
                 const struct store_value *value)
{
    const size_t size = 1 + lookup->key.size + (value == NULL ? 0 : value->size);

    if (size > ITEM_SIZE_MAX) return;
    if (size > DATA_SIZE - cache->used) empty(cache);
    struct bytes_writer writer = bytes_writer(cache->data + cache->used, size);

    *find(cache, lookup) =
        (struct slot){.epoch = cache->epoch,
                      .at = cache->used,
                      .key_size = (uint16_t)lookup->key.size,
                      .value_size = value == NULL ? ABSENT : (uint16_t)value->size};
    bytes_put_u8(&writer, (uint8_t)lookup->family);
    bytes_put(&writer, lookup->key.data, lookup->key.size);
    if (value != NULL) bytes_put(&writer, value->data, value->size);
    cache->used += (uint32_t)size;
}

enum tally_err read_cache_get(struct read_cache *cache, read_cache_source *source,
                              struct store *store, enum store_family family, struct bytes key,
                              struct store_value *ret_value, struct tally_diag *diag)
{
    const struct lookup lookup = lookup_of(family, key);

    pthread_mutex_lock(&cache->lock);
    const uint64_t ended = cache->ended;
    const struct slot *slot = find(cache, &lookup);
    const bool known = has_key(cache, slot, &lookup);
    enum tally_err err = known ? copy_value(cache, slot, ret_value) : TALLY_OK;

    pthread_mutex_unlock(&cache->lock);
    if (known) return err;
    err = source(store, family, key, ret_value, diag);
    if (err != TALLY_OK && err != TALLY_E_NOT_FOUND) return err;
    pthread_mutex_lock(&cache->lock);
    if (cache->ended == ended && cache->writes == 0)
        keep(cache, &lookup, err == TALLY_OK ? ret_value : NULL);
    pthread_mutex_unlock(&cache->lock);
    return err;
}
