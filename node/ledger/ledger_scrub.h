/* ledger_scrub - is what is stored still what was written? One record after the other.
 *
 * The leaf is rebuilt from its block and compared with the stored leaf hash; every tree node
 * of a page or above that this leaf completed is compared with the stored one. So a pass over
 * all records has read all that a receipt is made of. One thread owns a struct. */
#ifndef LEDGER_LEDGER_SCRUB_H
#define LEDGER_LEDGER_SCRUB_H

#include <stdint.h>
#include <tally/err.h>

#include "base/arena.h"
#include "ledger/ledger.h"
#include "merkle/merkle.h"
#include "store/store.h"

struct ledger_scrub {
    uint64_t records;                /* that there are at least */
    struct merkle_frontier frontier; /* of the records looked at */
    uint64_t size;                   /* bytes of leaves looked at */
    struct ledger_leaf leaf;         /* the last one */
};

/* Look at the record after those looked at; zeros are the start of a pass. `arena` serves the
 * pass alone, and is reset when a few MiB are in use. Errors: TALLY_E_NOT_FOUND (all were
 * looked at), TALLY_E_CORRUPT (the diag says what), TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err ledger_scrub_next(struct store *store,
                                                 struct ledger_scrub *scrub,
                                                 struct arena *arena, struct tally_diag *diag);
/* Read every key of the families where not all are reached from a record: tree nodes, state,
 * lists and meta. *ret_keys: how many.
 *   goes_on   called again and again; false: read no further. NULL is accepted
 * Errors: TALLY_E_CORRUPT, TALLY_E_IO. */
TALLY_NODISCARD enum tally_err ledger_scrub_rest(struct store *store,
                                                 bool (*goes_on)(void *context), void *context,
                                                 uint64_t *ret_keys, struct tally_diag *diag);

#endif
