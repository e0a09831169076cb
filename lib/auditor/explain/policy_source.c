/* The inverse of config/policy_config.c. Each function returns a YAML value in flow style, or
 * NULL for one that the file omits. */
#include "auditor/explain/policy_source.h"

#include <jansson.h>
#include <string.h>
#include <strings.h>

#include "auditor/explain/policy_json.h"
#include "base/count.h"
#include "base/text/duration.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "governance/policy/policy_text.h"

struct writer {
    const struct policy *policy;
    struct region *region;
};

/* ---- values ---- */

static const char *scalar(struct writer to, const char *text)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._/-";

    if (text == NULL || text[0] == '\0') return NULL;
    if (text[strspn(text, plain)] == '\0' && text[0] != '-' && strcasecmp(text, "null") != 0)
        return text;
    const size_t size = 4 * strlen(text) + 1;
    char *escaped = region_alloc(to.region, size);
    struct text quoted = text_begin(escaped, size);

    for (const unsigned char *at = (const unsigned char *)text; *at != '\0'; at++)
        if (*at < ' ' || *at == 0x7f)
            text_put(&quoted, "\\x%02x", *at);
        else
            text_put(&quoted, "%s%c", *at == '"' || *at == '\\' ? "\\" : "", *at);
    return region_printf(to.region, "\"%s\"", escaped);
}

/* Appends an item to those of a list or a map. Either may be NULL. */
static const char *joined(struct writer to, const char *items, const char *item)
{
    if (items == NULL || item == NULL) return items == NULL ? item : items;
    return region_printf(to.region, "%s, %s", items, item);
}

static const char *list(struct writer to, const char *items)
{
    return items == NULL ? NULL : region_printf(to.region, "[%s]", items);
}

static const char *entry(struct writer to, const char *key, const char *value)
{
    return value == NULL ? NULL : region_printf(to.region, "%s: %s", key, value);
}

struct member {
    const char *key, *value;
};

static const char *map_of(struct writer to, const struct member *members)
{
    const char *items = NULL;

    for (const struct member *member = members; member->key != NULL; member++)
        items = joined(to, items, entry(to, member->key, member->value));
    return region_printf(to.region, "{%s}", items);
}
#define MAP(to, ...) map_of(to, (const struct member[]){__VA_ARGS__, {}})

static const char *texts(struct writer to, const char *const *all, uint32_t count)
{
    const char *items = NULL;

    for (uint32_t i = 0; i < count; i++) items = joined(to, items, scalar(to, all[i]));
    return list(to, items);
}

static const char *roles(struct writer to, uint64_t bits)
{
    const char *items = NULL;

    for (uint32_t i = 0; i < to.policy->roles_count; i++)
        if ((bits >> i & 1) != 0) items = joined(to, items, scalar(to, to.policy->roles[i]));
    return list(to, items);
}

static const char *words(struct writer to, enum policy_word kind, uint32_t bits)
{
    const char *items = NULL;

    for (uint32_t i = 0; i < 32; i++)
        if ((bits >> i & 1) != 0) items = joined(to, items, policy_word_text(kind, i));
    return list(to, items);
}

static const char *word_unless(enum policy_word kind, uint32_t value, uint32_t usual)
{
    return value == usual ? NULL : policy_word_text(kind, value);
}

static const char *number(struct writer to, uint64_t value)
{
    return region_printf(to.region, "%llu", (unsigned long long)value);
}

static const char *span(struct writer to, uint64_t ms)
{
    return ms == 0 ? NULL : region_strdup(to.region, DURATION_TEXT(ms));
}

/* ---- clauses ---- */

static const char *metrics(struct writer to, const struct thresholds *thresholds)
{
    const char *items = NULL;
    char limit[METRIC_NUMBER_SIZE];

    for (uint32_t i = 0; i < thresholds->count; i++) {
        const struct threshold *one = &thresholds->items[i];

        if (one->kind == THRESHOLD_MIN_SAMPLES) continue;
        (void)metric_number_print(one->limit, limit);
        items =
            joined(to, items,
                   MAP(to, {"name", scalar(to, one->name)}, {"group", scalar(to, one->group)},
                       {threshold_kind_name(one->kind), limit}));
    }
    return list(to, items);
}

