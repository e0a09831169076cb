/* The store of a node, in RocksDB. Design notes:
 *
 * - Debian's RocksDB has assertions enabled, so a failed log write aborts inside rocksdb_write.
 *   The error path here handles the errors that it does report.
 * - Blocks and derived keys are sequential or small. A truncated suffix is removed by point
 *   deletes.
 * - Blocks are read by batched point reads. A scan in RocksDB 7.8 silently skips a whole table
 *   file whose first data block is damaged, so it could miss blocks or return truncated ones.
 *   For the same reason, the index of the last block has its own key.
 * - Blocks never enter the block cache, so the scrub reads them from disk.
 * - A power failure can lose the end of a write-ahead log that was closed but not synced, and
 *   keep the next log. RocksDB still opens, with puts missing in the middle. Each put therefore
 *   has a sequence number. The default family keeps the last PUT_SLOTS numbers, each in
 *   slot number % PUT_SLOTS; older puts were synced. Startup detects a missing number. */
#include "store/store_rocksdb.h"

#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/os/file.h"
#include "base/text/text.h"
#include "store/budget.h"
#include "store/index_buffer.h"

static const char hard_state_key[] = "hard_state";
static const char last_key[] = "last";
enum { HARD_STATE_SIZE = 1 + 8 + 4 + 8, HARD_STATE_VERSION = 1 };
enum { NUMBER_SIZE = 1 + 8, NUMBER_VERSION = 1 };
enum { PUT_KEY_SIZE = 4, PUT_SLOTS = 256 }; /* "put", then the slot number */
enum { BATCH_MAX = 64 };                    /* blocks in one read of RocksDB */

static struct store_rocksdb *rocks(struct store *store)
{
    return (struct store_rocksdb *)store;
}

/* Copy RocksDB's error message to `diag` and free it. A NULL `message` means no error.
 * Errors: TALLY_E_CORRUPT, TALLY_E_IO. */
static enum tally_err take_error(char *message, const char *doing, struct tally_diag *diag)
{
    enum tally_err err;

    if (message == NULL) return TALLY_OK;
    tally_diag_set(diag, "%s: %s", doing, message);
    /* RocksDB also reports a table that it may not open as corruption. */
    err = text_begins(message, "Corruption") && strstr(message, "Permission denied") == NULL
              ? TALLY_E_CORRUPT
              : TALLY_E_IO;
    rocksdb_free(message);
    return err;
}

/* ---- the block log --------------------------------------------------------------------- */

static void add_hard_state(struct store_rocksdb *self, rocksdb_writebatch_t *batch,
                           const struct store_hard_state *hard_state)
{
    uint8_t value[HARD_STATE_SIZE];
    struct bytes_writer writer = bytes_writer(value, sizeof value);

    bytes_put_u8(&writer, HARD_STATE_VERSION);
    bytes_put_u64(&writer, hard_state->term);
    bytes_put_u32(&writer, hard_state->vote);
    bytes_put_u64(&writer, hard_state->commit);
    ASSERT(!writer.bad && writer.at == sizeof value);
    rocksdb_writebatch_put_cf(batch, self->families[STORE_DEFAULT_FAMILY], hard_state_key,
                              sizeof hard_state_key - 1, (const char *)value, sizeof value);
}

static void add_block(struct store_rocksdb *self, rocksdb_writebatch_t *batch,
                      const struct store_block *block)
{
    uint8_t key[STORE_BLOCK_KEY_SIZE], frame[STORE_FRAME_SIZE];
    const char *keys[1] = {(char *)key};
    const char *parts[2] = {(char *)frame, (const char *)block->data.data};
    const size_t key_sizes[1] = {sizeof key}, part_sizes[2] = {sizeof frame, block->data.size};

    (void)store_block_key(block->index, key);
    store_frame(&self->store, block->index, block->data, frame);
    rocksdb_writebatch_putv_cf(batch, self->families[STORE_BLOCKS_FAMILY], 1, keys, key_sizes,
                               2, parts, part_sizes);
}

static void add_number(struct store_rocksdb *self, rocksdb_writebatch_t *batch,
                       struct bytes key, uint64_t number)
{
    uint8_t value[NUMBER_SIZE];
    struct bytes_writer writer = bytes_writer(value, sizeof value);

