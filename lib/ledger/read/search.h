/* search - Selects records by subject, types and terms, in either direction.
 *
 * The stored lists have no index by type or term, because it would slow down every write. The
 * first search that reaches an entry indexes it in a search_cache, so a later one reads only
 * the entries that match or are new. Any thread may search flushed data. */
#ifndef READ_LEDGER_SEARCH_H
#define READ_LEDGER_SEARCH_H

#include "formats/record/log_filter.h"
#include "ledger/ledger.h"
#include "ledger/read/search_cache.h"

struct ledger_found {
    uint64_t *indexes; /* the caller provides space for the query's limit */
    uint32_t count;
    /* Where the next page begins, as in a LogResponse. A search with a filter ends its page
     * early, and possibly empty, after a bounded amount of work. */
    uint64_t next;
    uint64_t indexed; /* list entries that this call had to index */
};

/* The query's subject must not be NULL, and the filter must be valid for the query. Errors:
 * TALLY_E_CORRUPT, TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err ledger_search(struct store *store, struct search_cache *cache,
                                             const struct tally_log_query *query,
                                             const struct log_filter *filter,
                                             struct ledger_found *found,
                                             struct tally_diag *diag);

#endif
