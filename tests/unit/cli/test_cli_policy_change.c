/* Goal: a policy can be exported, edited and published, and its signers learn what changes,
 * even from a node that lies. Method: commands on a ledger in memory, whose node signs status
 * proofs and can be made to misreport the policy in force. */
#include <check.h>
#include <glob.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "auditor/explain/policy_change.h"
#include "auditor/log/cluster.h"
#include "base/text/text.h"
#include "formats/event/level.h"
#include "output/out.h"
#include "pending/pending.h"
#include "program/region.h"
#include "support/check_main.h"
#include "support/command/cli_evidence.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_shared.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"
#include "support/ledger/paper_ledger.h"
#include "support/ledger/policy_run.h"
#include "support/ledger/status_run.h"

#define OWN(limit)                                                                             \
    "name: own # ours\nroles: [approver]\nrules:\n  - {id: 1100, permit: all}\n"               \
    "  - {id: 1200, require: accurate, events: [stage.transitioned], clauses: [{evidence: "    \
    "{kind: quality, metrics: [{name: acc, at_least: " limit "}]}}]}\n"
#define LOWERED "Rule accurate: acc at least 0.92 -> 0.52\n"
#define CANCELS "It cancels version 3, which is published but not in force.\n"

static struct ledger_run *const run = &ledger_cluster.run;
static const struct cluster_calls *honest;
static struct cluster_calls node;
static struct region *region;

static enum tally_err answer_with_proof(struct tally_client *,
                                        const struct tally_question *question,
                                        const struct tally_answer **ret_answer,
                                        struct tally_diag *)
{
    static struct tally_answer answer;

    answer = status_run_answer(run, question);
    *ret_answer = &answer;
    return TALLY_OK;
}

/* Reports the pending version as the one in force. */
static enum tally_err false_status(struct tally_client *client,
                                   const struct tally_status_result **ret_result,
                                   struct tally_diag *diag)
{
    static struct tally_status_result status;

    ck_assert_int_eq(honest->status(client, ret_result, diag), TALLY_OK);
    status = **ret_result;
    status.policy_version++;
    *ret_result = &status;
    return TALLY_OK;
}

static enum tally_err no_status(struct tally_client *, const struct tally_status_result **,
                                struct tally_diag *diag)
{
    tally_diag_set(diag, "no node responds");
    return TALLY_E_TIMEOUT;
}

static void publish(const char *yaml, const char *options)
{
    cli_run_write_text("own.yaml", yaml);
    team_do(ADMINS, "policy publish --file=own.yaml --documents=store %s", options);
}

/* Leaves the publication of NAME.yaml in NAME.pending, for the second admin to sign. */
static void propose(const char *name)
{
    ck_assert_msg(cli_run("policy publish --file=%s.yaml --out=%s --key=admin "
                          "--with=everyone.pub --cluster=u",
                          name, name) == TALLY_E_SIGNERS,
                  "%s", cli_run_err);
}

static void setup(void)
{
    team_open(LEVEL_NEWEST);
    region = region_open();
    honest = cluster_calls;
    node = *honest;
    node.answer = answer_with_proof;
    cli_run_write("trust", paper_trust_of(&run->fixture, 0), 0644);
}

static void teardown(void)
{
    region_close(region);
    team_close();
}

static const char *exported(const char *store)
{
    ck_assert_msg(cli_run("policy export --cluster=u --documents=%s", store) == 0, "%s",
                  cli_run_err);
    return region_strdup(region, cli_run_out);
}

/* Returns what a second signer of this policy reads. */
static const char *lines_for(const char *yaml, struct policy_change_query query)
{
    struct arena *arena = region_arena(region);
    const char *all = "";
    struct pending pending;

    cli_run_write_text("next.yaml", yaml);
    (void)remove("next.pending");
    propose("next");
    ck_assert_int_eq(pending_read("next.pending", arena, &pending, NULL), TALLY_OK);
    json_auto_t *lines = policy_change_lines(&query, &pending.event);

    JSON_EACH (lines, line) all = region_printf(region, "%s%s\n", all, json_string_value(line));
    return all;
}

static struct policy_change_query online(const char *trust_file)
{
    return (struct policy_change_query){.cluster = {&node, (struct tally_client *)(void *)run},
                                        .trust_file = trust_file,
                                        .with_requests = true};
}

static void must_have(const char *text, const char *part)
{
    ck_assert_msg(strstr(text, part) != NULL, "'%s' is not in: %.2000s", part, text);
}

/* ---- what a signer reads ---- */