    bytes_put_u8(&writer, NUMBER_VERSION);
    bytes_put_u64(&writer, number);
    rocksdb_writebatch_put_cf(batch, self->families[STORE_DEFAULT_FAMILY],
                              (const char *)key.data, key.size, (const char *)value,
                              sizeof value);
}

/* Write and destroy the batch. After an error, all later writes fail. A corruption error
 * here means that a compaction read a damaged file. */
static enum tally_err write_batch(struct store_rocksdb *self, rocksdb_writebatch_t *batch,
                                  const rocksdb_writeoptions_t *options, const char *doing,
                                  struct tally_diag *diag)
{
    char *message = NULL;

    /* Disable this thread's performance counters, which would count every key comparison. */
    rocksdb_set_perf_level(rocksdb_disable);
    rocksdb_write(self->db, options, batch, &message);
    rocksdb_writebatch_destroy(batch);
    return take_error(message, doing, diag);
}

static enum tally_err append_rocksdb(struct store *store, const struct store_append *append,
                                     uint64_t last, struct tally_diag *diag)
{
    struct store_rocksdb *self = rocks(store);
    rocksdb_writebatch_t *batch = rocksdb_writebatch_create();
    uint64_t left = last;

    if (append->truncate_from > 0 && append->truncate_from <= last) {
        left = append->truncate_from - 1;
        for (uint64_t index = append->truncate_from; index <= last; index++) {
            uint8_t key[STORE_BLOCK_KEY_SIZE];

            (void)store_block_key(index, key);
            rocksdb_writebatch_delete_cf(batch, self->families[STORE_BLOCKS_FAMILY],
                                         (char *)key, sizeof key);
        }
    }
    for (size_t i = 0; i < append->blocks_count; i++) {
        add_block(self, batch, &append->blocks[i]);
    }
    if (append->blocks_count > 0 || left < last) {
        add_number(self, batch, text_bytes(last_key), left + append->blocks_count);
    }
    if (append->hard_state != NULL) add_hard_state(self, batch, append->hard_state);
    return write_batch(self, batch, append->unsynced ? self->unsynced : self->synced,
                       "cannot append blocks", diag);
}

/* Overwriting is enough, because reads find the newest value even if the file with an older
 * one is damaged. */
static enum tally_err repair_rocksdb(struct store *store, const struct store_block *block,
                                     struct tally_diag *diag)
{
    struct store_rocksdb *self = rocks(store);
    rocksdb_writebatch_t *batch = rocksdb_writebatch_create();

    add_block(self, batch, block);
    return write_batch(self, batch, self->synced, "cannot repair a block", diag);
}

/* How many blocks to read next: at most twice as many as so far, and no more than will fit if
 * they are as large as those. */
static size_t next_count(const struct store_collect *collect)
{
    const size_t average = collect->count == 0 ? 1 : collect->size / collect->count + 1;
    const size_t fitting = (collect->size_max - collect->size) / average;
    const size_t wanted = min_u64(collect->count_max - collect->count, fitting);
    const size_t count = min_u64(min_u64(2 * collect->count, BATCH_MAX), wanted);

    return count == 0 ? 1 : count; /* the caller can accept one */
}

static enum tally_err take_block(const rocksdb_pinnableslice_t *slice,
                                 struct store_collect *collect, bool *ret_more,
                                 struct tally_diag *diag)
{
    const unsigned long long index = collect->from + collect->count;
    size_t size = 0;

    if (slice == NULL)
        return fail(diag, TALLY_E_CORRUPT, "block %llu is missing from the database", index);
    const char *value = rocksdb_pinnableslice_value(slice, &size);

    return store_collect_add(collect, bytes_of(value, size), ret_more, diag);
}

static enum tally_err read_rocksdb(struct store *store, struct store_collect *collect,
                                   struct tally_diag *diag)
{
    struct store_rocksdb *self = rocks(store);
    enum tally_err err = TALLY_OK;
    bool more = true;

