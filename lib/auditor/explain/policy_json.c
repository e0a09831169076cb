/* The clauses have the words of denials and reviews, in their exact form (policy_text.h). */
#include "auditor/explain/policy_json.h"

#include <jansson.h>
#include <string.h>

#include "base/text/duration.h"
#include "base/text/out_values.h"
#include "governance/authority/in_force.h"
#include "governance/policy/policy_text.h"
#include "output/out.h"
#include "program/region.h"

/* ---- what a rule matches ---- */

static json_t *events_json(const struct policy_match *match)
{
    json_t *names = json_array();

    if (match->events[0] == 0 && match->events[1] == 0) return names;
    for (uint32_t i = 0; i < POLICY_EVENTS_COUNT; i++)
        if (policy_names_event(match, i)) out_push(names, json_string(policy_event(i)->name));
    return names;
}

static json_t *names_json(const char *const *all, uint32_t count, uint64_t bits)
{
    json_t *names = json_array();

    for (uint32_t i = 0; i < count; i++)
        if ((bits >> i & 1) != 0) out_push(names, json_string(all[i]));
    return names;
}

static json_t *tiers_json(const struct policy_match *match)
{
    json_t *words = json_array();

    if (match->tier_min == 0) return words;
    for (uint32_t tier = match->tier_min; tier <= match->tier_max; tier++)
        out_push(words, json_string(policy_word_text(POLICY_WORD_TIER, tier)));
    return words;
}

static json_t *words_json(enum policy_word kind, uint32_t bits)
{
    json_t *words = json_array();

    for (uint32_t i = 0; i < 32; i++)
        if ((bits >> i & 1) != 0) out_push(words, json_string(policy_word_text(kind, i)));
    return words;
}

static json_t *match_json(const struct policy *policy, const struct policy_match *match)
{
    json_t *object = json_object();

    out_put(object, "events", events_json(match));
    out_put(object, "subjects", out_json_texts(match->subjects, match->subjects_count));
    out_put(object, "environments",
            names_json(policy->environments, policy->environments_count, match->environments));
    out_put(object, "tiers", tiers_json(match));
    out_put(object, "kinds", words_json(POLICY_WORD_KIND, match->kinds));
    out_put(object, "data_classes", words_json(POLICY_WORD_CLASS, match->classes));
    out_put(object, "actors", words_json(POLICY_WORD_ACTOR, match->actors));
    return object;
}

/* ---- clauses ---- */

static json_t *thresholds_json(const struct thresholds *thresholds)
{
    json_t *items = json_array();
    char text[THRESHOLD_TEXT_SIZE];

    for (uint32_t i = 0; i < thresholds->count; i++)
        out_push(items, json_string(threshold_text(&thresholds->items[i], text)));
    return items;
}

static json_t *licences_json(const struct policy_licence_list *base,
                             const struct policy_licence_list *data)
{
    json_t *items = json_array();

    for (uint32_t i = 0; i < base->count; i++)
        out_push(items, json_sprintf("%s, for a base", base->texts[i]));
    for (uint32_t i = 0; i < data->count; i++)
        out_push(items, json_sprintf("%s, for a data set", data->texts[i]));
    return items;
}

static json_t *items_json(const struct policy_clause *clause)
{
    switch (clause->type) {
    case POLICY_CLAUSE_EVIDENCE:
        return thresholds_json(&clause->evidence.thresholds);
    case POLICY_CLAUSE_MONITOR:
        return thresholds_json(&clause->monitor.thresholds);
    case POLICY_CLAUSE_LICENCES:
        return licences_json(&clause->licences.base, &clause->licences.data);
    case POLICY_CLAUSE_FIELD:
        return out_json_texts(clause->field.texts, clause->field.texts_count);
    default:
        return json_array();
    }
}

static void put_voters(const struct policy *policy, uint64_t roles, bool people_only,
                       json_t *clause)
{
    out_put_pack(clause, "voters", "{s:o, s:b}", "roles",
                 names_json(policy->roles, policy->roles_count, roles), "people_only",
                 people_only);
}

