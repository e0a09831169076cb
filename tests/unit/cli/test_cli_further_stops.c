/* Goal: the commands that end a stop show its cause, and end nothing that they did not show.
 * Bases and rollbacks are stopped and freed with the usual commands, and a waiting removal
 * survives an unrelated change.
 * Method: commands under the default policy against a real ledger in memory. */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/count.h"
#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"

#define LICENCE "the quarantine for licence by principal/ria"
#define SAFETY  "the quarantine for safety by principal/"

static void open_at(uint32_t level)
{
    team_open(level);
    team_adapter("a", 1, "");
    team_register("m/1", "a", "--trained-on=d");
    team_approve("m/1");
    team_deploy("m/1", "a");
}

static void set_up(void)
{
    open_at(LEVEL_NEWEST);
}

/* ---- quarantines ---- */

static const struct subject {
    const char *quarantine, *release, *reason, *receipt;
} subjects[] = {
    {"quarantine m/1", "release m/1 --report=report", "quarantined",
     "model-m-version-1.version.released.tlog-proof"},
    {"dataset quarantine d", "dataset release d --report=report", "data_quarantined",
     "dataset-d.dataset.released.tlog-proof"},
    {"quarantine base/b", "release base/b --report=report", "input_quarantined",
     "base-b.base_model.status.tlog-proof"},
    {"base status b --status=quarantined", "base status b --status=released --advisory=report",
     "input_quarantined", "base-b.base_model.status.tlog-proof"},
};

static void refuse_release(const struct subject *subject, int status)
{
    ck_assert_int_eq(cli_run("%s --key=ria --with=rob --cluster=u", subject->release), status);
}

/* Reads the hashes that a refused release has listed. */
static void read_listed(char first[65], char second[65])
{
    static const char option[] = "--quarantine=";
    const char *at = strstr(cli_run_err, option);

    ck_assert_ptr_nonnull(at);
    (void)snprintf(first, 65, "%.64s", at + strlen(option));
    at = strstr(at + 1, option);
    ck_assert_ptr_nonnull(at);
    (void)snprintf(second, 65, "%.64s", at + strlen(option));
}

START_TEST(a_waiting_release_leaves_a_later_quarantine)
{
    const struct subject *subject = &subjects[_i];

    team_do("ria", "%s --cause=licence", subject->quarantine);
    ck_assert_int_eq(cli_run("%s --key=ria --with=rob.pub --cluster=u", subject->release),
                     TALLY_E_SIGNERS);
    cli_must_say("the release is for " LICENCE);
    team_do("rob", "%s --cause=safety", subject->quarantine);
    ck_assert_int_eq(cli_run("sign --key=rob --cluster=u %s.pending", subject->receipt), 0);
    cli_must_say("the release is for " LICENCE);
    cli_must_say("stays in quarantine, because " SAFETY "rob");
    ck_assert_msg(cli_run("%s --key=ria --with=rob.pub --cluster=u", subject->release) == 0,
                  "%s", cli_run_err);
    cli_must_say("stays in quarantine, because " SAFETY "rob");
    team_answer("a", subject->reason);
    team_do("ria+rob", "%s", subject->release);
    cli_must_say("the release is for " SAFETY "rob");
    team_answer("a", "yes");
}
END_TEST

START_TEST(several_quarantines_are_released_only_by_name)
{
    const struct subject *subject = &subjects[_i];
    char first[65], second[65];

    team_do("ria", "%s --cause=licence", subject->quarantine);
    team_do("rob", "%s --cause=safety", subject->quarantine);
    refuse_release(subject, TALLY_E_INVALID);
    cli_must_say(LICENCE);
    cli_must_say(SAFETY "rob");
    read_listed(first, second);
    team_do("ria", "%s --cause=privacy", subject->quarantine);
    team_do("ria+rob", "%s --quarantine=%s,%s", subject->release, first, second);
    cli_must_say("stays in quarantine, because the quarantine for privacy");
    team_answer("a", subject->reason);
}
END_TEST

START_TEST(several_releases_wait_together)
{
    static const char release[] = "release m/1 --report=report --key=ria --with=rob.pub "
                                  "--cluster=u";
    char hashes[2][65];

    team_do("ria", "quarantine m/1 --cause=licence");
    team_do("rob", "quarantine m/1 --cause=safety");
    ck_assert_int_eq(cli_run("%s", release), TALLY_E_INVALID);
    read_listed(hashes[0], hashes[1]);
    ck_assert_int_eq(cli_run("%s --quarantine=%s,%s", release, hashes[0], hashes[1]),
                     TALLY_E_SIGNERS);
    for (size_t i = 0; i < COUNT(hashes); i++)
        ck_assert_int_eq(cli_run("sign --key=rob --cluster=u model-m-version-1.%.12s.version."
                                 "released.tlog-proof.pending",
                                 hashes[i]),
                         0);
    ck_assert_int_eq(cli_run("%s --quarantine=%s,%s", release, hashes[0], hashes[1]), 0);
    team_answer("a", "yes");
}
END_TEST