START_TEST(the_first_signer_sees_the_difference)
{
    publish(OWN("0.92"), "");
    cli_must_print("Setting name: default -> own\n");
    publish(OWN("0.52"), "--dry-run");
    cli_must_print(LOWERED);
    publish(OWN("0.52"), "");
    cli_must_print("Compared with version 2, which is in force (unverified: no trust file was "
                   "given):\n" LOWERED);
}
END_TEST

START_TEST(only_a_different_policy_ends_requests)
{
    publish(OWN("0.92"), "");
    team_adapter("a", 1, "");
    team_register("m/1", "a", "");
    team_do("ann", REQUEST "m/1");
    ck_assert_str_eq(lines_for(OWN("0.52"), online("trust")),
                     "Compared with version 2, which is in force:\n" LOWERED
                     "When it takes effect, it ends the open request of m/1 for production "
                     "(unverified).\n");
    publish(OWN("0.52"), "--delay=1d");
    ck_assert_str_eq(lines_for(OWN("0.92"), online("trust")),
                     "The policy equals version 2, which is in force.\n" CANCELS);
}
END_TEST

START_TEST(a_node_cannot_pass_off_a_pending_policy)
{
    publish(OWN("0.92"), "");
    publish(OWN("0.52"), "--delay=1d");
    node.status = false_status;
    ck_assert_str_eq(lines_for(OWN("0.52"), online("trust")),
                     "Compared with version 2, which is in force:\n" LOWERED CANCELS);
    must_have(lines_for(OWN("0.52"), online(NULL)), "(unverified: ");
    node.answer = honest->answer; /* it sends no proof */
    must_have(lines_for(OWN("0.52"), online("trust")), "(unverified: ");
}
END_TEST

START_TEST(without_the_ledger_the_whole_policy_is_shown)
{
    const struct policy_change_query queries[] = {online("trust"), {}};

    node.status = no_status;
    for (size_t i = 0; i < COUNT(queries); i++) {
        const char *lines = lines_for(OWN("0.52"), queries[i]);

        must_have(lines, "The difference from the policy in force is unknown");
        must_have(lines, "Rule all (1100): permit, for every event\n");
        must_have(lines, "acc at least 0.52\n");
    }
}
END_TEST

START_TEST(another_ledger_contributes_nothing)
{
    publish(OWN("0.92"), "");
    cli_run_write_text("next.yaml", OWN("0.52"));
    propose("next");
    run->fixture.ledger_id.bytes[0] ^= 1;
    ck_assert_int_eq(cli_run("sign next.pending --key=everyone --cluster=u"), 0);
    run->fixture.ledger_id.bytes[0] ^= 1;
    cli_must_print("is unknown (the event is for another ledger");
    cli_must_print("acc at least 0.52\n");
    ck_assert_ptr_null(strstr(cli_run_out, "0.92"));
}
END_TEST

START_TEST(a_limit_names_its_clause)
{
#define CLAUSE(kind, limit)                                                                    \
    "{evidence: {kind: " kind ", suite: s, metrics: [{name: acc, at_least: " limit "}]}}"
#define THREE(a, b, c)                                                                         \
    "name: own\nroles: [approver]\nrules:\n  - {id: 1100, permit: all}\n"                      \
    "  - {id: 1200, require: r, events: [stage.transitioned], clauses: [" a "," b "," c "]}\n"
    publish(THREE(CLAUSE("quality", "0.9"), CLAUSE("safety", "0.9"), CLAUSE("safety", "0.8")),
            "");
    const char *lines = lines_for(
        THREE(CLAUSE("quality", "0.5"), CLAUSE("safety", "0.5"), CLAUSE("safety", "0.8")),
        online("trust"));

    must_have(lines, "0.9 -> 0.5 (quality evidence, suite s)\n");
    must_have(lines, "0.9 -> 0.5 (safety evidence, suite s, clause 2)\n");
}
END_TEST

START_TEST(a_first_policy_is_all_new)
{
    cli_people_open_level(LEVEL_NEWEST);
    region = region_open();
    node = *cluster_calls;
    ck_assert_int_eq(cli_run("policy export --cluster=u"), TALLY_E_NOT_FOUND);
    const char *lines = lines_for(OWN("0.52"), online(NULL));

    must_have(lines, "No policy is in force");
    must_have(lines, "acc at least 0.52\n");
    region_close(region);
    cli_people_close();
}
END_TEST

/* ---- the export ---- */

