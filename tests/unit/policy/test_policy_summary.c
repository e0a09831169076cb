/* Goal: the summary of a policy's demands claims only what the known facts prove. Method: a
 * policy in YAML with examples, and random policies whose facts are hidden one by one. */
#include "governance/policy/policy_summary.h"

#include <check.h>
#include <string.h>

#include "config/policy_config.h"
#include "support/check_main.h"
#include "support/ledger/policy_random.h"

#define FOR_PRODUCTION "events: [stage.transitioned], environments: [production]"

static const char policy_yaml[] =
    "name: p\n"
    "roles: [approver, validator]\n"
    "environments: [production, staging]\n"
    "rules:\n"
    "  - {id: 1100, permit: all}\n"
    "  - {id: 1200, require: low, " FOR_PRODUCTION ", tiers: [low], actors: [human],\n"
    "     clauses: [{approvals: {role: [approver], count: 1, exclude: [author]}}]}\n"
    "  - {id: 1201, require: automatic, " FOR_PRODUCTION ", tiers: [low],\n"
    "     actors: [service, robot],\n"
    "     clauses: [{recipe: {role: [approver], count: 2, exclude: [author]}}]}\n"
    "  - {id: 1202, require: medium, " FOR_PRODUCTION ", tiers: [medium],\n"
    "     clauses: [{approvals: {role: [approver], count: 2, exclude: [author]}}]}\n"
    "  - {id: 1203, require: high, " FOR_PRODUCTION ", tiers: [high], clauses: [\n"
    "     {approvals: {role: [approver], count: 3, distinct: org_unit,\n"
    "                  exclude: [author, requester]}},\n"
    "     {approvals: {role: [validator], count: 1}}]}\n"
    "  - {id: 1204, require: special, events: [stage.transitioned], environments: [staging],\n"
    "     subjects: [model/special], clauses: [{approvals: {role: [approver], count: 1}}]}\n";

static const struct {
    struct promotion_facts facts;
    const char *text, *last_rule;
    bool excludes_author;
} examples[] = {
    {{.tier = POLICY_TIER_LOW, .tier_is_exact = true},
     "one approver, not an author",
     "low",
     true},
    {{.tier = POLICY_TIER_MEDIUM, .tier_is_exact = true},
     "two approvers, neither an author",
     "medium",
     true},
    {{.tier = POLICY_TIER_HIGH},
     "three approvers from different units, none an author or the requester; and one approver "
     "with role validator",
     "high",
     false},
    {{.tier = POLICY_TIER_MEDIUM}, "at least two approvers", "all", false},
    {{.by_recipe = true}, "a recipe with two approvers, neither an author", "automatic", true},
    {{.by_recipe = true, .tier = POLICY_TIER_HIGH}, "not known", NULL, false},
    {{.environment = "staging", .knows_ancestors = true}, "no vote required", "all", false},
    {{.environment = "staging"}, "not known", "all", false},
};

START_TEST(an_example_has_its_words)
{
    struct promotion_facts facts = examples[_i].facts;
    struct policy_summary summary;
    struct policy_file file;
    struct config *config;
    struct arena *arena;

    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
    ck_assert_int_eq(
        config_open_text("p", bytes_of(policy_yaml, strlen(policy_yaml)), &config, NULL),
        TALLY_OK);
    ck_assert_int_eq(policy_config_read(config, arena, &file), TALLY_OK);
    facts.subject = "model/m/version/1";
    if (facts.environment == NULL) facts.environment = "production";
    facts.environment_kind = facts.environment;
    policy_summarise(&file.policy, &facts, &summary);
    ck_assert_str_eq(summary.text, examples[_i].text);
    ck_assert_pstr_eq(summary.rules_count == 0 ? NULL
                                               : summary.rules[summary.rules_count - 1]->name,
                      examples[_i].last_rule);
    ck_assert_int_eq(summary.excludes_author, examples[_i].excludes_author);
    config_close(config);
    arena_close(arena);
}
END_TEST

/* Returns the facts of a view, without those whose bit is set in `hidden`. */
static struct promotion_facts facts_of(const struct policy_view *view, uint64_t hidden)
{
    const char *kind = view->environment_kind == NULL ? "" : view->environment_kind;

    return (struct promotion_facts){
        .subject = view->subject,
        .environment = view->environment,
        .environment_kind = (hidden & 1) != 0 && kind[0] == 0 ? NULL : kind,
        .tier = view->tier,
        .tier_is_exact = (hidden & 2) == 0,
        .kind = (hidden & 4) != 0 ? 0 : view->kind,
        .actor = (hidden & 8) != 0 ? 0 : view->persons[view->actor].kind,
        .data_class = (hidden & 16) != 0 ? 0 : view->data_class,
        .knows_ancestors = (hidden & 32) == 0,
        .ancestors = view->ancestors,
        .ancestors_count = view->ancestors_count,
        .ancestor_kinds = view->ancestor_kinds};
}

static bool lists(const struct policy_summary *summary, const struct policy_rule *rule)
{
    for (uint32_t i = 0; i < summary->rules_count; i++)
        if (summary->rules[i] == rule) return true;
    return false;
}

START_TEST(a_hidden_fact_never_makes_a_claim_false)
{
    static struct policy_random random;
    uint32_t exact_count = 0, inexact_count = 0;

    for (uint64_t seed = 0; seed < 4000; seed++) {
        struct policy_view *view = &random.view;
        struct policy_decision decision;
        struct policy_summary summary;

        policy_random_make(&random, seed);
        view->event = policy_event_of(EVENT_STAGE_TRANSITIONED);
        view->unknown = 0;
        view->by_recipe = false;
        policy_decide(&random.policy, view, &decision, NULL);
        if (!decision.allowed || view->tier == 0 || view->kind == 0) continue;
        const struct promotion_facts facts =
            facts_of(view, policy_random_draw(&random.state, 64));

        policy_summarise(&random.policy, &facts, &summary);
        for (uint32_t i = 0; i < random.policy.rules_count; i++) {
            const struct policy_rule *rule = &random.policy.rules[i];
            const bool applied = rule->id == decision.permitted_by ||
                                 (rule->effect == POLICY_EFFECT_REQUIRE &&
                                  policy_matches(&random.policy, rule, view));

            ck_assert_msg(applied || !lists(&summary, rule), "seed %u", (unsigned)seed);
            if (applied && summary.is_exact && policy_asks_consent(rule))
                ck_assert_msg(lists(&summary, rule), "seed %u", (unsigned)seed);
        }
        *(summary.is_exact ? &exact_count : &inexact_count) += 1;
    }
    ck_assert_uint_gt(exact_count, 20);
    ck_assert_uint_gt(inexact_count, 20);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("policy_summary");
    TCase *all = tcase_create("all");

    tcase_add_loop_test(all, an_example_has_its_words, 0, sizeof examples / sizeof examples[0]);
    tcase_add_test(all, a_hidden_fact_never_makes_a_claim_false);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
