/* erase - Deletes documents from a store after the ledger has allowed their erasure. One
 * thread. */
#ifndef BUILD_ERASE_H
#define BUILD_ERASE_H

#include "client/build/workflow.h"

/* Deletes the documents with these hashes that count as erased (client/documents/inventory.h),
 * and notes each one that is kept. It also deletes them from the default folder.
 * If a folder has any of them, the function reads the whole log, so the client must be `fresh`.
 * It is idempotent. Of `run`, it needs only the context and the cluster. Errors, reported:
 * TALLY_E_IO, TALLY_E_NO_MEMORY, and those of the client. */
TALLY_NODISCARD enum tally_err erase_documents(struct workflow_run *run,
                                               const struct tally_hash *hashes, size_t count,
                                               uint32_t *ret_deleted);

#endif
