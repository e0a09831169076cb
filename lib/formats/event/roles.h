/* roles - The built-in roles, which control appending while no policy is in force.
 *
 * Thread-safe; static data. */
#ifndef EVENT_ROLES_H
#define EVENT_ROLES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The names of the roles of feature level 1. */
enum role {
    ROLE_NONE,
    ROLE_ADMIN,
    ROLE_AUTHOR,
    ROLE_EVALUATOR,
    ROLE_APPROVER,
    ROLE_DEPLOYER,
    ROLE_AUDITOR,
    ROLES_END,
};

/* ROLE_NONE for a name that is no role. */
enum role role_named(const char *name, size_t size);
/* "author"; "?" for ROLE_NONE. */
const char *role_name(enum role role);
/* May this role append events of this type (enum event_type)? With ROLE_NONE: is the type open
 * to principals without a role? */
bool role_may(enum role role, uint32_t type);

#endif
