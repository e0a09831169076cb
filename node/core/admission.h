/* admission - The input of the two limits that a leader applies to a valid append: the limit on
 * denials (denials.h) and the rate limit (rates.h). job_ingress() prepares it. A zeroed struct
 * is subject to neither limit. */
#ifndef CORE_ADMISSION_H
#define CORE_ADMISSION_H

#include "core/rates.h"
#include "ledger/ledger.h"

enum { ADMISSION_ACTOR_SIZE = 96 }; /* with the NUL; a longer name is cut */

enum admission_limit { ADMISSION_DENIALS, ADMISSION_RATE, ADMISSION_LIMITS };

/* At most one limit applies. A barred batch does not count against the rate limit, or the
 * holder of a revoked key could use up the allowance of the principal's valid keys. */
struct admission {
    struct ledger_barred barred;
    struct rate_charge charge;
    /* The same for every retry of the batch, and the records that were applied before its
     * trial. */
    struct admission_trial {
        uint64_t batch_id, size;
    } trial;
    char actor[ADMISSION_ACTOR_SIZE]; /* for the log */
};

#endif
