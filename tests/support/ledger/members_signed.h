/* members_signed - Builds Configs, trust files and notes for sets of a fixture's members.
 *
 * A set has bit i for the member with id i. Results live in the fixture's arena. A failure is a
 * bug in the test, and aborts it. Not thread-safe. */
#ifndef SUPPORT_MEMBERS_SIGNED_H
#define SUPPORT_MEMBERS_SIGNED_H

#include "formats/note/checkpoint.h"
#include "support/ledger/ledger_fixture.h"

void members_config(struct ledger_config *config, uint64_t version, uint32_t voters,
                    uint32_t stolen_keys);
/* Return the trust file for these voters. Its only root key is that of the fixture. */
struct bytes members_trust(struct fixture *fixture, uint64_t version, uint32_t voters,
                           uint32_t stolen_keys);
/* Sign a checkpoint with the signers' log and cosignature keys. Its origin is replaced. */
struct bytes members_note(struct fixture *fixture, struct checkpoint checkpoint,
                          uint32_t signers);

#endif
