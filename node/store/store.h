/* store - one node's durable state: the block log, and families of derived keys.
 *
 * A contract with two implementations, store_rocksdb.c (disk) and store_mem.c (simulator and
 * tests); tests/store runs the same cases on both. Read first: docs/disk.md.
 *
 * Callers: the writer calls store_append, apply calls store_put, anyone reads. One writer of
 * the log and one of the families at a time; reads are thread-safe beside them.
 *
 * Blocks are numbered from 1 without holes. store_append is durable when it returns OK
 * (fdatasync), unless it is asked not to be. store_put is atomic and ordered after every
 * earlier store_put, but not synced: after a crash a suffix of the puts may be gone, never a
 * part of one and never one before another, or store_whole says so. Derived families are
 * rebuilt by applying the log again from the applied index that the same put wrote.
 *
 * Errors: any error of a write means that its outcome is *unknown*: stop the process, never
 * retry in place, and believe nothing that the store says until it was opened again. A missing
 * or damaged block is TALLY_E_CORRUPT, never "not found". */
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
    struct bytes data; /* header and body, see event/block.h */
};

/* One step: first truncate, then append, with the hard state, in one batch. */
struct store_append {
    const struct store_hard_state *hard_state; /* NULL: unchanged */
    uint64_t truncate_from;                    /* drop blocks >= this; 0: none */
    const struct store_block *blocks; /* consecutive, first = last + 1 after truncation */
    size_t blocks_count;
    /* As a put, it is durable with the next step that is synced: the caller has the blocks on
     * the disk elsewhere. Never with a truncation. */
    bool unsynced;
};

enum store_family {
    STORE_RECORDS, /* record index -> where its bytes are, and its decision */
    STORE_NODES,   /* tree nodes: level, index -> hash */
    STORE_STATE,   /* what apply knows: principals, keys, subjects, event ids */
    STORE_INDEX,   /* lists for queries: by subject, by type */
    STORE_META,    /* applied index, newest checkpoint, identity */
    STORE_FAMILIES,
};

/* Keys of STORE_STATE that are this letter and a hash, with values of this size, are put once
 * and never erased. Scans may not see the newest of them (scattered.h). */
enum {
    STORE_SCATTERED_LETTER = 'e',
    STORE_SCATTERED_KEY_SIZE = 33,
    STORE_SCATTERED_VALUE_SIZE = 19
};

struct store_put {
    enum store_family family;
    struct bytes key; /* 1..512 bytes */
    struct bytes value;
    bool erase; /* remove the key; value is ignored */
};

/* A value on loan from the store until store_value_free. */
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
/* The same, but nothing can be written: for a full disk, on which the other way to open ends
 * the process. Reads what the write-ahead log holds, too. Another process may have it open:
 * then this is the state as of now, for as long as its files stay. Writes are TALLY_E_IO. */
TALLY_NODISCARD enum tally_err store_rocksdb_open_read_only(const char *path,
                                                            struct store **ret_store,
                                                            struct tally_diag *diag);
/* The same of a damaged store: its write-ahead log counts up to the first damage, and nothing
 * tells that more was there. */
TALLY_NODISCARD enum tally_err store_rocksdb_open_remains(const char *path,
                                                          struct store **ret_store,
                                                          struct tally_diag *diag);
/* Would the store at `path`, which this process has open and writes, open again? Reads what a
 * start reads. Errors: TALLY_E_CORRUPT, TALLY_E_IO, TALLY_E_BUSY (files come and go too fast to
 * tell). */
TALLY_NODISCARD enum tally_err store_rocksdb_opens_again(const char *path,
                                                         struct tally_diag *diag);
/* An empty store in memory. Errors: TALLY_E_NO_MEMORY. See store_mem.h for its faults. */
TALLY_NODISCARD enum tally_err store_mem_open(struct store **ret_store);
/* Close; NULL is accepted. */
void store_close(struct store *store);

/* Make `append` durable. Errors, all of unknown outcome: TALLY_E_IO, TALLY_E_CORRUPT (the disk
 * holds damaged files that had to be merged), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err store_append(struct store *store,
                                            const struct store_append *append,
                                            struct tally_diag *diag);
/* Write a block again whose copy on the disk was damaged; durable afterwards. It is one of
 * 1..store_last, and `block` has the same bytes as once: the caller knows by its hash. Beside
 * any other call but one that truncates it. Errors: as store_append. */
TALLY_NODISCARD enum tally_err store_mend(struct store *store, const struct store_block *block,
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

/* One block. The last few that were kept or read are in memory. *ret_block is held for the
 * caller: buffer_release() it. Errors: as store_read. */
TALLY_NODISCARD enum tally_err store_hold(struct store *store, uint64_t index,
                                          struct buffer **ret_block, struct tally_diag *diag);
/* Writer only: keep a block that was appended just now for those who read it next. */
void store_keep(struct store *store, uint64_t index, struct buffer *block);
/* From now on blocks get a check that is made faster, and scattered keys wait. Programs that
 * know only feature levels below 3 can read neither. Thread-safe. */
void store_new_forms(struct store *store);
/* The folder of a store on disk; NULL: it is in memory, or nothing can be written. */
const char *store_path(const struct store *store);
/* Forget what is kept in memory of what is on the disk: later reads come from there, so that
 * they notice damage. Thread-safe. */
void store_forget(struct store *store);
/* While `spare`, begin no merges of table files: they need space for a second copy of what they
 * merge. One that runs goes on. For all stores on disk of this process; writes nothing.
 * Thread-safe. */
void store_spare_space(struct store *store, bool spare);

/* Are all puts there that came before the newest one? TALLY_E_CORRUPT: a power cut or damage
 * took some. Then nothing that was put counts; the blocks do. */
TALLY_NODISCARD enum tally_err store_whole(const struct store *store, struct tally_diag *diag);
/* Apply all puts or none, in order. Errors: as store_append. */
TALLY_NODISCARD enum tally_err store_put(struct store *store, const struct store_put *puts,
                                         size_t puts_count, struct tally_diag *diag);
/* Forget all keys of all families at once, and durably. Errors: as store_append. */
TALLY_NODISCARD enum tally_err store_clear(struct store *store, struct tally_diag *diag);
/* TALLY_E_NOT_FOUND (an answer: the diag stays as it is), TALLY_E_CORRUPT, TALLY_E_IO. */
TALLY_NODISCARD enum tally_err store_get(struct store *store, enum store_family family,
                                         struct bytes key, struct store_value *ret_value,
                                         struct tally_diag *diag);
void store_value_free(struct store_value *value);
/* Visit the keys that start with `prefix`, ascending, from `from` (inclusive; empty: from the
 * prefix's start). What is put meanwhile may be seen or not. "Not seen" is never "absent": a
 * caller that needs proof of completeness counts. Errors: TALLY_E_CORRUPT, TALLY_E_IO. */
TALLY_NODISCARD enum tally_err store_scan(struct store *store, enum store_family family,
                                          struct bytes prefix, struct bytes from,
                                          store_visit *visit, void *context,
                                          struct tally_diag *diag);

/* Visit the keys that start with `prefix` (empty: all; its last byte is not 0xff), descending,
 * read from the disk itself. Unlike a forward scan this one meets every damaged part of a table
 * file. Errors: TALLY_E_CORRUPT, TALLY_E_IO. */
TALLY_NODISCARD enum tally_err store_scan_back(struct store *store, enum store_family family,
                                               struct bytes prefix, store_visit *visit,
                                               void *context, struct tally_diag *diag);

#endif
