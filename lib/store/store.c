/* What all kinds of store share: the framing of blocks, the cache of recent ones, and the
 * assertions of the interface.
 *
 * Every block is checked against its frame when it is read, so a backend cannot return a
 * damaged or misplaced one. Readers take no lock against the writer; struct store explains the
 * order of updates that makes this safe. */
#include "store/store.h"

#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/fail.h"
#include "base/trap.h"
#include "crypto/hash.h"
#include "store/index_buffer.h"
#include "store/store_internal.h"

enum { CHECK_SIZE = 8 };
enum frame_version { FRAME_SHA256 = 1, FRAME_SIPHASH = 2 };

static _Thread_local uint64_t failures;

uint64_t store_failures(void)
{
    return failures;
}

/* End an operation that began with trap_suspend(). Returns `err`. */
static enum tally_err end_operation(struct trap *trap, enum tally_err err)
{
    if (err != TALLY_OK && err != TALLY_E_NOT_FOUND) failures++;
    trap_resume(trap);
    return err;
}

struct bytes store_block_key(uint64_t index, uint8_t ret_key[8])
{
    struct bytes_writer writer = bytes_writer(ret_key, 8);

    bytes_put_u64(&writer, index);
    return bytes_of(ret_key, 8);
}

static void frame_check(enum frame_version version, uint64_t index, struct bytes data,
                        uint8_t check[CHECK_SIZE])
{
    struct hash_state state;
    struct tally_hash hash;
    uint8_t number[8];

    if (version == FRAME_SIPHASH) {
        hash_short(index, data.data, data.size, check);
        return;
    }
    hash_begin(&state);
    hash_update(&state, store_block_key(index, number).data, sizeof number);
    hash_update(&state, data.data, data.size);
    hash_finish(&state, &hash);
    memcpy(check, hash.bytes, CHECK_SIZE);
}

void store_frame(const struct store *store, uint64_t index, struct bytes data,
                 uint8_t ret_frame[STORE_FRAME_SIZE])
{
    struct bytes_writer writer = bytes_writer(ret_frame, STORE_FRAME_SIZE);
    const enum frame_version version =
        atomic_load(&store->new_forms) ? FRAME_SIPHASH : FRAME_SHA256;
    uint8_t check[CHECK_SIZE];

    frame_check(version, index, data, check);
    bytes_put_u8(&writer, (uint8_t)version);
    bytes_put_u64(&writer, index);
    bytes_put(&writer, check, sizeof check);
    ASSERT(!writer.bad && writer.at == STORE_FRAME_SIZE);
}

static enum tally_err unframe(uint64_t index, struct bytes framed, struct bytes *ret_data,
                              struct tally_diag *diag)
{
    struct bytes_reader reader = bytes_reader(framed.data, framed.size);
    const uint8_t version = bytes_get_u8(&reader);
    const uint64_t stored_index = bytes_get_u64(&reader);
    const uint8_t *stored_check = bytes_get(&reader, CHECK_SIZE);
    uint8_t check[CHECK_SIZE];
    struct bytes data;

    if (reader.bad || (version != FRAME_SHA256 && version != FRAME_SIPHASH) ||
        stored_index != index)
        return fail(diag, TALLY_E_CORRUPT,
                    "stored block %llu has an invalid header or the wrong index",
                    (unsigned long long)index);
    data = bytes_of(framed.data + STORE_FRAME_SIZE, framed.size - STORE_FRAME_SIZE);
    frame_check(version, index, data, check);
    if (memcmp(check, stored_check, CHECK_SIZE) != 0)
        return fail(diag, TALLY_E_CORRUPT,
                    "stored block %llu is damaged: its checksum does not match",
                    (unsigned long long)index);
    *ret_data = data;
    return TALLY_OK;
}

enum tally_err store_collect_add(struct store_collect *collect, struct bytes framed,
                                 bool *ret_more, struct tally_diag *diag)
{
    const uint64_t index = collect->from + collect->count;
    struct bytes data;
    enum tally_err err = unframe(index, framed, &data, diag);

    if (err != TALLY_OK) return err;
    if (collect->count > 0 && collect->size + data.size > collect->size_max) {
        *ret_more = false;
        return TALLY_OK;
    }
    if (!ARRAY_RESERVE(collect->blocks, collect->capacity, collect->count + 1))
        return TALLY_E_NO_MEMORY;
    collect->blocks[collect->count] = buffer_copy(data);
    if (collect->blocks[collect->count] == NULL) return TALLY_E_NO_MEMORY;
    collect->count++;
    collect->size += data.size;
    *ret_more = collect->count < collect->count_max && collect->size < collect->size_max;
    return TALLY_OK;
}

