#include "governance/eligibility/requirements.h"

#include "crypto/hash.h"

/* Fingerprints are stored in the state tree, so their inputs must never change. Roles are
 * hashed by name, because their bits differ from policy to policy. */
static uint64_t fingerprint_of(const struct policy *policy, uint64_t roles, const char *suite,
                               const uint8_t settings[5])
{
    struct hash_state state;
    struct tally_hash hash = {{0}};
    struct bytes_reader reader = bytes_reader(hash.bytes, sizeof hash.bytes);

    hash_begin(&state);
    hash_update(&state, settings, 5);
    hash_update(&state, suite, strlen(suite) + 1);
    for (uint32_t i = 0; i < policy->roles_count; i++)
        if ((roles >> i & 1) != 0)
            hash_update(&state, policy->roles[i], strlen(policy->roles[i]) + 1);
    hash_finish(&state, &hash);
    return bytes_get_u64(&reader);
}

static void take_approvals(const struct policy *policy, const struct policy_approvals *clause,
                           struct requirement *to)
{
    const uint8_t settings[] = {to->type, (uint8_t)clause->distinct, (uint8_t)clause->exclude,
                                clause->human_only, (uint8_t)clause->meanings};

    to->fingerprint = fingerprint_of(policy, clause->roles, "", settings);
    to->count = (uint8_t)clause->count;
    to->span_ms = clause->max_age_ms;
}

static void take_evidence(const struct policy *policy,
                          const struct policy_evidence_need *clause, struct requirement *to)
{
    const uint8_t settings[] = {to->type, (uint8_t)clause->kind, (uint8_t)clause->at_least,
                                clause->exclude_author, 0};

    to->fingerprint = fingerprint_of(policy, clause->by_roles, clause->suite, settings);
    to->count = (uint8_t)clause->count;
    to->span_ms = clause->max_age_ms;
    to->evidence_kind = (uint8_t)clause->kind;
    to->suite = clause->suite;
    to->thresholds = clause->thresholds;
    to->test_data = (uint8_t)clause->test_data;
    to->at_least = (uint8_t)clause->at_least;
    to->exclude_author = clause->exclude_author;
    to->need = clause;
}

/* False for a clause that is only about the moment of the transition. */
static bool take_clause(const struct policy *policy, const struct policy_clause *clause,
                        struct requirement *to)
{
    *to = (struct requirement){.type = (uint8_t)clause->type, .suite = ""};
    switch (clause->type) {
    case POLICY_CLAUSE_APPROVALS:
        take_approvals(policy, &clause->approvals, to);
        return true;
    case POLICY_CLAUSE_EVIDENCE:
        take_evidence(policy, &clause->evidence, to);
        return true;
    case POLICY_CLAUSE_RECIPE:
        take_approvals(policy,
                       &(struct policy_approvals){.roles = clause->recipe.roles,
                                                  .count = clause->recipe.count,
                                                  .exclude = clause->recipe.exclude,
                                                  .max_age_ms = clause->recipe.max_age_ms},
                       to);
        return true;
    case POLICY_CLAUSE_DELAY:
        to->span_ms = clause->delay_ms;
        return true;
    case POLICY_CLAUSE_VALID_FOR:
        to->span_ms = clause->valid_for_ms;
        return true;
    default:
        return false;
    }
}

/* Each list of a licences clause is a requirement of its own. Its fingerprint tells bases from
 * data sets, and its `suite` has one licence per line. */
static enum tally_err add_licences(const struct policy_licence_list *list, bool is_data,
                                   struct arena *arena, struct requirements *to)
{
    size_t size = 1;

    if (list->count == 0) return TALLY_OK;
    for (uint32_t i = 0; i < list->count; i++) size += strlen(list->texts[i]) + 1;
    char *lines = arena_zalloc(arena, size, 1), *at = lines;

    if (lines == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < list->count; i++) {
        at = stpcpy(at, list->texts[i]);
        *at++ = '\n';
    }
    return ARENA_APPEND(arena, to->items, to->count,
                        (struct requirement){.type = POLICY_CLAUSE_LICENCES,
                                             .fingerprint = is_data,
                                             .suite = lines});
}

enum tally_err requirements_add(const struct policy *policy, const struct policy_clause *clause,
                                struct arena *arena, struct requirements *to)
{
    struct requirement requirement;

    if (clause->type == POLICY_CLAUSE_LICENCES) {
        const enum tally_err err = add_licences(&clause->licences.base, false, arena, to);

        return err == TALLY_OK ? add_licences(&clause->licences.data, true, arena, to) : err;
    }
    if (!take_clause(policy, clause, &requirement)) return TALLY_OK;
    for (uint32_t i = 0; requirement.need != NULL && i < policy->roles_count; i++)
        if ((requirement.need->by_roles >> i & 1) != 0 &&
            names_add(arena, &requirement.by, policy->roles[i]) != TALLY_OK)
            return TALLY_E_NO_MEMORY;
    return ARENA_APPEND(arena, to->items, to->count, requirement);
}

enum tally_err requirements_of(const struct policy *policy, const struct policy_view *view,
                               struct arena *arena, struct requirements *ret_requirements)
{
    struct requirements found = {.count = 0};

    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        if (rule->effect != POLICY_EFFECT_REQUIRE || !policy_matches(policy, rule, view))
            continue;
        for (uint32_t k = 0; k < rule->clauses_count; k++)
            if (requirements_add(policy, &rule->clauses[k], arena, &found) != TALLY_OK)
                return TALLY_E_NO_MEMORY;
    }
    *ret_requirements = found;
    return TALLY_OK;
}

enum tally_err requirements_add_permit(const struct policy *policy, uint16_t permit,
                                       bool only_thresholds, struct arena *arena,
                                       struct requirements *requirements)
{
    const struct policy_rule *rule = policy_rule_of(policy, permit);

    for (uint32_t i = 0; rule != NULL && i < rule->clauses_count; i++) {
        const struct policy_clause *clause = &rule->clauses[i];

        if (clause->type != POLICY_CLAUSE_EVIDENCE) continue;
        if (only_thresholds && clause->evidence.thresholds.count == 0) continue;
        if (requirements_add(policy, clause, arena, requirements) != TALLY_OK)
            return TALLY_E_NO_MEMORY;
    }
    return TALLY_OK;
}

bool requirement_about(const struct requirement *requirement, uint8_t kind, struct bytes suite)
{
    if (requirement->evidence_kind != kind) return false;
    return requirement->suite[0] == '\0' || bytes_equal(suite, text_bytes(requirement->suite));
}

bool requirement_limits(const struct requirement *requirement, uint8_t kind, struct bytes suite)
{
    return requirement->thresholds.count > 0 && requirement_about(requirement, kind, suite);
}

bool requirement_accepts_tests(const struct requirement *requirement,
                               const struct tally_hash *digest)
{
    return hash_is_zero(&requirement->tests) || hash_equal(&requirement->tests, digest);
}

uint64_t requirements_lifetime_ms(const struct requirements *requirements)
{
    uint64_t shortest_ms = 0;

    for (uint32_t i = 0; i < requirements->count; i++) {
        const struct requirement *requirement = &requirements->items[i];

        if (requirement->type == POLICY_CLAUSE_VALID_FOR &&
            (shortest_ms == 0 || requirement->span_ms < shortest_ms))
            shortest_ms = requirement->span_ms;
    }
    return shortest_ms;
}
