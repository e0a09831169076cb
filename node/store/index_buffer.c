#include "store/index_buffer.h"

#include <stdlib.h>
#include <string.h>

#include "base/arena.h"
#include "base/assert.h"
#include "store/store_internal.h"

/* The key of a heap is this and its number, u64; its value is entries. */
static const char heap_name[] = "heap";
enum { HEAP_NAME_SIZE = sizeof heap_name - 1, HEAP_KEY_SIZE = HEAP_NAME_SIZE + 8 };

struct entry {
    uint8_t key[STORE_SCATTERED_KEY_SIZE], value[STORE_SCATTERED_VALUE_SIZE];
};

struct bin {
    struct entry *entries;
    uint32_t *tags; /* of each key: all that a search has to touch */
    size_t count, room;
    uint64_t heap; /* its keys are of this one and later ones */
};

struct scattered {
    pthread_mutex_t writing; /* is held while the bins have more than the disk */
    pthread_mutex_t lock;    /* to change bins, and for other threads to read them */
    struct bin bins[SCATTERED_BINS];
    /* The rest is the writer's. */
    size_t turn;          /* the bin that is written next */
    size_t come;          /* keys since the last one was */
    uint64_t first, next; /* heaps on the disk */
    struct arena *arena;  /* for one put */
};

struct scattered *scattered_open(void)
{
    struct scattered *scattered = calloc(1, sizeof *scattered);

    if (scattered == NULL || arena_open(0, &scattered->arena) != TALLY_OK) abort();
    (void)pthread_mutex_init(&scattered->writing, NULL);
    (void)pthread_mutex_init(&scattered->lock, NULL);
    return scattered;
}

void scattered_close(struct scattered *scattered)
{
    if (scattered == NULL) return;
    scattered_clear(scattered);
    arena_close(scattered->arena);
    (void)pthread_mutex_destroy(&scattered->lock);
    (void)pthread_mutex_destroy(&scattered->writing);
    free(scattered);
}

/* ---- bins ---- */

static struct bin *bin_of(struct scattered *scattered, const uint8_t *key)
{
    return &scattered->bins[key[1] * SCATTERED_BINS / 256];
}

static uint32_t tag_of(const uint8_t *key)
{
    return (uint32_t)bytes_little(key + 2, sizeof(uint32_t));
}

static void bin_add(struct bin *bin, const struct entry *entry)
{
    if (bin->count == bin->room) {
        bin->room = bin->room == 0 ? SCATTERED_STEP * 5 / 4 : 2 * bin->room;
        bin->entries = realloc(bin->entries, bin->room * sizeof *bin->entries);
        bin->tags = realloc(bin->tags, bin->room * sizeof *bin->tags);
        ASSERT(bin->entries != NULL && bin->tags != NULL);
    }
    bin->tags[bin->count] = tag_of(entry->key);
    bin->entries[bin->count++] = *entry;
}

static void fill_bins(struct scattered *scattered, struct bytes heap)
{
    const struct entry *entries = (const struct entry *)heap.data;

    (void)pthread_mutex_lock(&scattered->lock);
    for (size_t i = 0; i < heap.size / sizeof *entries; i++)
        bin_add(bin_of(scattered, entries[i].key), &entries[i]);
    (void)pthread_mutex_unlock(&scattered->lock);
}

static struct bin *bin_after(struct scattered *scattered, size_t turns)
{
    return &scattered->bins[(scattered->turn + turns) % SCATTERED_BINS];
}

/* So many whose turn it is. */
static void empty_bins(struct scattered *scattered, size_t count)
{
    (void)pthread_mutex_lock(&scattered->lock);
    for (size_t i = 0; i < count; i++) {
        struct bin *bin = bin_after(scattered, i);

        free(bin->entries);
        free(bin->tags);
        *bin = (struct bin){.heap = scattered->next};
    }
    (void)pthread_mutex_unlock(&scattered->lock);
    scattered->turn += count;
}

void scattered_clear(struct scattered *scattered)
{
    empty_bins(scattered, SCATTERED_BINS);
    scattered->first = scattered->next;
}

bool scattered_get(struct scattered *scattered, struct bytes key, struct store_value *ret_value)
{
    if (key.size != STORE_SCATTERED_KEY_SIZE || key.data[0] != STORE_SCATTERED_LETTER)
        return false;
    const struct bin *bin = bin_of(scattered, key.data);
    const uint32_t tag = tag_of(key.data);
    uint8_t *value = NULL;

    (void)pthread_mutex_lock(&scattered->lock);
    for (size_t i = bin->count; i-- > 0;) {
        if (bin->tags[i] != tag || memcmp(bin->entries[i].key, key.data, key.size) != 0)
            continue;
        value = malloc(STORE_SCATTERED_VALUE_SIZE);
        ASSERT(value != NULL);
        memcpy(value, bin->entries[i].value, STORE_SCATTERED_VALUE_SIZE);
        break;
    }
    (void)pthread_mutex_unlock(&scattered->lock);
    if (value == NULL) return false;
    /* Who has seen one key of a put sees all others. */
    (void)pthread_mutex_lock(&scattered->writing);
    (void)pthread_mutex_unlock(&scattered->writing);
    *ret_value = (struct store_value){value, STORE_SCATTERED_VALUE_SIZE, value};
    return true;
}

