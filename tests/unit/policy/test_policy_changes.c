/* Goal: the comparison of two policies shows every difference in words, whatever else changes.
 * Method: each field of each kind of clause, and of a rule, gets another value. All pairs of
 * these variants are compared, and so are seeded lists of them with repetitions. */
#include <check.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "auditor/explain/policy_json.h"
#include "auditor/explain/policy_lines.h"
#include "auditor/explain/policy_source.h"
#include "base/count.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "config/policy_config.h"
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

static struct policy policy_of(const struct policy_rule *rule)
{
    return (struct policy){.name = "p",
                           .roles_count = ROLES,
                           .roles = roles,
                           .environments_count = 2,
                           .environments = letters,
                           .rules_count = 1,
                           .rules = rule};
}

/* Returns the lines for a signer, each with its newline. They last until the next call. */
static const char *lines_of(struct policy before, struct policy after)
{
    static char all[256 * 1024];
    json_auto_t *lines = policy_lines_changes(&before, &after);
    size_t size = 0;

    all[0] = '\0';
    JSON_EACH (lines, line) {
        ck_assert_uint_lt(json_string_length(line), 1000);
        size +=
            (size_t)snprintf(all + size, sizeof all - size, "%s\n", json_string_value(line));
    }
    return all;
}

static const char *lines_of_rules(struct policy_rule old, struct policy_rule rule)
{
    return lines_of(policy_of(&old), policy_of(&rule));
}

