#include "governance/policy/policy.h"

#include <string.h>

#include "crypto/hash.h"
#include "formats/event/level.h"

static uint64_t name_bit(const char *const *names, uint32_t count, const char *name)
{
    for (uint32_t i = 0; i < count; i++)
        if (strcmp(names[i], name) == 0) return UINT64_C(1) << i;
    return 0;
}

uint64_t policy_role_bit(const struct policy *policy, const char *role)
{
    return name_bit(policy->roles, policy->roles_count, role);
}

uint64_t policy_environment_bit(const struct policy *policy, const char *environment)
{
    return name_bit(policy->environments, policy->environments_count, environment);
}

const struct policy_rule *policy_rule_of(const struct policy *policy, uint32_t id)
{
    for (uint32_t i = 0; i < policy->rules_count; i++)
        if (policy->rules[i].id == id) return &policy->rules[i];
    return NULL;
}

bool policy_subject_below(const char *subject, const char *prefix)
{
    const size_t size = strlen(prefix);

    return strncmp(subject, prefix, size) == 0 &&
           (subject[size] == '\0' || subject[size] == '/');
}

bool policy_clause_fits(enum policy_effect effect, enum policy_clause_type type)
{
    if (type == POLICY_CLAUSE_VALID_FOR || type == POLICY_CLAUSE_MONITOR)
        return effect == POLICY_EFFECT_REQUIRE;
    return effect != POLICY_EFFECT_FORBID || type == POLICY_CLAUSE_ACTOR_ROLE ||
           type == POLICY_CLAUSE_FIELD || type == POLICY_CLAUSE_STATE ||
           type == POLICY_CLAUSE_OPEN;
}

static uint32_t clause_level(const struct policy_clause *clause)
{
    if ((clause->type == POLICY_CLAUSE_EVIDENCE &&
         thresholds_have_min_samples(&clause->evidence.thresholds)) ||
        (clause->type == POLICY_CLAUSE_MONITOR &&
         thresholds_have_min_samples(&clause->monitor.thresholds)))
        return LEVEL_EVIDENCE;
    if (clause->type == POLICY_CLAUSE_EVIDENCE && clause->evidence.thresholds.count > 0)
        return LEVEL_ELIGIBILITY;
    if (clause->type == POLICY_CLAUSE_RECIPE) return LEVEL_ELIGIBILITY;
    const bool untraced = clause->type == POLICY_CLAUSE_STATE &&
                          (clause->state.states >> POLICY_STATE_UNTRACED & 1) != 0;

    if (clause->type == POLICY_CLAUSE_LICENCES || clause->type == POLICY_CLAUSE_MONITOR ||
        (clause->type == POLICY_CLAUSE_EVIDENCE && clause->evidence.test_data != 0))
        return LEVEL_ELIGIBILITY;
    return untraced || clause->type == POLICY_CLAUSE_VALID_FOR ? LEVEL_ELIGIBILITY : 1;
}

uint32_t policy_level(const struct policy *policy)
{
    uint32_t level = policy->keep_withdrawn_ms != 0 ? LEVEL_STATUS_PROOFS : 1;
    uint64_t events[2] = {0, 0};

    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        events[0] |= rule->match.events[0];
        events[1] |= rule->match.events[1];
        for (uint32_t k = 0; k < rule->match.subjects_count; k++)
            if (policy_subject_below(rule->match.subjects[k], "recipe") &&
                level < LEVEL_ELIGIBILITY)
                level = LEVEL_ELIGIBILITY;
        for (uint32_t k = 0; k < rule->clauses_count; k++)
            if (clause_level(&rule->clauses[k]) > level)
                level = clause_level(&rule->clauses[k]);
    }
    for (uint32_t event = 0; event < POLICY_EVENTS_COUNT; event++) {
        const uint32_t begins = policy_event(event)->level;

        if ((events[event / 64] >> event % 64 & 1) != 0 && !level_knows(level, begins))
            level = begins;
    }
    return level;
}

void policy_digest(struct bytes encoded, struct tally_hash *ret_digest)
{
    hash_sha256(encoded.data, encoded.size, ret_digest);
}