static const char *min_samples(struct writer to, const struct thresholds *thresholds)
{
    const uint64_t count = thresholds_min_samples(thresholds);

    return count == 0 ? NULL : number(to, count);
}

static const char *approvals(struct writer to, const struct policy_approvals *need)
{
    const bool approves = need->meanings == UINT32_C(1) << POLICY_MEANING_APPROVE;

    return MAP(
        to, {"role", roles(to, need->roles)}, {"count", number(to, need->count)},
        {"distinct", word_unless(POLICY_WORD_DISTINCT, need->distinct, POLICY_DISTINCT_PERSON)},
        {"exclude", words(to, POLICY_WORD_EXCLUDE, need->exclude)},
        {"meaning", approves ? NULL : words(to, POLICY_WORD_MEANING, need->meanings)},
        {"max_age", span(to, need->max_age_ms)},
        {"human_only", need->human_only ? NULL : "false"});
}

static const char *recipe(struct writer to, const struct policy_recipe_need *need)
{
    return MAP(to, {"role", roles(to, need->roles)}, {"count", number(to, need->count)},
               {"exclude", words(to, POLICY_WORD_EXCLUDE, need->exclude)},
               {"max_age", span(to, need->max_age_ms)});
}

static const char *evidence(struct writer to, const struct policy_evidence_need *need)
{
    return MAP(
        to, {"kind", policy_word_text(POLICY_WORD_EVIDENCE, need->kind)},
        {"suite", scalar(to, need->suite)},
        {"at_least", word_unless(POLICY_WORD_VERDICT, need->at_least, POLICY_VERDICT_PASSED)},
        {"count", need->count == 1 ? NULL : number(to, need->count)},
        {"max_age", span(to, need->max_age_ms)}, {"by", roles(to, need->by_roles)},
        {"exclude_author", need->exclude_author ? "true" : NULL},
        {"test_data", word_unless(POLICY_WORD_TEST_DATA, need->test_data, 0)},
        {"min_samples", min_samples(to, &need->thresholds)},
        {"metrics", metrics(to, &need->thresholds)});
}

static const char *input_evidence(struct writer to, const struct policy_input_need *need)
{
    return MAP(to, {"of", need->of_data ? "data" : "base"},
               {"kind", policy_word_text(POLICY_WORD_ATTESTATION, need->kind)},
               {"at_least", policy_word_text(POLICY_WORD_VERDICT, need->at_least)},
               {"by", roles(to, need->by_roles)});
}

static const char *field(struct writer to, const struct policy_field_need *need)
{
    static const char *const keys[] = {[POLICY_OP_IS] = "is",
                                       [POLICY_OP_IS_NOT] = "is_not",
                                       [POLICY_OP_AT_LEAST] = "at_least",
                                       [POLICY_OP_AT_MOST] = "at_most",
                                       [POLICY_OP_ONE_OF] = "one_of",
                                       [POLICY_OP_NONE_OF] = "none_of"};

    return MAP(to, {"name", scalar(to, need->name)},
               {keys[need->op], need->texts_count == 0
                                    ? number(to, need->number)
                                    : texts(to, need->texts, need->texts_count)});
}

static const char *clause_value(struct writer to, const struct policy_clause *clause)
{
    switch (clause->type) {
    case POLICY_CLAUSE_ACTOR_ROLE:
        return roles(to, clause->actor_roles);
    case POLICY_CLAUSE_APPROVALS:
        return approvals(to, &clause->approvals);
    case POLICY_CLAUSE_RECIPE:
        return recipe(to, &clause->recipe);
    case POLICY_CLAUSE_EVIDENCE:
        return evidence(to, &clause->evidence);
    case POLICY_CLAUSE_INPUT_EVIDENCE:
        return input_evidence(to, &clause->input_evidence);
    case POLICY_CLAUSE_BASE_OK:
    case POLICY_CLAUSE_DATA_OK:
        return clause->input_needed ? "needed" : "if_any";
    case POLICY_CLAUSE_LICENCES:
        return MAP(
            to, {"base", texts(to, clause->licences.base.texts, clause->licences.base.count)},
            {"data", texts(to, clause->licences.data.texts, clause->licences.data.count)});
    case POLICY_CLAUSE_MONITOR:
        return MAP(to, {"kind", policy_word_text(POLICY_WORD_MONITORING, clause->monitor.kind)},
                   {"min_samples", min_samples(to, &clause->monitor.thresholds)},
                   {"metrics", metrics(to, &clause->monitor.thresholds)});
    case POLICY_CLAUSE_FIELD:
        return field(to, &clause->field);
    case POLICY_CLAUSE_DELAY:
        return span(to, clause->delay_ms);
    case POLICY_CLAUSE_VALID_FOR:
        return span(to, clause->valid_for_ms);
    case POLICY_CLAUSE_STATE:
        return words(to, POLICY_WORD_STATE, clause->state.states);
    case POLICY_CLAUSE_OPEN:
        return MAP(to,
                   {"incident", word_unless(POLICY_WORD_SEVERITY, clause->open.severity, 0)},
                   {"breakglass", clause->open.severity == 0 ? "unreviewed" : NULL});
    }
    return NULL;
}

