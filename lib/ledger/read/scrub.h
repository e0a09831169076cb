/* scrub - Checks stored records and Merkle tree nodes for damage, one record at a time.
 *
 * Each leaf is rebuilt from its block and compared with the stored leaf hash. Every node of
 * page level or above that the leaf completes is compared with the stored node. A full pass
 * therefore reads everything that receipts are built from. One thread owns each struct
 * ledger_scrub. */
#ifndef READ_SCRUB_H
#define READ_SCRUB_H

#include <stdint.h>
#include <tally/err.h>

#include "base/arena.h"
#include "formats/merkle/merkle.h"
#include "ledger/ledger.h"
#include "store/store.h"

struct ledger_scrub {
    uint64_t records;                /* a lower bound on the number of records */
    struct merkle_frontier frontier; /* of the records checked so far */
    uint64_t size;                   /* bytes of leaves checked so far */
    struct ledger_leaf leaf;         /* the last one */
};

/* Check the next record. A zeroed `scrub` starts a pass. `arena` must be dedicated to the pass,
 * because it is reset every few MiB. Errors: TALLY_E_NOT_FOUND (the pass is complete),
 * TALLY_E_CORRUPT (described in `diag`), TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err ledger_scrub_next(struct store *store,
                                                 struct ledger_scrub *scrub,
                                                 struct arena *arena, struct tally_diag *diag);
/* Read every key of every family, including superseded entries that the record pass never
 * visits. *ret_keys is the number of keys read.
 *   goes_on  called periodically; false stops the scan; may be NULL
 * Errors: TALLY_E_CORRUPT, TALLY_E_IO. */
TALLY_NODISCARD enum tally_err ledger_scrub_rest(struct store *store,
                                                 bool (*goes_on)(void *context), void *context,
                                                 uint64_t *ret_keys, struct tally_diag *diag);

#endif