/* Returns the {before, after} of a rule that must have changed. A signer must see that too. */
static json_t *compare(struct policy_rule old, struct policy_rule rule)
{
    const struct policy before = policy_of(&old), after = policy_of(&rule);

    ck_assert_str_ne(lines_of(before, after), "");
    ck_assert_ptr_null(strstr(lines_of(before, after), "only the order"));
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

/* ---- the lines for a signer ---- */

static bool are_equal(const struct policy *a, const struct policy *b, struct region *region)
{
    return bytes_equal(policy_encode(a, region_arena(region)),
                       policy_encode(b, region_arena(region)));
}

START_TEST(only_equal_policies_have_no_lines)
{
    static struct policy_random old, now;
    struct region *region = region_open();
    unsigned equal = 0;

    for (uint64_t seed = 0; seed < 1000; seed++) {
        uint64_t state = seed;

        policy_random_make(&old, seed);
        policy_random_make(&now, seed);
        const uint32_t at = (uint32_t)policy_random_draw(&state, now.policy.rules_count);
        const struct policy_clause first = now.clauses[at][0];

        if (seed % 7 == 0) policy_random_rule(&now, at, now.rules[at].effect);
        if (seed % 7 == 1) now.policy.rules_count--;
        if (seed % 7 == 2) now.policy.name = "other";
        if (seed % 7 == 3) now.policy.keep_withdrawn_ms = (29 + seed % 2) * UINT64_C(86400000);
        if (seed % 7 == 4) now.rules[now.policy.rules_count - 1].id++;
        if (seed % 7 == 5 && now.rules[at].clauses_count > 1) {
            now.clauses[at][0] = now.clauses[at][1];
            now.clauses[at][1] = first;
        }
        const bool is_equal = are_equal(&old.policy, &now.policy, region);

        ck_assert_msg((lines_of(old.policy, now.policy)[0] == '\0') == is_equal, "seed %u",
                      (unsigned)seed);
        equal += is_equal;
        region_reset(region);
    }
    ck_assert(equal > 100 && equal < 500);
    region_close(region);
}
END_TEST

/* Gives a number of the clause this value. Returns false if the clause has none. */
static bool set_number(struct policy_clause *clause, uint64_t choice, uint32_t value,
                       struct threshold items[THRESHOLDS_MAX])
{
    static char names[THRESHOLDS_MAX][64];

    for (size_t i = 0; i < THRESHOLDS_MAX; i++) {
        (void)snprintf(names[i], sizeof names[i], "m%040zu", i);
        items[i] = (struct threshold){names[i], "", THRESHOLD_AT_LEAST, {8, -1}};
    }
    items[choice].limit = (struct decimal){value, 0};
    if (clause->type == POLICY_CLAUSE_EVIDENCE && choice % 4 == 0)
        clause->evidence.max_age_ms = value;
    else if (clause->type == POLICY_CLAUSE_EVIDENCE)
        clause->evidence.thresholds = (struct thresholds){THRESHOLDS_MAX, items};
    else if (clause->type == POLICY_CLAUSE_MONITOR)
        clause->monitor.thresholds = (struct thresholds){THRESHOLDS_MAX, items};
    else if (clause->type == POLICY_CLAUSE_APPROVALS)
        clause->approvals.count = value;
    else if (clause->type == POLICY_CLAUSE_RECIPE)
        clause->recipe.max_age_ms = value;
    else if (clause->type == POLICY_CLAUSE_FIELD && clause->field.texts_count == 0)
        clause->field.number = value;
    else if (clause->type == POLICY_CLAUSE_DELAY)
        clause->delay_ms = value;
    else if (clause->type == POLICY_CLAUSE_VALID_FOR)
        clause->valid_for_ms = value;
    else
        return false;
    return true;
}

/* In half of the rules, other clauses change too, or the rule gets another id. */
START_TEST(a_changed_number_appears_with_its_old_value)
{
    make_variants();
    for (uint64_t seed = 0; seed < 1500; seed++) {
        struct policy_clause clauses[2][POLICY_CLAUSES_MAX];
        struct threshold items[2][THRESHOLDS_MAX];
        uint64_t state = seed;
        const uint64_t at = policy_random_draw(&state, POLICY_CLAUSES_MAX),
                       choice = policy_random_draw(&state, THRESHOLDS_MAX);
        struct policy_rule rule = rule_of(clauses[1], POLICY_CLAUSES_MAX);

        for (size_t i = 0; i < POLICY_CLAUSES_MAX; i++) {
            clauses[0][i] = clauses[1][i] =
                variants[policy_random_draw(&state, variants_count)];
            if (seed % 4 == 0 && (i != at || policy_random_draw(&state, 2) == 0))
                clauses[1][i] = variants[policy_random_draw(&state, variants_count)];
        }
        if (seed % 4 == 1) rule.id++;
        if (!set_number(&clauses[0][at], choice, 927, items[0]) ||
            !set_number(&clauses[1][at], choice, 527, items[1]))
            continue;
        const char *lines = lines_of_rules(rule_of(clauses[0], POLICY_CLAUSES_MAX), rule);

        ck_assert_msg(strstr(lines, "927") != NULL && strstr(lines, "527") != NULL,
                      "seed %u: %.900s", (unsigned)seed, lines);
    }
}
END_TEST

static const char *lines_of_limits(struct threshold old, struct threshold now)
{
    const struct policy_clause clauses[] = {
        {.type = POLICY_CLAUSE_MONITOR, .monitor = {POLICY_MONITORING_DRIFT, {1, &old}}},
        {.type = POLICY_CLAUSE_MONITOR, .monitor = {POLICY_MONITORING_DRIFT, {1, &now}}}};

    return lines_of_rules(rule_of(&clauses[0], 1), rule_of(&clauses[1], 1));
}

START_TEST(words_that_could_mislead_give_way_to_the_source)
{
    const struct threshold old = {"acc", "eu", THRESHOLD_AT_LEAST, {92, -2}};

    make_lists();
    ck_assert_str_eq(
        lines_of_limits(old, (struct threshold){"acc", "eu", THRESHOLD_AT_LEAST, {52, -2}}),
        "Rule r: acc for eu at least 0.92 -> 0.52\n");
    ck_assert_ptr_nonnull(strstr(
        lines_of_limits(old,
                        (struct threshold){"acc for eu", "", THRESHOLD_AT_LEAST, {93, -2}}),
        "gains: monitor: {kind: drift, metrics: [{name: \"acc for eu\", at_least: 0.93}]}"));
}
END_TEST

START_TEST(an_empty_condition_reads_as_any)
{
    struct policy_rule all = rule_of(NULL, 0), some = all;

    make_lists();
    some.match.environments = 1;
    ck_assert_str_eq(lines_of_rules(all, some), "Rule r, environments: (any) -> a\n");
    ck_assert_str_eq(lines_of_rules(some, all), "Rule r, environments: a -> (any)\n");
}
END_TEST

/* ---- the source of a compiled policy ---- */

static void must_compile_back(const struct policy *policy)
{
    struct region *region = region_open();
    const char *source = policy_source(policy, region);
    struct config *config = NULL;
    struct policy_file file;

    ck_assert_int_eq(config_open_text("source", text_bytes(source), &config, NULL), TALLY_OK);
    ck_assert_msg(policy_config_read(config, region_arena(region), &file) == TALLY_OK,
                  "%.900s%.2500s", config_faults(config), source);
    ck_assert_msg(are_equal(policy, &file.policy, region), "%.3000s", source);
    config_close(config);
    region_close(region);
}

START_TEST(the_source_compiles_to_the_same_bytes)
{
    static const char *const odd[] = {"\t",   " a: \"b\" #\\", "-", "1e3",
                                      "Null", "true",          "~", "é"};
    static struct policy_random random;

    make_variants();
    variants[variants_count++] = (struct policy_clause){
        .type = POLICY_CLAUSE_FIELD,
        .field = {
            .name = "n", .op = POLICY_OP_NONE_OF, .texts_count = COUNT(odd), .texts = odd}};
    for (size_t i = 0; i < variants_count; i++) {
        const struct policy_rule rule = rule_of(&variants[i], 1);
        const struct policy policy = policy_of(&rule);

        must_compile_back(&policy);
    }
    for (uint64_t seed = 0; seed < 300; seed++) {
        policy_random_make(&random, seed);
        for (uint32_t i = 0; i < random.policy.rules_count; i++)
            for (uint32_t k = 0; k < random.rules[i].clauses_count; k++)
                if (random.clauses[i][k].type == POLICY_CLAUSE_EVIDENCE)
                    random.clauses[i][k].evidence.count = 1; /* one suite cannot count twice */
        must_compile_back(&random.policy);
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
    tcase_add_test(all, only_equal_policies_have_no_lines);
    tcase_add_test(all, a_changed_number_appears_with_its_old_value);
    tcase_add_test(all, words_that_could_mislead_give_way_to_the_source);
    tcase_add_test(all, an_empty_condition_reads_as_any);
    tcase_add_test(all, the_source_compiles_to_the_same_bytes);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
