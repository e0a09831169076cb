/* Goal: an input_evidence clause in YAML keeps its meaning through the encoding, decides as
 * docs/reference/policy-language.md says, and tells what it lacks. Method: tables of clauses
 * and of test cases. tests/eligibility covers what a ledger gives to the clause. */
#include <check.h>
#include <string.h>

#include "base/count.h"
#include "config/policy_cases.h"
#include "config/policy_config.h"
#include "governance/policy/policy_inputs.h"
#include "governance/policy/policy_text.h"
#include "support/check_main.h"

static struct arena *arena;
static struct config *config, *cases_config;
static struct policy policy;

static void begin(void)
{
    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
    config = cases_config = NULL;
}

static void end(void)
{
    config_close(cases_config);
    config_close(config);
    arena_close(arena);
}

static struct config *open_text(const char *text)
{
    struct config *opened = NULL;

    ck_assert_int_eq(config_open_text("t.yaml", text_bytes(text), &opened, NULL), TALLY_OK);
    return opened;
}

/* Set `policy` from its encoding. The clause is the only one of its second rule. */
static enum tally_err compile(const char *effect, const char *keys)
{
    struct policy_file file;

    config = open_text(arena_printf(
        arena,
        "name: p\nroles: [steward]\nenvironments: []\nrules:\n  - {id: 1100, permit: all}\n"
        "  - {id: 1101, %s: checked, clauses: [{input_evidence: {%s}}]}\n",
        effect, keys));
    const enum tally_err err = policy_config_read(config, arena, &file);

    if (err != TALLY_OK) return err;
    return policy_decode(policy_encode(&file.policy, arena), arena, &policy, NULL);
}

#define CHECKED "of: data, kind: data_quality, by: [steward]"

static const struct {
    const char *keys, *text;
} clauses[] = {
    {CHECKED, "passed data_quality evidence for every data set, recorded by a principal "
              "with role steward"},
    {"of: data, kind: data_sheet", "data_sheet evidence for every data set"},
    {"of: data, kind: dpia, at_least: passed", "passed dpia evidence for every data set"},
    {"of: base, kind: oms", "passed oms evidence for every base"},
    {"of: base, kind: oms, at_least: inconclusive", "oms evidence for every base"},
};

START_TEST(clause_survives_the_encoding)
{
    char text[POLICY_TEXT_SIZE];

    ck_assert_int_eq(compile("require", clauses[_i].keys), TALLY_OK);
    ck_assert_str_eq(policy_text_clause(&policy, policy.rules[1].clauses, text),
                     clauses[_i].text);
    ck_assert_uint_eq(policy_level(&policy), 8);
}
END_TEST

static const struct {
    const char *effect, *keys, *fault;
} faults[] = {
    {"forbid", CHECKED, "forbid"},
    {"require", "kind: oms", "'of'"},
    {"require", "of: base, kind: data_quality", "only data can have"},
    {"require", "of: data, kind: safety", "safety"},
    {"require", "of: data, kind: dpia, at_least: failed", "failed"},
    {"require", "of: data, kind: dpia, by: [nobody]", "not declared"},
};

START_TEST(invalid_clause)
{
    ck_assert_int_eq(compile(faults[_i].effect, faults[_i].keys), TALLY_E_MALFORMED);
    ck_assert_msg(strstr(config_faults(config), faults[_i].fault) != NULL, "%s",
                  config_faults(config));
}
END_TEST

/* A ledger decodes what anybody has encoded. */
START_TEST(invalid_encoding)
{
    const struct policy_input_need needs[] = {
        {true, (enum policy_attestation_kind)13, POLICY_VERDICT_PASSED, 0},
        {false, POLICY_ATTESTATION_DATA_QUALITY, POLICY_VERDICT_PASSED, 0},
        {true, POLICY_ATTESTATION_DPIA, POLICY_VERDICT_FAILED, 0},
        {true, POLICY_ATTESTATION_DPIA, POLICY_VERDICT_PASSED, 2},
    };
    struct policy decoded;

    ck_assert_int_eq(compile("require", CHECKED), TALLY_OK);
    for (size_t i = 0; i < COUNT(needs); i++) {
        ((struct policy_clause *)policy.rules[1].clauses)->input_evidence = needs[i];
        ck_assert_int_eq(policy_decode(policy_encode(&policy, arena), arena, &decoded, NULL),
                         TALLY_E_MALFORMED);
    }
}
END_TEST

#define CHECK(verdict, by, name)                                                               \
    "{subject: dataset/a, kind: data_quality, verdict: " verdict ", by: " by ", check: " name  \
    "}, "
#define PASS   CHECK("passed", "sam", "dbt")
#define FAILED "the check dbt of dataset/a has failed (record 2, by bob)"

