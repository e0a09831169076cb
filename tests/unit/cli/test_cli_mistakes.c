/* Goal: a mistaken registration is announced before it is signed, can be retracted, and is then
 * hidden from lists and shown to approvers and auditors.
 * Method: commands against a real ledger in memory under the default policy. */
#include <check.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_fleet.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"

#define LOG    "--from-log=log --trust=trust"
#define REASON "The job took the wrong folder."
#define M1     "model/m/version/1"
#define M2     "model/m/version/2"

static void must_lack(const char *text, const char *part)
{
    ck_assert_msg(strstr(text, part) == NULL, "unexpected '%s' in %.2000s", part, text);
}

static void read_only(const char *line)
{
    ck_assert_msg(cli_run("%s", line) == 0, "%s: %s", line, cli_run_err);
}

static void retract(const char *subject)
{
    team_do("ria+rob", "retract --subject=%s --file=why", subject);
}

static void open_ledger(uint32_t level)
{
    team_open(level);
    cli_run_write_text("why", REASON "\n");
    team_adapter("a", 1, "");
}

/* m/1 is live, and m/2 claims that its weights were trained on dataset/d. */
static void open_with_mistake(uint32_t level)
{
    open_ledger(level);
    team_register("m/1", "a", "");
    team_approve("m/1");
    team_deploy("m/1", "a");
    team_adapter("resaved", 1, "again");
    team_register("m/2", "resaved", "--trained-on=d");
}

/* The pack must verify, and a saved state must give the same page. */
static const char *page_of(const char *version)
{
    ck_assert_msg(cli_run("report pack --version=%s --out=pack " LOG, version) == 0, "%s",
                  cli_run_err);
    read_only("verify --trust=trust pack");
    ck_assert_int_eq(
        cli_run("report pack --version=%s --out=again --state=state " LOG, version), 0);
    char *again = strdup((const char *)cli_run_read("again/evidence.html").data);
    const char *page = (const char *)cli_run_read("pack/evidence.html").data;

    ck_assert(again != NULL && strcmp(page, again) == 0);
    free(again);
    return page;
}

START_TEST(a_registration_names_the_approved_versions_that_it_changes)
{
    open_with_mistake((uint32_t)_i);
    cli_must_say(M1 ", which is approved: it gains the input dataset/d");
    team_register("m/3", "a", "--trained-on=d");
    must_lack(cli_run_err, "the event changes");
    team_whole("merged", 7);
    team_register("copy/1", "merged", "--merges=m/1");
    team_approve("copy/1");
    team_do("ann", "model create --model=risky --owner=ann --risk-tier=high");
    team_register("risky/1", "a", "--trained-on=d");
    cli_must_say(M1 ", which is approved: its risk tier goes from low to high");
    if (_i >= 5) cli_must_say("model/copy/version/1, which is approved: its risk");
    must_lack(cli_run_err, "changes " M2);
    if (_i >= 7) {
        retract("model/risky/version/1");
        cli_must_say(M2 ": its risk tier goes from high to low");
    } else {
        ck_assert_int_eq(cli_run("retract --cluster=u --key=ria --with=rob --file=why "
                                 "--subject=" M2),
                         TALLY_E_LEVEL);
    }
    team_close();
}
END_TEST

START_TEST(a_run_with_the_wrong_output_is_announced_too)
{
    open_ledger(7);
    team_register("m/1", "a", "");
    team_approve("m/1");
    team_do("ann", "run start --run=m/r --base=b --trained-on=d --method=lora "
                   "--hyper-parameters=report");
    team_do("ann", "run complete --run=m/r --output-root=a --flop=1");
    cli_must_say(M1 ", which is approved: it gains the input dataset/d");
    team_register("m/2", "a", "--run=r");
    retract(M2);
    cli_must_say("it loses the input dataset/d");
    cli_fleet_export();
    const char *page = page_of("m/1");

    ck_assert_ptr_nonnull(strstr(page, "made from <bdi>base/b</bdi>, <bdi>dataset/d</bdi>."));
    must_lack(page, "<title>dataset/d");
    team_close();
}
END_TEST

