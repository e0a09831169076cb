/* erased - Tells whether the ledger has erased a document.
 *
 * A store can still hold an erased document, for example after a restore from a backup. The
 * first look-up of each call asks a node for the erasures since the previous one. Only if one
 * of them lists the hash does a look-up wait for the mirror, whose verified records then
 * decide. Thread-safe. */
#ifndef API_ERASED_H
#define API_ERASED_H

#include "auditor/log/mirror/mirror.h"
#include "client/documents/inventory.h"
#include "server/api/call.h"

/* Is the document erased for every event that names it? Errors: those of call_client() and
 * history_read(). For a hash that an erasure lists also TALLY_E_BUSY (the mirror is not
 * current), and TALLY_E_IO or TALLY_E_CORRUPT (its folder is unusable). */
TALLY_NODISCARD enum tally_err erased_check(struct call *call, const struct document_id *id,
                                            bool *ret_erased);
/* Likewise, and also deletes an erased document if the server accepts uploads and the request
 * is no dry run. A failure to delete is only logged. The server must have a store. */
TALLY_NODISCARD enum tally_err erased_find(struct call *call, const struct document_id *id,
                                           bool *ret_erased);
/* Deletes a document that erased_check() has found erased, after its copies in the store
 * (client/workflow/erase.h) and in signature requests. Errors: as above, and the store's. */
TALLY_NODISCARD enum tally_err erased_delete(struct call *call, const struct document_id *id);
/* Adds an allowed record to an inventory. An erasure is added with its request, which may list
 * no hashes. Errors: those of the reader. */
TALLY_NODISCARD enum tally_err erased_add_record(struct mirror_reader *reader, uint64_t index,
                                                 struct inventory *inventory,
                                                 struct tally_diag *diag);

#endif
