/* observations - Reads chosen observations from a node, without the renewals of all others.
 *
 * Each gate renews its observations every day, so they are most of the records of an old
 * ledger. The results are unverified responses. Errors: those of search_each(). One thread. */
#ifndef READ_OBSERVATIONS_H
#define READ_OBSERVATIONS_H

#include "client/read/search.h"
#include "formats/event/observed_claim.h"

/* It holds no resources. */
struct observation_reader {
    struct cluster cluster;
    struct tally_diag *diag;
    uint32_t level;
    uint64_t now_ms; /* by this machine's clock, or the ledger's last time if that is later */
};
TALLY_NODISCARD enum tally_err observations_open(struct cluster cluster,
                                                 struct observation_reader *ret_reader,
                                                 struct tally_diag *diag);

/* Returns a search for observations at an endpoint, or with NULL at any. It finds at least
 * those with one of the terms, so the caller must compare their values. */
struct history_search observations_search(const struct observation_reader *reader,
                                          const char *endpoint,
                                          const struct event_terms *terms);

struct wanted_claim {
    uint64_t index; /* of an observation's record, as in struct tally_serving */
    struct observed_claim *claim;
};
/* Sets each claim, and sorts the list. It leaves them unchanged at a feature level that has no
 * claims. A further error is TALLY_E_NOT_FOUND: the responding node lacks a record. */
TALLY_NODISCARD enum tally_err observations_read_claims(const struct observation_reader *reader,
                                                        struct wanted_claim *wanted,
                                                        size_t count);

#endif
