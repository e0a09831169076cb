#include "explorer/policies.h"

#include "base/text/text.h"
#include "explorer/notation.h"
#include "explorer/trouble.h"
#include "support/ledger/policy_run.h"

struct permit_row {
    struct config_location location;
    struct config_texts verbs;
    struct config_text role;
    struct config_number signers;
};

static const struct config_field permit_fields[] = {
    CONFIG_KEY("verbs", struct permit_row, verbs, TEXTS, .required = true, .max = 64),
    CONFIG_KEY("role", struct permit_row, role, TEXT, .required = true, .max = 64),
    CONFIG_KEY("signers", struct permit_row, signers, NUMBER, .max = 8),
};
static const struct config_table permit_table = CONFIG_TABLE(permit_fields, struct permit_row);

static const struct config_field policy_fields[] = {
    CONFIG_KEY("name", struct policy_row, name, TEXT, .required = true, .max = 64),
    CONFIG_KEY("permits", struct policy_row, permits, MAPS, .max = 64, .table = &permit_table),
    CONFIG_KEY("votes", struct policy_row, votes, NUMBER, .max = 8),
    CONFIG_KEY("excludes_authors", struct policy_row, excludes_authors, BOOL, .max = 1),
    CONFIG_KEY("needs_pass", struct policy_row, needs_pass, BOOL, .max = 1),
    CONFIG_KEY("valid_days", struct policy_row, valid_days, NUMBER, .max = 365),
    CONFIG_KEY("grace_days", struct policy_row, grace_days, NUMBER, .required = true,
               .max = 365),
    CONFIG_KEY("further_rule", struct policy_row, further_rule, TEXT, .max = 1024),
};
const struct config_table policy_row_table = CONFIG_TABLE(policy_fields, struct policy_row);

/* A permit applies to all verbs with the same event type. NULL means that anybody may act. */
static const struct permit_row *permit_of(const struct policy_row *row, const char *type)
{
    const struct permit_row *permits = row->permits.items;

    for (uint32_t i = 0; i < row->permits.count; i++) {
        for (uint32_t k = 0; k < permits[i].verbs.count; k++) {
            const char *name = permits[i].verbs.items[k].text;
            const struct verb *verb = verb_named(name);

            if (verb == NULL) trouble("a policy names '%s', which is not in verbs.c", name);
            if (text_same(verb->type, type)) return &permits[i];
        }
    }
    return NULL;
}

static uint32_t role_set(const struct world *world, const char *role)
{
    return 1U << vocabulary_number(&world->roles, role);
}

static struct history_policy describe(const struct world *world, const struct policy_row *row)
{
    const int votes = (int)row->votes.value;
    struct history_policy policy = {
        .votes = votes,
        .recipe_approvals = votes == 0 ? 1 : votes,
        .voter_roles = role_set(world, "approver"),
        .excludes_authors = row->excludes_authors.value != 0,
        .needs_pass = row->needs_pass.value != 0,
        .evaluator_roles = row->needs_pass.value != 0 ? role_set(world, "evaluator") : 0,
        .valid_ms = row->valid_days.value * DAY_MS,
        .grace_ms = row->grace_days.value * DAY_MS};

    for (size_t i = 0; i < verbs_count; i++) {
        const struct permit_row *permit = permit_of(row, verbs[i].type);

        if (permit == NULL || verbs[i].kind == STEP_OTHER) continue;
        const uint32_t roles = role_set(world, permit->role.text);

        policy.permits[verbs[i].kind] =
            (struct history_permit){.actor_roles = roles,
                                    .signer_roles = permit->signers.value > 0 ? roles : 0,
                                    .signers = (int)permit->signers.value};
    }
    return policy;
}

static bool is_first_of_its_type(size_t verb)
{
    for (size_t i = 0; i < verb; i++)
        if (text_same(verbs[i].type, verbs[verb].type)) return false;
    return verbs[verb].type != NULL;
}

static void put_permit(struct text *yaml, const struct policy_row *row,
                       const struct permit_row *permit, uint32_t id)
{
    text_put(yaml, "- {id: %u, permit: permit_%u, events: [", id, id);
    for (size_t i = 0; i < verbs_count; i++)
        if (is_first_of_its_type(i) && permit_of(row, verbs[i].type) == permit)
            text_put(yaml, "%s, ", verbs[i].type);
    if (permit != NULL) text_put(yaml, "], clauses: [{actor_role: [%s]}", permit->role.text);
    if (permit != NULL && permit->signers.value > 0)
        text_put(yaml, ", {approvals: {role: [%s], count: %d, meaning: [author, approve]}}",
                 permit->role.text, (int)permit->signers.value);
    text_put(yaml, "]}\n");
}

static void put_requirements(struct text *yaml, const struct history_policy *policy)
{
    const char *exclude = policy->excludes_authors ? ", exclude: [author]" : "";

    text_put(yaml,
             "- {id: 1200, require: recipe, events: [stage.transitioned], "
             "actors: [service], clauses: [{recipe: {role: [approver], count: %d%s}}]}\n",
             policy->recipe_approvals, exclude);
    if (policy->votes > 0)
        text_put(yaml,
                 "- {id: 1201, require: votes, events: [stage.transitioned], "
                 "actors: [human], clauses: [{approvals: {role: [approver], count: %d%s}}]}\n",
                 policy->votes, exclude);
    if (policy->needs_pass)
        text_put(yaml, "- {id: 1202, require: pass, events: [stage.transitioned], "
                       "clauses: [{evidence: {kind: quality, by: [evaluator]}}]}\n");
    if (policy->valid_ms > 0)
        text_put(yaml,
                 "- {id: 1203, require: lifetime, events: [stage.transitioned], "
                 "clauses: [{valid_for: %dd}]}\n",
                 (int)(policy->valid_ms / DAY_MS));
}

struct world_policy policies_translate(const struct world *world, const struct policy_row *row)
{
    const struct history_policy described = describe(world, row);
    const struct permit_row *permits = row->permits.items;
    char buffer[8192];
    struct text yaml = text_begin(buffer, sizeof buffer);

    text_put(&yaml, "name: explorer\nkeep_withdrawn: %dd\nroles: [",
             (int)row->grace_days.value);
    for (int i = 0; i < world->roles.count; i++) text_put(&yaml, "%s, ", world->roles.names[i]);
    text_put(&yaml, "]\nrules:\n");
    put_permit(&yaml, row, NULL, 1100);
    for (uint32_t i = 0; i < row->permits.count; i++)
        put_permit(&yaml, row, &permits[i], 1101 + i);
    put_requirements(&yaml, &described);
    if (row->further_rule.text != NULL)
        text_put(&yaml, "- {id: 1300, %s}\n", row->further_rule.text);
    return (struct world_policy){described, policy_run_text(world->arena, buffer)};
}
