/* Summarises whose consent a policy demanded for a promotion (policy_summary.h).
 *
 * A case is one value for each fact that is not known, together with one PERMIT that matches.
 * The ledger allowed the promotion, so a case in which it could not have is left out. If all
 * other cases demand the same, the summary is exact. Otherwise it is the least that they have
 * in common. Only the facts that some rule for promotions names are varied. */
#include "governance/policy/policy_summary.h"

#include <string.h>

#include "base/text/text.h"
#include "governance/policy/policy_decide.h"

enum { SET_WORDS = POLICY_RULES_MAX / 64 };

/* A set of rules, by their index in the policy. */
struct rule_set {
    uint64_t words[SET_WORDS];
};

/* The least that some rules demand. */
struct demand {
    uint32_t votes, recipe_votes;
    uint32_t exclude; /* what every clause excludes */
};

struct survey {
    const struct policy *policy;
    const struct promotion_facts *facts;
    struct rule_set candidates; /* the REQUIREs and PERMITs for promotions */
    uint32_t named;             /* enum event_fact: what the candidates match by */
    uint32_t cases_count;
    struct rule_set always, ever; /* the rules that apply in every case, and in any */
    struct demand least;
};

static bool has(const struct rule_set *set, uint32_t number)
{
    return (set->words[number / 64] >> (number % 64) & 1) != 0;
}

static void add(struct rule_set *set, uint32_t number)
{
    set->words[number / 64] |= UINT64_C(1) << (number % 64);
}

static bool asks_recipe(const struct policy_rule *rule)
{
    for (uint32_t i = 0; i < rule->clauses_count; i++)
        if (rule->clauses[i].type == POLICY_CLAUSE_RECIPE) return true;
    return false;
}

bool policy_asks_consent(const struct policy_rule *rule)
{
    return policy_asks_approvals(rule) || asks_recipe(rule);
}

/* ---- the cases ------------------------------------------------------------------------- */

/* A person fills one seat among all votes, but can count in several recipe clauses. */
static struct demand demand_of(const struct policy *policy, const struct rule_set *rules)
{
    struct demand demand = {.exclude = UINT32_MAX};

    for (uint32_t i = 0; i < policy->rules_count; i++) {
        for (uint32_t k = 0; has(rules, i) && k < policy->rules[i].clauses_count; k++) {
            const struct policy_clause *clause = &policy->rules[i].clauses[k];

            if (clause->type == POLICY_CLAUSE_APPROVALS) {
                demand.votes += clause->approvals.count;
                demand.exclude &= clause->approvals.exclude;
            } else if (clause->type == POLICY_CLAUSE_RECIPE) {
                if (clause->recipe.count > demand.recipe_votes)
                    demand.recipe_votes = clause->recipe.count;
                demand.exclude &= clause->recipe.exclude;
            }
        }
    }
    return demand;
}

/* `possible` has the further rules that an ancestor may have brought in. */
static void add_case(struct survey *survey, const struct rule_set *rules,
                     const struct rule_set *possible)
{
    const struct demand demand = demand_of(survey->policy, rules);
    struct demand *least = &survey->least;

    if (demand.recipe_votes > 0 && !survey->facts->by_recipe) return;
    if (survey->cases_count++ == 0) {
        survey->always = *rules;
        *least = demand;
    }
    for (uint32_t i = 0; i < SET_WORDS; i++) {
        survey->always.words[i] &= rules->words[i];
        survey->ever.words[i] |= rules->words[i] | possible->words[i];
    }
    if (demand.votes < least->votes) least->votes = demand.votes;
    if (demand.recipe_votes < least->recipe_votes) least->recipe_votes = demand.recipe_votes;
    least->exclude &= demand.exclude;
}

/* Would a REQUIRE match if the version had suitable ancestors? */
static bool ancestors_could_match(const struct policy *policy, const struct policy_rule *rule,
                                  const struct policy_view *view)
{
    struct policy_rule wider = *rule;

    wider.match.subjects_count = wider.match.kinds = 0;
    return rule->effect == POLICY_EFFECT_REQUIRE && policy_matches(policy, &wider, view);
}

static void add_view(struct survey *survey, const struct policy_view *view)
{
    const struct policy *policy = survey->policy;
    struct rule_set required = {{0}}, permits = {{0}}, possible = {{0}};
    bool accepts_recipe = false;

    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        if (!has(&survey->candidates, i)) continue;
        if (policy_matches(policy, rule, view))
            add(rule->effect == POLICY_EFFECT_PERMIT ? &permits : &required, i);
        else if (!survey->facts->knows_ancestors && ancestors_could_match(policy, rule, view))
            add(&possible, i);
        else
            continue;
        accepts_recipe |= asks_recipe(rule);
    }
    if (survey->facts->by_recipe && !accepts_recipe) return;
    for (uint32_t i = 0; i < policy->rules_count; i++) {
        struct rule_set rules = required;

        if (!has(&permits, i)) continue;
        add(&rules, i);
        add_case(survey, &rules, &possible);
    }
}

