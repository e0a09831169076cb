/* Goal: the comparison of two policies shows every difference in words, whatever else changes.
 * Method: each field of each kind of clause, and of a rule, gets another value. All pairs of
 * these variants are compared, and so are seeded lists of them with repetitions. */
#include <check.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "auditor/explain/policy_json.h"
#include "base/count.h"
#include "support/check_main.h"
#include "support/ledger/policy_random.h"

enum { VARIANTS_MAX = 128, LONG_LIST = 10, ROLES = 40 };

static char role_texts[ROLES][48]; /* together, they exceed POLICY_TEXT_SIZE */
static const char *roles[ROLES];
static const char *const letters[] = {"a", "b", "c", "d", "e", "f", "g", "h", "i", "j"};
static const char *const others[] = {"a", "b", "c", "d", "e", "f", "g", "h", "i", "k"};
static struct threshold limits[5][LONG_LIST]; /* they differ in one field of the last */
static struct policy_clause variants[VARIANTS_MAX];
static size_t variants_count;

#define ALL_ROLES ((UINT64_C(1) << ROLES) - 1)
#define BASE(...)                                                                              \
    (base = variants_count, variants[variants_count++] = (struct policy_clause){__VA_ARGS__})
#define VARY(field, value)                                                                     \
    (variants[variants_count] = variants[base], variants[variants_count++].field = (value))

static void make_lists(void)
{
    for (size_t i = 0; i < ROLES; i++) {
        (void)snprintf(role_texts[i], sizeof role_texts[i], "r%040zu", i);
        roles[i] = role_texts[i];
    }
    for (size_t i = 0; i < COUNT(limits); i++)
        for (size_t k = 0; k < LONG_LIST; k++)
            limits[i][k] = (struct threshold){letters[k], "", THRESHOLD_AT_LEAST, {8, -1}};
    limits[1][LONG_LIST - 1].name = "k";
    limits[2][LONG_LIST - 1].group = "sex=f";
    limits[3][LONG_LIST - 1].kind = THRESHOLD_AT_MOST;
    limits[4][LONG_LIST - 1].limit.value = 7;
}

static void vary_consent(void)
{
    size_t base;

    BASE(.type = POLICY_CLAUSE_ACTOR_ROLE, .actor_roles = ALL_ROLES);
    VARY(actor_roles, ALL_ROLES >> 1);
    BASE(.type = POLICY_CLAUSE_APPROVALS,
         .approvals = {.roles = ALL_ROLES,
                       .count = 1,
                       .distinct = POLICY_DISTINCT_PERSON,
                       .meanings = 1 << POLICY_MEANING_APPROVE});
    VARY(approvals.roles, 1);
    VARY(approvals.count, 2);
    VARY(approvals.distinct, POLICY_DISTINCT_SITE);
    VARY(approvals.exclude, 1 << POLICY_EXCLUDE_AUTHOR);
    VARY(approvals.human_only, true);
    VARY(approvals.max_age_ms, 1);
    VARY(approvals.meanings, 1 << POLICY_MEANING_REVIEW);
    BASE(.type = POLICY_CLAUSE_RECIPE, .recipe = {.roles = 1, .count = 1});
    VARY(recipe.roles, 2);
    VARY(recipe.count, 2);
    VARY(recipe.exclude, 1 << POLICY_EXCLUDE_AUTHOR);
    VARY(recipe.max_age_ms, 1);
}