static void collect_free(const struct store_collect *collect)
{
    for (size_t i = 0; i < collect->count; i++) buffer_release(collect->blocks[i]);
    free(collect->blocks);
}

static enum tally_err put_block_row(struct store *store, const struct store_block *block,
                                    struct tally_diag *diag)
{
    const size_t size = STORE_FRAME_SIZE + block->data.size;
    uint8_t *framed = malloc(size), key[8];

    if (framed == NULL) return TALLY_E_NO_MEMORY;
    store_frame(store, block->index, block->data, framed);
    if (block->data.size > 0)
        memcpy(framed + STORE_FRAME_SIZE, block->data.data, block->data.size);
    const struct store_put put = {.family = STORE_FAMILIES,
                                  .key = store_block_key(block->index, key),
                                  .value = bytes_of(framed, size)};
    const enum tally_err err = store->ops->put(store, &put, 1, diag);

    free(framed);
    return err;
}

enum tally_err store_rows_append(struct store *store, const struct store_append *append,
                                 uint64_t last, struct tally_diag *diag)
{
    enum tally_err err = TALLY_OK;

    ASSERT(append->truncate_from == 0 || append->truncate_from > last);
    for (size_t i = 0; i < append->blocks_count && err == TALLY_OK; i++)
        err = put_block_row(store, &append->blocks[i], diag);
    return err;
}

enum tally_err store_rows_read(struct store *store, struct store_collect *collect,
                               struct tally_diag *diag)
{
    enum tally_err err = TALLY_OK;

    for (bool more = true; more && err == TALLY_OK;) {
        struct store_value value = {.data = NULL};
        uint8_t key[8];

        err =
            store->ops->get(store, STORE_FAMILIES,
                            store_block_key(collect->from + collect->count, key), &value, diag);
        if (err == TALLY_OK)
            err = store_collect_add(collect, bytes_of(value.data, value.size), &more, diag);
        store_value_free(&value);
    }
    return err == TALLY_E_NOT_FOUND ? TALLY_E_CORRUPT : err;
}

void store_new_forms(struct store *store)
{
    atomic_store(&store->new_forms, true);
}

void store_begin(struct store *store, const struct store_ops *ops)
{
    pthread_rwlockattr_t attributes;

    store->ops = ops;
    /* Overlapping pauses must not keep a put waiting for ever. */
    (void)pthread_rwlockattr_init(&attributes);
    (void)pthread_rwlockattr_setkind_np(&attributes,
                                        PTHREAD_RWLOCK_PREFER_WRITER_NONRECURSIVE_NP);
    (void)pthread_rwlock_init(&store->puts_lock, &attributes);
    (void)pthread_rwlockattr_destroy(&attributes);
    (void)pthread_mutex_init(&store->held_lock, NULL);
}

static void release_held(struct store *store)
{
    (void)pthread_mutex_lock(&store->held_lock);
    for (size_t i = 0; i < STORE_HELD; i++) {
        buffer_release(store->held[i].block);
        store->held[i].block = NULL;
    }
    (void)pthread_mutex_unlock(&store->held_lock);
}

void store_close(struct store *store)
{
    if (store == NULL) return;
    release_held(store);
    (void)pthread_mutex_destroy(&store->held_lock);
    (void)pthread_rwlock_destroy(&store->puts_lock);
    store->ops->close(store);
}

enum tally_err store_append(struct store *store, const struct store_append *append,
                            struct tally_diag *diag)
{
    const uint64_t before = store->last;
    uint64_t last = before;
    enum tally_err err;

    ASSERT(!append->unsynced || append->truncate_from == 0);
    if (append->truncate_from > 0 && append->truncate_from <= before)
        last = append->truncate_from - 1;
    for (size_t i = 0; i < append->blocks_count; i++) {
        ASSERT(append->blocks[i].index == last + 1 + i); /* the log has no gaps */
    }
    if (last < before) {
        store->last = last; /* before the counter: see collect_read */
        store->truncations++;
    }
    err = store->ops->append(store, append, before, diag);
    if (err != TALLY_OK) return err;
    if (append->hard_state != NULL) store->hard_state = *append->hard_state;
    store->last = last + append->blocks_count;
    return TALLY_OK;
}

enum tally_err store_repair(struct store *store, const struct store_block *block,
                            struct tally_diag *diag)
{
    ASSERT(block->index > 0 && block->index <= store->last);
    return store->ops->repair(store, block, diag);
}