static json_t *clause_json(const struct policy *policy, const struct policy_clause *clause)
{
    enum { CHARACTER_SIZE_MAX = 4 };
    char text[POLICY_TEXT_EXACT_SIZE];
    const size_t size = strlen(policy_text_clause_exact(policy, clause, text, sizeof text));
    json_t *object = json_object();

    out_set_text(object, "text", text);
    out_put(object, "items", items_json(clause));
    out_put(object, "truncated", json_boolean(size + CHARACTER_SIZE_MAX >= sizeof text));
    if (clause->type == POLICY_CLAUSE_APPROVALS)
        put_voters(policy, clause->approvals.roles, clause->approvals.human_only, object);
    if (clause->type == POLICY_CLAUSE_RECIPE)
        put_voters(policy, clause->recipe.roles, true, object);
    return object;
}

/* ---- the policy ---- */

static json_t *rule_json(const struct policy *policy, const struct policy_rule *rule)
{
    json_t *clauses = json_array();

    for (uint32_t i = 0; i < rule->clauses_count; i++)
        out_push(clauses, clause_json(policy, &rule->clauses[i]));
    return json_pack("{s:i, s:s, s:s, s:o, s:o}", "id", (int)rule->id, "name", rule->name,
                     "effect", policy_word_text(POLICY_WORD_EFFECT, rule->effect), "match",
                     match_json(policy, &rule->match), "clauses", clauses);
}

static json_t *grace_json(const struct policy *policy)
{
    return json_string(DURATION_TEXT(
        policy->keep_withdrawn_ms == 0 ? default_grace_ms : policy->keep_withdrawn_ms));
}

static json_t *settings_json(const struct policy *policy)
{
    return json_pack("{s:s, s:o, s:o, s:o}", "name", policy->name, "keep_withdrawn",
                     grace_json(policy), "roles",
                     out_json_texts(policy->roles, policy->roles_count), "environments",
                     out_json_texts(policy->environments, policy->environments_count));
}

json_t *policy_json(const struct policy *policy)
{
    json_t *object = settings_json(policy), *rules = json_array();

    for (uint32_t i = 0; i < policy->rules_count; i++)
        out_push(rules, rule_json(policy, &policy->rules[i]));
    out_put(object, "rules", rules);
    return object;
}

/* ---- the differences between two policies ---- */

/* A rule refers to roles and environments by their positions in its own policy's lists. */
struct translation {
    const struct policy *from, *to;
    bool incomplete; /* `to` lacks one of the names */
};

static void translate(struct translation *work, bool of_roles, uint64_t *bits)
{
    const struct policy *from = work->from;
    const uint64_t given = *bits;

    *bits = 0;
    for (uint32_t i = 0; i < (of_roles ? from->roles_count : from->environments_count); i++) {
        if ((given >> i & 1) == 0) continue;
        const uint64_t bit = of_roles ? policy_role_bit(work->to, from->roles[i])
                                      : policy_environment_bit(work->to, from->environments[i]);

        work->incomplete |= bit == 0;
        *bits |= bit;
    }
}

/* Returns the member that holds a clause's roles, or NULL. */
static uint64_t *roles_of(struct policy_clause *clause)
{
    switch (clause->type) {
    case POLICY_CLAUSE_ACTOR_ROLE:
        return &clause->actor_roles;
    case POLICY_CLAUSE_APPROVALS:
        return &clause->approvals.roles;
    case POLICY_CLAUSE_RECIPE:
        return &clause->recipe.roles;
    case POLICY_CLAUSE_EVIDENCE:
        return &clause->evidence.by_roles;
    case POLICY_CLAUSE_INPUT_EVIDENCE:
        return &clause->input_evidence.by_roles;
    default:
        return NULL;
    }
}

static struct bytes encode_rule(struct policy policy, const struct policy_rule *rule,
                                struct region *region)
{
    policy.rules = rule;
    policy.rules_count = 1;
    const struct bytes encoded = policy_encode(&policy, region_arena(region));

    ALLOCATED(encoded.data != NULL);
    return encoded;
}

/* The words of a clause can omit a detail, so this compares the canonical encodings. */
static bool is_same_rule(const struct policy *before, struct policy_rule old,
                         const struct policy *after, const struct policy_rule *rule,
                         struct region *region)
{
    struct translation work = {.from = before, .to = after};
    struct policy_clause clauses[POLICY_CLAUSES_MAX];

