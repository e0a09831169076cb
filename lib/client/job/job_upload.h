/* job_upload - The job document of one open signer, and its upload to the document store.
 *
 * All events of the signer name the same document with the same salt, so one upload serves them
 * all. A caller either waits for that upload, or leaves it to a thread. Thread-safe. */
#ifndef JOB_JOB_UPLOAD_H
#define JOB_JOB_UPLOAD_H

#include "client/documents/documents_client.h"

struct job_upload;

/* Makes a document of `content` with a new salt. Errors: those of document_of(). */
TALLY_NODISCARD enum tally_err job_upload_open(struct bytes content,
                                               struct job_upload **ret_upload,
                                               struct tally_diag *diag);
void job_upload_close(struct job_upload *upload); /* finishes it first; NULL is accepted */

const struct document *job_upload_document(const struct job_upload *upload);

/* Chooses the store, as documents_choose() would with this location and the settings of this
 * client. What is NULL keeps its earlier value, which at first comes from the environment. */
void job_upload_direct(struct job_upload *upload, const char *location,
                       const struct documents_client *client);

/* Stores the document unless it is stored already. Errors: those of documents_choose() and
 * documents_put(). */
TALLY_NODISCARD enum tally_err job_upload_now(struct job_upload *upload,
                                              const struct tally_hash *ledger_id,
                                              struct tally_diag *diag);
/* Starts a thread that does the same, and returns at once. After a failure, the thread keeps
 * the document in the private store and tries again until job_upload_finish(). */
void job_upload_start(struct job_upload *upload, const struct tally_hash *ledger_id);
/* Waits a few seconds at most for that thread's last attempt. Returns false, with a warning in
 * `diag`, if a signed event names the document and the store still lacks it. */
bool job_upload_finish(struct job_upload *upload, struct tally_diag *diag);

#endif
