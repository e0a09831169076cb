/* Tests the forms of --base in `register` and `check`, and the base that follows from a
 * version's sources. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/cli.h"
#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_shared.h"
#include "support/command/cli_team.h"

#define REGISTER "register --model=m --version=9 "

/* base/b has the folder `base`, and base/c the folder `c`. m/1 and m/2 are on base/b, m/3 is on
 * base/c, and m/1 is approved. The folders `new` and `whole` are not registered. */
static void setup(void)
{
    team_open(LEVEL_NEWEST);
    team_adapter("a1", 1, "");
    team_adapter("a2", 2, "");
    team_adapter("a3", 3, "");
    team_adapter("new", 4, "");
    team_whole("c", 5);
    team_whole("whole", 6);
    team_do("ann", "base register --base=c c");
    team_register("m/1", "a1", "");
    team_register("m/2", "a2", "");
    team_do("ann", "register --model=m --version=3 --base=c a3");
    team_approve("m/1");
}

/* The check prints the base of the version that was just registered from `folder`. */
static void must_have_base(const char *folder, const char *base)
{
    char text[64];

    ck_assert_int_eq(cli_run("check --cluster=u --environment=production --json %s", folder),
                     TALLY_E_NOT_APPROVED);
    (void)snprintf(text, sizeof text, "\"subject\": \"%s\"", base);
    cli_must_print(text);
}

/* ---- register ---- */

static const struct {
    const char *options, *folder, *base;
} registrations[] = {
    {"--base=./base", "new", "base/b"},      {"--base=c/", "new", "base/c"},
    {"--merges=m/1,m/2", "whole", "base/b"}, {"--merges=m/3", "whole", "base/c"},
    {"--quantises=m/3", "whole", "base/c"},  {"--merges=m/1,m/3 --base=c", "whole", "base/c"},
};

START_TEST(register_finds_the_base)
{
    team_do("ann", REGISTER "%s %s", registrations[_i].options, registrations[_i].folder);
    must_have_base(registrations[_i].folder, registrations[_i].base);
}
END_TEST

START_TEST(register_reads_a_name_as_a_name)
{
    ck_assert_int_eq(rename("c", "b"), 0);
    team_do("ann", REGISTER "--base=b new");
    must_have_base("new", "base/b");
}
END_TEST

static const struct {
    const char *line;
    enum tally_err err;
    const char *message;
} refusals[] = {
    {REGISTER "--base=./whole new", TALLY_E_NOT_FOUND,
     "no registered base model has the files"},
    {REGISTER "--base=./gone new", TALLY_E_INVALID, "--base=./gone is a path"},
    {REGISTER "--base=whole new", TALLY_E_NOT_FOUND, "write --base=./whole"},
    {REGISTER "--base=base/../c new", TALLY_E_INVALID, "does not identify a registered base"},
    {REGISTER "--merges=m/1,m/3 whole", TALLY_E_INVALID, "different bases, base/b and base/c"},
    {REGISTER "--merges=m/1 --quantises=m/3 whole", TALLY_E_INVALID, "different bases"},
    {REGISTER "--merges=m/1,m/8 whole", TALLY_E_NOT_FOUND,
     "'model/m/version/8' is not registered"},
    {REGISTER "whole", TALLY_E_INVALID, "--base is missing"},
};

START_TEST(register_refuses)
{
    cli_as("ann", (int)refusals[_i].err, refusals[_i].line);
    cli_must_say(refusals[_i].message);
}
END_TEST

START_TEST(register_does_not_choose_between_two_names)
{
    team_do("ann", "base register --base=twin c");
    cli_as("ann", TALLY_E_INVALID, REGISTER "--base=./c new");
    cli_must_say("as both base/c and base/twin");
}
END_TEST

/* ---- check ---- */

#define CHECK     "check --cluster=u --environment=production "
#define UNCHECKED "no files of the base were read"

START_TEST(check_says_that_it_compared_only_a_name)
{
    ck_assert_int_eq(cli_run(CHECK "--base=base/b a1"), TALLY_OK);
    cli_must_print(UNCHECKED);
    cli_must_say("there is no directory 'base/b'");
    ck_assert_int_eq(cli_run(CHECK "--base=b a1"), TALLY_OK);
    cli_must_print(UNCHECKED);
    ck_assert_int_eq(cli_run(CHECK "--base=base/b --json a1"), TALLY_OK);
    cli_must_print("\"base_by_name\": true");
    ck_assert_int_eq(cli_run(CHECK "--base=base/c a1"), TALLY_E_NOT_APPROVED);
    ck_assert_int_eq(cli_run(CHECK "--base=base a1"), TALLY_OK);
    ck_assert_ptr_null(strstr(cli_run_out, UNCHECKED));
}
END_TEST