    while (more && err == TALLY_OK) {
        const size_t count = next_count(collect);
        uint8_t keys[BATCH_MAX][STORE_BLOCK_KEY_SIZE];
        const char *key_pointers[BATCH_MAX];
        size_t sizes[BATCH_MAX];
        rocksdb_pinnableslice_t *values[BATCH_MAX] = {NULL};
        char *messages[BATCH_MAX] = {NULL};

        for (size_t i = 0; i < count; i++) {
            sizes[i] = store_block_key(collect->from + collect->count + i, keys[i]).size;
            key_pointers[i] = (const char *)keys[i];
        }
        rocksdb_batched_multi_get_cf(self->db, self->verify,
                                     self->families[STORE_BLOCKS_FAMILY], count, key_pointers,
                                     sizes, values, messages, true);
        for (size_t i = 0; i < count; i++) {
            if (more && err == TALLY_OK)
                err = take_error(messages[i], "cannot read blocks", diag);
            else
                rocksdb_free(messages[i]);
            if (more && err == TALLY_OK) err = take_block(values[i], collect, &more, diag);
            if (values[i] != NULL) rocksdb_pinnableslice_destroy(values[i]);
        }
    }
    return err;
}

/* ---- derived data ---------------------------------------------------------------------- */

static struct bytes put_key(uint64_t number, uint8_t ret_key[PUT_KEY_SIZE])
{
    memcpy(ret_key, "put", PUT_KEY_SIZE - 1);
    ret_key[PUT_KEY_SIZE - 1] = (uint8_t)(number % PUT_SLOTS);
    return bytes_of(ret_key, PUT_KEY_SIZE);
}

/* Every change to a family of enum store_family must go through here. */
static enum tally_err write_derived(struct store_rocksdb *self, rocksdb_writebatch_t *batch,
                                    const struct store_put *puts, size_t puts_count,
                                    const rocksdb_writeoptions_t *options, const char *doing,
                                    struct tally_diag *diag)
{
    read_cache_begin_write(self->read_cache, puts, puts_count);
    const enum tally_err err = write_batch(self, batch, options, doing, diag);

    read_cache_end_write(self->read_cache);
    return err;
}

static enum tally_err put_rocksdb(struct store *store, const struct store_put *puts,
                                  size_t puts_count, struct tally_diag *diag)
{
    struct store_rocksdb *self = rocks(store);
    rocksdb_writebatch_t *batch = rocksdb_writebatch_create();
    const uint64_t number = ++self->puts;
    uint8_t key[PUT_KEY_SIZE];

    add_number(self, batch, put_key(number, key), number);
    for (size_t i = 0; i < puts_count; i++) {
        rocksdb_column_family_handle_t *family =
            self->families[STORE_FIRST_FAMILY + puts[i].family];

        if (puts[i].erase) {
            rocksdb_writebatch_delete_cf(batch, family, (const char *)puts[i].key.data,
                                         puts[i].key.size);
        } else {
            rocksdb_writebatch_put_cf(batch, family, (const char *)puts[i].key.data,
                                      puts[i].key.size, (const char *)puts[i].value.data,
                                      puts[i].value.size);
        }
    }
    return write_derived(self, batch, puts, puts_count,
                         number % PUT_SLOTS == 0 ? self->synced : self->unsynced,
                         "cannot write derived data", diag);
}

/* One batch, however many keys there are. */
static enum tally_err clear_rocksdb(struct store *store, struct tally_diag *diag)
{
    struct store_rocksdb *self = rocks(store);
    rocksdb_writebatch_t *batch = rocksdb_writebatch_create();
    const uint64_t number = ++self->puts;
    uint8_t key[PUT_KEY_SIZE];
    char last[1024]; /* sorts after every key */

    memset(last, 0xff, sizeof last);
    add_number(self, batch, put_key(number, key), number);
    for (int i = 0; i < STORE_FAMILIES; i++)
        rocksdb_writebatch_delete_range_cf(batch, self->families[STORE_FIRST_FAMILY + i], "", 0,
                                           last, sizeof last);
    return write_derived(self, batch, NULL, 0, self->synced, "cannot delete derived data",
                         diag);
}

/* The value of a key of any family. Errors: as store_get. */
static enum tally_err get_value(struct store_rocksdb *self, int family, struct bytes key,
                                struct store_value *ret_value, struct tally_diag *diag)
{
    char *message = NULL, *value;
    size_t size = 0;
    enum tally_err err;

    value = rocksdb_get_cf(self->db, self->read, self->families[family], (const char *)key.data,
                           key.size, &size, &message);
    err = take_error(message, "cannot read the database", diag);
    if (err != TALLY_OK) return err;
    if (value == NULL) return TALLY_E_NOT_FOUND;
    *ret_value = (struct store_value){.data = (uint8_t *)value, .size = size, .handle = value};
    return TALLY_OK;
}