START_TEST(the_wrong_folder_is_hidden_and_shown)
{
    static const char *const views[] = {"show --cluster=u m/1", "show --cluster=u m/2",
                                        "pending --cluster=u --version=m/1"};

    open_with_mistake(7);
    retract(M2);
    cli_must_say(M1 ", which is approved: it loses the input dataset/d");
    team_do("ria", "dataset quarantine --dataset=d --cause=quality");
    team_answer("a", "yes");
    read_only("list --cluster=u m");
    must_lack(cli_run_out, "m/2");
    team_do("ann", "request --version=m/1 --environment=staging");
    for (size_t i = 0; i < sizeof views / sizeof *views; i++) {
        read_only(views[i]);
        cli_must_print("it claimed the input dataset/d");
        cli_must_print("the state of dataset/d: in quarantine");
        cli_must_print("by principal/ria and principal/rob");
        cli_must_print("| " REASON);
    }
    ck_assert_int_eq(cli_run("register m/2 --cluster=u --key=ann --ack=committed --base=base/b "
                             "--trained-on=d --once resaved"),
                     TALLY_E_DENIED);
    cli_fleet_export();
    read_only("report derived --dataset=d " LOG);
    cli_must_print("retracted_weights");
    read_only("report bundle --version=m/1 --json " LOG);
    cli_must_print("\"retracted\"");
    const char *page = strstr(page_of("m/1"), "<dt>Retracted</dt>");

    ck_assert_ptr_nonnull(page);
    const char *end = strstr(page, "</dd>");

    ck_assert_ptr_nonnull(memmem(page, (size_t)(end - page), REASON, strlen(REASON)));
    ck_assert_ptr_nonnull(memmem(page, (size_t)(end - page), ">rob<", strlen(">rob<")));
    must_lack(page, "<title>" M2);
    read_only("show --cluster=u m/1 --json");
    json_t *shown = json_loads(cli_run_out, 0, NULL);
    const char *event = NULL;

    ck_assert_int_eq(
        json_unpack(shown, "{s:{s:[{s:s}]}}", "facts", "retractions", "event", &event), 0);
    team_do("ria", "erase request --subject=" M2 " --ground=no-purpose --due=1d --target=%s",
            event);
    json_decref(shown);
    team_do("ria+rob", "erase execute --subject=" M2 " --method=destroyed");
    read_only(views[0]);
    cli_must_print("reason: erased");
    team_close();
}
END_TEST

/* The retraction comes before or after the corrected version goes live. */
START_TEST(the_wrong_base_leaves_no_trace_in_a_comparison)
{
    open_ledger(7);
    team_whole("wrong", 50);
    team_do("ria", "base register --base=wrong wrong");
    team_do("ann", "register m/1 --base=base/wrong a");
    if (_i == 0) {
        retract(M1);
        cli_must_say("changes no input, licence or risk tier");
    }
    team_register("m/2", "a", "");
    team_approve("m/2");
    team_deploy("m/2", "a");
    if (_i == 1) retract(M1);
    team_do("ria+rob", "base status --base=wrong --status=revoked");
    team_answer("a", "yes");
    team_adapter("next", 2, "");
    team_register("m/3", "next", "");
    team_approve("m/3");
    cli_fleet_export();
    const char *page = page_of("m/3");

    ck_assert_ptr_nonnull(strstr(page, M2));
    must_lack(page, M1);
    team_close();
}
END_TEST

