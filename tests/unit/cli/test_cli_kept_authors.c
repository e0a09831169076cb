/* Goal: whoever is an author of some weights stays an author of every later version that has
 * them, and nobody approves the output of their own job under a built-in policy. Method:
 * commands against a ledger in memory. Each part that val can take in a run is combined with
 * several ways of registering the weights without that run. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/count.h"
#include "formats/event/feature.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"

#define START    "run start --run=m/r --method=lora --hyper-parameters=report --base=b "
#define COMPLETE "run complete --run=m/r --output-root=a --flop=1e9"
#define REGISTER "register --model=m --base=b a --version="
#define ADMINS   "admin+everyone"
#define RULE     "services_name_authors"

enum { LEVEL = FEATURE_LEVEL(FEATURE_NAMED_AUTHORS) };

static void add_service(const char *name, const char *responsible)
{
    ck_assert_int_eq(cli_run("keygen --name=%s --out=%s", name, name), 0);
    team_do(ADMINS, "principal register --principal=%s --kind=service", name);
    team_do(ADMINS, "key enrol --principal=%s --public-key=%s.pub", name, name);
    team_do(ADMINS, "role grant --principal=%s --role=author", name);
    team_do(ADMINS, "principal update --principal=%s --responsible=%s", name, responsible);
    team_do(responsible,
            "delegation grant --principal=%s --scope=model --events=train "
            "--expires=90d",
            name);
}

/* val can also train. The service ci acts for ann, and vals for val. */
static void open_team(uint32_t level)
{
    char folder[1024];

    team_open(level);
    ck_assert_int_eq(setenv("XDG_DATA_HOME", getcwd(folder, sizeof folder), 1), 0);
    team_adapter("a", 1, "");
    team_do(ADMINS, "role grant --principal=val --role=author");
    team_do(ADMINS, "role grant --principal=val --role=steward");
    add_service("ci", "ann");
    add_service("vals", "val");
}

static int run_as(const char *who, const char *line)
{
    return cli_run("%s --key=%s --cluster=u --ack=committed", line, who);
}

static void val_may_not_vote(const char *version)
{
    char line[64];

    team_do("ann", "request --environment=production --version=%s", version);
    (void)snprintf(line, sizeof line, "approve --version=%s", version);
    team_denied("val", "vote_void", line);
    cli_must_say("is an author of");
}

/* ---- the authors of weights ---- */

static const struct {
    const char *starter, *options, *completer;
} parts[] = {{"val", "", "val"},
             {"val", "--trained-on=d", "ann"},
             {"ann", "", "val"},
             {"ci", "--authors=val", "ci"},
             {"vals", "--authors=ann", "vals"},
             {"ci", "--authors=ann --with=val:responsibility", "ci"},
             {"ann", "--code=first", "ann"},
             {"ann", "--code=second", "ann"}};

static const struct {
    const char *earlier; /* the options of a registration of the exact output, or NULL */
    const char *file;    /* that is then written, or NULL */
    const char *version, *options;
} ways[] = {{NULL, "a/README.md", "m/2", "--run=r"},
            {NULL, "a/README.md", "m/2", ""},
            {NULL, "a/README.md", "m/2", "--trained-on=d --authors=eve"},
            {NULL, "a/README.md", "copy/2", ""},
            {NULL, "a/notes.txt", "m/2", ""},
            {NULL, "a/notes.txt", "copy/2", ""},
            {NULL, NULL, "m/2", ""},
            {NULL, NULL, "copy/2", ""},
            {"--run=r", NULL, "m/2", ""},
            {"--run=r", "a/notes.txt", "copy/2", ""},
            {"", "a/notes.txt", "copy/2", ""}};

START_TEST(an_author_of_the_run_cannot_vote)
{
    auto part = parts[(size_t)_i % COUNT(parts)];
    auto way = ways[(size_t)_i % COUNT(ways)];

    open_team(LEVEL);
    if (strstr(part.options, "--code") != NULL) {
        team_whole("code", 7);
        team_do("val", "code register --code=first code");
        team_do("ann", "code register --code=second code");
    }
    cli_run_write_text("a/notes.txt", "before");
    team_do(part.starter, START "%s", part.options);
    team_do(part.completer, COMPLETE);
    if (way.earlier != NULL) team_register("m/1", "a", way.earlier);
    if (way.file != NULL) cli_run_write_text(way.file, "after");
    team_register(way.version, "a", way.options);
    team_do("ann", "register %s --base=b a --once %s", way.version, way.options);
    val_may_not_vote(way.version);
    team_close();
}
END_TEST