/* The node resolves the name to the approved root, as a lying node would for any name. */
START_TEST(check_requires_that_the_answer_names_the_base)
{
    team_do("ann", "base register --base=twin base");
    ck_assert_int_eq(cli_run(CHECK "--base=twin a1"), TALLY_E_NOT_APPROVED);
    cli_must_say("the approved base is base/b and not base/twin");
    ck_assert_str_eq(cli_run_out, "");
}
END_TEST

START_TEST(check_reads_a_path_that_exists)
{
    ck_assert_int_eq(rename("c", "base/b"), 0);
    ck_assert_int_eq(cli_run(CHECK "--base=base/b a1"), TALLY_E_NOT_APPROVED);
}
END_TEST

/* Without a document store, the checksums in the registration still show what was added. */
START_TEST(check_names_the_files_of_a_changed_base)
{
    team_approve("m/3");
    cli_run_write_text("c/README.md", "# C");
    ck_assert_int_eq(unlink("c/config.json"), 0);
    if (_i == 1) ck_assert_int_eq(setenv("TALLY_DOCUMENTS", "empty", 1), 0);
    ck_assert_int_eq(cli_run(CHECK "--base=./c a3"), TALLY_E_NOT_APPROVED);
    ck_assert_int_eq(unsetenv("TALLY_DOCUMENTS"), 0);
    cli_must_print(_i == 0 ? "of the base: added: README.md; missing: config.json"
                           : "of the base: added: README.md; 1 file is missing");
    cli_must_say("exactly the registered files of base/c");
}
END_TEST

START_TEST(check_compares_other_weights_with_the_named_version)
{
    ck_assert_int_ne(cli_run(CHECK "--version=m/1 new"), TALLY_OK);
    cli_must_print("changed: adapter_model.safetensors");
    cli_must_say("exactly the registered files of model/m/version/1");
}
END_TEST

/* The directory is missing, and nothing may take its place. */
static const char *const missing[] = {
    "--base=./b",
    "--base=b/",
    "--base=gone",
    "--base=b --quiet",
    "--base=b --strict",
    "--base=b --copy=to",
    "--base=./base/b",
    "--base=base/b/",
    "--base=base/gone",
    "--base=base/b --quiet",
    "--base=base/b --cache=cache --max-age=1h --trust=report",
};

START_TEST(check_fails_without_the_directory)
{
    ck_assert_int_eq(cli_run(CHECK "%s a1", missing[_i]), TALLY_E_NOT_FOUND);
    ck_assert_str_eq(cli_run_out, "");
}
END_TEST

START_TEST(check_does_not_read_a_broken_path_as_a_name)
{
    ck_assert_int_eq(cli_run(CHECK "--base=base/b --copy-base=to a1"), TALLY_E_INVALID);
    ck_assert_int_eq(symlink("gone", "base/b"), 0);
    ck_assert_int_ne(cli_run(CHECK "--base=base/b a1"), TALLY_OK);
    ck_assert_int_eq(rename("base", "moved"), 0);
    ck_assert_int_eq(symlink("gone", "base"), 0);
    ck_assert_int_eq(cli_run(CHECK "--base=base/b a1"), TALLY_E_NOT_FOUND);
    ck_assert_int_eq(unlink("base"), 0);
    ck_assert_int_eq(cli_run(CHECK "--base=base/b a1"), TALLY_OK);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli base");
    TCase *all = tcase_create("all");

    cli_shared_fixture(all, setup, team_close);
    tcase_add_loop_test(all, register_finds_the_base, 0, (int)COUNT(registrations));
    tcase_add_test(all, register_reads_a_name_as_a_name);
    tcase_add_loop_test(all, register_refuses, 0, (int)COUNT(refusals));
    tcase_add_test(all, register_does_not_choose_between_two_names);
    tcase_add_test(all, check_says_that_it_compared_only_a_name);
    tcase_add_test(all, check_requires_that_the_answer_names_the_base);
    tcase_add_test(all, check_reads_a_path_that_exists);
    tcase_add_loop_test(all, check_names_the_files_of_a_changed_base, 0, 2);
    tcase_add_test(all, check_compares_other_weights_with_the_named_version);
    tcase_add_loop_test(all, check_fails_without_the_directory, 0, (int)COUNT(missing));
    tcase_add_test(all, check_does_not_read_a_broken_path_as_a_name);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
