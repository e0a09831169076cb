/* fetch - The client of a tile server's /status route. Thread-safe. */
#ifndef GATE_FETCH_H
#define GATE_FETCH_H

#include <stddef.h>
#include <stdint.h>
#include <tally/eligibility.h>
#include <tally/err.h>

/* The header with the `weights` of a question, which would not fit into a URL. An older server
 * ignores it, and the verifier then finds that the proof does not cover them. */
#define STATUS_WEIGHTS_HEADER "Tally-Weights"
enum { STATUS_WEIGHTS_MAX = 160 };

/* Fetches the unverified status proof for a question that has a root, and either an environment
 * or an endpoint. `url` is that of the trust file's `log` line, or "". The caller must free()
 * *ret_proof. Errors:
 *   TALLY_E_NOT_FOUND  the server has no such proof under its present checkpoint
 *   TALLY_E_BUSY       the server is running, but is not ready
 *   TALLY_E_TIMEOUT    the server gave no usable reply
 *   TALLY_E_ACCESS, TALLY_E_INVALID, TALLY_E_NO_MEMORY, as in remote_log.h */
TALLY_NODISCARD enum tally_err gate_fetch(const char *url,
                                          const struct tally_question *question,
                                          uint32_t timeout_ms, char **ret_proof,
                                          size_t *ret_size, struct tally_diag *diag);

#endif