/* ---- a start ---- */

static bool take_heap(void *context, struct bytes key, struct bytes heap)
{
    struct scattered *scattered = context;
    struct bytes_reader reader =
        bytes_reader(key.data + HEAP_NAME_SIZE, key.size - HEAP_NAME_SIZE);

    scattered->first = bytes_get_u64(&reader); /* the newest comes first */
    if (scattered->next == 0) scattered->next = scattered->first + 1;
    scattered->come += heap.size / sizeof(struct entry);
    fill_bins(scattered, heap);
    return true;
}

/* The position in the rotation of bins is not stored, so half of the keys are written again.
 * All keys count as new, so that heaps do not accumulate on a node that restarts often. */
void scattered_load(struct scattered *scattered, struct store *store)
{
    const enum tally_err err = store_scan_back(
        store, STORE_META, bytes_of(heap_name, HEAP_NAME_SIZE), take_heap, scattered, NULL);

    if (err != TALLY_OK) store->lacks = "the index of the newest events cannot be read";
}

/* ---- a put ---- */

static bool is_scattered(const struct store_put *put)
{
    return put->family == STORE_STATE && put->key.data[0] == STORE_SCATTERED_LETTER &&
           !put->erase && put->key.size == STORE_SCATTERED_KEY_SIZE &&
           put->value.size == STORE_SCATTERED_VALUE_SIZE;
}

static void *take(struct scattered *scattered, size_t size)
{
    void *memory = arena_alloc(scattered->arena, size);

    ASSERT(memory != NULL);
    return memory;
}

static struct bytes make_heap(struct scattered *scattered, const struct store_put *puts,
                              size_t count)
{
    const size_t size = count * sizeof(struct entry);
    struct bytes_writer writer = bytes_writer(take(scattered, size), size);

    for (size_t i = 0; i < count; i++) {
        if (!is_scattered(&puts[i])) continue;
        bytes_put(&writer, puts[i].key.data, STORE_SCATTERED_KEY_SIZE);
        bytes_put(&writer, puts[i].value.data, STORE_SCATTERED_VALUE_SIZE);
    }
    return bytes_of(writer.data, writer.at);
}

/* An empty one is erased. */
static struct store_put put_heap(struct scattered *scattered, uint64_t number,
                                 struct bytes heap)
{
    struct bytes_writer key = bytes_writer(take(scattered, HEAP_KEY_SIZE), HEAP_KEY_SIZE);

    bytes_put_text(&key, heap_name);
    bytes_put_u64(&key, number);
    return (struct store_put){STORE_META, bytes_of(key.data, key.at), heap,
                              .erase = heap.size == 0};
}

static int compare_keys(const void *a, const void *b)
{
    const struct store_put *x = a, *y = b;

    return memcmp(x->key.data, y->key.data, STORE_SCATTERED_KEY_SIZE);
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

/* How many bins are written now that so many keys come. After a start a few more are. */
static size_t take_turns(struct scattered *scattered, size_t keys)
{
    size_t turns = (scattered->come + keys) / SCATTERED_STEP;

    if (turns > keys / SCATTERED_STEP + 2) turns = keys / SCATTERED_STEP + 2;
    if (turns >= SCATTERED_BINS) turns = SCATTERED_BINS - 1;
    scattered->come = scattered->come + keys - turns * SCATTERED_STEP;
    return turns;
}

enum tally_err scattered_put(struct scattered *scattered, struct store *store,
                             const struct store_put *puts, size_t count,
                             struct tally_diag *diag)
{
    arena_reset(scattered->arena, 0);
    const struct bytes heap = make_heap(scattered, puts, count);
    const size_t keys = heap.size / sizeof(struct entry);

    if (keys < SCATTERED_MIN) return store->ops->put(store, puts, count, diag);
    (void)pthread_mutex_lock(&scattered->writing);
    fill_bins(scattered, heap);
    const size_t turns = take_turns(scattered, keys);
    const uint64_t needed = bin_after(scattered, turns)->heap;
    size_t room = count + (needed > scattered->first ? needed - scattered->first : 0), at = 0;
    for (size_t i = 0; i < turns; i++) room += bin_after(scattered, i)->count;
    struct store_put *all = take(scattered, room * sizeof *all);

    for (size_t i = 0; i < count; i++)
        if (!is_scattered(&puts[i])) all[at++] = puts[i];
    for (size_t i = 0; i < turns; i++) at += put_bin(bin_after(scattered, i), &all[at]);
    while (scattered->first < needed)
        all[at++] = put_heap(scattered, scattered->first++, (struct bytes){0});
    all[at++] = put_heap(scattered, scattered->next++, heap);
    const enum tally_err err = store->ops->put(store, all, at, diag);
    empty_bins(scattered, turns);
    (void)pthread_mutex_unlock(&scattered->writing);
    return err;
}