uint64_t store_last(struct store *store)
{
    return store->last;
}

struct store_hard_state store_hard_state(struct store *store)
{
    return store->hard_state;
}

/* Errors: as store_read. After an error there is nothing to free. */
static enum tally_err collect_read(struct store *store, uint64_t from, size_t count_max,
                                   size_t size_max, struct store_collect *ret_collect,
                                   struct tally_diag *diag)
{
    ASSERT(count_max > 0);
    for (;;) {
        const uint64_t truncations = store->truncations;
        const uint64_t last = store->last;
        enum tally_err err;

        if (from == 0 || from > last)
            return fail(diag, TALLY_E_NOT_FOUND,
                        "block %llu does not exist; the log ends at block %llu",
                        (unsigned long long)from, (unsigned long long)last);
        *ret_collect = (struct store_collect){
            .from = from,
            .count_max = count_max <= last - from ? count_max : (size_t)(last - from + 1),
            .size_max = size_max};
        struct trap *trap = trap_suspend();

        err = end_operation(trap, store->ops->read(store, ret_collect, diag));
        if (err != TALLY_OK) collect_free(ret_collect);
        /* A block below `last` may be missing because it was truncated after we read `last`.
         * Retry in that case; each retry needs another truncation. */
        if (err != TALLY_E_CORRUPT || store->truncations == truncations) return err;
    }
}

enum tally_err store_read(struct store *store, uint64_t from, size_t count_max, size_t size_max,
                          struct store_block **ret_blocks, size_t *ret_count,
                          struct tally_diag *diag)
{
    struct store_collect collect;
    enum tally_err err = collect_read(store, from, count_max, size_max, &collect, diag);

    if (err != TALLY_OK) return err;
    size_t at = collect.count * sizeof(struct store_block);
    struct store_block *blocks = malloc(at + collect.size + 1); /* followed by their data */

    ASSERT(collect.count > 0);
    for (size_t i = 0; blocks != NULL && i < collect.count; i++) {
        const struct buffer *block = collect.blocks[i];
        const void *copy = memcpy((uint8_t *)blocks + at, block->data, block->size);

        blocks[i] = (struct store_block){from + i, bytes_of(copy, block->size)};
        at += block->size;
    }
    collect_free(&collect);
    if (blocks == NULL) return TALLY_E_NO_MEMORY;
    *ret_blocks = blocks;
    *ret_count = collect.count;
    return TALLY_OK;
}

static void cache_block(struct store *store, uint64_t index, uint64_t truncations,
                        struct buffer *block)
{
    (void)pthread_mutex_lock(&store->held_lock);
    const uint32_t slot = store->held_next++ % STORE_HELD;

    buffer_release(store->held[slot].block);
    store->held[slot].index = index;
    store->held[slot].truncations = truncations;
    store->held[slot].block = buffer_hold(block);
    (void)pthread_mutex_unlock(&store->held_lock);
}

void store_keep(struct store *store, uint64_t index, struct buffer *block)
{
    ASSERT(index > 0 && index <= store->last);
    cache_block(store, index, store->truncations, block);
}

enum tally_err store_hold(struct store *store, uint64_t index, struct buffer **ret_block,
                          struct tally_diag *diag)
{
    const uint64_t truncations = store->truncations;
    struct store_collect collect;
    struct buffer *block = NULL;
    enum tally_err err;

    (void)pthread_mutex_lock(&store->held_lock);
    for (size_t i = 0; i < STORE_HELD && block == NULL; i++) {
        if (store->held[i].block != NULL && store->held[i].index == index &&
            store->held[i].truncations == truncations)
            block = buffer_hold(store->held[i].block);
    }
    (void)pthread_mutex_unlock(&store->held_lock);
    *ret_block = block;
    if (block != NULL) return TALLY_OK;
    err = collect_read(store, index, 1, 0, &collect, diag);
    if (err != TALLY_OK) return err;
    *ret_block = buffer_hold(collect.blocks[0]);
    collect_free(&collect);
    cache_block(store, index, truncations, *ret_block);
    return TALLY_OK;
}

enum tally_err store_whole(const struct store *store, struct tally_diag *diag)
{
    if (store->lacks == NULL) return TALLY_OK;
    return fail(diag, TALLY_E_CORRUPT, "%s", store->lacks);
}

