/* store - The interface to a node's durable state: the block log, and column families of
 * derived data.
 *
 * node/store/store_rocksdb.c implements it on disk, and tests/support/store_mem.c in memory for
 * the simulator. The same tests run against both. A replay uses store_sqlite.h or
 * store_overlay.h, which implement a part of it. See docs/internals/storage.md.
 *
 * The writer thread calls store_append() and the apply thread calls store_put(). There may be
 * one writer of the log and one of the families at a time. Any thread may read concurrently.
 *
 * Blocks are numbered consecutively from 1. store_append() is durable (fdatasync) when it
 * returns OK, unless `unsynced` is set. store_put() is atomic and ordered but not synced. A
 * crash can lose the latest puts, but never part of one; if it loses an earlier put and keeps a
 * later one, store_whole() reports that. Derived data is restored by applying the log again
 * from the applied index, which is written in the same put.
 *
 * After any write error the outcome is unknown. The caller must stop the process without
 * retrying, and must not trust the store until it is reopened. A missing or damaged block is
 * reported as TALLY_E_CORRUPT, never as "not found".
 *
 * Reads and puts may run in a trap (base/trap.h). It catches no assertion of the store, and a
 * visitor that leaves it ends the scan first. */
#ifndef STORE_STORE_H
#define STORE_STORE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>

#include "base/buffer.h"
#include "base/bytes.h"

struct store;

/* Raft's hard state (Ongaro fig. 3.1), and the commit index as of that write. */
struct store_hard_state {
    uint64_t term;
    uint32_t vote; /* member id, 0: nobody */
    uint64_t commit;
};

struct store_block {
    uint64_t index;    /* from 1 */
    struct bytes data; /* header and body, see record/block.h */
};

/* One step: first truncate, then append, with the hard state, in one batch. */
struct store_append {
    const struct store_hard_state *hard_state; /* NULL: unchanged */
    uint64_t truncate_from;                    /* drop blocks >= this; 0: none */
    const struct store_block *blocks; /* consecutive, first = last + 1 after truncation */
    size_t blocks_count;
    /* Skip the sync, because the caller makes the blocks durable elsewhere. Like a put, the
     * write becomes durable with the next synced one. Not allowed with a truncation. */
    bool unsynced;
};

enum store_family {
    STORE_RECORDS, /* record index -> its location and its decision */
    STORE_NODES,   /* tree nodes: level, index -> hash */
    STORE_STATE,   /* governance state: principals, keys, subjects, event ids */
    STORE_INDEX,   /* lists for queries: by subject, by type */
    STORE_META,    /* applied index, newest checkpoint, identity */
    STORE_FAMILIES,
};

/* STORE_STATE keys that consist of this prefix byte and a hash, with values of this size, are
 * written once and never erased. Scans may miss the newest of them (index_buffer.h). */
enum {
    STORE_INDEX_BUFFER_TAG = 'e',
    STORE_INDEX_BUFFER_KEY_SIZE = 33,
    STORE_INDEX_BUFFER_VALUE_SIZE = 19
};

struct store_put {
    enum store_family family;
    struct bytes key; /* 1..512 bytes */
    struct bytes value;
    bool erase; /* remove the key; value is ignored */
};

/* A value that is borrowed from the store until store_value_free(). */
struct store_value {
    const uint8_t *data;
    size_t size;
    void *handle;
};

/* Called for each key in order; false ends the scan. Pointers are valid for the call only. */
typedef bool store_visit(void *context, struct bytes key, struct bytes value);

/* Create an empty store in the directory `path`, which must not exist; its parent must. Errors:
 * TALLY_E_CONFLICT (something is there already), TALLY_E_IO. */
TALLY_NODISCARD enum tally_err store_rocksdb_create(const char *path, struct tally_diag *diag);
/* Open the store at `path`. Errors: TALLY_E_NOT_FOUND (none there), TALLY_E_CORRUPT (also when
 * a file of it is missing), TALLY_E_IO (also when another process has it open). */
TALLY_NODISCARD enum tally_err store_rocksdb_open(const char *path, struct store **ret_store,
                                                  struct tally_diag *diag);
/* Open read-only. Use this on a full disk, where a normal open aborts the process. The
 * write-ahead log is read too. If another process has the store open, this sees the current
 * state for as long as its files exist. Writes fail with TALLY_E_IO. */
TALLY_NODISCARD enum tally_err store_rocksdb_open_read_only(const char *path,
                                                            struct store **ret_store,
                                                            struct tally_diag *diag);
/* Open a damaged store read-only. Its write-ahead log is read up to the first damage, and the
 * rest is silently ignored. */
TALLY_NODISCARD enum tally_err store_rocksdb_open_remains(const char *path,
                                                          struct store **ret_store,
                                                          struct tally_diag *diag);
/* Like store_rocksdb_open_remains(), but for writing. The rest of the write-ahead log is
 * discarded permanently, so check first that nothing in it is needed. */
TALLY_NODISCARD enum tally_err store_rocksdb_open_torn(const char *path,
                                                       struct store **ret_store,
                                                       struct tally_diag *diag);
/* Check that the store at `path`, which this process has open for writing, could be reopened,
 * by reading what a startup reads. Errors: TALLY_E_CORRUPT, TALLY_E_IO, TALLY_E_BUSY (its files
 * kept changing). */
