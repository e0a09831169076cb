/* document_spool - Keeps the documents of offline drafts until their store takes them.
 *
 * The folder OUTBOX.documents has one document store for each destination, with a file that
 * names the destination. Any process can therefore upload them. Thread-safe. */
#ifndef OFFLINE_DOCUMENT_SPOOL_H
#define OFFLINE_DOCUMENT_SPOOL_H

#include "client/workflow/offline/facts.h"
#include "client/workflow/workflow.h"

struct command_context;
/* Returns a new JSON object whose members "documents" and "trust" select the store of a
 * command, or NULL without memory. */
struct json_t *document_spool_destination(const struct command_context *context);
/* Writes the run's staged documents to disk, for the store that its options select. Errors, not
 * reported: TALLY_E_BUSY (the spool would exceed `size_max` bytes), TALLY_E_IO, TALLY_E_INVALID
 * (the path is too long), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err document_spool_add(const struct outbox_home *home,
                                                  const struct workflow_run *run,
                                                  uint64_t size_max, struct tally_diag *diag);
/* Moves the documents to their stores. Only the address and the credentials of `ledger` are
 * read, so another thread may use it. `signer` authenticates to a server, and may be NULL. A
 * document that fails stays in the spool. Errors: the last of documents_put(). */
TALLY_NODISCARD enum tally_err document_spool_upload(const struct outbox_home *home,
                                                     struct tally_client *ledger,
                                                     const struct tally_signer *signer,
                                                     struct tally_diag *diag);
/* Returns the number of documents that wait. */
uint64_t document_spool_count(const struct outbox_home *home);

#endif
