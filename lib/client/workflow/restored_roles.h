/* restored_roles - Tells the signers of a grant that it undoes the revocation of a role.
 *
 * The results rest on unverified responses. One thread for each client. */
#ifndef WORKFLOW_RESTORED_ROLES_H
#define WORKFLOW_RESTORED_ROLES_H

#include "client/read/history.h"

#define RESTORED_ROLES_UNKNOWN                                                                 \
    "the grant may restore a revoked role, because the principal's history cannot be read"

/* Returns a JSON array with a sentence about each revocation that the role.granted event undoes
 * in whole or in part, or NULL if there is none. The caller releases it. A failed request gives
 * a sentence too. */
struct json_t *restored_roles_warnings(struct cluster cluster, const struct event *grant);

#endif
