#include "store/index_buffer.h"

#include <stdlib.h>
#include <string.h>

#include "program/allocated.h"
#include "program/region.h"
#include "store/store_internal.h"

/* A heap's key is this prefix and the heap's number (u64). Its value is an array of
 * entries. */
static const char heap_name[] = "heap";
enum { HEAP_NAME_SIZE = sizeof heap_name - 1, HEAP_KEY_SIZE = HEAP_NAME_SIZE + 8 };

struct entry {
    uint8_t key[STORE_INDEX_BUFFER_KEY_SIZE], value[STORE_INDEX_BUFFER_VALUE_SIZE];
};

struct bin {
    struct entry *entries;
    uint32_t *tags; /* part of each key, so a search touches less memory */
    size_t count, capacity;
    uint64_t heap; /* the oldest heap that may contain its keys */
};

struct index_buffer {
    pthread_mutex_t writing; /* held while the bins are ahead of the disk */
    pthread_mutex_t lock;    /* held to change bins, or to read them from other threads */
    struct bin bins[INDEX_BUFFER_BINS];
    /* Only the writer uses the fields below. */
    size_t turn;           /* the bin that is written next */
    size_t come;           /* keys added since a bin was last written */
    uint64_t first, next;  /* heaps on the disk */
    struct region *region; /* for one put */
};

struct index_buffer *index_buffer_open(void)
{
    struct index_buffer *index_buffer = allocated(calloc(1, sizeof *index_buffer));

    index_buffer->region = region_open();
    (void)pthread_mutex_init(&index_buffer->writing, NULL);
    (void)pthread_mutex_init(&index_buffer->lock, NULL);
    return index_buffer;
}

void index_buffer_close(struct index_buffer *index_buffer)
{
    if (index_buffer == NULL) return;
    index_buffer_clear(index_buffer);
    region_close(index_buffer->region);
    (void)pthread_mutex_destroy(&index_buffer->lock);
    (void)pthread_mutex_destroy(&index_buffer->writing);
    free(index_buffer);
}

/* ---- bins ---- */

static struct bin *bin_of(struct index_buffer *index_buffer, const uint8_t *key)
{
    return &index_buffer->bins[key[1] * INDEX_BUFFER_BINS / 256];
}

static uint32_t tag_of(const uint8_t *key)
{
    return (uint32_t)bytes_little(key + 2, sizeof(uint32_t));
}

static void bin_add(struct bin *bin, const struct entry *entry)
{
    if (bin->count == bin->capacity) {
        bin->capacity = bin->capacity == 0 ? INDEX_BUFFER_STEP * 5 / 4 : 2 * bin->capacity;
        bin->entries = realloc(bin->entries, bin->capacity * sizeof *bin->entries);
        bin->tags = realloc(bin->tags, bin->capacity * sizeof *bin->tags);
        ALLOCATED(bin->entries != NULL && bin->tags != NULL);
    }
    bin->tags[bin->count] = tag_of(entry->key);
    bin->entries[bin->count++] = *entry;
}

static void fill_bins(struct index_buffer *index_buffer, struct bytes heap)
{
    const struct entry *entries = (const struct entry *)heap.data;

    (void)pthread_mutex_lock(&index_buffer->lock);
    for (size_t i = 0; i < heap.size / sizeof *entries; i++)
        bin_add(bin_of(index_buffer, entries[i].key), &entries[i]);
    (void)pthread_mutex_unlock(&index_buffer->lock);
}

static struct bin *bin_after(struct index_buffer *index_buffer, size_t turns)
{
    return &index_buffer->bins[(index_buffer->turn + turns) % INDEX_BUFFER_BINS];
}

/* Empty the next `count` bins in the rotation. */
static void empty_bins(struct index_buffer *index_buffer, size_t count)
{
    (void)pthread_mutex_lock(&index_buffer->lock);
    for (size_t i = 0; i < count; i++) {
        struct bin *bin = bin_after(index_buffer, i);

        free(bin->entries);
        free(bin->tags);
        *bin = (struct bin){.heap = index_buffer->next};
    }
    (void)pthread_mutex_unlock(&index_buffer->lock);
    index_buffer->turn += count;
}

void index_buffer_clear(struct index_buffer *index_buffer)
{
    empty_bins(index_buffer, INDEX_BUFFER_BINS);
    index_buffer->first = index_buffer->next;
}

bool index_buffer_get(struct index_buffer *index_buffer, struct bytes key,
                      struct store_value *ret_value)
{
    if (key.size != STORE_INDEX_BUFFER_KEY_SIZE || key.data[0] != STORE_INDEX_BUFFER_TAG)
        return false;
    const struct bin *bin = bin_of(index_buffer, key.data);
    const uint32_t tag = tag_of(key.data);
    uint8_t *value = NULL;

    (void)pthread_mutex_lock(&index_buffer->lock);
    for (size_t i = bin->count; i-- > 0;) {
        if (bin->tags[i] != tag || memcmp(bin->entries[i].key, key.data, key.size) != 0)
            continue;
        value = alloc_or_stop(STORE_INDEX_BUFFER_VALUE_SIZE);
        memcpy(value, bin->entries[i].value, STORE_INDEX_BUFFER_VALUE_SIZE);
        break;
    }
    (void)pthread_mutex_unlock(&index_buffer->lock);
    if (value == NULL) return false;
    /* Wait for a put in progress, so that a reader that sees one of its keys sees all of
     * them. */
    (void)pthread_mutex_lock(&index_buffer->writing);
    (void)pthread_mutex_unlock(&index_buffer->writing);
    *ret_value = (struct store_value){value, STORE_INDEX_BUFFER_VALUE_SIZE, value};
    return true;
}

/* ---- startup ---- */