START_TEST(a_copy_keeps_the_names_of_the_first_registration)
{
    open_team(LEVEL);
    team_do("ci", REGISTER "1 --authors=val");
    team_register("copy/1", "a", "");
    cli_must_say("the version also names the authors of its weights: val");
    val_may_not_vote("copy/1");
    team_do("ci", REGISTER "2 --authors=eve");
    val_may_not_vote("m/2");
    team_close();
}
END_TEST

START_TEST(a_name_on_a_later_copy_reaches_no_further_one)
{
    open_team(LEVEL);
    team_register("m/1", "a", "");
    team_register("copy/1", "a", "--authors=val");
    team_register("m/2", "a", "");
    team_approve("m/2");
    team_close();
}
END_TEST

START_TEST(only_other_names_correct_a_retracted_one)
{
    open_team(LEVEL);
    team_do("ci", REGISTER "1 --authors=val");
    team_do("ria+rob", "retract --file=report --subject=model/m/version/1");
    team_register("m/2", "a", _i == 0 ? "" : "--authors=eve");
    if (_i == 0)
        val_may_not_vote("m/2");
    else
        team_approve("m/2");
    team_close();
}
END_TEST

START_TEST(the_advice_for_an_unproved_run_has_its_authors)
{
    open_team(LEVEL);
    cli_run_write_text("a/README.md", "before");
    team_do("val", START "--trained-on=d");
    team_do("val", COMPLETE);
    cli_run_write_text("a/README.md", "after");
    ck_assert_int_eq(system("rm -r tally/outputs && rm -f *.files"), 0);
    ck_assert_int_eq(run_as("ann", REGISTER "1 --run=r"), TALLY_E_DENIED);
    cli_must_say("--trained-on=d --authors=val");
    team_close();
}
END_TEST

START_TEST(a_run_that_cannot_be_compared_keeps_its_authors)
{
    open_team(LEVEL);
    cli_run_write_text("a/README.md", "before");
    team_do("val", START "%s", _i == 0 ? "" : "--trained-on=d");
    team_do("val", COMPLETE);
    cli_run_write_text("a/README.md", "after");
    ck_assert_int_eq(system("rm -r tally/outputs && rm -f *.files"), 0);
    team_register("m/1", "a", _i == 2 ? "--trained-on=d" : "");
    cli_must_say("model/m/run/r counts as the origin of these weights");
    val_may_not_vote("m/1");
    team_adapter("later", 2, "");
    team_register("m/2", "later", "");
    team_approve("m/2");
    team_close();
}
END_TEST

START_TEST(an_attempt_that_was_not_recorded_hides_no_output)
{
    open_team(LEVEL);
    team_do("val", START);
    ck_assert_int_ne(run_as("val", "run complete --run=m/typo --output-root=a --flop=1e9"), 0);
    cli_run_write_text("a/README.md", "before");
    cli_run_write_text("a/notes.txt", "before");
    team_do("val", COMPLETE);
    cli_run_write_text("a/README.md", "after");
    team_register("copy/1", "a", "");
    val_may_not_vote("copy/1");
    team_close();
}
END_TEST

START_TEST(an_unproved_run_does_not_stand_in_for_a_starter)
{
    open_team(LEVEL);
    team_do("ci", START "--authors=eve");
    team_do("ci", COMPLETE);
    ck_assert_int_eq(system("rm -r tally/outputs && rm -f *.files"), 0);
    team_adapter("other", 2, "");
    team_denied("ci", RULE, "register m/1 --base=b other");
    team_close();
}
END_TEST

START_TEST(a_run_with_other_weights_adds_no_author)
{
    open_team(LEVEL);
    team_do("val", START);
    team_do("val", COMPLETE);
    team_adapter("other", 2, "");
    team_register("m/1", "other", "");
    team_approve("m/1");
    team_close();
}
END_TEST

