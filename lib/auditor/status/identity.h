/* identity - Finds the principal for which a key is enrolled, and that principal's roles.
 *
 * The facts come from unverified responses. They inform the user, and no decision rests on
 * them. Results live in the region. Errors: those of history_read(). One thread for each
 * client. */
#ifndef STATUS_IDENTITY_H
#define STATUS_IDENTITY_H

#include "client/read/history.h"
#include "program/region.h"

#define IDENTITY_ROOT "root" /* the owner of a root key */

struct identity_role {
    const char *name;
    const char *scope;   /* "": everything */
    uint64_t expires_ms; /* since 1970; 0: never */
};

struct identity {
    const char *owner; /* principal/<id> or IDENTITY_ROOT; NULL: the key was never enrolled */
    struct bytes public_key; /* with an `owner` */
    uint64_t ended_index;    /* the record that revoked or replaced the key; 0: none did */
    bool is_suspended;
    bool has_compromises; /* some key of the ledger is compromised, so a grant may not count */
    struct identity_role *roles; /* those that are not revoked, including expired ones */
    size_t roles_count;
};

/* Finds only the `owner` of a struct identity. */
TALLY_NODISCARD enum tally_err identity_owner(struct cluster cluster,
                                              const struct tally_hash *key_id,
                                              struct region *region, const char **ret_owner,
                                              struct tally_diag *diag);
TALLY_NODISCARD enum tally_err identity_read(struct cluster cluster,
                                             const struct tally_hash *key_id,
                                             struct region *region,
                                             struct identity *ret_identity,
                                             struct tally_diag *diag);

#endif
