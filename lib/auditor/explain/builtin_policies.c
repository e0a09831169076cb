#include "auditor/explain/builtin_policies.h"

#include <string.h>

#include "base/bytes.h"
#include "base/count.h"
#include "crypto/hash.h"
#include "governance/policy/policy_text.h"
#include "output/out.h"
#include "program/region.h"

static const uint8_t default_newest[] = {
#embed "../../../tools/policies/default.yaml"
};
static const uint8_t small_newest[] = {
#embed "../../../tools/policies/small.yaml"
};
static const uint8_t pipeline_newest[] = {
#embed "../../../tools/policies/pipeline.yaml"
};
static const uint8_t default_level3[] = {
#embed "../../../tools/policies/level3/default.yaml"
};
static const uint8_t small_level3[] = {
#embed "../../../tools/policies/level3/small.yaml"
};
static const uint8_t default_level4[] = {
#embed "../../../tools/policies/level4/default.yaml"
};
static const uint8_t small_level4[] = {
#embed "../../../tools/policies/level4/small.yaml"
};
static const uint8_t pipeline_level4[] = {
#embed "../../../tools/policies/level4/pipeline.yaml"
};
static const uint8_t default_level7[] = {
#embed "../../../tools/policies/level7/default.yaml"
};
static const uint8_t small_level7[] = {
#embed "../../../tools/policies/level7/small.yaml"
};
static const uint8_t pipeline_level7[] = {
#embed "../../../tools/policies/level7/pipeline.yaml"
};

static const struct builtin_policy {
    const char *name;
    uint32_t level_max; /* the highest feature level that gets this variant */
    const uint8_t *text;
    size_t size;
} builtin_policies[] = {
    {"default", UINT32_MAX, default_newest, sizeof default_newest},
    {"small", UINT32_MAX, small_newest, sizeof small_newest},
    {"pipeline", UINT32_MAX, pipeline_newest, sizeof pipeline_newest},
    {"default", 3, default_level3, sizeof default_level3},
    {"small", 3, small_level3, sizeof small_level3},
    {"default", 4, default_level4, sizeof default_level4},
    {"small", 4, small_level4, sizeof small_level4},
    {"pipeline", 4, pipeline_level4, sizeof pipeline_level4},
    {"default", 7, default_level7, sizeof default_level7},
    {"small", 7, small_level7, sizeof small_level7},
    {"pipeline", 7, pipeline_level7, sizeof pipeline_level7},
};

/* The digests of earlier released variants, as 'tally policy compile' prints them. */
static const struct {
    const char *name, *digest;
} earlier[] = {
    {"default", "fb4dee7c85eb8ed9d47655eadf451e0b771b2a4c07364f3f2639a7e52d8b1db9"},
    {"default", "858fd474dd82760bf10c527e2ec7568dff89764b31bf8070c808c9e9883f0afd"},
    {"default", "4268d8ef6044dd085bcf994ba88a69f9b206563dbf7d843177b45ac16f4c1d0c"},
    {"default", "79933b6bf744c58ac3858550eb7d9251d6b8ab5e0021cba1174e8f67baacb9e8"},
    {"small", "a2386f87e2e593f77d05d27d2ea7ee4c47701fd022fc88f69a727a006860657a"},
    {"small", "84cf56a7898c179ad225551ce1bceb0049997830014beeb29012fcd81973b8ed"},
    {"small", "c9bac9f45fe099806eacd5c588499a5c3aaba92a6ff706019f5ffebf2d397f79"},
    {"pipeline", "b64606dc671405add2fcdffb00acd661cfe14cf8b6b8e47f1d43d9f258a1e3b0"},
    {"pipeline", "01db3ddbcfb30b31d7c23962ceca59009d257db4a8e3348afbc16e177454e815"},
};

struct bytes builtin_policy_text(const char *name, uint32_t level)
{
    const struct builtin_policy *found = NULL;

    for (size_t i = 0; i < COUNT(builtin_policies); i++) {
        if (strcmp(builtin_policies[i].name, name) != 0 ||
            builtin_policies[i].level_max < level)
            continue;
        if (found == NULL || builtin_policies[i].level_max < found->level_max)
            found = &builtin_policies[i];
    }
    if (found == NULL) return (struct bytes){0};
    return bytes_of(found->text, found->size);
}

enum tally_err builtin_policy_open(struct output *output, const char *name, uint32_t level,
                                   struct policy_load *load)
{
    const struct bytes text = builtin_policy_text(name, level);

    *load = (struct policy_load){0};
    if (text.data != NULL) return policy_load_text(output, name, text, load);
    return output_failf(output, TALLY_E_NOT_FOUND,
                        "there is no built-in policy named '%s'; give its file with --file",
                        name);
}

/* ---- differences between variants ---------------------------------------------------- */

