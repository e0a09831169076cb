#include "command/workflow_table.h"

#include <string.h>

#include "base/assert.h"
#include "cli/cli.h"
#include "client/build/workflow.h"
#include "formats/event/event.h"

enum { TEXT_SIZE = 512 };

/* Commands that record one event but are not generated from the workflow table. */
static const struct {
    const char *name;
    enum event_type type;
} others[] = {
    {"register", EVENT_VERSION_REGISTERED},
    {"attest", EVENT_ATTESTATION_ATTACHED},
};

static bool is_about(const struct policy_rule *rule, uint32_t event)
{
    const uint64_t *events = rule->match.events;

    return (events[0] | events[1]) == 0 || (events[event / 64] >> event % 64 & 1) != 0;
}

/* Add "a, b" for the roles in a set that `to` does not name yet. */
static void add_roles(const struct policy *policy, uint64_t roles, uint64_t *done,
                      char to[TEXT_SIZE])
{
    size_t size = strlen(to);

    for (uint32_t i = 0; i < policy->roles_count; i++) {
        if ((roles & ~*done) >> i & 1) {
            size += (size_t)snprintf(to + size, TEXT_SIZE - size, "%s%s", size == 0 ? "" : ", ",
                                     policy->roles[i]);
            ASSERT(size < TEXT_SIZE);
        }
    }
    *done |= roles;
}

/* Returns the permitted roles, for any tier or environment; "anybody" if no role is
 * required. */
static const char *who_may(const struct policy *policy, uint32_t event, char to[TEXT_SIZE])
{
    uint64_t done = 0;
    bool permitted = false;

    to[0] = '\0';
    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        if (rule->effect != POLICY_EFFECT_PERMIT || !is_about(rule, event)) continue;
        permitted = true;
        for (uint32_t k = 0; k < rule->clauses_count; k++)
            if (rule->clauses[k].type == POLICY_CLAUSE_ACTOR_ROLE)
                add_roles(policy, rule->clauses[k].actor_roles, &done, to);
    }
    if (to[0] == '\0') return permitted ? "anybody" : "nobody";
    return to;
}

static bool counts_actor(const struct policy_approvals *approvals)
{
    return (approvals->meanings >> POLICY_MEANING_AUTHOR & 1) != 0;
}

/* Signatures on the event itself, the actor's included; or approvals that come before it. */
static const char *signatures(const struct policy *policy, uint32_t event, char to[TEXT_SIZE])
{
    const bool moves = event == policy_event_of(EVENT_STAGE_TRANSITIONED);
    const struct policy_approvals *most = NULL;
    char roles[TEXT_SIZE] = "";
    uint64_t done = 0;

    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        if (rule->effect != POLICY_EFFECT_REQUIRE || !is_about(rule, event)) continue;
        for (uint32_t k = 0; k < rule->clauses_count; k++) {
            const struct policy_clause *clause = &rule->clauses[k];

            if (clause->type != POLICY_CLAUSE_APPROVALS) continue;
            if (moves && !counts_actor(&clause->approvals)) return "1, after approvals";
            if (most == NULL || clause->approvals.count > most->count)
                most = &clause->approvals;
        }
    }
    if (most == NULL) return "1";
    add_roles(policy, most->roles, &done, roles);
    (void)snprintf(to, TEXT_SIZE, "%s%u: %.400s", counts_actor(most) ? "" : "1, and ",
                   most->count, roles);
    return to;
}

static void print_row(FILE *out, const struct policy *policy, const char *name,
                      enum event_type type)
{
    const struct event_type_info *info = event_type_info(type);
    const uint32_t event = policy_event_of(type);
    char who[TEXT_SIZE], needed[TEXT_SIZE];

    const bool roots = type == EVENT_ROOT_ROTATED; /* the policy does not apply */

    if (info->by_role) { /* nor does it here */
        (void)fprintf(out, "| `%s` | `%s` | `%s` | author | %s | 1 |\n", name, info->name,
                      event_subject_form(info->subject),
                      type == EVENT_DELEGATION_REVOKED ? "admin, or its giver"
                      : type == EVENT_APPROVAL_COMMENTED
                          ? "a person with any role, or the requester"
                          : "admin");
        return;
    }
    (void)fprintf(
        out, "| `%s` | `%s` | `%s` | %s | %s | %s |\n", name, info->name,
        event_subject_form(info->subject), event_meaning_name(event_actor_meaning(info->type)),
        roots ? "the root keys" : who_may(policy, event, who),
        roots ? "thresholds of the old and the new keys" : signatures(policy, event, needed));
}

const char *workflow_command_for(enum event_type type)
{
    for (size_t i = 0; i < CLI_COUNT(others); i++)
        if (others[i].type == type) return others[i].name;
    for (size_t n = 0; workflow_row(n) != NULL; n++)
        if (workflow_row(n)->type == type) return workflow_row(n)->name;
    return NULL;
}

void workflow_table(FILE *out, const struct policy *policy)
{
    (void)fputs("| command | event | subject | signed as | who may run it | signatures "
                "|\n|---|---|---|---|---|---|\n",
                out);
    for (size_t i = 0; i < CLI_COUNT(others); i++)
        print_row(out, policy, others[i].name, others[i].type);
    for (size_t n = 0; workflow_row(n) != NULL; n++)
        if (workflow_row(n)->alias_of == NULL)
            print_row(out, policy, workflow_row(n)->name, workflow_row(n)->type);
}