START_TEST(a_replaced_quarantine_is_not_open)
{
    const struct subject *subject = &subjects[_i];

    for (int night = 0; night < 3; night++)
        team_do("ria", "%s --cause=licence", subject->quarantine);
    team_do("ria+rob", "%s", subject->release);
    ck_assert_ptr_null(strstr(cli_run_err, "stays in quarantine"));
    team_answer("a", "yes");
    refuse_release(subject, TALLY_E_NOT_FOUND);
}
END_TEST

START_TEST(a_repeated_release_does_not_end_a_new_quarantine)
{
    const struct subject *subject = &subjects[_i];

    team_do("ria", "%s --cause=licence", subject->quarantine);
    team_do("ria+rob", "%s", subject->release);
    team_do("rob", "%s --cause=safety", subject->quarantine);
    refuse_release(subject, TALLY_E_INVALID);
    cli_must_say(SAFETY "rob");
    team_answer("a", subject->reason);
}
END_TEST

/* ---- revocations ---- */

START_TEST(a_repeated_revocation_needs_one_override)
{
    for (int night = 0; night < 3; night++)
        team_do("ria+rob", "base status b --status=revoked");
    team_do("ria", "quarantine base/b --cause=safety");
    cli_as("ria", TALLY_E_INVALID, "override --subject=base/b --file=report --with=rob");
    cli_must_say(", revoked");
    cli_must_say(", quarantined, for safety");
    team_do("ria+rob", "release base/b --report=report");
    team_answer("a", "input_revoked");
    team_do("ria+rob", "override --subject=base/b --file=report");
    team_answer("a", "yes");
    cli_as("ria", TALLY_E_NOT_FOUND, "override --subject=base/b --file=report --with=rob");
    for (int night = 0; night < 3; night++) team_do("ria+rob", "revoke m/1 --cause=safety");
    team_do("ria+rob", "override --subject=model/m/version/1 --file=report");
}
END_TEST

/* ---- bases ---- */

START_TEST(a_base_has_its_own_phrases_and_needs_two_people)
{
    team_do("val", "incident open 17 --severity=high --kind=harm");
    team_do("ria", "quarantine base/b --cause=security --incident=17");
    cli_must_print("Quarantined the base model b.");
    cli_must_print("tally release base/b --comment=TEXT");
    team_denied("ria", "two_persons", "release base/b --report=report");
    team_do("ria+rob", "release base/b --report=report");
    cli_must_print("Recorded the release of the base model b from one quarantine.");
    cli_as("ria", TALLY_E_NOT_FOUND, "override --subject=base/b --file=report --with=rob");
}
END_TEST

START_TEST(a_model_may_be_named_base)
{
    team_do("ann", "model create base --owner=ann --risk-tier=low");
    team_adapter("b", 2, "");
    team_register("base/1", "b", "");
    team_do("ria", "quarantine base/1 --cause=safety");
    team_answer("b", "quarantined");
    team_answer("a", "yes");
}
END_TEST

/* ---- suspensions ---- */

START_TEST(a_reinstatement_shows_every_cause)
{
    team_do("admin", "principal suspend eve --cause=misuse");
    team_do("admin+everyone", "principal reinstate eve");
    team_do("admin", "principal suspend eve --cause=compromise");
    team_do("everyone", "principal suspend eve --cause=investigation");
    team_do("admin+everyone", "principal reinstate eve");
    cli_must_say("ends the suspension for compromise by principal/admin");
    cli_must_say("ends the suspension for investigation by principal/everyone");
    ck_assert_ptr_null(strstr(cli_run_err, "misuse"));
    cli_as("admin", TALLY_E_NOT_FOUND, "principal reinstate eve --with=everyone");
}
END_TEST

/* ---- deployments ---- */

static void add_version(const char *version, const char *folder, unsigned weights)
{
    team_adapter(folder, weights, "");
    team_register(version, folder, "");
    team_approve(version);
}

