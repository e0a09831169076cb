/* pair_signer - Signs with a key pair in memory, which cannot fail. */
#ifndef SUPPORT_PAIR_SIGNER_H
#define SUPPORT_PAIR_SIGNER_H

#include "crypto/keys/signer.h"
#include "formats/record/batch.h"

/* signer_of_pair() as a pointer, which is valid until the end of the enclosing block. */
#define SIGNER_OF_PAIR(pair) ((const struct tally_signer[]){signer_of_pair(pair)})

/* As batch_sign_by(). */
void batch_sign(const struct bytes *events, uint32_t events_count,
                const struct tally_hash *ledger_id, uint8_t meaning, const struct sign_key *key,
                struct batch_signer *ret_signer);

#endif