START_TEST(the_export_keeps_the_comments)
{
    must_have(exported("store"), "# "); /* of the built-in policy */
    publish(OWN("0.92"), "");
    ck_assert_str_eq(exported("store"), OWN("0.92"));
    cli_must_say("unverified");
    publish(OWN("0.52"), "--delay=1d");
    ck_assert_str_eq(exported("store"), OWN("0.92"));
    team_do(ADMINS, "policy publish own --cancel");
    ck_assert_str_eq(exported("store"), OWN("0.92"));
}
END_TEST

START_TEST(the_export_ignores_a_file_with_other_rules)
{
    cli_run_write_text("other.yaml", OWN("0.52"));
    publish(OWN("0.92"), "--commit=other.yaml");
    ck_assert_str_eq(exported("store"), OWN("0.92"));
}
END_TEST

START_TEST(a_retry_is_the_same_event)
{
    cli_run_write_text("own.yaml", OWN("0.92"));
    propose("own");
    cli_run_write_text("own.yaml", OWN("0.92") "# a remark\n");
    propose("own");
}
END_TEST

START_TEST(a_store_that_fails_does_not_stop_a_publication)
{
    cli_run_write_text("store", "not a folder");
    publish(OWN("0.92"), "");
    cli_must_say("an export will lack the comments");
    must_have(exported("store"), "at_least: 0.92");
}
END_TEST

static const char *source_path(const char *path)
{
    return region_printf(region, "%s/%s", getenv("TALLY_SOURCE_DIR"), path);
}

/* Under another name, a built-in policy must be written from the recorded rules. */
static const char *renamed(const char *path)
{
    const char *name = strstr((const char *)cli_run_read(path).data, "\nname: ");

    return region_printf(region, "name: own%s", strchr(name + 1, '\n'));
}

static void must_export_without_file(const char *yaml)
{
    publish(yaml, "");
    const char *text = exported("empty");

    ck_assert(bytes_equal(policy_run_compile(run, text), policy_run_compile(run, yaml)));
    publish(text, "");
    cli_must_print("already in force");
}

START_TEST(every_shipped_policy_is_exported_without_its_file)
{
    glob_t found;

    ck_assert_int_eq(glob(source_path("tools/policies/{,*/}*.yaml"), GLOB_BRACE, NULL, &found),
                     0);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        const char *path = found.gl_pathv[i];

        if (!text_ends(path, ".cases.yaml") && !text_ends(path, ".persons.yaml"))
            must_export_without_file(renamed(path));
    }
    globfree(&found);
}
END_TEST

/* The page adds a role and its rules to the policy `small`, in the items of a list. */
START_TEST(the_examples_are_exported_without_their_file)
{
    const char *small = renamed(source_path("tools/policies/small.yaml"));
    const char *yaml = region_printf(region, "name: own\nroles:\n  - steward%s",
                                     strstr(small, "\nroles:") + strlen("\nroles:"));
    char *page = region_strdup(
        region,
        (const char *)cli_run_read(source_path("docs/reference/policy-examples.md")).data);
    bool is_rule = false;
    unsigned count = 0;

    for (const char *line; (line = strsep(&page, "\n")) != NULL;) {
        is_rule &= !text_ends(line, "END");
        if (is_rule) yaml = region_printf(region, "%s%s\n", yaml, line + strlen("   "));
        count += is_rule;
        is_rule |= strstr(line, "cat >>acme.yaml") != NULL;
    }
    ck_assert_uint_gt(count, 20);
    must_export_without_file(yaml);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("cli_policy_change");
    TCase *all = tcase_create("all"), *first = tcase_create("first");

    cli_shared_fixture(all, setup, teardown);
    tcase_add_test(all, the_first_signer_sees_the_difference);
    tcase_add_test(all, only_a_different_policy_ends_requests);
    tcase_add_test(all, a_node_cannot_pass_off_a_pending_policy);
    tcase_add_test(all, without_the_ledger_the_whole_policy_is_shown);
    tcase_add_test(all, another_ledger_contributes_nothing);
    tcase_add_test(all, a_limit_names_its_clause);
    tcase_add_test(all, the_export_keeps_the_comments);
    tcase_add_test(all, the_export_ignores_a_file_with_other_rules);
    tcase_add_test(all, a_retry_is_the_same_event);
    tcase_add_test(all, a_store_that_fails_does_not_stop_a_publication);
    tcase_add_test(all, every_shipped_policy_is_exported_without_its_file);
    tcase_add_test(all, the_examples_are_exported_without_their_file);
    tcase_add_test(first, a_first_policy_is_all_new);
    suite_add_tcase(suite, all);
    suite_add_tcase(suite, first);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