static void vary_evidence(void)
{
    size_t base;

    for (uint32_t count = 0; count <= LONG_LIST; count += LONG_LIST) {
        BASE(.type = POLICY_CLAUSE_EVIDENCE, .evidence = {.kind = POLICY_EVIDENCE_SAFETY,
                                                          .suite = "",
                                                          .at_least = POLICY_VERDICT_PASSED,
                                                          .count = 1,
                                                          .thresholds = {count, limits[0]}});
        VARY(evidence.kind, POLICY_EVIDENCE_QUALITY);
        VARY(evidence.suite, "red");
        VARY(evidence.at_least, POLICY_VERDICT_INCONCLUSIVE);
        VARY(evidence.at_least, POLICY_VERDICT_FAILED);
        VARY(evidence.count, 2);
        VARY(evidence.max_age_ms, 1);
        VARY(evidence.by_roles, 1);
        VARY(evidence.exclude_author, true);
        VARY(evidence.test_data, POLICY_TEST_DATA_DECLARED);
        VARY(evidence.test_data, POLICY_TEST_DATA_NOT_TRAINING);
    }
    for (size_t i = 1; i < COUNT(limits); i++) VARY(evidence.thresholds.items, limits[i]);
    BASE(.type = POLICY_CLAUSE_MONITOR,
         .monitor = {POLICY_MONITORING_DRIFT, {LONG_LIST, limits[0]}});
    VARY(monitor.kind, POLICY_MONITORING_SAFETY);
    for (size_t i = 1; i < COUNT(limits); i++) VARY(monitor.thresholds.items, limits[i]);
    BASE(.type = POLICY_CLAUSE_INPUT_EVIDENCE,
         .input_evidence = {.kind = POLICY_ATTESTATION_OMS, .at_least = POLICY_VERDICT_PASSED});
    VARY(input_evidence.of_data, true);
    VARY(input_evidence.kind, POLICY_ATTESTATION_SPDX);
    VARY(input_evidence.at_least, POLICY_VERDICT_INCONCLUSIVE);
    VARY(input_evidence.by_roles, 1);
}

static void vary_conditions(void)
{
    size_t base;

    BASE(.type = POLICY_CLAUSE_BASE_OK);
    VARY(input_needed, true);
    BASE(.type = POLICY_CLAUSE_DATA_OK);
    VARY(input_needed, true);
    BASE(.type = POLICY_CLAUSE_LICENCES,
         .licences = {{LONG_LIST, letters}, {LONG_LIST, letters}});
    VARY(licences.base.texts, others);
    VARY(licences.data.texts, others);
    BASE(.type = POLICY_CLAUSE_FIELD, .field = {.name = "n", .op = POLICY_OP_IS});
    VARY(field.name, "m");
    VARY(field.op, POLICY_OP_AT_MOST);
    VARY(field.number, 1);
    BASE(.type = POLICY_CLAUSE_FIELD,
         .field = {
             .name = "n", .op = POLICY_OP_ONE_OF, .texts_count = LONG_LIST, .texts = letters});
    VARY(field.texts, others);
    BASE(.type = POLICY_CLAUSE_DELAY, .delay_ms = 1000);
    VARY(delay_ms, 1001);
    BASE(.type = POLICY_CLAUSE_VALID_FOR, .valid_for_ms = 1000);
    VARY(valid_for_ms, 1001);
    BASE(.type = POLICY_CLAUSE_STATE, .state = {.states = 1 << POLICY_STATE_UNTRACED});
    VARY(state.states, 1 << POLICY_STATE_HELD);
    VARY(state.negated, true);
    BASE(.type = POLICY_CLAUSE_OPEN);
    VARY(open.severity, POLICY_SEVERITY_MAJOR);
    VARY(open.negated, true);
}

static void make_variants(void)
{
    variants_count = 0;
    make_lists();
    vary_consent();
    vary_evidence();
    vary_conditions();
}

static struct policy_rule rule_of(const struct policy_clause *clauses, uint32_t count)
{
    return (struct policy_rule){.id = POLICY_RULE_ID_MIN,
                                .name = "r",
                                .effect = POLICY_EFFECT_REQUIRE,
                                .clauses_count = count,
                                .clauses = clauses};
}

/* Returns the {before, after} of a rule that must have changed. */
static json_t *compare(struct policy_rule old, struct policy_rule rule)
{
    struct policy before = {.name = "p",
                            .roles_count = ROLES,
                            .roles = roles,
                            .environments_count = 2,
                            .environments = letters,
                            .rules_count = 1,
                            .rules = &old};
    struct policy after = before;

    after.rules = &rule;
    json_t *changes = policy_changes_json(&before, &after);
    json_t *pair = json_incref(json_array_get(json_object_get(changes, "changed"), 0));

    json_decref(changes);
    ck_assert_ptr_nonnull(pair);
    return pair;
}

