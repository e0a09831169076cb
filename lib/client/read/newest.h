/* newest - Reads the records that match any of several filters, from the newest to the oldest.
 * One thread. */
#ifndef READ_NEWEST_H
#define READ_NEWEST_H

#include "base/bytes.h"
#include "client/read/cluster.h"
#include "formats/event/event_terms.h"
#include "formats/record/log_filter.h"

enum { NEWEST_FILTERS_MAX = 32 };

struct newest_filter {
    const char *subject; /* this subject and those below it; NULL: any */
    uint32_t type;       /* 0: any */
    /* As in struct log_filter. The visitor can also get records that do not match these. */
    struct bytes types, terms;
};
/* Encode types or terms in the arena. The result is empty, and so selects everything, if they
 * are too many for a request. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err newest_encode_list(const struct event_terms *list,
                                                  struct arena *arena, struct bytes *ret_bytes);

struct newest_query {
    struct newest_filter filters[NEWEST_FILTERS_MAX]; /* a record must match one of them */
    uint32_t filters_count;
    uint32_t first_page; /* how many records the visitor probably needs; 0: many */
    uint64_t from;       /* only records from this index on */
    uint64_t to;         /* only records before this index; 0: all */
    /* Receives each encoded record, which is valid only during the call. It sets *ret_stop to
     * make that record the last. */
    enum tally_err (*visit)(void *context, struct bytes record, bool *ret_stop);
    void *context;
};

/* *ret_next is the `to` of the query that continues this one, or `from` if that record was
 * reached. Errors: those of the client and of `visit`, TALLY_E_MALFORMED, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err newest_read(struct cluster cluster,
                                           const struct newest_query *query, uint64_t *ret_next,
                                           struct tally_diag *diag);

#endif