static enum tally_err get_uncached(struct store *store, enum store_family family,
                                   struct bytes key, struct store_value *ret_value,
                                   struct tally_diag *diag)
{
    return get_value(rocks(store), STORE_FIRST_FAMILY + (int)family, key, ret_value, diag);
}

static enum tally_err get_rocksdb(struct store *store, enum store_family family,
                                  struct bytes key, struct store_value *ret_value,
                                  struct tally_diag *diag)
{
    return read_cache_get(rocks(store)->read_cache, get_uncached, store, family, key, ret_value,
                          diag);
}

/* Seek to the last key with this prefix or, if there is none, to the key before the
 * prefix. */
static void seek_end(rocksdb_iterator_t *iterator, struct bytes prefix)
{
    uint8_t behind[STORE_KEY_SIZE_MAX];

    if (prefix.size == 0) {
        rocksdb_iter_seek_to_last(iterator);
        return;
    }
    ASSERT(prefix.size <= sizeof behind && prefix.data[prefix.size - 1] < UINT8_MAX);
    memcpy(behind, prefix.data, prefix.size);
    behind[prefix.size - 1]++;
    rocksdb_iter_seek_for_prev(iterator, (const char *)behind, prefix.size);
    if (!rocksdb_iter_valid(iterator)) return;
    size_t size = 0;
    const char *key = rocksdb_iter_key(iterator, &size);

    if (bytes_equal(bytes_of(key, size), bytes_of(behind, prefix.size)))
        rocksdb_iter_prev(iterator);
}

static enum tally_err scan_rocksdb(struct store *store, enum store_family family,
                                   struct bytes prefix, struct bytes from, bool back,
                                   store_visit *visit, void *context, struct tally_diag *diag)
{
    struct store_rocksdb *self = rocks(store);
    rocksdb_iterator_t *iterator =
        rocksdb_create_iterator_cf(self->db, back ? self->verify : self->read,
                                   self->families[STORE_FIRST_FAMILY + family]);
    void (*advance)(rocksdb_iterator_t *) = back ? rocksdb_iter_prev : rocksdb_iter_next;
    char *message = NULL;

    if (back)
        seek_end(iterator, prefix);
    else
        rocksdb_iter_seek(iterator, (const char *)from.data, from.size);
    for (; rocksdb_iter_valid(iterator); advance(iterator)) {
        size_t key_size = 0, value_size = 0;
        const char *key = rocksdb_iter_key(iterator, &key_size);
        const char *value = rocksdb_iter_value(iterator, &value_size);

        if (!bytes_begin_with(bytes_of(key, key_size), prefix)) break;
        if (!visit(context, bytes_of(key, key_size), bytes_of(value, value_size))) break;
    }
    rocksdb_iter_get_error(iterator, &message);
    rocksdb_iter_destroy(iterator);
    return take_error(message, "cannot scan the database", diag);
}

/* Empty the block cache, so that later reads come from disk. */
static void forget_rocksdb(struct store *store)
{
    const size_t capacity = rocksdb_cache_get_capacity(rocks(store)->cache);

    read_cache_begin_write(rocks(store)->read_cache, NULL, 0);
    rocksdb_cache_set_capacity(rocks(store)->cache, 0);
    rocksdb_cache_set_capacity(rocks(store)->cache, capacity);
    read_cache_end_write(rocks(store)->read_cache);
}

/* ---- the state at startup -------------------------------------------------------------- */

/* *ret_number stays as it is when the key was never written. */
static enum tally_err load_number(struct store_rocksdb *self, struct bytes key,
                                  uint64_t *ret_number, struct tally_diag *diag)
{
    struct store_value value;
    enum tally_err err = get_value(self, STORE_DEFAULT_FAMILY, key, &value, diag);

    if (err == TALLY_E_NOT_FOUND) return TALLY_OK;
    if (err != TALLY_OK) return err;
    struct bytes_reader reader = bytes_reader(value.data, value.size);
    const uint8_t version = bytes_get_u8(&reader);

    *ret_number = bytes_get_u64(&reader);
    if (!bytes_reader_done(&reader) || version != NUMBER_VERSION)
        err =
            fail(diag, TALLY_E_CORRUPT,
                 "the stored index of the last block, or a write sequence number, is damaged");
    store_value_free(&value);
    return err;
}

