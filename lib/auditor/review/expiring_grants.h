/* expiring_grants - Lists the roles and the delegations that expire within
 * DELEGATIONS_NOTICE_MS.
 *
 * It leaves out what no longer counts, because nobody should be advised to renew that. The
 * facts are unverified responses of a node. One thread for each client. */
#ifndef REVIEW_EXPIRING_GRANTS_H
#define REVIEW_EXPIRING_GRANTS_H

#include "auditor/status/staff.h"

struct expiring_grant {
    const char *principal;   /* principal/<id> that holds it */
    const char *responsible; /* principal/<id> for a service; otherwise NULL */
    const char *role;        /* NULL: it is a delegation */
    const char *scope;       /* of a delegation, a list with commas; NULL: everything */
    const char *events;      /* of a delegation, a list with commas */
    uint64_t expires_ms;
    const char *command; /* that renews it, or NULL; review_advise() sets it */
};

struct expiring_grants {
    struct expiring_grant *items; /* the earliest first */
    size_t count;
};

/* The list lives in the staff's region. Errors: those of history_read(). */
TALLY_NODISCARD enum tally_err expiring_grants_read(struct cluster cluster,
                                                    const struct staff *staff,
                                                    struct expiring_grants *ret_list,
                                                    struct tally_diag *diag);

#endif
