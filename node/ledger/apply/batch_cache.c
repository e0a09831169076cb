#include "ledger/apply/batch_cache.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

/* Of one put. */
struct item {
    const struct body_part *parts;
    uint32_t count, found;
    struct arena *arena;
    struct buffer *bytes;
};

struct shelf {
    pthread_mutex_t lock;
    size_t size, count;
    struct item items[SHELF_PLACES]; /* the oldest first */
};

struct shelf *shelf_open(void)
{
    struct shelf *shelf = calloc(1, sizeof *shelf);

    if (shelf != NULL) (void)pthread_mutex_init(&shelf->lock, NULL);
    return shelf;
}

static size_t size_of(const struct item *item)
{
    return arena_used(item->arena) + item->bytes->size;
}

static void drop(struct shelf *shelf, size_t place)
{
    struct item *item = &shelf->items[place];

    shelf->size -= size_of(item);
    arena_close(item->arena);
    buffer_release(item->bytes);
    memmove(item, item + 1, (--shelf->count - place) * sizeof *item);
}

void shelf_close(struct shelf *shelf)
{
    if (shelf == NULL) return;
    while (shelf->count > 0) drop(shelf, shelf->count - 1);
    (void)pthread_mutex_destroy(&shelf->lock);
    free(shelf);
}

/* The oldest go, but for those that apply looks at. */
static bool make_room(struct shelf *shelf, size_t size)
{
    for (size_t place = 0; shelf->count == SHELF_PLACES || shelf->size + size > SHELF_SIZE;) {
        if (place == shelf->count) return false;
        if (shelf->items[place].found > 0)
            place++;
        else
            drop(shelf, place);
    }
    return true;
}

void shelf_put(struct shelf *shelf, const struct body_part *parts, uint32_t count,
               struct arena *arena, struct buffer *bytes)
{
    const struct item item = {.parts = parts, .count = count, .arena = arena, .bytes = bytes};

    (void)pthread_mutex_lock(&shelf->lock);
    if (count > 0 && make_room(shelf, size_of(&item))) {
        (void)buffer_hold(bytes);
        shelf->items[shelf->count++] = item;
        shelf->size += size_of(&item);
    } else {
        arena_close(arena);
    }
    (void)pthread_mutex_unlock(&shelf->lock);
}

/* A follower applies the very buffer that it checked. Else the end, a signature, tells soonest
 * that two batches differ. */
static bool same(struct bytes a, struct bytes b)
{
    const size_t end = a.size < SIGN_SIGNATURE_BYTES ? 0 : a.size - SIGN_SIGNATURE_BYTES;

    if (a.size != b.size) return false;
    return a.data == b.data ||
           (memcmp(a.data + end, b.data + end, a.size - end) == 0 && bytes_equal(a, b));
}

const struct body_part *shelf_find(void *context, struct bytes batch)
{
    struct shelf *shelf = context;
    const struct body_part *part = NULL;

    (void)pthread_mutex_lock(&shelf->lock);
    for (size_t place = 0; place < shelf->count && part == NULL; place++) {
        struct item *item = &shelf->items[place];

        if (item->found < item->count && same(item->parts[item->found].batch.bytes, batch))
            part = &item->parts[item->found++];
    }
    (void)pthread_mutex_unlock(&shelf->lock);
    return part;
}

void shelf_sweep(struct shelf *shelf)
{
    (void)pthread_mutex_lock(&shelf->lock);
    for (size_t place = shelf->count; place-- > 0;)
        if (shelf->items[place].found > 0) drop(shelf, place);
    (void)pthread_mutex_unlock(&shelf->lock);
}
