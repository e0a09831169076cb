/* Goal: every ledger gets, and is advised, the variant of a built-in policy that its feature
 * level can apply. Method: the built-in variants are compiled for each level, and commands run
 * against a ledger in memory that is upgraded from level 2 to level 8. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "auditor/explain/builtin_policies.h"
#include "base/count.h"
#include "formats/event/level.h"
#include "governance/rule_table/rules.h"
#include "output/out.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/ledger_cluster.h"
#include "support/ledger/policy_run.h"

static const struct {
    const char *name, *released; /* the digest for levels 1 to 3 */
} installed[] = {
    {"default", "858fd474dd82760bf10c527e2ec7568dff89764b31bf8070c808c9e9883f0afd"},
    {"small", "a2386f87e2e593f77d05d27d2ea7ee4c47701fd022fc88f69a727a006860657a"},
};

START_TEST(a_variant_for_each_level)
{
    struct arena *arena = ledger_cluster.run.fixture.arena;

    for (uint32_t level = 1; level <= LEVEL_NEWEST; level++) {
        const struct bytes yaml =
            arena_copy(arena, builtin_policy_text(installed[_i].name, level));
        const struct bytes encoded = policy_run_text(arena, (const char *)yaml.data);
        char hex[OUT_HEX_SIZE];
        struct tally_hash digest;
        struct policy policy;

        ck_assert_int_eq(policy_decode_at(encoded, level, arena, &policy, NULL), TALLY_OK);
        policy_digest(encoded, &digest);
        ck_assert_int_eq(strcmp(out_hex(digest.bytes, hex), installed[_i].released) == 0,
                         level < 4);
    }
}
END_TEST

static const enum fixture_who second_admin[] = {FIXTURE_EVERYONE, FIXTURE_PEOPLE};

static void publish(const char *name, const char *options, int want)
{
    char line[1024];

    (void)snprintf(line, sizeof line, "policy publish --policy=%s --with=everyone %s", name,
                   options);
    cli_as("admin", want, line);
}

static bool status_advises(void)
{
    ck_assert_int_eq(cli_run("status --cluster=u"), 0);
    return strstr(cli_run_err, "is an earlier variant") != NULL;
}

/* Copy a file of tools/policies into the test's folder, without the rule `omitted` if that is
 * not NULL. The rule must be the last one of its section. */
static void copy_policy(const char *from, const char *omitted)
{
    char path[1024];

    (void)snprintf(path, sizeof path, "%s/tools/policies/%s", getenv("TALLY_SOURCE_DIR"), from);
    const char *text = (const char *)cli_run_read(path).data;
    if (omitted != NULL) {
        char *rule = strstr(text, omitted);
        const char *rest = strstr(rule, "  # ----");

        memmove(rule, rest, strlen(rest) + 1);
    }
    cli_run_write_text("copy.yaml", text);
}

START_TEST(advised_after_the_upgrade)
{
    const char *name = installed[_i].name;

    publish(name, "", 0);
    ck_assert(!status_advises());
    policy_run_upgrade(&ledger_cluster.run, 3);
    ck_assert(!status_advises());
    publish(name, "", 0);
    cli_must_print("unchanged");
    policy_run_upgrade(&ledger_cluster.run, 4);
    ck_assert(status_advises());
    cli_must_say("  production_merge_traced is new\n");
    cli_must_say("--merges=MODEL/VERSION");
    ck_assert_int_eq(strstr(cli_run_err, "expire after 365d") != NULL,
                     strcmp(name, "default") == 0);
    publish(name, "", 0);
    ck_assert(!status_advises());
}
END_TEST

START_TEST(advised_at_level_5)
{
    static const char *const names[] = {"default", "small", "pipeline"};

    policy_run_upgrade(&ledger_cluster.run, 3);
    policy_run_upgrade(&ledger_cluster.run, 4);
    publish(names[_i], "", 0);
    ck_assert(!status_advises());
    policy_run_upgrade(&ledger_cluster.run, 5);
    ck_assert(status_advises());
    cli_must_say("  aliased_base_in_order is new\n");
    ck_assert_ptr_null(strstr(cli_run_err, "changed"));
    publish(names[_i], "", 0);
    ck_assert(!status_advises());
}
END_TEST

START_TEST(advised_at_level_8)
{
    static const char *const names[] = {"default", "small", "pipeline"};

    for (uint32_t level = 3; level < 8; level++) policy_run_upgrade(&ledger_cluster.run, level);
    publish(names[_i], "", 0);
    ck_assert(!status_advises());
    policy_run_upgrade(&ledger_cluster.run, 8);
    ck_assert(status_advises());
    cli_must_say("  services_name_authors is new\n");
    ck_assert_ptr_null(strstr(cli_run_err, "changed"));
    publish(names[_i], "", 0);
    ck_assert(!status_advises());
}
END_TEST

/* The first released variant lacks the rule about inputs, which every level can apply. */
START_TEST(advised_within_a_level)
{
    copy_policy("level3/default.yaml", "  - id: 1510");
    publish("default", "--file=copy.yaml", 0);
    ck_assert(status_advises());
    cli_must_say("policy/default is an earlier variant than the one installed with this "
                 "program; run 'tally policy publish --policy=default'");
    cli_must_say("  inputs_in_order is new\n");
    cli_must_say("every data set to be registered, pinned and usable");
    ck_assert_ptr_null(strstr(cli_run_err, "changed"));
    ck_assert_ptr_null(strstr(cli_run_err, "production_merge_traced"));
    ck_assert_int_eq(cli_run("status --cluster=u --json"), 0);
    cli_must_print("\"newer_policy\": {");
    publish("default", "", 0);
    ck_assert(!status_advises());
    publish("own", "", TALLY_E_NOT_FOUND);
    cli_must_say("there is no built-in policy named 'own'; give its file with --file");
}
END_TEST

START_TEST(a_file_above_the_level)
{
    struct ledger_run *run = &ledger_cluster.run;
    const struct bytes encoded = policy_run_file(run, "tools/policies/default.yaml");

    policy_run_upgrade(&ledger_cluster.run, 3);
    copy_policy("default.yaml", NULL);
    publish("default", "--file=copy.yaml", TALLY_E_LEVEL);
    cli_must_say(
        "needs feature level 4, but the ledger is at level 3: run 'tally cluster upgrade'");
    /* The ledger denies it as a node that cannot decode it does. */
    struct fixture_spec spec = policy_run_spec(run, 1, encoded, NULL);
    spec.subject = "policy/default";
    policy_run_expect(run, spec, second_admin, (const uint16_t[]){RULE_POLICY_MALFORMED, 0});
    policy_run_upgrade(&ledger_cluster.run, 4);
    publish("default", "--file=copy.yaml", 0);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("cli variants");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, cli_people_open, cli_people_close);
    tcase_add_loop_test(all, a_variant_for_each_level, 0, (int)COUNT(installed));
    tcase_add_loop_test(all, advised_after_the_upgrade, 0, (int)COUNT(installed));
    tcase_add_loop_test(all, advised_at_level_5, 0, 3);
    tcase_add_loop_test(all, advised_at_level_8, 0, 3);
    tcase_add_test(all, advised_within_a_level);
    tcase_add_test(all, a_file_above_the_level);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
