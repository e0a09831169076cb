/* denials - Counts the events of barred batches (ledger_barred()) that a leader has admitted,
 * so that keys without authority cannot grow the ledger without limit.
 *
 * The table has a fixed size and is not stored. When it is full, a new account replaces the
 * oldest one, so that one principal can never keep another's first denials from being recorded.
 * A zeroed struct is an empty table. Not thread-safe. */
#ifndef CORE_DENIALS_H
#define CORE_DENIALS_H

#include "ledger/ledger.h"

enum { DENIALS_ACCOUNTS = 1024 };

struct denials_account {
    struct tally_hash id;
    uint32_t events_count, batches_count;
    uint64_t batches[LEDGER_BARRED_EVENTS]; /* the ids of the admitted batches */
};

struct denials {
    uint64_t opened; /* accounts so far; the next one goes to this position in the ring */
    struct denials_account accounts[DENIALS_ACCOUNTS];
};

/* Return true if the batch may be proposed, and count its events. A batch that is not barred is
 * always admitted. So is a retry of an admitted batch, which may not have been applied yet, and
 * it is not counted again. A refused batch changes nothing. */
bool denials_admit(struct denials *denials, const struct ledger_barred *barred);

#endif