static const struct {
    const char *keys, *inputs;
    const char *lack; /* NULL: the clause holds */
} decisions[] = {
    {CHECKED, "", NULL},
    {CHECKED, PASS "{subject: base/b}", NULL},
    {CHECKED, PASS "{subject: dataset/b}, {subject: dataset/c, kind: dpia, by: sam}",
     "dataset/b has no data_quality attestation that counts; 1 more input does not meet the "
     "requirement"},
    {CHECKED, CHECK("inconclusive", "sam", "dbt"),
     "the data_quality attestation of dataset/a (record 1) is inconclusive"},
    {CHECKED, CHECK("passed", "bob", "dbt"),
     "the data_quality attestation of dataset/a (record 1) is by bob, who does not have the "
     "role for that input"},
    {CHECKED, PASS CHECK("inconclusive", "sam", "dbt"), NULL},
    {CHECKED, PASS CHECK("failed", "bob", "dbt"), FAILED},
    {CHECKED, PASS CHECK("failed", "bob", "dbt") CHECK("passed", "sam", "gx"), FAILED},
    {CHECKED, PASS CHECK("failed", "bob", "dbt") CHECK("passed", "ann", "dbt"), FAILED},
    {CHECKED, PASS CHECK("failed", "bob", "dbt") CHECK("inconclusive", "sam", "dbt"), FAILED},
    {CHECKED, PASS CHECK("failed", "bob", "dbt") PASS, NULL},
    {CHECKED, PASS CHECK("failed", "bob", "dbt") CHECK("passed", "bob", "dbt"), NULL},
    {CHECKED, "{subject: dataset/b}, " CHECK("failed", "bob", "dbt"),
     FAILED "; 1 more input does not meet the requirement"},
    {"of: data, kind: data_sheet",
     CHECK("failed", "bob",
           "dbt") "{subject: dataset/a, kind: data_sheet, verdict: inconclusive}",
     NULL},
    {"of: base, kind: oms", "{subject: dataset/a}, {subject: base/b, kind: oms}", NULL},
    {"of: base, kind: oms", "{subject: base/b, kind: oms, verdict: failed, by: bob}",
     "the oms attestation of base/b has failed (record 1, by bob)"},
};

static const struct policy_view *view_of(const char *event, const char *inputs)
{
    struct policy_cases cases;

    cases_config = open_text(arena_printf(
        arena,
        "persons: [{id: sam, roles: [steward]}, {id: bob}, {id: ann}]\ncases:\n"
        "  - {case: c, event: %s, subject: model/m/version/1, actor: ann, expect: allowed,\n"
        "     inputs: [%s]}\n",
        event, inputs));
    const enum tally_err err = policy_cases_read(cases_config, &policy, arena, &cases);

    ck_assert_msg(err == TALLY_OK, "%s", config_faults(cases_config));
    return &cases.cases[0].view;
}

START_TEST(promotion)
{
    static struct policy_misses misses;
    struct policy_decision decision;
    char text[POLICY_TEXT_SIZE];

    ck_assert_int_eq(compile("require", decisions[_i].keys), TALLY_OK);
    const struct policy_view *view = view_of("stage.transitioned", decisions[_i].inputs);

    policy_decide(&policy, view, &decision, &misses);
    ck_assert_int_eq(decision.allowed, decisions[_i].lack == NULL);
    if (!decision.allowed)
        ck_assert_str_eq(policy_text_lack(policy.rules[1].clauses, view, misses.items, text),
                         decisions[_i].lack);
}
END_TEST

START_TEST(clause_holds_for_other_events)
{
    struct policy_decision decision;

    ck_assert_int_eq(compile("require", CHECKED), TALLY_OK);
    policy_decide(&policy, view_of("approval.granted", "{subject: dataset/a}"), &decision,
                  NULL);
    ck_assert(decision.allowed);
}
END_TEST

/* The program is linked so that this counts each read of a check's name. */
static size_t comparisons_count;
__typeof__(strcmp) __real_strcmp, __wrap_strcmp;
int __wrap_strcmp(const char *a, const char *b)
{
    comparisons_count++;
    return __real_strcmp(a, b);
}

/* Count the comparisons for an input of which this many checks failed and then passed. */
static size_t comparisons_for(uint32_t checks_count)
{
    const struct policy_input_need need = {true, POLICY_ATTESTATION_DATA_QUALITY,
                                           POLICY_VERDICT_PASSED, 0};
    struct policy_attested input = {.subject = "dataset/a", .is_data = true};
    struct policy_miss miss;

    for (uint32_t i = 0; i < 2 * checks_count; i++) {
        const struct policy_attestation item = {
            .kind = need.kind,
            .verdict = i < checks_count ? POLICY_VERDICT_FAILED : POLICY_VERDICT_PASSED,
            .check = arena_printf(arena, "check-%u", i % checks_count),
            .recorder = "sam",
            .index = i + 1};

        ck_assert_int_eq(ARENA_APPEND(arena, input.items, input.count, item), TALLY_OK);
    }
    comparisons_count = 0;
    policy_input_sort(&input);
    ck_assert(policy_inputs_hold(&need, &input, 1, &miss));
    return comparisons_count;
}

START_TEST(work_does_not_grow_with_the_square_of_the_checks)
{
    const size_t few = comparisons_for(500), many = comparisons_for(4000);

    /* Eight times the checks give 64 times the work if it is quadratic. */
    ck_assert_uint_ge(few, 500);
    ck_assert_uint_le(many, 12 * few);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("policy_inputs");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, begin, end);
    tcase_add_loop_test(all, clause_survives_the_encoding, 0, (int)COUNT(clauses));
    tcase_add_loop_test(all, invalid_clause, 0, (int)COUNT(faults));
    tcase_add_test(all, invalid_encoding);
    tcase_add_loop_test(all, promotion, 0, (int)COUNT(decisions));
    tcase_add_test(all, clause_holds_for_other_events);
    tcase_add_test(all, work_does_not_grow_with_the_square_of_the_checks);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
