/* recovery_fixture - Builds recovery proofs (formats/receipt/recovery_proof.h) without a
 * ledger.
 *
 * Results live in the arena. A failure is a bug in the test, and aborts it. */
#ifndef SUPPORT_RECOVERY_FIXTURE_H
#define SUPPORT_RECOVERY_FIXTURE_H

#include "crypto/sign.h"
#include "formats/receipt/recovery_proof.h"

struct recovery_fixture {
    struct tally_hash ledger_id;
    uint64_t size, time_ms;             /* both at least 1 */
    struct tally_hash root;             /* not a placeholder such as zeros */
    const struct ledger_config *config; /* of the new cluster */
    const struct sign_key *roots;       /* the first `threshold` of them sign */
    uint32_t roots_count, threshold;
    const struct bytes *history; /* results of recovery_fixture_extra(), or NULL */
    uint32_t history_count;
};
/* Return the proof file. Its checkpoint is a placeholder without signatures. */
struct bytes recovery_fixture_proof(const struct recovery_fixture *fixture,
                                    struct arena *arena);

/* Sign an encoded event with the keys that it requires among `keys`, and return the encoded
 * ProofExtra of its record. */
struct bytes recovery_fixture_extra(struct bytes event, const struct sign_key *keys,
                                    uint32_t keys_count, struct arena *arena);

#endif
