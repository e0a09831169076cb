/* selections - Remembers which models the last few requests for the inventory selected.
 *
 * A filter may have to check every approval of the ledger. Its result is therefore used again,
 * for later pages and by other callers, until the log grows or a deadline passes.
 * Thread-safe. */
#ifndef API_SELECTIONS_H
#define API_SELECTIONS_H

#include "report/inventory/model_inventory.h"

/* The process stops if memory runs out. */
struct selections *selections_open(void);
void selections_close(struct selections *selections);

/* Does what model_inventory_read() does, with the same result and errors. */
TALLY_NODISCARD enum tally_err selections_read(struct selections *selections,
                                               struct report *report,
                                               const struct documents *store,
                                               const struct model_filter *filter,
                                               struct model_page *page);

#endif
