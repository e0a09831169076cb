/* ingress - before any rule is asked: is a batch authentic, and is it new? */
#ifndef GOVERN_INGRESS_H
#define GOVERN_INGRESS_H

#include "governance/state/entry.h"
#include "record/batch.h"

/* Is a batch that passed batch_check authentic? Every signer's key is enrolled (a revoked one
 * is known: the decision denies it), exactly one signature of a key of each event's actor has
 * the meaning that the event's type requires, and who an event is on behalf of signed too; or
 * its events have no actor, and the root keys signed each of them.
 *   TALLY_E_MALFORMED    the ledger's feature level does not know a type yet
 *   TALLY_E_UNKNOWN_KEY, TALLY_E_SIGNERS  the diag names the key or the principal */
TALLY_NODISCARD enum tally_err ingress_authentic(const struct entries *entries,
                                                 const struct batch *batch);

enum ingress_ids {
    INGRESS_NEW,      /* no event id of the batch was used, and none is there twice */
    INGRESS_KNOWN,    /* all were used, by the same events */
    INGRESS_CONFLICT, /* anything else */
};
/* Is the batch a retry? */
TALLY_NODISCARD enum tally_err ingress_known(const struct entries *entries,
                                             const struct batch *batch,
                                             enum ingress_ids *ret_known);

#endif
