/* submit_receipt - Completes a submission: verifies the receipt, waits for cosignatures, writes
 * the receipt and prints the result. */
#ifndef SUBMIT_SUBMIT_RECEIPT_H
#define SUBMIT_SUBMIT_RECEIPT_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/client.h>
#include <tally/err.h>

#include "base/bytes.h"
#include "formats/record/record.h"
#include "submit/submit.h"

/* Processes the response to an append. With --trust, verifies the receipt first, and requests
 * it again until `deadline_ms` (see clock_monotonic_ms()) while it has too few cosignatures.
 * Then writes the receipt, waits for outside witnesses, and removes the pending file. Prints
 * the result and any error. TALLY_E_DENIED: the event was recorded as denied. */
TALLY_NODISCARD enum tally_err submit_receipt(struct submit *submit,
                                              const struct tally_append_result *result,
                                              uint64_t deadline_ms);

/* Is this a stop or a data set that is denied only because another event overtook it, and that
 * the command can build again? If so, it says so and sets submit->passed_over. */
bool submit_lost_race(struct submit *submit, const struct tally_outcome *outcome);
/* Returns `err`, or TALLY_E_QUORUM if all went well except that the receipt is unwitnessed. */
enum tally_err submit_status(const struct submit *submit, enum tally_err err);

/* Asks whether the event is already recorded, as it is when its last signer has submitted a
 * copy of the pending file. Returns false if it is not, or if no node responds. The record is
 * allocated in submit->arena. */
bool submit_find_record(struct submit *submit, struct record *ret_record);
/* Requests the receipt of that record, and continues as submit_receipt() does. */
TALLY_NODISCARD enum tally_err submit_receipt_of(struct submit *submit,
                                                 const struct record *record,
                                                 uint64_t deadline_ms);

struct history_event;
/* Fetches, verifies and saves the receipt of the event that --once found, unless the command
 * wants none. Sets submit->out to the file that holds it, or to NULL. Prints only errors. */
TALLY_NODISCARD enum tally_err submit_receipt_found(struct submit *submit,
                                                    const struct history_event *found);

/* What a node has said about a record, and its receipt must confirm. */
struct submit_claim {
    const struct tally_hash *event_hash;
    bool allowed;
};

/* Verifies a proof file. While it has too few cosignatures for the trust file, requests a new
 * one until the deadline, so *proof may be replaced by one allocated in the arena. If
 * `claim` is NULL, any record is accepted. Errors are reported through output_fail.
 * *ret_unwitnessed says that only outside cosignatures are missing. */
TALLY_NODISCARD enum tally_err submit_check(struct output *output, struct tally_client *client,
                                            struct bytes trust, uint64_t index,
                                            const struct submit_claim *claim,
                                            uint64_t deadline_ms, struct arena *arena,
                                            struct bytes *proof, bool *ret_unwitnessed);
/* Waits until the deadline for the outside cosignatures of `proof`, which is saved in `path`,
 * and then replaces that file. Errors, reported: TALLY_E_QUORUM (for any reason that may pass;
 * the file is kept), TALLY_E_SPLIT_VIEW, TALLY_E_IO. With the command's `server`, which may be
 * NULL, it does not wait for a server that has proved silent. */
TALLY_NODISCARD enum tally_err submit_await_witnesses(struct output *output,
                                                      struct documents_client *server,
                                                      struct bytes trust, struct bytes proof,
                                                      const char *path, uint64_t deadline_ms,
                                                      struct arena *arena);

/* ---- output files ---- */

/* Writes output files without replacing another record's receipt, a key or
 * a trust file.
 *
 * Errors: TALLY_E_CONFLICT if the file must be kept, and TALLY_E_IO. Thread-safe. */

/* Creates or replaces the file. It replaces any status proof, but a receipt only if `proof` is
 * for the same record. */
TALLY_NODISCARD enum tally_err receipt_file_refresh(const char *path, struct bytes proof,
                                                    struct tally_diag *diag);
/* Call it before replacing a file that the user names. Reports TALLY_E_CONFLICT if that may be
 * a key, a trust file or, with `receipts`, a receipt. */
TALLY_NODISCARD enum tally_err receipt_file_protect(struct output *output, const char *path,
                                                    bool receipts);
/* Does the file hold a receipt for the same record as `proof`? */
bool receipt_file_holds(const char *path, struct bytes proof);

#endif
