#include "support/pair_signer.h"

#include "base/assert.h"

void batch_sign(const struct bytes *events, uint32_t events_count,
                const struct tally_hash *ledger_id, uint8_t meaning, const struct sign_key *key,
                struct batch_signer *ret_signer)
{
    const struct tally_signer signer = signer_of_pair(key);
    const enum tally_err err =
        batch_sign_by(events, events_count, ledger_id, meaning, &signer, ret_signer, NULL);

    ASSERT(err == TALLY_OK);
}
