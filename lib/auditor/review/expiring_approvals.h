/* expiring_approvals - Lists the approvals whose expiry is near (status/nearness.h).
 *
 * The list has every valid approval that expires soon. One that has expired stays in it while
 * its version serves, and otherwise for 14 days unless it is superseded. The facts are
 * unverified responses of a node. One thread for each client. */
#ifndef REVIEW_EXPIRING_APPROVALS_H
#define REVIEW_EXPIRING_APPROVALS_H

#include "client/read/cluster.h"
#include "program/region.h"

struct expiring_approval {
    const char *version;     /* model/<name>/version/<version> */
    const char *environment; /* its name */
    uint64_t expires_ms;
    bool has_expired;
    /* Its version does not serve, and one that was registered later has a valid approval. */
    bool is_superseded;

    /* These are set by review_advise(). */
    bool is_requested;   /* a request for its renewal is open */
    const char *command; /* that requests the renewal, or NULL */
};

struct expiring_approvals {
    struct expiring_approval *items; /* the earliest first */
    size_t count;
    size_t must_stop; /* the artifacts that serve but may not run, for whatever reason */
};

/* `environment` is a name, or NULL for all. The list lives in the region. Errors: those of
 * history_read(). */
TALLY_NODISCARD enum tally_err expiring_approvals_read(struct cluster cluster,
                                                       const char *environment,
                                                       struct region *region,
                                                       struct expiring_approvals *ret_list,
                                                       struct tally_diag *diag);

#endif
