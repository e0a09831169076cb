/* older_body - Gives an EVENTS block the faults that the programs for an older level find.
 *
 * Those programs cannot decode the keys and events of later levels, so they fail earlier than
 * this one. Void records state the fault, and all replicas must write the same records.
 * Thread-safe. */
#ifndef APPLY_OLDER_BODY_H
#define APPLY_OLDER_BODY_H

#include "formats/record/body.h"

/* Call this for a decoded and verified body, with the ledger's level at the start of the
 * block. It sets a part's fault where those programs find another one.
 *   TALLY_E_MALFORMED  a signer's key is of a later level; the whole body is malformed
 *   TALLY_E_NO_MEMORY */
TALLY_NODISCARD enum tally_err older_body_judge(struct body *body, uint32_t level,
                                                const struct tally_hash *ledger_id,
                                                struct arena *arena);

#endif