TALLY_NODISCARD enum tally_err store_rocksdb_opens_again(const char *path,
                                                         struct tally_diag *diag);
/* Return the bytes in the block cache and in the write buffers of a RocksDB store.
 * Thread-safe. */
void store_rocksdb_memory(struct store *store, uint64_t *ret_cache, uint64_t *ret_buffers);
/* Close; NULL is accepted. */
void store_close(struct store *store);

/* Make `append` durable. Errors, all of unknown outcome: TALLY_E_IO, TALLY_E_CORRUPT (the disk
 * holds damaged files that had to be merged), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err store_append(struct store *store,
                                            const struct store_append *append,
                                            struct tally_diag *diag);
/* Durably rewrite a damaged block in 1..store_last. The caller must have verified by its hash
 * that `block` is the original. This may run concurrently with any call except a truncation of
 * that block. Errors: as store_append. */
TALLY_NODISCARD enum tally_err store_repair(struct store *store,
                                            const struct store_block *block,
                                            struct tally_diag *diag);
/* The index of the last block; 0 when there is none. */
uint64_t store_last(struct store *store);
/* The newest hard state; zeros when none was written. For the writer, or before it starts. */
struct store_hard_state store_hard_state(struct store *store);
/* Read blocks from, from + 1, ... while their sizes add up to at most `size_max` (the first
 * always fits) and at most `count_max`. *ret_blocks is one allocation owned by the caller:
 * free() it.
 *   TALLY_E_NOT_FOUND  from is 0 or > last, also because the log was truncated just now
 *   TALLY_E_CORRUPT    a block in the range is missing, damaged or misplaced
 *   TALLY_E_IO, TALLY_E_NO_MEMORY */
TALLY_NODISCARD enum tally_err store_read(struct store *store, uint64_t from, size_t count_max,
                                          size_t size_max, struct store_block **ret_blocks,
                                          size_t *ret_count, struct tally_diag *diag);

/* Read one block, through a small cache of recent ones. The caller must buffer_release()
 * *ret_block. Errors: as store_read. */
TALLY_NODISCARD enum tally_err store_hold(struct store *store, uint64_t index,
                                          struct buffer **ret_block, struct tally_diag *diag);
/* Add a block that was just appended to that cache. Writer only. */
void store_keep(struct store *store, uint64_t index, struct buffer *block);
/* Enable the faster block checksum and the index write buffer (index_buffer.h). Programs that
 * support only feature levels below 3 can read neither. Thread-safe. */
void store_new_forms(struct store *store);
/* Return the store's directory, or NULL if it is in memory or read-only. */
const char *store_path(const struct store *store);
/* Drop all caches, so that later reads come from disk and detect damage. Thread-safe. */
void store_forget(struct store *store);
/* While `spare` is true, start no compactions, because they need space for a second copy of
 * their input. A running one continues. This affects all on-disk stores in the process and
 * writes nothing. Thread-safe. */
void store_spare_space(struct store *store, bool spare);

/* Check that no put before the newest one is missing. TALLY_E_CORRUPT means that a power
 * failure or damage lost some; all derived data is then invalid, but the blocks are still
 * valid. */
TALLY_NODISCARD enum tally_err store_whole(const struct store *store, struct tally_diag *diag);
/* Apply all puts or none, in order. Errors: as store_append. */
TALLY_NODISCARD enum tally_err store_put(struct store *store, const struct store_put *puts,
                                         size_t puts_count, struct tally_diag *diag);
/* Make store_put() wait, so that the reads in between see one state. Several threads may do so
 * at once, but none may nest these calls or put meanwhile. */
void store_pause_puts(struct store *store);
void store_resume_puts(struct store *store);
/* Count the reads and puts of this thread that have failed in any store, other than with
 * TALLY_E_NOT_FOUND. An error during which the count did not change is not the store's. */
uint64_t store_failures(void);
/* Delete all keys of all families, atomically and durably. Errors: as store_append. */
TALLY_NODISCARD enum tally_err store_clear(struct store *store, struct tally_diag *diag);
/* Errors: TALLY_E_NOT_FOUND (which leaves `diag` unchanged), TALLY_E_CORRUPT, TALLY_E_IO. */
TALLY_NODISCARD enum tally_err store_get(struct store *store, enum store_family family,
                                         struct bytes key, struct store_value *ret_value,
                                         struct tally_diag *diag);
void store_value_free(struct store_value *value);
/* Visit the keys that start with `prefix` in ascending order, starting at `from` (inclusive;
 * empty means the first). Concurrent puts may or may not be seen. A scan can silently skip
 * damaged data, so a caller that needs completeness must count the keys. Errors:
 * TALLY_E_CORRUPT, TALLY_E_IO. */
TALLY_NODISCARD enum tally_err store_scan(struct store *store, enum store_family family,
                                          struct bytes prefix, struct bytes from,
                                          store_visit *visit, void *context,
                                          struct tally_diag *diag);

/* Visit the keys that start with `prefix` (empty for all; its last byte must not be 0xff) in
 * descending order, reading from disk. Unlike a forward scan, this detects every damaged part
 * of a table file. Errors: TALLY_E_CORRUPT, TALLY_E_IO. */
TALLY_NODISCARD enum tally_err store_scan_back(struct store *store, enum store_family family,
                                               struct bytes prefix, store_visit *visit,
                                               void *context, struct tally_diag *diag);

#endif