/* The values to try for one fact. */
struct range {
    uint32_t first, count;
};

static struct range range_of(const struct survey *survey, enum event_fact fact, uint32_t known,
                             struct range all)
{
    if (known != 0) return (struct range){known, 1};
    return (survey->named & fact) == 0 ? (struct range){all.first, 1} : all;
}

/* Take the next digit of a number whose digits select from ranges. */
static uint32_t pick(struct range range, uint32_t *number)
{
    const uint32_t value = range.first + *number % range.count;

    *number /= range.count;
    return value;
}

/* The ledger itself may not have known a kind or a class, which is the value after the last. */
static void add_views(struct survey *survey)
{
    static const char *const environment_kinds[] = {"", "production", "staging", "test",
                                                    "development"};
    const struct promotion_facts *facts = survey->facts;
    const uint32_t lowest = facts->tier == 0 ? POLICY_TIER_LOW : facts->tier;
    const struct range tiers =
        range_of(survey, FACT_TIER, facts->tier_is_exact ? facts->tier : 0,
                 (struct range){lowest, lowest > POLICY_TIER_HIGH ? 1 : 4 - lowest});
    const struct range kinds = range_of(survey, FACT_KIND, facts->kind, (struct range){1, 5});
    const struct range classes =
        range_of(survey, FACT_DATA_CLASS, facts->data_class, (struct range){0, 6});
    const struct range actors =
        range_of(survey, FACT_ACTOR_KIND, facts->actor, (struct range){1, 3});
    const struct range places = range_of(survey, FACT_ENVIRONMENT,
                                         facts->environment_kind != NULL, (struct range){0, 5});
    const uint32_t count =
        tiers.count * kinds.count * classes.count * actors.count * places.count;

    for (uint32_t i = 0; i < count; i++) {
        uint32_t number = i;
        const uint32_t tier = pick(tiers, &number), kind = pick(kinds, &number);
        const uint32_t data_class = pick(classes, &number), place = pick(places, &number);
        const struct policy_person actor = {.kind = (enum policy_actor)pick(actors, &number)};
        const struct policy_view view = {
            .event = policy_event_of(EVENT_STAGE_TRANSITIONED),
            .subject = facts->subject,
            .environment = facts->environment,
            .environment_kind = facts->environment_kind != NULL ? facts->environment_kind
                                                                : environment_kinds[place],
            .tier = (enum policy_tier)tier,
            .kind = (enum policy_kind)kind,
            .data_class = (enum policy_class)data_class,
            .unknown = (kind > POLICY_KIND_QUANTISED ? (uint32_t)FACT_KIND : 0) |
                       (data_class > POLICY_CLASS_PERSONAL ? (uint32_t)FACT_DATA_CLASS : 0),
            .ancestors = facts->ancestors,
            .ancestors_count = facts->knows_ancestors ? facts->ancestors_count : 0,
            .ancestor_kinds = facts->knows_ancestors ? facts->ancestor_kinds : 0,
            .persons = &actor,
            .persons_count = 1};

        add_view(survey, &view);
    }
}

static void find_candidates(struct survey *survey)
{
    const uint32_t event = policy_event_of(EVENT_STAGE_TRANSITIONED);

    for (uint32_t i = 0; i < survey->policy->rules_count; i++) {
        const struct policy_rule *rule = &survey->policy->rules[i];
        const struct policy_match *match = &rule->match;

        if (rule->effect == POLICY_EFFECT_FORBID || !policy_names_event(match, event)) continue;
        add(&survey->candidates, i);
        if (match->environments != 0) survey->named |= FACT_ENVIRONMENT;
        if (match->tier_max != 0) survey->named |= FACT_TIER;
        if (match->kinds != 0) survey->named |= FACT_KIND;
        if (match->classes != 0) survey->named |= FACT_DATA_CLASS;
        if (match->actors != 0) survey->named |= FACT_ACTOR_KIND;
    }
}

/* ---- the words ------------------------------------------------------------------------- */

