/* Remarks on roles, holds, erasures and recipes that do not achieve what they are for. */
#include "governance/authority/person.h"
#include "ledger/remarks/remarks.h"

static void tell_ended(struct remarks *remarks, const char *what, uint64_t until_ms)
{
    if (until_ms != 0 && until_ms <= remarks->govern->time_ms)
        remarks_add(remarks, "%s ends at a time that has already passed, so it has no effect",
                    what);
}

/* A role can be granted with several scopes, and a revocation takes only one of them. */
static void tell_role_kept(struct remarks *remarks)
{
    const struct principal *principal = &remarks->facts->target;
    const char *name = remarks->event->role.role, *scope = remarks->event->role.scope;

    for (uint32_t i = 0; i < principal->roles_count; i++) {
        const struct held_role *role = &principal->roles[i];

        if (!bytes_equal(role->name, text_bytes(name)) || role_is(role, name, scope) ||
            (role->expires_ms != 0 && role->expires_ms <= remarks->govern->time_ms) ||
            (scope[0] != '\0' && !role_covers(role->scope, scope)))
            continue;
        remarks_add(remarks, "%s keeps the role %s through another grant, %s%.*s",
                    remarks->event->subject, name,
                    role->scope.size == 0 ? "which has no scope" : "with the scope ",
                    (int)role->scope.size, (const char *)role->scope.data);
    }
}

static bool accepts_recipes(const struct in_force *in_force)
{
    for (uint32_t i = 0; in_force->version > 0 && i < in_force->policy.rules_count; i++)
        for (uint32_t k = 0; k < in_force->policy.rules[i].clauses_count; k++)
            if (in_force->policy.rules[i].clauses[k].type == POLICY_CLAUSE_RECIPE) return true;
    return false;
}

static enum tally_err tell_unerasable(struct remarks *remarks)
{
    struct decide_erasure erasure = remarks->facts->facts.erasure;
    const enum tally_err err = erasures_duties(&remarks->before, remarks->event->subject,
                                               remarks->govern->time_ms, true, &erasure);
    const char *why = erasure.held       ? "a hold covers the subject"
                      : erasure.retained ? "a retention period covers the subject"
                      : erasure.early    ? "its earliest time is in the future"
                                         : NULL;

    if (why != NULL) remarks_add(remarks, "the erasure cannot be executed at present: %s", why);
    return err;
}

enum tally_err remarks_of_grant(struct remarks *remarks)
{
    const struct event *event = remarks->event;

    switch (event->type) {
    case EVENT_ROLE_GRANTED:
        tell_ended(remarks, "the role", event->role.expires_ms);
        break;
    case EVENT_ROLE_REVOKED:
        tell_role_kept(remarks);
        break;
    case EVENT_HOLD_PLACED:
        tell_ended(remarks, "the hold", event->hold_placed.until_ms);
        break;
    case EVENT_RETENTION_SET:
        tell_ended(remarks, "the retention period", event->retention_set.keep_until_ms);
        break;
    case EVENT_ERASURE_REQUESTED:
        return tell_unerasable(remarks);
    case EVENT_RECIPE_PROPOSED:
    case EVENT_RECIPE_APPROVED:
        if (!accepts_recipes(&remarks->govern->policy))
            remarks_add(remarks, "no policy in force accepts recipes, so the recipe cannot "
                                 "approve a version at present");
        break;
    default:
        break;
    }
    return TALLY_OK;
}
