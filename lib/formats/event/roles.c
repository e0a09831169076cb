#include "formats/event/roles.h"

#include <string.h>

#include "formats/event/event_types.h"

static const char *const role_names[ROLES_END] = {
    [ROLE_NONE] = "?",
    [ROLE_ADMIN] = "admin",
    [ROLE_AUTHOR] = "author",
    [ROLE_EVALUATOR] = "evaluator",
    [ROLE_APPROVER] = "approver",
    [ROLE_DEPLOYER] = "deployer",
    [ROLE_AUDITOR] = "auditor",
};

enum role role_named(const char *name, size_t size)
{
    for (int role = ROLE_NONE + 1; role < ROLES_END; role++) {
        if (strlen(role_names[role]) == size && memcmp(role_names[role], name, size) == 0) {
            return (enum role)role;
        }
    }
    return ROLE_NONE;
}

const char *role_name(enum role role)
{
    return role_names[role];
}

bool role_may(enum role role, uint32_t type)
{
    const struct event_type_info *info = event_type_info(type);

    return info != NULL && (info->roles >> role & 1) != 0;
}
