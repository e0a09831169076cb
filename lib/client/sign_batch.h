/* client/sign_batch - Signs encoded events as one batch, using the signers' callbacks. The
 * functions are thread-safe. */
#ifndef CLIENT_SIGN_BATCH_H
#define CLIENT_SIGN_BATCH_H

#include <stdint.h>
#include <tally/err.h>
#include <tally/event.h>
#include <tally/verify.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "formats/record/batch.h"

/* Checks that there are 1 to LIMIT_EVENT_SIGNERS signers, each with a name, a key, a callback
 * and a known meaning. Otherwise returns TALLY_E_INVALID, and `diag` identifies the signer. */
TALLY_NODISCARD enum tally_err sign_batch_check(const struct tally_signer *signers,
                                                size_t count, struct tally_diag *diag);

/* Returns TALLY_E_SIGNERS unless the event requires exactly these signers. */
TALLY_NODISCARD enum tally_err sign_batch_fits(const struct event *event,
                                               const struct tally_signer *signers,
                                               uint32_t signers_count, struct tally_diag *diag);

/* Signs the events with the signers that they require. No callback runs until all other checks
 * have passed. If `ledger_id` is NULL, the id in the first event is used.
 *
 * The errors are those of batch_decode() and of the callbacks, and these:
 *   TALLY_E_SIGNERS    The signers are not the required ones.
 *   TALLY_E_SIGNATURE  A callback returned a signature that does not verify with its key. */
TALLY_NODISCARD enum tally_err sign_batch(const struct bytes *events, uint32_t events_count,
                                          const struct tally_signer *signers,
                                          uint32_t signers_count,
                                          const struct tally_hash *ledger_id,
                                          struct arena *arena, struct batch *ret_batch,
                                          struct tally_diag *diag);

#endif
