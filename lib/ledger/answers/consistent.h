/* consistent - Reads several state entries consistently while blocks are being applied.
 *
 * The store has no snapshots, so a reader can see some entries from before a flush and others
 * from after it. If a flush happened while the reader ran, every entry that it read is read
 * again. The reader runs again only if one of them changed, so unrelated writes do not delay
 * it. Thread-safe if each thread has its own arena. */
#ifndef LEDGER_ANSWERS_CONSISTENT_H
#define LEDGER_ANSWERS_CONSISTENT_H

#include "governance/state/entry.h"
#include "ledger/storage/codec.h"
#include "store/store.h"

/* Computes a result from `entries`, which are at least as new as `applied`. It can be called
 * several times, and only the last call counts. */
typedef enum tally_err consistent_reader(const struct entries *entries,
                                         const struct applied *applied, void *context);

/* Run the reader with entries that use `arena`. Returns the reader's error, an error of the
 * store, or TALLY_E_BUSY if its entries changed during each of several attempts. */
TALLY_NODISCARD enum tally_err consistent_read(struct store *store, struct arena *arena,
                                               consistent_reader *reader, void *context,
                                               struct tally_diag *diag);

#endif
