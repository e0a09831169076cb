/* batch_checks - Decodes the events that a job wants signed, and checks each against the job's
 * rule.
 *
 * The signer has no state of the ledger, so the nodes still decide whether an event is allowed.
 * Thread-safe. */
#ifndef SIGNER_BATCH_CHECKS_H
#define SIGNER_BATCH_CHECKS_H

#include "formats/record/batch.h"
#include "server/signer/job_checks.h"

struct job_batch {
    struct batch batch; /* only its events are set */
    uint8_t meaning;    /* with which they require the service's key */
    bool has_stop;
};

/* Parses the body of a request to sign, and returns whether every event passes every check. The
 * result is in the region. */
bool job_batch_check(struct region *region, const struct tally_hash *ledger_id,
                     const struct job *job, struct bytes body, struct job_batch *ret_batch,
                     struct refusal *ret_refusal);

#endif
