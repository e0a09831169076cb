/* staff - A list of all principals, with their current keys and roles.
 *
 * The facts come from unverified responses, and include what depends on a compromised key. They
 * live in the region. One thread for each client. */
#ifndef STATUS_STAFF_H
#define STATUS_STAFF_H

#include "auditor/status/identity.h"

struct staff_role {
    struct identity_role grant;
    bool revoked;
    uint64_t index; /* of the record that last granted or revoked it */
};

struct staff_principal {
    uint32_t kind; /* such as POLICY_ACTOR_HUMAN */
    bool suspended;
    bool was_suspended;
    uint64_t spared_from_ms; /* older credentials have ended (formats/event/suspension.h) */
    const char *responsible; /* principal/<id>; NULL or "": nobody */
    const char *unit, *site; /* NULL or "": none */
    MAP_OF(bool) keys;       /* by id in hexadecimal; false once it is revoked or replaced */
    MAP_OF(struct staff_role) roles;
};

struct staff {
    struct region *region;
    MAP_OF(struct staff_principal) principals; /* by name, without "principal/" */
    MAP_OF(bool) root_keys;                    /* like a principal's keys */
};

/* Errors: those of history_read(), after which the staff is empty. */
TALLY_NODISCARD enum tally_err staff_read(struct cluster cluster, struct region *region,
                                          struct staff *ret_staff, struct tally_diag *diag);
/* Reads only the principal `subject`, whose `kind` is 0 if it is not registered. */
TALLY_NODISCARD enum tally_err staff_read_one(struct cluster cluster, const char *subject,
                                              struct region *region,
                                              struct staff_principal *ret_principal,
                                              struct tally_diag *diag);
/* Applies the events of a history to a staff whose `region` is set. It borrows them. */
TALLY_NODISCARD enum tally_err staff_add_history(struct staff *staff,
                                                 const struct history *history);
bool staff_suspends(const struct staff *staff, const char *name);

#endif
