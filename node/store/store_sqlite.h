/* store_sqlite - A store in one SQLite file, for the saved state of a replay.
 *
 * It differs from store.h in durability. All writes, including appends, belong to one open
 * transaction, which moves to disk as it outgrows the cache. Closing the store or a crash
 * discards every write since store_sqlite_commit(). The block log cannot be truncated.
 *
 * Every page has a checksum (sqlite_checksums.h). A store in which a read found damage deletes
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

#endif