const char *policy_source_clause(const struct policy *policy,
                                 const struct policy_clause *clause, struct region *region)
{
    const bool negated = (clause->type == POLICY_CLAUSE_STATE && clause->state.negated) ||
                         (clause->type == POLICY_CLAUSE_OPEN && clause->open.negated);

    return region_printf(region, "%s%s: %s", negated ? "not_" : "",
                         policy_clause_kind(clause->type),
                         clause_value((struct writer){policy, region}, clause));
}

/* ---- the file ---- */

/* A list of events can be long, so it is wrapped. */
static const char *condition(struct writer to, const char *key, const json_t *names)
{
    enum { COLUMNS_MAX = 96 };
    const char *full = "", *line = region_printf(to.region, "    %s: [", key);

    JSON_EACH (names, name) {
        const char *item = scalar(to, json_string_value(name));

        if (name_at > 0 && strlen(line) + strlen(item) > COLUMNS_MAX) {
            full = region_printf(to.region, "%s%s,\n", full, line);
            line = region_printf(to.region, "      %s", item);
        } else {
            line = region_printf(to.region, "%s%s%s", line, name_at == 0 ? "" : ", ", item);
        }
    }
    return region_printf(to.region, "%s%s]", full, line);
}

/* `match` is that of policy_json(), whose keys are those of the language. */
static const char *rule_text(struct writer to, const struct policy_rule *rule, json_t *match)
{
    const char *text = region_printf(to.region, "  - id: %u\n    %s: %s\n", rule->id,
                                     policy_word_text(POLICY_WORD_EFFECT, rule->effect),
                                     scalar(to, rule->name));
    const char *key;
    json_t *names;

    json_object_foreach(match, key, names)
    {
        if (json_array_size(names) > 0)
            text = region_printf(to.region, "%s%s\n", text, condition(to, key, names));
    }
    for (uint32_t i = 0; i < rule->clauses_count; i++)
        text =
            region_printf(to.region, "%s%s      - %s\n", text, i == 0 ? "    clauses:\n" : "",
                          policy_source_clause(to.policy, &rule->clauses[i], to.region));
    return text;
}

const char *policy_source(const struct policy *policy, struct region *region)
{
    const struct writer to = {policy, region};
    const char *all_roles = texts(to, policy->roles, policy->roles_count);
    const struct member settings[] = {
        {"name", scalar(to, policy->name)},
        {"roles", all_roles == NULL ? "[]" : all_roles},
        {"environments", texts(to, policy->environments, policy->environments_count)},
        {"keep_withdrawn", span(to, policy->keep_withdrawn_ms)}};
    json_auto_t *described = allocated(policy_json(policy));
    const char *text = "";

    for (size_t i = 0; i < COUNT(settings); i++)
        if (settings[i].value != NULL)
            text =
                region_printf(region, "%s%s: %s\n", text, settings[i].key, settings[i].value);
    text = region_printf(region, "%srules:%s", text, policy->rules_count == 0 ? " []\n" : "");
    JSON_EACH (json_object_get(described, "rules"), rule)
        text = region_printf(
            region, "%s\n%s", text,
            rule_text(to, &policy->rules[rule_at], json_object_get(rule, "match")));
    return text;
}
