/* job_signer - The server of `tally signer`, which signs events for CI jobs that present their
 * platform's OIDC token.
 *
 * It keeps no state on disk, and never contacts the ledger. docs/reference/signer.md describes
 * the protocol. Call these functions from the main thread. */
#ifndef SIGNER_JOB_SIGNER_H
#define SIGNER_JOB_SIGNER_H

#include "server/signer/signer_config.h"

/* Reads the certificate and the issuers' files, but contacts nobody. Errors, printed: those of
 * key_cache_open() and http_server_check(). */
TALLY_NODISCARD enum tally_err job_signer_check(struct output *output,
                                                const struct signer_config *config);
/* Serves until a signal, and then ends the process. It returns only if it cannot start. Errors,
 * printed: the same, and those of runtime_open() and runtime_listen(). */
TALLY_NODISCARD enum tally_err job_signer_run(struct output *output,
                                              const struct signer_config *config);

#endif