static bool take_heap(void *context, struct bytes key, struct bytes heap)
{
    struct index_buffer *index_buffer = context;
    struct bytes_reader reader =
        bytes_reader(key.data + HEAP_NAME_SIZE, key.size - HEAP_NAME_SIZE);

    index_buffer->first = bytes_get_u64(&reader); /* the newest comes first */
    if (index_buffer->next == 0) index_buffer->next = index_buffer->first + 1;
    index_buffer->come += heap.size / sizeof(struct entry);
    fill_bins(index_buffer, heap);
    return true;
}

/* The position in the rotation of bins is not stored, so half of the keys are written again.
 * All keys count as new, so that heaps do not accumulate on a node that restarts often. */
void index_buffer_load(struct index_buffer *index_buffer, struct store *store)
{
    const enum tally_err err = store_scan_back(
        store, STORE_META, bytes_of(heap_name, HEAP_NAME_SIZE), take_heap, index_buffer, NULL);

    if (err != TALLY_OK) store->lacks = "the index of the newest events cannot be read";
}

/* ---- puts ---- */

static bool is_buffered_index_key(const struct store_put *put)
{
    return put->family == STORE_STATE && put->key.data[0] == STORE_INDEX_BUFFER_TAG &&
           !put->erase && put->key.size == STORE_INDEX_BUFFER_KEY_SIZE &&
           put->value.size == STORE_INDEX_BUFFER_VALUE_SIZE;
}

static void *take(struct index_buffer *index_buffer, size_t size)
{
    return region_alloc(index_buffer->region, size);
}

static struct bytes make_heap(struct index_buffer *index_buffer, const struct store_put *puts,
                              size_t count)
{
    const size_t size = count * sizeof(struct entry);
    struct bytes_writer writer = bytes_writer(take(index_buffer, size), size);

    for (size_t i = 0; i < count; i++) {
        if (!is_buffered_index_key(&puts[i])) continue;
        bytes_put(&writer, puts[i].key.data, STORE_INDEX_BUFFER_KEY_SIZE);
        bytes_put(&writer, puts[i].value.data, STORE_INDEX_BUFFER_VALUE_SIZE);
    }
    return bytes_of(writer.data, writer.at);
}

/* Return the put that writes a heap, or erases it if `heap` is empty. */
static struct store_put put_heap(struct index_buffer *index_buffer, uint64_t number,
                                 struct bytes heap)
{
    struct bytes_writer key = bytes_writer(take(index_buffer, HEAP_KEY_SIZE), HEAP_KEY_SIZE);

    bytes_put_text(&key, heap_name);
    bytes_put_u64(&key, number);
    return (struct store_put){STORE_META, bytes_of(key.data, key.at), heap,
                              .erase = heap.size == 0};
}

static int compare_keys(const void *a, const void *b)
{
    const struct store_put *x = a, *y = b;

    return memcmp(x->key.data, y->key.data, STORE_INDEX_BUFFER_KEY_SIZE);
}

static size_t put_bin(const struct bin *bin, struct store_put *ret_puts)
{
    for (size_t i = 0; i < bin->count; i++) {
        const struct entry *entry = &bin->entries[i];

        ret_puts[i] = (struct store_put){.family = STORE_STATE,
                                         .key = bytes_of(entry->key, sizeof entry->key),
                                         .value = bytes_of(entry->value, sizeof entry->value)};
    }
    qsort(ret_puts, bin->count, sizeof *ret_puts, compare_keys);
    return bin->count;
}

/* Return how many bins to write for `keys` new keys. After startup, a few extra ones are
 * written to catch up. */
static size_t take_turns(struct index_buffer *index_buffer, size_t keys)
{
    size_t turns = (index_buffer->come + keys) / INDEX_BUFFER_STEP;

    if (turns > keys / INDEX_BUFFER_STEP + 2) turns = keys / INDEX_BUFFER_STEP + 2;
    if (turns >= INDEX_BUFFER_BINS) turns = INDEX_BUFFER_BINS - 1;
    index_buffer->come = index_buffer->come + keys - turns * INDEX_BUFFER_STEP;
    return turns;
}

enum tally_err index_buffer_put(struct index_buffer *index_buffer, struct store *store,
                                const struct store_put *puts, size_t count,
                                struct tally_diag *diag)
{
    region_reset(index_buffer->region);
    const struct bytes heap = make_heap(index_buffer, puts, count);
    const size_t keys = heap.size / sizeof(struct entry);

    if (keys < INDEX_BUFFER_MIN) return store->ops->put(store, puts, count, diag);
    (void)pthread_mutex_lock(&index_buffer->writing);
    fill_bins(index_buffer, heap);
    const size_t turns = take_turns(index_buffer, keys);
    const uint64_t needed = bin_after(index_buffer, turns)->heap;
    size_t capacity = count +
                      (size_t)(needed > index_buffer->first ? needed - index_buffer->first : 0),
           at = 0;
    for (size_t i = 0; i < turns; i++) capacity += bin_after(index_buffer, i)->count;
    struct store_put *all = take(index_buffer, capacity * sizeof *all);

    for (size_t i = 0; i < count; i++)
        if (!is_buffered_index_key(&puts[i])) all[at++] = puts[i];
    for (size_t i = 0; i < turns; i++) at += put_bin(bin_after(index_buffer, i), &all[at]);
    while (index_buffer->first < needed)
        all[at++] = put_heap(index_buffer, index_buffer->first++, (struct bytes){0});
    all[at++] = put_heap(index_buffer, index_buffer->next++, heap);
    const enum tally_err err = store->ops->put(store, all, at, diag);
    empty_bins(index_buffer, turns);
    (void)pthread_mutex_unlock(&index_buffer->writing);
    return err;
}