START_TEST(too_many_authors_need_a_source)
{
    open_team(LEVEL);
    team_do("val", START "--authors=eve,eli,ria,rob,ops,oda,ole,admin");
    team_do("val", COMPLETE);
    team_adapter("exact", 1, "");
    cli_run_write_text("a/README.md", "card");
    ck_assert_int_eq(run_as("ann", REGISTER "2 --run=r"), TALLY_E_INVALID);
    cli_must_say("at most 8");
    team_register("m/1", "exact", "--run=r");
    team_register("m/2", "a", "--converts=m/1 --authors=everyone");
    val_may_not_vote("m/2");
    team_close();
}
END_TEST

START_TEST(an_older_level_only_warns)
{
    open_team(LEVEL - 1);
    team_do("val", START);
    team_do("val", COMPLETE);
    cli_run_write_text("a/README.md", "card");
    team_do("ci", REGISTER "1 --run=r");
    cli_must_say("the authors of these weights (val) may be able to vote");
    team_close();
}
END_TEST

/* ---- jobs ---- */

START_TEST(a_service_must_name_an_author)
{
    open_team(LEVEL);
    team_denied("ci", RULE, START);
    cli_must_say("add --authors=PRINCIPAL");
    team_denied("ci", RULE, REGISTER "1");
    cli_must_say("for a scheduled job, the person who is responsible for the service");
    ck_assert_int_eq(run_as("ci", REGISTER "1 --json"), TALLY_E_DENIED);
    cli_must_print("add --authors=PRINCIPAL");
    ck_assert_int_eq(run_as("ci", START "--authors=ci"), TALLY_E_INVALID);
    ck_assert_int_eq(run_as("ci", REGISTER "1 --authors=ci"), TALLY_E_INVALID);
    cli_must_say("cannot be its own only author");
    team_do("ci", REGISTER "1 --authors=ann");
    team_approve("m/1");
    team_close();
}
END_TEST

START_TEST(a_job_names_its_starter_once)
{
    open_team(LEVEL);
    team_do("ci", START "--authors=val");
    team_do("ci", COMPLETE);
    if (_i == 1) cli_run_write_text("a/README.md", "card");
    team_do("ci", REGISTER "1 --run=r");
    team_do("ci", REGISTER "1 --run=r --once");
    val_may_not_vote("m/1");
    team_close();
}
END_TEST

START_TEST(earlier_authors_do_not_stand_in_for_a_starter)
{
    open_team(LEVEL);
    team_do("val", START);
    team_do("val", COMPLETE);
    cli_run_write_text("a/README.md", "card");
    team_denied("ci", RULE, REGISTER "1 --run=r");
    team_do("ci", REGISTER "1 --run=r --authors=eve");
    val_may_not_vote("m/1");
    team_denied("ci", RULE, REGISTER "2");
    team_close();
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("cli_kept_authors");
    TCase *cases = tcase_create("kept_authors");

    tcase_set_timeout(cases, 120);
    tcase_add_loop_test(cases, an_author_of_the_run_cannot_vote, 0, 2 * (int)COUNT(ways));
    tcase_add_test(cases, a_copy_keeps_the_names_of_the_first_registration);
    tcase_add_test(cases, a_name_on_a_later_copy_reaches_no_further_one);
    tcase_add_loop_test(cases, only_other_names_correct_a_retracted_one, 0, 2);
    tcase_add_test(cases, the_advice_for_an_unproved_run_has_its_authors);
    tcase_add_loop_test(cases, a_run_that_cannot_be_compared_keeps_its_authors, 0, 3);
    tcase_add_test(cases, an_attempt_that_was_not_recorded_hides_no_output);
    tcase_add_test(cases, an_unproved_run_does_not_stand_in_for_a_starter);
    tcase_add_test(cases, a_run_with_other_weights_adds_no_author);
    tcase_add_test(cases, too_many_authors_need_a_source);
    tcase_add_test(cases, an_older_level_only_warns);
    tcase_add_test(cases, a_service_must_name_an_author);
    tcase_add_loop_test(cases, a_job_names_its_starter_once, 0, 2);
    tcase_add_test(cases, earlier_authors_do_not_stand_in_for_a_starter);
    suite_add_tcase(suite, cases);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
