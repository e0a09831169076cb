/* older_body - Gives an EVENTS block the faults that programs for levels 1 to 3 find.
 *
 * Those programs cannot decode typed keys or the events of level 4, so they fail earlier than
 * this one. Void records state the fault, and all replicas must write the same records.
 * Thread-safe. */
#ifndef APPLY_OLDER_BODY_H
#define APPLY_OLDER_BODY_H

#include "formats/record/body.h"

/* Call this for a decoded and verified body if the ledger is below level 4 at the start of the
 * block. It sets a part's fault to BATCH_FAULT_MALFORMED where those programs do.
 *   TALLY_E_MALFORMED  a typed key signs a batch, which makes the whole body malformed
 *   TALLY_E_NO_MEMORY */
TALLY_NODISCARD enum tally_err older_body_judge(struct body *body,
                                                const struct tally_hash *ledger_id,
                                                struct arena *arena);

#endif
