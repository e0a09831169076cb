/* genesis_key - Passes the ledger's first log key to its first members inside the genesis.
 *
 * The trust file is written before any node runs, and must name the log key. The genesis
 * therefore contains the public key, and one copy of the seed for each member, sealed to that
 * member's own log key. Thread-safe: no shared state. */
#ifndef RECORD_GENESIS_KEY_H
#define RECORD_GENESIS_KEY_H

#include <stdbool.h>
#include <tally/err.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "crypto/sign.h"
#include "formats/event/ledger_config.h"

/* Generate a log key, name it in `config`, and return the sealed copies, which are allocated in
 * the arena. No other copy of the secret remains. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err genesis_key_new(struct ledger_config *config,
                                               struct arena *arena, struct bytes *ret_sealed);
/* Find the log key with the public key `wanted` among the sealed copies, using a member's own
 * log key. Returns false if there is none. The caller wipes *ret_key. */
bool genesis_key_open(struct bytes sealed, const struct sign_key *own,
                      const uint8_t wanted[SIGN_PUBLIC_BYTES], struct sign_key *ret_key);

#endif