/* Returns whether the bit sets `in_a` and `in_b` select the same names from their lists. */
static bool same_names(const char *const *a, uint32_t a_count, uint64_t in_a,
                       const char *const *b, uint32_t b_count, uint64_t in_b)
{
    if (__builtin_popcountll(in_a) != __builtin_popcountll(in_b)) return false;
    for (uint32_t i = 0; i < a_count; i++) {
        bool found = (in_a >> i & 1) == 0;

        for (uint32_t k = 0; k < b_count && !found; k++)
            found = (in_b >> k & 1) != 0 && strcmp(a[i], b[k]) == 0;
        if (!found) return false;
    }
    return true;
}

static bool same_match(const struct policy *a, const struct policy_match *in_a,
                       const struct policy *b, const struct policy_match *in_b)
{
    bool same = in_a->events[0] == in_b->events[0] && in_a->events[1] == in_b->events[1] &&
                in_a->tier_min == in_b->tier_min && in_a->tier_max == in_b->tier_max &&
                in_a->kinds == in_b->kinds && in_a->classes == in_b->classes &&
                in_a->actors == in_b->actors && in_a->subjects_count == in_b->subjects_count;

    for (uint32_t i = 0; same && i < in_a->subjects_count; i++)
        same = strcmp(in_a->subjects[i], in_b->subjects[i]) == 0;
    return same && same_names(a->environments, a->environments_count, in_a->environments,
                              b->environments, b->environments_count, in_b->environments);
}

static bool same_rule(const struct policy *a, const struct policy_rule *in_a,
                      const struct policy *b, const struct policy_rule *in_b)
{
    char text_a[POLICY_TEXT_SIZE], text_b[POLICY_TEXT_SIZE];
    bool same = in_a->effect == in_b->effect && in_a->clauses_count == in_b->clauses_count &&
                same_match(a, &in_a->match, b, &in_b->match);

    for (uint32_t i = 0; same && i < in_a->clauses_count; i++)
        same = strcmp(policy_text_clause(a, &in_a->clauses[i], text_a),
                      policy_text_clause(b, &in_b->clauses[i], text_b)) == 0;
    return same;
}

const char *rule_change_word(enum rule_change change)
{
    static const char *const words[] = {
        [RULE_CHANGE_NEW] = "new",
        [RULE_CHANGE_CHANGED] = "changed",
        [RULE_CHANGE_GONE] = "gone",
    };

    return words[change];
}

static void add_difference(struct region *region, const struct policy *policy,
                           const struct policy_rule *rule, enum rule_change change,
                           struct newer_policy *result)
{
    struct rule_difference difference = {
        .id = rule->id, .name = region_strdup(region, rule->name), .change = change};
    char text[POLICY_TEXT_SIZE];

    for (uint32_t i = 0; i < rule->clauses_count; i++) {
        const char *clause = policy_text_clause(policy, &rule->clauses[i], text);

        REGION_APPEND(region, difference.clauses, difference.clauses_count,
                      region_strdup(region, clause));
    }
    REGION_APPEND(region, result->rules, result->rules_count, difference);
}

static const struct newer_policy *compare_variants(const struct history_policy *published,
                                                   const struct policy *newer,
                                                   struct region *region)
{
    const struct policy *old = &published->policy;
    struct newer_policy *result = region_zalloc(region, 1, sizeof *result);

    result->name = region_strdup(region, old->name);
    result->version = published->version;
    for (uint32_t i = 0; i < newer->rules_count; i++) {
        const struct policy_rule *rule = &newer->rules[i];
        const struct policy_rule *before = policy_rule_of(old, rule->id);

        if (before == NULL)
            add_difference(region, newer, rule, RULE_CHANGE_NEW, result);
        else if (!same_rule(old, before, newer, rule))
            add_difference(region, newer, rule, RULE_CHANGE_CHANGED, result);
    }
    for (uint32_t i = 0; i < old->rules_count; i++)
        if (policy_rule_of(newer, old->rules[i].id) == NULL)
            add_difference(region, old, &old->rules[i], RULE_CHANGE_GONE, result);
    return result;
}

static bool is_earlier_variant(const struct history_policy *policy)
{
    for (size_t i = 0; i < COUNT(earlier); i++)
        if (strcmp(earlier[i].name, policy->policy.name) == 0 &&
            strcmp(earlier[i].digest, OUT_HEX(policy->digest.bytes)) == 0)
            return true;
    return false;
}

const struct newer_policy *builtin_policy_newer(struct output *output,
                                                const struct history_policy *policy,
                                                uint32_t level, struct region *region)
{
    const struct newer_policy *newer = NULL;
    struct policy_load load;

    if (!policy->is_any || !is_earlier_variant(policy)) return NULL;
    if (builtin_policy_open(output, policy->policy.name, level, &load) == TALLY_OK &&
        !hash_equal(&load.file.digest, &policy->digest))
        newer = compare_variants(policy, &load.file.policy, region);
    policy_load_close(&load);
    return newer;
}