static void deploy_at_f(const char *version, const char *folder)
{
    team_do("ops", "deploy start f --version=%s", version);
    team_do("ops", "deploy activate f --root=%s", folder);
}

START_TEST(a_stopping_rollback_can_be_overridden)
{
    add_version("m/2", "b", 2);
    team_deploy("m/2", "b");
    team_do("ops", "deploy rollback e --cause=safety");
    team_answer("b", "rolled_back");
    team_do("ria+rob", "override --subject=endpoint/e --file=report");
    team_answer("b", "yes");
}
END_TEST

START_TEST(a_rollback_does_not_return_to_a_version_that_a_rollback_stops)
{
    add_version("m/2", "b", 2);
    add_version("m/3", "c", 3);
    team_deploy("m/2", "b");
    deploy_at_f("m/2", "b");
    deploy_at_f("m/3", "c");
    team_do("ops", "deploy rollback e --cause=fairness");
    cli_as("ops", TALLY_E_NOT_FOUND, "deploy rollback f --cause=health");
    cli_must_say("except for what was rolled back in its environment");
}
END_TEST

START_TEST(a_rollback_names_other_endpoints_before_it_is_signed)
{
    add_version("m/2", "b", 2);
    team_deploy("m/2", "b");
    deploy_at_f("m/2", "b");
    ck_assert_int_eq(
        cli_run("deploy rollback e --cause=safety --key=ops --with=rob.pub --cluster=u"),
        TALLY_E_SIGNERS);
    cli_must_say("also stops model/m/version/2 at endpoint/f");
}
END_TEST

START_TEST(an_older_level_warns_that_a_rollback_stops_nothing)
{
    open_at(8);
    add_version("m/2", "b", 2);
    team_deploy("m/2", "b");
    team_do("ops", "deploy rollback e --cause=safety");
    cli_must_say("below feature level 9 a rollback stops no gate");
    team_answer("b", "yes rolled_back");
    team_close();
}
END_TEST

START_TEST(a_waiting_removal_survives_an_unrelated_change)
{
    static const char *const removals[] = {
        "deploy retire e --root=a",
        "alias remove m --alias=champion --environment=production",
        "deploy rollback e --from=m/1 --to=m/3 --cause=health",
    };
    static const char signers[] = "--key=ops --with=rob.pub --cluster=u --out=removal";

    add_version("m/2", "b", 2);
    add_version("m/3", "c", 3);
    team_do("ops", "alias set m/1 --alias=champion --environment=production");
    ck_assert_int_eq(cli_run("%s %s", removals[_i], signers), TALLY_E_SIGNERS);
    team_do("ops", "alias set m/2 --alias=challenger --environment=production");
    team_do("ops", "deploy start e --version=m/2");
    team_do("ops", "deploy activate e --root=b --add");
    ck_assert_int_eq(cli_run("sign --key=rob removal.pending"), 0);
    ck_assert_msg(cli_run("%s %s", removals[_i], signers) == 0, "%s", cli_run_err);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli further stops");
    TCase *all = tcase_create("all"), *older = tcase_create("older");

    tcase_set_timeout(all, 60);
    tcase_add_checked_fixture(all, set_up, team_close);
    tcase_add_loop_test(all, a_waiting_release_leaves_a_later_quarantine, 0, COUNT(subjects));
    tcase_add_loop_test(all, several_quarantines_are_released_only_by_name, 0, COUNT(subjects));
    tcase_add_test(all, several_releases_wait_together);
    tcase_add_loop_test(all, a_replaced_quarantine_is_not_open, 0, COUNT(subjects));
    tcase_add_loop_test(all, a_repeated_release_does_not_end_a_new_quarantine, 0,
                        COUNT(subjects));
    tcase_add_test(all, a_repeated_revocation_needs_one_override);
    tcase_add_test(all, a_base_has_its_own_phrases_and_needs_two_people);
    tcase_add_test(all, a_model_may_be_named_base);
    tcase_add_test(all, a_reinstatement_shows_every_cause);
    tcase_add_test(all, a_stopping_rollback_can_be_overridden);
    tcase_add_test(all, a_rollback_does_not_return_to_a_version_that_a_rollback_stops);
    tcase_add_test(all, a_rollback_names_other_endpoints_before_it_is_signed);
    tcase_add_loop_test(all, a_waiting_removal_survives_an_unrelated_change, 0, 3);
    suite_add_tcase(suite, all);
    tcase_set_timeout(older, 60);
    tcase_add_test(older, an_older_level_warns_that_a_rollback_stops_nothing);
    suite_add_tcase(suite, older);
    return check_main(suite);
}