/* Find the number of the last put, and check that the puts before it are present. */
static enum tally_err load_puts(struct store_rocksdb *self, struct tally_diag *diag)
{
    uint64_t numbers[PUT_SLOTS] = {0};
    enum tally_err err = TALLY_OK;
    uint8_t key[PUT_KEY_SIZE];

    for (uint64_t position = 0; position < PUT_SLOTS && err == TALLY_OK; position++) {
        err = load_number(self, put_key(position, key), &numbers[position], diag);
        if (numbers[position] > self->puts) self->puts = numbers[position];
    }
    for (uint64_t number = self->puts; number > 0 && self->puts - number < PUT_SLOTS; number--)
        if (numbers[number % PUT_SLOTS] != number)
            self->store.lacks =
                "some writes of derived data are missing, probably because of a power failure";
    return err;
}

static enum tally_err load_hard_state(struct store_rocksdb *self, struct tally_diag *diag)
{
    struct store_value value;
    enum tally_err err =
        get_value(self, STORE_DEFAULT_FAMILY, text_bytes(hard_state_key), &value, diag);

    if (err == TALLY_E_NOT_FOUND) return TALLY_OK; /* a new store */
    if (err != TALLY_OK) return err;
    struct bytes_reader reader = bytes_reader(value.data, value.size);
    const uint8_t version = bytes_get_u8(&reader);

    self->store.hard_state.term = bytes_get_u64(&reader);
    self->store.hard_state.vote = bytes_get_u32(&reader);
    self->store.hard_state.commit = bytes_get_u64(&reader);
    if (!bytes_reader_done(&reader) || version != HARD_STATE_VERSION)
        err = fail(diag, TALLY_E_CORRUPT, "the stored Raft term and vote are damaged");
    store_value_free(&value);
    return err;
}

/* ---- options, opening and closing ------------------------------------------------------ */

/* - There is one database with one write-ahead log, so one fdatasync covers all earlier writes.
 * - WAL recovery mode 0 tolerates a torn tail and rejects other damage. The default mode
 *   silently truncates the log at one flipped bit. Even in mode 0 the database opens if the log
 *   is lost or cut between two records; the safety file detects that.
 * - Memory consists of the write buffers over all families, one block cache that also
 *   holds indexes and filters, and the top-level index of each open file. budget.h gives the
 *   sizes. */

enum {
    /* Startup after a crash reads the whole write-ahead log, so its size is limited. When it
     * is full, each family is flushed to a table. Compacting these rewrites the whole next
     * level, so MERGE_TABLES of them are compacted at once. */
    WAL_SIZE_MAX = 128 << 20,
    MERGE_TABLES = 16,
    /* A table is synced in pieces. Syncing it all at once would delay the log's syncs for so
     * long that the leader would transfer leadership. */
    TABLE_PIECE_SIZE = 1 << 20,
    OPEN_FILES_MAX = 512,
    OPEN_FILES_MIN = 32,
    FLUSH_SIZE_MIN = 16 * 1024 * 1024,
    OPENS_MAX = 10, /* attempts to open a store that is being written */
};

static const char *const family_names[STORE_ROCKSDB_FAMILIES] = {
    "default", "blocks", "records", "nodes", "state", "index", "meta"};

/* Like take_error(), but for opening, where a missing file means damage and a held
 * lock means that a node is running. */
static enum tally_err take_open_error(char *message, const char *path, struct tally_diag *diag)
{
    if (message == NULL) return TALLY_OK;
    const bool locked = strstr(message, "lock hold by current process") != NULL ||
                        (strstr(message, "lock file") != NULL &&
                         strstr(message, "Resource temporarily unavailable") != NULL);
    const bool missing = strncmp(message, "Invalid argument", 16) == 0 ||
                         strstr(message, "No such file or directory") != NULL;
    const enum tally_err err = take_error(message, path, diag);

    if (locked) return fail(diag, TALLY_E_IO, "database %s is locked by a running node", path);
    return missing ? TALLY_E_CORRUPT : err;
}

/* Use fewer files if the process has a low descriptor limit. Connections leave half of the
 * descriptors for files. */