enum tally_err store_put(struct store *store, const struct store_put *puts, size_t puts_count,
                         struct tally_diag *diag)
{
    for (size_t i = 0; i < puts_count; i++) {
        ASSERT(puts[i].family < STORE_FAMILIES);
        ASSERT(puts[i].key.size > 0 && puts[i].key.size <= STORE_KEY_SIZE_MAX);
    }
    if (puts_count == 0) return TALLY_OK;
    struct trap *trap = trap_suspend();
    enum tally_err err;

    (void)pthread_rwlock_wrlock(&store->puts_lock);
    if (store->index_buffer != NULL && atomic_load(&store->new_forms))
        err = index_buffer_put(store->index_buffer, store, puts, puts_count, diag);
    else
        err = store->ops->put(store, puts, puts_count, diag);
    (void)pthread_rwlock_unlock(&store->puts_lock);
    return end_operation(trap, err);
}

void store_pause_puts(struct store *store)
{
    (void)pthread_rwlock_rdlock(&store->puts_lock);
}

void store_resume_puts(struct store *store)
{
    (void)pthread_rwlock_unlock(&store->puts_lock);
}

enum tally_err store_clear(struct store *store, struct tally_diag *diag)
{
    if (store->index_buffer != NULL) index_buffer_clear(store->index_buffer);
    return store->ops->clear(store, diag);
}

enum tally_err store_get(struct store *store, enum store_family family, struct bytes key,
                         struct store_value *ret_value, struct tally_diag *diag)
{
    struct trap *trap = trap_suspend();

    ASSERT(family < STORE_FAMILIES);
    if (family == STORE_STATE && store->index_buffer != NULL &&
        index_buffer_get(store->index_buffer, key, ret_value))
        return end_operation(trap, TALLY_OK);
    return end_operation(trap, store->ops->get(store, family, key, ret_value, diag));
}

enum tally_err store_value_copy(struct bytes value, struct store_value *ret_value)
{
    uint8_t *copy = malloc(value.size + 1);

    if (copy == NULL) return TALLY_E_NO_MEMORY;
    memcpy(copy, value.data, value.size);
    *ret_value = (struct store_value){.data = copy, .size = value.size, .handle = copy};
    return TALLY_OK;
}

void store_value_free(struct store_value *value)
{
    if (value == NULL) return;
    free(value->handle); /* RocksDB's values are malloc'd, too: rocksdb_free is free */
    *value = (struct store_value){0};
}

/* A visitor that runs in a trap of its own, so that the backend can release its iterator. */
struct trapped_visitor {
    store_visit *visit;
    void *context;
    struct bytes key, value;
    bool continues;
    enum tally_err err;
    struct tally_diag why;
};

static enum tally_err call_visitor(void *context)
{
    struct trapped_visitor *visitor = context;

    visitor->continues = visitor->visit(visitor->context, visitor->key, visitor->value);
    return TALLY_OK;
}

static bool visit_trapped(void *context, struct bytes key, struct bytes value)
{
    struct trapped_visitor *visitor = context;

    visitor->key = key;
    visitor->value = value;
    visitor->err = trap_run(call_visitor, visitor, &visitor->why);
    return visitor->err == TALLY_OK && visitor->continues;
}

static enum tally_err scan(struct store *store, enum store_family family, struct bytes prefix,
                           struct bytes from, bool back, store_visit *visit, void *context,
                           struct tally_diag *diag)
{
    struct trapped_visitor visitor = {.visit = visit, .context = context};
    struct trap *trap = trap_suspend();

    ASSERT(family < STORE_FAMILIES);
    if (trap != NULL) {
        visit = visit_trapped;
        context = &visitor;
    }
    const enum tally_err err = end_operation(
        trap, store->ops->scan(store, family, prefix, from, back, visit, context, diag));

    if (visitor.err != TALLY_OK) trap_leave(visitor.why.text);
    return err;
}

enum tally_err store_scan(struct store *store, enum store_family family, struct bytes prefix,
                          struct bytes from, store_visit *visit, void *context,
                          struct tally_diag *diag)
{
    if (bytes_compare(from, prefix) < 0) from = prefix;
    return scan(store, family, prefix, from, false, visit, context, diag);
}

enum tally_err store_scan_back(struct store *store, enum store_family family,
                               struct bytes prefix, store_visit *visit, void *context,
                               struct tally_diag *diag)
{
    return scan(store, family, prefix, prefix, true, visit, context, diag);
}

const char *store_path(const struct store *store)
{
    return store->path;
}

void store_forget(struct store *store)
{
    release_held(store);
    if (store->ops->forget != NULL) store->ops->forget(store);
}

void store_spare_space(struct store *store, bool spare)
{
    if (store->ops->spare_space != NULL) store->ops->spare_space(store, spare);
}
