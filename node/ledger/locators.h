/* locators - where the records are (struct locator), page by page: STORE_RECORDS.
 *
 * A key costs the store far more than its bytes do. So the locators of a page that begins at
 * feature level 3 are one value: for each its size in u32, and its bytes. The newest page is
 * written again as it grows. In other pages each has a key of its own, as programs of the lower
 * levels read them.
 *
 * Errors of all: TALLY_E_CORRUPT, TALLY_E_IO, TALLY_E_NO_MEMORY. */
#ifndef LEDGER_LOCATORS_H
#define LEDGER_LOCATORS_H

#include "governance/state/entry.h"
#include "ledger/ledger_codec.h"

/* The records of a page are the leaves under one node of that level. */
enum { LOCATORS_LEVEL = 5, LOCATORS_PAGE = 1 << LOCATORS_LEVEL };

/* ---- reading: thread-safe ---- */

/* Of one record; it lives in entries->arena. TALLY_E_CORRUPT also when there is none: ask only
 * for indexes below the size. */
TALLY_NODISCARD enum tally_err locators_get(const struct entries *entries, uint64_t index,
                                            struct locator *ret_locator);

/* `place`: in the page. The bytes are valid for the call. */
typedef void locators_visit(void *context, uint32_t place, struct bytes locator);
/* All that the store has of the page in which this record is. One that is lost is left out. */
TALLY_NODISCARD enum tally_err locators_read(struct store *store, uint64_t index,
                                             locators_visit *visit, void *context,
                                             struct tally_diag *diag);

/* ---- writing: apply ---- */

/* The newest page. Begins with zeros. */
struct locators {
    uint64_t first;
    bool joined; /* it is one value: `data` */
    bool changed;
    uint8_t *data;
    size_t size, room;
};

/* Go on with a ledger that has so many records. */
TALLY_NODISCARD enum tally_err locators_resume(struct locators *page,
                                               const struct entries *entries, uint64_t records);
/* That of the next record. The entries have it after locators_put() at the latest. */
TALLY_NODISCARD enum tally_err locators_add(struct locators *page,
                                            const struct entries *entries, uint64_t index,
                                            struct bytes locator);
TALLY_NODISCARD enum tally_err locators_put(struct locators *page,
                                            const struct entries *entries);
void locators_free(struct locators *page);

#endif