static json_t *member(const json_t *pair, const char *side, size_t clause, const char *key)
{
    return json_object_get(
        json_array_get(json_object_get(json_object_get(pair, side), "clauses"), clause), key);
}

static size_t count_changed(const json_t *pair, const char *side)
{
    size_t count = 0;

    for (size_t i = 0; i < POLICY_CLAUSES_MAX; i++)
        count += json_is_true(member(pair, side, i, "changed"));
    return count;
}

START_TEST(any_two_clauses_differ_in_their_words)
{
    make_variants();
    for (size_t i = 0; i < variants_count; i++)
        for (size_t k = 0; k < i; k++) {
            json_t *pair = compare(rule_of(&variants[i], 1), rule_of(&variants[k], 1));
            const json_t *text = member(pair, "before", 0, "text");

            ck_assert_msg(!json_equal(text, member(pair, "after", 0, "text")) ||
                              json_array_size(member(pair, "after", 0, "changed_items")) > 0,
                          "variants %zu and %zu both read: %.200s", i, k,
                          json_string_value(text));
            json_decref(pair);
        }
}
END_TEST

START_TEST(the_marked_clauses_are_the_difference_of_two_multisets)
{
    make_variants();
    for (uint64_t seed = 0; seed < 500; seed++) {
        struct policy_clause clauses[2][POLICY_CLAUSES_MAX];
        uint64_t state = seed;
        const uint64_t first = policy_random_draw(&state, variants_count - 2);
        uint32_t counts[2];
        int surplus[3] = {0};
        size_t removed = 0, added = 0;

        for (size_t side = 0; side < 2; side++) {
            counts[side] = (uint32_t)policy_random_draw(&state, POLICY_CLAUSES_MAX + 1);
            for (uint32_t i = 0; i < counts[side]; i++) {
                const uint64_t choice = policy_random_draw(&state, COUNT(surplus));

                clauses[side][i] = variants[first + choice];
                surplus[choice] += side == 0 ? 1 : -1;
            }
        }
        for (size_t i = 0; i < COUNT(surplus); i++) {
            if (surplus[i] > 0) removed += (size_t)surplus[i];
            if (surplus[i] < 0) added += (size_t)-surplus[i];
        }
        if (removed + added == 0) continue;
        json_t *pair = compare(rule_of(clauses[0], counts[0]), rule_of(clauses[1], counts[1]));

        ck_assert_msg(count_changed(pair, "before") == removed &&
                          count_changed(pair, "after") == added,
                      "seed %u", (unsigned)seed);
        json_decref(pair);
    }
}
END_TEST

START_TEST(every_field_of_a_rule_is_shown)
{
    const struct policy_match matches[] = {{.events = {1 << 4, 0}},
                                           {.events = {0, 1}},
                                           {.subjects_count = 1, .subjects = letters},
                                           {.environments = 1},
                                           {.environments = 2},
                                           {.tier_min = 1, .tier_max = 3},
                                           {.tier_min = 2, .tier_max = 3},
                                           {.tier_min = 1, .tier_max = 2},
                                           {.kinds = 2},
                                           {.classes = 2},
                                           {.actors = 2}};
    struct policy_rule rules[COUNT(matches) + 3];

    make_lists();
    for (size_t i = 0; i < COUNT(rules); i++) rules[i] = rule_of(NULL, 0);
    for (size_t i = 0; i < COUNT(matches); i++) rules[i + 3].match = matches[i];
    rules[1].name = "s";
    rules[2].effect = POLICY_EFFECT_FORBID;
    for (size_t i = 0; i < COUNT(rules); i++)
        for (size_t k = 0; k < i; k++) {
            json_t *pair = compare(rules[i], rules[k]);

            ck_assert(
                !json_equal(json_object_get(pair, "before"), json_object_get(pair, "after")));
            json_decref(pair);
        }
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("policy_changes");
    TCase *all = tcase_create("all");

    tcase_add_test(all, any_two_clauses_differ_in_their_words);
    tcase_add_test(all, the_marked_clauses_are_the_difference_of_two_multisets);
    tcase_add_test(all, every_field_of_a_rule_is_shown);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