START_TEST(a_retracted_base_is_not_found_by_its_content)
{
    cli_run_verbose();
    open_ledger(7);
    team_whole("big", 50);
    team_do("ria", "base register --base=first --name=acme/big --licence=cc-by-nc-4.0 big");
    team_do("ria", "base register --base=second --name=acme/big --licence=mit big");
    team_do("ann", "register m/1 --base=second a");
    retract("base/first");
    cli_must_say(M1 ": it loses the licence cc-by-nc-4.0 of base/second");
    team_do("ann", "register m/2 --base=./big a");
    cli_must_say("has the files of base/second");
    team_do("ann", "register m/3 --base=acme/big a");
    cli_must_say("is registered as base/second");
    read_only("show --cluster=u m/1");
    cli_must_print("base/first, which has content of base/second, was retracted");
    cli_must_print("it claimed the licence cc-by-nc-4.0");
    ck_assert_int_eq(cli_run("retract --cluster=u --key=ria --file=why --subject=model/m"),
                     TALLY_E_INVALID);
    team_close();
}
END_TEST

START_TEST(a_retracted_version_is_not_led_to_end_a_finding)
{
    open_with_mistake(7);
    retract(M2);
    team_do("ria", "dataset quarantine --dataset=d --cause=quality");
    retract("dataset/d");
    read_only("show --cluster=u m/2");
    cli_must_print("the input dataset/d was retracted");
    cli_must_print("tally list m");
    must_lack(cli_run_out, "tally dataset release");
    team_close();
}
END_TEST

START_TEST(a_void_retraction_is_shown_as_void)
{
    open_with_mistake(7);
    const unsigned long long since = ledger_size(ledger_cluster.run.ledger);

    retract(M2);
    team_do("admin+everyone",
            "key revoke --principal=rob --public-key=rob.pub --compromised-since=%llu", since);
    read_only("show --cluster=u m/1");
    cli_must_print("so the claims apply again");
    cli_fleet_export();
    read_only("report derived --dataset=d " LOG);
    cli_must_print(M2);
    ck_assert_ptr_nonnull(strstr(page_of("m/1"), "<title>dataset/d"));
    team_close();
}
END_TEST

START_TEST(the_signers_learn_of_uses_and_findings)
{
    open_with_mistake(7);
    team_adapter("alone", 2, "");
    team_register("copy/1", "alone", "--trained-on=d");
    team_denied("ria+rob", "it is approved for production", "retract --file=why --subject=" M1);
    team_denied("ria+rob", "names it as an input", "retract --file=why --subject=dataset/d");
    team_do("ria", "dataset quarantine --dataset=d --cause=quality");
    team_denied("ria+rob", "retraction_ends_finding", "retract --file=why --subject=" M2);
    cli_must_say(M1);
    retract("model/copy/version/1");
    cli_must_say("can escape a finding by leaving out dataset/d");
    team_close();
}
END_TEST

START_TEST(a_pack_does_not_compare_with_a_copy_that_was_never_approved)
{
    open_ledger(LEVEL_NEWEST);
    team_register("m/1", "a", "");
    team_register("m/2", "a", "");
    team_approve("m/2");
    team_deploy("m/2", "a");
    team_adapter("b", 2, "");
    team_register("m/3", "b", "");
    team_approve("m/3");
    cli_fleet_export();
    const char *changes = strstr(page_of("m/3"), "<section id=changes>");

    ck_assert_ptr_nonnull(changes);
    ck_assert_ptr_nonnull(strstr(changes, M2));
    must_lack(changes, M1);
    team_close();
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("cli_mistakes");
    TCase *cases = tcase_create("all");

    tcase_set_timeout(cases, 120);
    tcase_add_loop_test(cases, a_registration_names_the_approved_versions_that_it_changes, 4,
                        8);
    tcase_add_test(cases, a_run_with_the_wrong_output_is_announced_too);
    tcase_add_test(cases, the_wrong_folder_is_hidden_and_shown);
    tcase_add_loop_test(cases, the_wrong_base_leaves_no_trace_in_a_comparison, 0, 2);
    tcase_add_test(cases, a_retracted_base_is_not_found_by_its_content);
    tcase_add_test(cases, a_retracted_version_is_not_led_to_end_a_finding);
    tcase_add_test(cases, a_void_retraction_is_shown_as_void);
    tcase_add_test(cases, the_signers_learn_of_uses_and_findings);
    tcase_add_test(cases, a_pack_does_not_compare_with_a_copy_that_was_never_approved);
    suite_add_tcase(suite, cases);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