static void put_approvers(struct text *text, uint32_t count)
{
    static const char *const numbers[] = {"no",   "one", "two",   "three", "four",
                                          "five", "six", "seven", "eight", "nine"};

    if (count < sizeof numbers / sizeof numbers[0])
        text_put(text, "%s approver%s", numbers[count], count == 1 ? "" : "s");
    else
        text_put(text, "%u approvers", count);
}

static void put_excluded(struct text *text, uint32_t count, uint32_t exclude)
{
    static const struct {
        enum policy_exclude value;
        const char *words;
    } parts[] = {{POLICY_EXCLUDE_AUTHOR, "an author"},
                 {POLICY_EXCLUDE_REQUESTER, "the requester"},
                 {POLICY_EXCLUDE_EVALUATOR, "an evaluator"},
                 {POLICY_EXCLUDE_DEPLOYER, "the deployer"},
                 {POLICY_EXCLUDE_OWNER, "the owner"}};
    const char *before = count == 1 ? ", not " : count == 2 ? ", neither " : ", none ";

    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        if ((exclude >> parts[i].value & 1) == 0) continue;
        text_put(text, "%s%s", before, parts[i].words);
        before = " or ";
    }
}

static void put_roles(struct text *text, const struct policy *policy, uint64_t roles)
{
    const char *before = " with role ";

    if (roles == policy_role_bit(policy, "approver")) return;
    for (uint32_t i = 0; i < policy->roles_count; i++) {
        if ((roles >> i & 1) == 0) continue;
        text_put(text, "%s%s", before, policy->roles[i]);
        before = " or ";
    }
}

static void put_clause(struct text *text, const struct policy *policy,
                       const struct policy_clause *clause)
{
    const bool is_recipe = clause->type == POLICY_CLAUSE_RECIPE;

    if (!is_recipe && clause->type != POLICY_CLAUSE_APPROVALS) return;
    const uint32_t count = is_recipe ? clause->recipe.count : clause->approvals.count;

    text_put(text, "%s%s", text->at == 0 ? "" : "; and ", is_recipe ? "a recipe with " : "");
    put_approvers(text, count);
    put_roles(text, policy, is_recipe ? clause->recipe.roles : clause->approvals.roles);
    if (!is_recipe && count > 1 && clause->approvals.distinct != POLICY_DISTINCT_PERSON)
        text_put(text, " from different %s",
                 clause->approvals.distinct == POLICY_DISTINCT_SITE ? "sites" : "units");
    put_excluded(text, count, is_recipe ? clause->recipe.exclude : clause->approvals.exclude);
}

static void put_least(struct text *text, const struct demand *least)
{
    if (least->votes > 0) {
        text_put(text, "at least ");
        put_approvers(text, least->votes);
        put_excluded(text, least->votes, least->exclude);
    }
    if (least->recipe_votes == 0) return;
    text_put(text, "%sa recipe with at least ", least->votes > 0 ? "; and " : "");
    put_approvers(text, least->recipe_votes);
    put_excluded(text, least->recipe_votes, least->exclude);
}

static void put_summary(const struct survey *survey, struct policy_summary *summary)
{
    struct text text = text_begin(summary->text, sizeof summary->text);

    for (uint32_t i = 0; summary->is_exact && i < summary->rules_count; i++)
        for (uint32_t k = 0; k < summary->rules[i]->clauses_count; k++)
            put_clause(&text, survey->policy, &summary->rules[i]->clauses[k]);
    /* A truncated list would misstate the rule. */
    if (strlen(summary->text) + 1 == sizeof summary->text) summary->is_exact = false;
    if (!summary->is_exact) {
        text = text_begin(summary->text, sizeof summary->text);
        put_least(&text, &survey->least);
    }
    summary->is_known = summary->is_exact || text.at > 0;
    if (text.at == 0) text_put(&text, summary->is_known ? "no vote required" : "not known");
}

void policy_summarise(const struct policy *policy, const struct promotion_facts *facts,
                      struct policy_summary *ret_summary)
{
    struct survey survey = {.policy = policy, .facts = facts};

    find_candidates(&survey);
    add_views(&survey);
    *ret_summary = (struct policy_summary){.is_exact = survey.cases_count > 0};
    for (uint32_t i = 0; i < policy->rules_count; i++) {
        if (has(&survey.always, i))
            ret_summary->rules[ret_summary->rules_count++] = &policy->rules[i];
        else if (has(&survey.ever, i) && policy_asks_consent(&policy->rules[i]))
            ret_summary->is_exact = false;
    }
    ret_summary->excludes_author = survey.least.votes + survey.least.recipe_votes > 0 &&
                                   (survey.least.exclude >> POLICY_EXCLUDE_AUTHOR & 1) != 0;
    put_summary(&survey, ret_summary);
}
