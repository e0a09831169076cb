/* provenance_source - Lets a replay supply the walks of provenance.h from a cache.
 *
 * A source applies to the calling thread. A node never sets one. */
#ifndef GOVERNANCE_ELIGIBILITY_PROVENANCE_SOURCE_H
#define GOVERNANCE_ELIGIBILITY_PROVENANCE_SOURCE_H

#include "governance/eligibility/provenance.h"

/* The arguments of a walk without found keys. */
struct provenance_query {
    uint32_t level;
    const char *subject;
    const struct registration *registration; /* or NULL */
    bool reads_current;
};

struct provenance_source {
    /* Has the result, the errors and the work of provenance_walk(). */
    enum tally_err (*read)(void *context, const struct entries *entries,
                           const struct provenance_query *query,
                           struct provenance *ret_provenance);
    void *context;
};

void provenance_use_source(struct provenance_source source); /* zeros: none */
/* Walk without the source. */
TALLY_NODISCARD enum tally_err provenance_walk(const struct entries *entries,
                                               const struct provenance_query *query,
                                               struct provenance *ret_provenance);

#endif
