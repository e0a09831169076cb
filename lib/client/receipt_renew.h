/* receipt_renew - Moves a receipt to a checkpoint that the outside witnesses have cosigned.
 *
 * The new inclusion path comes from the tiles of any copy of the log, which need not be
 * trusted. The record and its extra data stay, and newer membership changes are added. A
 * renewer belongs to one thread at a time. */
#ifndef CLIENT_RECEIPT_RENEW_H
#define CLIENT_RECEIPT_RENEW_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>

#include "client/remote_log.h"

/* A copy of a log. All of it is unverified, and is borrowed by the renewer. */
struct log_copy {
    struct export_checkpoint checkpoint;
    struct links links;
    tile_read *read;
    void *context; /* of `read` */
};

struct http_session;
struct receipt_renewer;

/* Should a client accept a receipt that lacks outside cosignatures, and renew it? If not, it
 * asks the nodes for more cosignatures, which can satisfy this trust file. */
bool receipt_renew_expected(const struct trust *trust);

/* Copies the text of a trust file. Errors: those of receipt_judge_open(). */
TALLY_NODISCARD enum tally_err receipt_renewer_open(struct bytes trust,
                                                    struct receipt_renewer **ret_renewer,
                                                    struct tally_diag *diag);
void receipt_renewer_close(struct receipt_renewer *renewer); /* NULL is accepted */

/* Selects the copy that receipt_renew() reads. */
void receipt_renewer_use(struct receipt_renewer *renewer, const struct log_copy *copy);
/* Selects the current /checkpoint of the log at `url`, or at the trust file's URL if that is
 * NULL. All calls must give the same URL and certificate, as for remote_log_open().
 * `timeout_ms` applies to each request from now on. Errors: those of remote_log.h, and
 * TALLY_E_INVALID if there is no URL. */
TALLY_NODISCARD enum tally_err receipt_renewer_fetch(
    struct receipt_renewer *renewer, const char *url,
    const struct tally_certificate *certificate, uint32_t timeout_ms, struct tally_diag *diag);

/* Returns a receipt of the same record that satisfies the whole trust file. It is in the arena,
 * or is `receipt` itself if that is valid and the new one would be older or have fewer
 * cosigners. A copy must have been selected. Errors, apart from those of reading tiles and of
 * tally_receipt_verify():
 *   TALLY_E_QUORUM      the copy has no witnessed checkpoint that covers the record yet
 *   TALLY_E_PROOF       the copy's tiles do not prove the record
 *   TALLY_E_SPLIT_VIEW  the copy's checkpoint contradicts the receipt's
 *   TALLY_E_INVALID     the file is a status proof */
TALLY_NODISCARD enum tally_err receipt_renew(struct receipt_renewer *renewer,
                                             struct bytes receipt, struct arena *arena,
                                             struct bytes *ret_receipt,
                                             struct tally_diag *diag);

/* Can a later attempt succeed after this error of the two functions above? */
bool receipt_renew_retries(enum tally_err err);
/* Fetches and renews until that succeeds, cannot succeed, or `wait_ms` have passed. It tries at
 * least once, and returns the last error. With a `session`, which may be NULL, it also ends
 * once the server has proved silent. */
TALLY_NODISCARD enum tally_err receipt_renew_wait(
    struct bytes trust, const char *url, const struct tally_certificate *certificate,
    struct http_session *session, struct bytes receipt, uint64_t wait_ms, struct arena *arena,
    struct bytes *ret_receipt, struct tally_diag *diag);

#endif