static int open_files_max(void)
{
    struct rlimit files;

    if (getrlimit(RLIMIT_NOFILE, &files) != 0) return OPEN_FILES_MAX;
    return (int)min_u64(max_u64(files.rlim_max / 4, OPEN_FILES_MIN), OPEN_FILES_MAX);
}

static rocksdb_options_t *family_options(int family, rocksdb_cache_t *cache)
{
    rocksdb_options_t *base = rocksdb_options_create(), *options = rocksdb_options_create();
    char *message = NULL;
    rocksdb_block_based_table_options_t *table = rocksdb_block_based_options_create();
    const size_t buffers = budget_get().write_buffers;
    const size_t log_size = buffers < WAL_SIZE_MAX ? buffers : WAL_SIZE_MAX;

    /* The C API has no setters for these. With an insert hint for each first key byte, a
     * memtable insert starts at the previous one instead of at the top. This helps because
     * apply writes in key order. */
    rocksdb_get_options_from_string(base,
                                    "allow_fallocate=false;avoid_flush_during_shutdown=true;"
                                    "max_bgerror_resume_count=0;strict_bytes_per_sync=true;"
                                    "memtable_insert_with_hint_prefix_extractor="
                                    "rocksdb.FixedPrefix.1;"
                                    "track_and_verify_wals_in_manifest=true",
                                    options, &message);
    if (message != NULL) UNREACHABLE(message); /* the option string is a constant */
    rocksdb_options_destroy(base);
    rocksdb_options_set_wal_recovery_mode(options,
                                          rocksdb_tolerate_corrupted_tail_records_recovery);
    rocksdb_options_set_paranoid_checks(options, 1);
    rocksdb_options_set_write_buffer_size(options,
                                          log_size / (family == STORE_BLOCKS_FAMILY ? 2 : 4));
    rocksdb_options_set_max_write_buffer_number(options, 4);
    rocksdb_options_set_db_write_buffer_size(options, buffers);
    rocksdb_options_set_max_total_wal_size(options, log_size);
    rocksdb_options_set_bytes_per_sync(options, TABLE_PIECE_SIZE);
    rocksdb_options_set_target_file_size_base(options, (uint64_t)256 << 20);
    rocksdb_options_set_level0_file_num_compaction_trigger(options, MERGE_TABLES);
    rocksdb_options_set_level0_slowdown_writes_trigger(options, 64);
    rocksdb_options_set_level0_stop_writes_trigger(options, 128);
    rocksdb_options_set_max_open_files(options, open_files_max());
    rocksdb_options_set_max_background_jobs(options, STORE_FLUSH_THREADS + STORE_MERGE_THREADS);
    rocksdb_options_set_compression(options, rocksdb_no_compression);
    rocksdb_options_set_max_log_file_size(options, (size_t)4 << 20);
    rocksdb_options_set_keep_log_file_num(options, 2);
    rocksdb_options_set_stats_dump_period_sec(options, 0);

    rocksdb_block_based_options_set_block_size(table, 16 * 1024);
    rocksdb_block_based_options_set_block_cache(table, cache);
    rocksdb_block_based_options_set_cache_index_and_filter_blocks(table, 1);
    rocksdb_block_based_options_set_index_type(
        table, rocksdb_block_based_table_index_type_two_level_index_search);
    rocksdb_block_based_options_set_partition_filters(table, 1);
    if (family == STORE_FIRST_FAMILY + STORE_STATE) {
        rocksdb_block_based_options_set_filter_policy(
            table, rocksdb_filterpolicy_create_bloom_full(10));
        rocksdb_options_set_memtable_whole_key_filtering(options, 1);
        rocksdb_options_set_memtable_prefix_bloom_size_ratio(options, 0.05);
    }
    rocksdb_options_set_block_based_table_factory(options, table);
    rocksdb_block_based_options_destroy(table); /* the factory has its own copy */
    return options;
}

static uint64_t sum_of(struct store_rocksdb *self, const char *property)
{
    uint64_t sum = 0;

    for (int i = 0; i < STORE_ROCKSDB_FAMILIES; i++) {
        uint64_t size = 0;

        (void)rocksdb_property_int_cf(self->db, self->families[i], property, &size);
        sum += size;
    }
    return sum;
}