    translate(&work, false, &old.match.environments);
    for (uint32_t i = 0; i < old.clauses_count; i++) {
        clauses[i] = old.clauses[i];
        uint64_t *roles = roles_of(&clauses[i]);

        if (roles != NULL) translate(&work, true, roles);
    }
    old.clauses = clauses;
    return !work.incomplete &&
           bytes_equal(encode_rule(*after, &old, region), encode_rule(*after, rule, region));
}

static bool is_same_clause(const struct policy *before, const struct policy_clause *old,
                           const struct policy *after, const struct policy_clause *clause,
                           struct region *region)
{
    const struct policy_rule first = {.name = "", .clauses_count = 1, .clauses = old},
                             second = {.name = "", .clauses_count = 1, .clauses = clause};

    return old->type == clause->type && is_same_rule(before, first, after, &second, region);
}

/* Marks a clause as changed, with the items that its counterpart, which may be NULL, lacks. */
static void mark_clause(json_t *clause, const json_t *counterpart)
{
    json_t *own = json_array();

    JSON_EACH (json_object_get(clause, "items"), item)
        if (!out_has(json_object_get(counterpart, "items"), item))
            out_push(own, json_incref(item));
    out_put(clause, "changed", json_true());
    out_put(clause, "changed_items", own);
}

/* Returns the next clause of a rule's JSON that is not in the set `kept`, or NULL. */
static json_t *next_changed(const json_t *rule, uint32_t kept, uint32_t *position)
{
    while ((kept >> *position & 1) != 0) ++*position;
    return json_array_get(json_object_get(rule, "clauses"), (*position)++);
}

/* A repeated clause demands more than a single one, so each is matched at most once. */
static json_t *pair_json(const struct policy *before, const struct policy_rule *old,
                         const struct policy *after, const struct policy_rule *rule,
                         struct region *region)
{
    json_t *first = rule_json(before, old), *second = rule_json(after, rule);
    uint32_t old_kept = 0, kept = 0;

    for (uint32_t i = 0; i < old->clauses_count; i++)
        for (uint32_t k = 0; k < rule->clauses_count && (old_kept >> i & 1) == 0; k++)
            if ((kept >> k & 1) == 0 &&
                is_same_clause(before, &old->clauses[i], after, &rule->clauses[k], region)) {
                old_kept |= 1u << i;
                kept |= 1u << k;
            }
    for (uint32_t i = 0, k = 0; i < old->clauses_count || k < rule->clauses_count;) {
        json_t *removed = next_changed(first, old_kept, &i),
               *added = next_changed(second, kept, &k);

        if (removed != NULL) mark_clause(removed, added);
        if (added != NULL) mark_clause(added, removed);
    }
    return json_pack("{s:o, s:o}", "before", first, "after", second);
}

static json_t *changed_settings(const struct policy *before, const struct policy *after)
{
    json_t *old = settings_json(before), *settings = settings_json(after), *list = json_array();
    const char *key;
    json_t *value;

    json_object_foreach(settings, key, value)
    {
        if (!json_equal(json_object_get(old, key), value))
            out_push_pack(list, "{s:s, s:O, s:O}", "setting", key, "before",
                          json_object_get(old, key), "after", value);
    }
    json_decref(old);
    json_decref(settings);
    return list;
}

json_t *policy_changes_json(const struct policy *before, const struct policy *after)
{
    json_t *added = json_array(), *removed = json_array(), *changed = json_array();
    struct region *scratch = region_open();

    for (uint32_t i = 0; i < after->rules_count; i++) {
        const struct policy_rule *rule = &after->rules[i],
                                 *old = policy_rule_of(before, rule->id);

        if (old == NULL)
            out_push(added, rule_json(after, rule));
        else if (!is_same_rule(before, *old, after, rule, scratch))
            out_push(changed, pair_json(before, old, after, rule, scratch));
        region_reset(scratch);
    }
    region_close(scratch);
    for (uint32_t i = 0; i < before->rules_count; i++)
        if (policy_rule_of(after, before->rules[i].id) == NULL)
            out_push(removed, rule_json(before, &before->rules[i]));
    return json_pack("{s:o, s:o, s:o, s:o}", "added", added, "removed", removed, "changed",
                     changed, "settings", changed_settings(before, after));
}
