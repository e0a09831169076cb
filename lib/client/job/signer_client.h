/* signer_client - The client of `tally signer`, which signs for a CI job with a token.
 *
 * Opening asks the signer for the service's name and public key, the job's authors and the job
 * document. draft_encode() then names the job in each event. A signature is returned only once
 * the document store has the job document, except for a stop and for a key with an outbox.
 * TALLY_LOG_CA names the signer's certificate authority. Thread-safe.
 *
 * Opening and signing have the errors of job_token_get(), and these:
 *   TALLY_E_ACCESS     There is no token, or the signer refuses the token or an event.
 *   TALLY_E_TIMEOUT    The signer cannot be reached.
 *   TALLY_E_BUSY       The signer is busy, or cannot use its key or the issuer at the moment.
 *   TALLY_E_TOO_LARGE  The signer does not take so many events at once.
 *   TALLY_E_INVALID    The URL is not that of a signer, or its certificate is not trusted. */
#ifndef JOB_SIGNER_CLIENT_H
#define JOB_SIGNER_CLIENT_H

#include "crypto/keys/keyfile.h"

struct documents_client;

/* Opens the signer at `location` if that is a URL, and otherwise calls keyfile_user_load().
 * keyfile_user_wipe() closes either. */
TALLY_NODISCARD enum tally_err signer_client_load(const char *location,
                                                  struct user_key *ret_key,
                                                  struct tally_diag *diag);

/* The remaining functions do nothing for other keys, and for NULL. */

/* Chooses the store of the job document; see job_upload_direct(). */
void signer_client_use_store(const struct tally_signer *signer, const char *location,
                             const struct documents_client *client);
/* Returns false, with a warning in `diag`, if an event was signed without the job document and
 * a last attempt does not store it either. */
bool signer_client_finish(const struct tally_signer *signer, struct tally_diag *diag);

#endif