/* Flush large memtables, because replaying the write-ahead log at the next start takes
 * longer than flushing now. A failure loses nothing, because the log still exists. */
static void flush_large(struct store_rocksdb *self)
{
    rocksdb_flushoptions_t *options = rocksdb_flushoptions_create();
    const uint64_t sum = sum_of(self, "rocksdb.cur-size-all-mem-tables");

    for (int i = 0; i < STORE_ROCKSDB_FAMILIES && sum >= FLUSH_SIZE_MIN; i++) {
        char *message = NULL;

        rocksdb_flush_cf(self->db, options, self->families[i], &message);
        rocksdb_free(message);
    }
    rocksdb_flushoptions_destroy(options);
}

static void close_rocksdb(struct store *store)
{
    struct store_rocksdb *self = (struct store_rocksdb *)store;

    if (self->db != NULL) flush_large(self);
    for (int i = 0; i < STORE_ROCKSDB_FAMILIES; i++) {
        if (self->families[i] != NULL) rocksdb_column_family_handle_destroy(self->families[i]);
    }
    if (self->db != NULL) rocksdb_close(self->db);
    for (int i = 0; i < STORE_ROCKSDB_FAMILIES; i++) rocksdb_options_destroy(self->options[i]);
    rocksdb_cache_destroy(self->cache);
    rocksdb_writeoptions_destroy(self->synced);
    rocksdb_writeoptions_destroy(self->unsynced);
    rocksdb_readoptions_destroy(self->read);
    rocksdb_readoptions_destroy(self->verify);
    read_cache_close(self->read_cache);
    index_buffer_close(self->store.index_buffer);
    free(self->store.path);
    free(self);
}

/* Compactions run on the low-priority threads and flushes on the high-priority ones. With no
 * low-priority threads, compactions stay queued and level 0 grows; its limit
 * (level0_slowdown_writes_trigger) allows more files than there is space for.
 * disable_auto_compactions would have the same effect, but setting it writes files, which
 * aborts the process on a full disk. */
static void spare_space_rocksdb(struct store *store, bool spare)
{
    rocksdb_env_t *env = rocksdb_create_default_env();

    (void)store;
    rocksdb_env_set_background_threads(env, spare ? 0 : STORE_MERGE_THREADS);
    rocksdb_env_destroy(env); /* frees only the handle of the shared environment */
}

static const struct store_ops ops = {
    .close = close_rocksdb,
    .append = append_rocksdb,
    .read = read_rocksdb,
    .repair = repair_rocksdb,
    .put = put_rocksdb,
    .clear = clear_rocksdb,
    .get = get_rocksdb,
    .scan = scan_rocksdb,
    .forget = forget_rocksdb,
    .spare_space = spare_space_rocksdb,
};

void store_rocksdb_memory(struct store *store, uint64_t *ret_cache, uint64_t *ret_buffers)
{
    struct store_rocksdb *self = (struct store_rocksdb *)store;

    ASSERT(store->ops == &ops);
    *ret_cache = rocksdb_cache_get_usage(self->cache);
    *ret_buffers = sum_of(self, "rocksdb.size-all-mem-tables");
}

static struct store_rocksdb *new_store(void)
{
    struct store_rocksdb *self = calloc(1, sizeof *self);

    if (self == NULL) return NULL;
    store_begin(&self->store, &ops);
    self->store.index_buffer = index_buffer_open();
    self->read_cache = read_cache_open();
    self->cache = rocksdb_cache_create_lru(budget_get().block_cache);
    for (int i = 0; i < STORE_ROCKSDB_FAMILIES; i++) {
        self->options[i] = family_options(i, self->cache);
    }
    self->synced = rocksdb_writeoptions_create();
    rocksdb_writeoptions_set_sync(self->synced, 1);
    self->unsynced = rocksdb_writeoptions_create();
    self->read = rocksdb_readoptions_create();
    self->verify = rocksdb_readoptions_create();
    rocksdb_readoptions_set_verify_checksums(self->verify, 1);
    rocksdb_readoptions_set_fill_cache(self->verify, 0);
    return self;
}

enum open_mode { OPEN_CREATE, OPEN_WRITE, OPEN_TORN, OPEN_READ, OPEN_REMAINS };

