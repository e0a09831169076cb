/* store_sqlite - A store in one SQLite file, for the state of a replay.
 *
 * It differs from store.h in durability. All writes, including appends, belong to one open
 * transaction, which moves to disk as it outgrows the cache. Closing the store or a crash
 * discards every write since store_sqlite_commit(). The block log cannot be truncated or
 * repaired, and the families cannot be cleared.
 *
 * Every page has a checksum. A store in which a read found damage deletes
 * its files when it is closed. See docs/internals/decisions/replay-state-sqlite.md. */
#ifndef STORE_STORE_SQLITE_H
#define STORE_STORE_SQLITE_H

#include "store/store.h"

/* Open the file at `path`, or create it, and lock it until store_close(). Errors:
 * TALLY_E_CORRUPT (the file was damaged and has been deleted), TALLY_E_CONFLICT (it is in use),
 * TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err store_sqlite_open(const char *path, struct store **ret_store,
                                                 struct tally_diag *diag);
/* Commit all writes atomically. They then survive the end of the process. A power failure may
 * lose the newest commits, but never part of one. Errors: as store_append. */
TALLY_NODISCARD enum tally_err store_sqlite_commit(struct store *store,
                                                   struct tally_diag *diag);
/* Delete the store's files when it is closed. */
void store_sqlite_discard(struct store *store);

/* Open an empty store that ends with store_close() or with the process. It stays in memory up
 * to `cache_size` bytes, and then creates an unlinked file in scratch_disk_directory(). Every
 * failure of that file, including damage, is TALLY_E_IO. It has no store_path(). Errors:
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err store_sqlite_open_temporary(size_t cache_size,
                                                           struct store **ret_store);

/* ---- history ---- */

struct store_changes;

/* Like store_sqlite_open(), for a file of another layout. It remembers each key's value at
 * every mark, unless the key is erased, and other threads can read what it has committed. The
 * caller must keep other processes away from it. */
TALLY_NODISCARD enum tally_err store_sqlite_open_history(const char *path,
                                                         struct store **ret_store,
                                                         struct tally_diag *diag);
/* Give the present values this number, which must exceed that of the previous mark. If
 * that mark still has the present values, its number may be repeated. */
TALLY_NODISCARD enum tally_err store_sqlite_mark(struct store *store, uint64_t number,
                                                 struct tally_diag *diag);
/* Return the number of a writer's newest mark, or 0; or that of a reader's position. */
uint64_t store_sqlite_marked(const struct store *store);
/* Return what a writer has written since that mark (store_changes.h), valid until its next
 * write. NULL: it was too much, or the mark was set before the file was opened. */
const struct store_changes *store_sqlite_changes(const struct store *store);

/* A reader that finds damage stores `value` in *flag. */
struct store_alarm {
    _Atomic uint64_t *flag;
    uint64_t value;
};
/* Open a file with history, after its first commit, for reading. Each read sees the newest
 * commit, until store_sqlite_seek() is called. It holds no lock between reads, deletes nothing,
 * and has no store_path(). Errors: TALLY_E_CORRUPT, TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err store_sqlite_open_reader(const char *path,
                                                        struct store_alarm alarm,
                                                        struct store **ret_store,
                                                        struct tally_diag *diag);
/* Make a reader see the values at the largest committed mark from `least` to `most`. Errors:
 * TALLY_E_NOT_FOUND (there is none, and nothing changes), and those of store_get(). */
TALLY_NODISCARD enum tally_err store_sqlite_seek(struct store *store, uint64_t least,
                                                 uint64_t most, struct tally_diag *diag);

/* The size of a page, and of the checksum at its end, in bytes. */
enum { CHECKSUMS_PAGE_SIZE = 4096, CHECKSUMS_RESERVED_SIZE = 8 };

#endif
