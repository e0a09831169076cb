/* Goal: what is missing is a slip; what is forbidden, failed or bad is none. Method: a policy
 * that allows an event, with one thing changed in each case. */
#include <check.h>

#include "governance/rule_table/rules.h"
#include "governance/rules/precondition.h"
#include "support/check_main.h"
#include "support/ledger/policy_story.h"

static struct arena *arena;

static void setup(void)
{
    story_begin();
    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
}

static void teardown(void)
{
    arena_close(arena);
}

/* Is the denial a slip when this rule of the ledger fails, too? 0: none. */
static bool precondition_failure_with(uint16_t rule)
{
    const struct decide_facts facts = {
        .governed = {.policy = &story.policy, .view = &story.view}};
    struct decide_verdict verdict = {.allowed = story_allowed() && rule == 0};
    bool slip = false;

    if (rule != 0) verdict.failed[verdict.failed_count++] = rule;
    for (uint32_t i = 0; i < story.decision.failed_count; i++)
        verdict.failed[verdict.failed_count++] = story.decision.failed[i];
    ck_assert_int_eq(precondition_failure_alone(&facts, &verdict, arena, &slip), TALLY_OK);
    return slip;
}

static void no_role(void)
{
    story_clause(1, POLICY_CLAUSE_ACTOR_ROLE)->actor_roles = 2;
    story.view.actor = BOB;
}
static void no_votes(void)
{
    (void)story_approvals(1, 1);
}
static void no_results(void)
{
    story_clause(1, POLICY_CLAUSE_EVIDENCE)->evidence =
        (struct policy_evidence_need){.kind = POLICY_EVIDENCE_SAFETY,
                                      .suite = "",
                                      .at_least = POLICY_VERDICT_PASSED,
                                      .count = 1};
}
static void failed_result(void)
{
    no_results();
    story_result("s", POLICY_VERDICT_FAILED, 10);
}
static void early(void)
{
    story_clause(1, POLICY_CLAUSE_DELAY)->delay_ms = 501;
}
static void no_field(void)
{
    story_clause(1, POLICY_CLAUSE_FIELD)->field =
        (struct policy_field_need){.name = "n", .op = POLICY_OP_IS, .number = 1};
}
static void no_base(void)
{
    story_clause(1, POLICY_CLAUSE_BASE_OK)->input_needed = true;
    story.view.base = (enum policy_input)0;
}
static void revoked_base(void)
{
    no_base();
    story.view.base = POLICY_INPUT_REVOKED;
}
static void not_active(void)
{
    story_clause(1, POLICY_CLAUSE_STATE)->state.states = 1 << POLICY_STATE_ACTIVE;
}
static void in_quarantine(void)
{
    not_active();
    story.view.states |= 1 << POLICY_STATE_QUARANTINED;
}
static void forbidden(void)
{
    story.rules[1].effect = POLICY_EFFECT_FORBID;
}
static void not_permitted(void)
{
    story.policy.rules_count = 0;
}
static void one_permit_lacks_votes(void)
{
    no_role();
    story.rules[1].effect = POLICY_EFFECT_PERMIT;
    (void)story_approvals(0, 1);
}
static void two_gates(void)
{
    story.policy.rules_count = 3;
    no_votes();
    story_clause(2, POLICY_CLAUSE_ACTOR_ROLE)->actor_roles = 2;
    story.view.actor = BOB;
}

static const struct {
    const char *name;
    void (*change)(void);
    bool slip;
} cases[] = {
    {"no role", no_role, false},
    {"no votes", no_votes, true},
    {"no results", no_results, true},
    {"a failed result", failed_result, false},
    {"too early", early, true},
    {"no field", no_field, true},
    {"no base", no_base, true},
    {"a revoked base", revoked_base, false},
    {"not active yet", not_active, true},
    {"in quarantine", in_quarantine, false},
    {"forbidden", forbidden, false},
    {"no rule permits it", not_permitted, false},
    {"one of two permits lacks votes alone", one_permit_lacks_votes, true},
    {"one of two gates lacks a role", two_gates, false},
};

START_TEST(by_policy)
{
    cases[_i].change();
    ck_assert(!story_allowed());
    ck_assert_msg(precondition_failure_with(0) == cases[_i].slip, "%s", cases[_i].name);
    /* With a rule of the ledger beside it. */
    ck_assert(precondition_failure_with(RULE_SUBJECT_EXISTS) == cases[_i].slip);
    ck_assert(!precondition_failure_with(RULE_BYTES_REVOKED));
}
END_TEST

START_TEST(by_the_ledger)
{
    ck_assert(!precondition_failure_with(0)); /* it is allowed */
    ck_assert(precondition_failure_with(RULE_SUBJECT_EXISTS));
    ck_assert(!precondition_failure_with(RULE_KEY_REVOKED));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("slip");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, setup, teardown);
    tcase_add_loop_test(all, by_policy, 0, sizeof cases / sizeof cases[0]);
    tcase_add_test(all, by_the_ledger);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