static enum tally_err open_families(struct store_rocksdb *self, const char *path,
                                    enum open_mode mode, struct tally_diag *diag)
{
    rocksdb_options_t *const main = self->options[STORE_DEFAULT_FAMILY];
    const rocksdb_options_t *const *options = (const rocksdb_options_t *const *)self->options;
    char *message = NULL;

    rocksdb_options_set_create_if_missing(main, mode == OPEN_CREATE);
    rocksdb_options_set_error_if_exists(main, mode == OPEN_CREATE);
    rocksdb_options_set_create_missing_column_families(main, mode == OPEN_CREATE);
    if (mode == OPEN_TORN || mode == OPEN_REMAINS)
        rocksdb_options_set_wal_recovery_mode(main, rocksdb_point_in_time_recovery);
    if (mode >= OPEN_READ) {
        self->db = rocksdb_open_for_read_only_column_families(
            main, path, STORE_ROCKSDB_FAMILIES, family_names, options, self->families, false,
            &message);
    } else {
        self->db =
            rocksdb_open_column_families(main, path, STORE_ROCKSDB_FAMILIES, family_names,
                                         options, self->families, &message);
    }
    return take_open_error(message, path, diag);
}

static enum tally_err open_database(const char *path, enum open_mode mode,
                                    struct store **ret_store, struct tally_diag *diag)
{
    struct stat status;

    if (mode != OPEN_CREATE && stat(path, &status) != 0)
        return fail(diag, TALLY_E_NOT_FOUND, "database %s does not exist", path);
    struct store_rocksdb *self = new_store();
    uint64_t last = 0;
    enum tally_err err;

    if (self == NULL) return TALLY_E_NO_MEMORY;
    err = open_families(self, path, mode, diag);
    if (err == TALLY_OK) err = load_number(self, text_bytes(last_key), &last, diag);
    self->store.last = last;
    if (err == TALLY_OK) err = load_hard_state(self, diag);
    if (err == TALLY_OK) err = load_puts(self, diag);
    if (err == TALLY_OK) index_buffer_load(self->store.index_buffer, &self->store);
    if (err == TALLY_OK && mode < OPEN_READ) {
        self->store.path = strdup(path);
        if (self->store.path == NULL) err = TALLY_E_NO_MEMORY;
    }
    if (err != TALLY_OK) {
        close_rocksdb(&self->store);
        return err;
    }
    *ret_store = &self->store;
    return TALLY_OK;
}

enum tally_err store_rocksdb_create(const char *path, struct tally_diag *diag)
{
    struct store *store = NULL;
    struct stat status;
    enum tally_err err;

    if (stat(path, &status) == 0)
        return fail(diag, TALLY_E_CONFLICT, "database %s already exists", path);
    err = open_database(path, OPEN_CREATE, &store, diag);
    if (err != TALLY_OK) return err;
    store_close(store);
    return file_sync_directory(path, diag);
}

enum tally_err store_rocksdb_open(const char *path, struct store **ret_store,
                                  struct tally_diag *diag)
{
    return open_database(path, OPEN_WRITE, ret_store, diag);
}

enum tally_err store_rocksdb_open_read_only(const char *path, struct store **ret_store,
                                            struct tally_diag *diag)
{
    return open_database(path, OPEN_READ, ret_store, diag);
}

enum tally_err store_rocksdb_open_remains(const char *path, struct store **ret_store,
                                          struct tally_diag *diag)
{
    return open_database(path, OPEN_REMAINS, ret_store, diag);
}

enum tally_err store_rocksdb_open_torn(const char *path, struct store **ret_store,
                                       struct tally_diag *diag)
{
    return open_database(path, OPEN_TORN, ret_store, diag);
}

/* RocksDB lists its files and then opens them. If the writer deletes one in between, the
 * error looks like damage. Real damage gives the same error on the next attempt. */
enum tally_err store_rocksdb_opens_again(const char *path, struct tally_diag *diag)
{
    struct tally_diag last = {""};

    for (int i = 0; i < OPENS_MAX; i++) {
        struct store *store = NULL;
        struct tally_diag why = {""};
        const enum tally_err err = store_rocksdb_open_read_only(path, &store, &why);

        store_close(store);
        if (err != TALLY_E_CORRUPT) return err;
        if (strcmp(why.text, last.text) == 0) return fail(diag, err, "%s", why.text);
        last = why;
    }
    return TALLY_E_BUSY;
}
