/* store_mem - An in-memory store with fault injection, for the simulator and tests.
 *
 * It is deterministic. Reads are thread-safe alongside a writer, as store.h requires, and only
 * the writer may call the functions here. Data on the simulated disk survives
 * store_mem_crash(), but is lost when the store is closed. */
#ifndef SUPPORT_STORE_MEM_H
#define SUPPORT_STORE_MEM_H

#include "store/store.h"

/* Open an empty store. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err store_mem_open(struct store **ret_store);

enum store_mem_fault {
    STORE_MEM_FAILED,               /* the write fails and has no effect */
    STORE_MEM_FAILED_BUT_PERSISTED, /* the write takes effect but reports failure */
};
/* Make the next store_append() or store_put() fail with TALLY_E_IO. Afterwards the store
 * behaves as if it had been reopened. */
void store_mem_fail_next(struct store *store, enum store_mem_fault fault);
/* Return the number of writes since the last sync. */
size_t store_mem_unsynced(struct store *store);
/* Simulate a power failure and restart. Only the first `writes_kept` unsynced writes survive.
 * Synced writes survive even if they reported an error. */
void store_mem_crash(struct store *store, size_t writes_kept);
/* Flip one bit of a stored block, or store it under the next index as well (a misdirected
 * write). False: there is no such block. */
bool store_mem_flip(struct store *store, uint64_t index, size_t bit);
bool store_mem_misdirect(struct store *store, uint64_t index);
/* Remove a block, as a lost table file would. The loss of the last block changes
 * store_last() only after a crash. Returns false if there is no such block. */
bool store_mem_lose(struct store *store, uint64_t index);
/* Create a store with the same blocks, keys and hard state, all durable, to simulate a
 * backup or a machine snapshot. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err store_mem_copy(struct store *from, struct store **ret_store);

#endif
