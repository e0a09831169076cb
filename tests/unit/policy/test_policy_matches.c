/* Goal: the lifetime of an approval and the kind of an environment follow from the rules that
 * match. Method: seeded random policies and views; every failure names the seed. */
#include <check.h>

#include "support/check_main.h"
#include "support/ledger/policy_random.h"

enum { SEEDS = 4000 };

static struct policy_random random_one;

START_TEST(a_gate_more_never_extends_an_approval)
{
    uint64_t shortened = 0;

    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        policy_random_make(&random_one, seed);
        const uint64_t old_ms = policy_valid_for_ms(&random_one.policy, &random_one.view);

        policy_random_rule(&random_one, random_one.policy.rules_count++, POLICY_EFFECT_REQUIRE);
        const uint64_t new_ms = policy_valid_for_ms(&random_one.policy, &random_one.view);
        ck_assert_msg(old_ms == 0 || (new_ms != 0 && new_ms <= old_ms), "seed %llu",
                      (unsigned long long)seed);
        shortened += new_ms < old_ms ? 1 : 0;
    }
    ck_assert_uint_gt(shortened, 0);
}
END_TEST

/* A rule matches an environment of some kind exactly if it matches one of the two names. */
START_TEST(a_kind_matches_like_a_name)
{
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        policy_random_make(&random_one, seed);
        const struct policy *policy = &random_one.policy;
        struct policy_view by_name = random_one.view, by_kind = random_one.view;

        if (by_kind.environment_kind == NULL) continue;
        by_kind.environment = by_kind.environment_kind;
        by_name.environment_kind = by_kind.environment_kind = NULL;
        for (uint32_t i = 0; i < policy->rules_count; i++)
            ck_assert_msg(policy_matches(policy, &policy->rules[i], &random_one.view) ==
                              (policy_matches(policy, &policy->rules[i], &by_name) ||
                               policy_matches(policy, &policy->rules[i], &by_kind)),
                          "seed %llu", (unsigned long long)seed);
    }
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("policy_matches");
    TCase *all = tcase_create("all");

    tcase_add_test(all, a_gate_more_never_extends_an_approval);
    tcase_add_test(all, a_kind_matches_like_a_name);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
