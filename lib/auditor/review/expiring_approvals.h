/* expiring_approvals - Lists the approvals whose expiry is near (status/nearness.h).
 *
 * An approval matters while its version serves, or while it is the model's newest in its
 * environment. An older one may expire unremarked. One that has expired stays in the list while
 * its version serves, and otherwise for 14 days. The facts are unverified responses of a node.
 * One thread for each client. */
#ifndef REVIEW_EXPIRING_APPROVALS_H
#define REVIEW_EXPIRING_APPROVALS_H

#include "client/read/cluster.h"
#include "program/region.h"

struct expiring_approval {
    const char *version;     /* model/<name>/version/<version> */
    const char *environment; /* its name */
    uint64_t expires_ms;
    bool has_expired;

    /* These are set by review_advise(). */
    bool is_requested;   /* a request for its renewal is open */
    const char *command; /* that requests the renewal, or NULL */
};

struct expiring_approvals {
    struct expiring_approval *items; /* the earliest first */
    size_t count;
};

/* `environment` is a name, or NULL for all. The list lives in the region. Errors: those of the
 * client, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err expiring_approvals_read(struct cluster cluster,
                                                       const char *environment,
                                                       struct region *region,
                                                       struct expiring_approvals *ret_list,
                                                       struct tally_diag *diag);

#endif
