/* Goal: a stop of one split of a folder spares the versions that used only another, or else the
 * registration says that it does not. A stop of the folder or of its source reaches every
 * split. Method: commands against a ledger in memory. */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"

#define TRAIN       "dataset register train corpus/train.csv"
#define OTHER_FILES "a stop of any other file of that data set reaches it too"

static void write_rows(const char *path, char letter)
{
    char rows[8192] = "";

    memset(rows, letter, sizeof rows - 1);
    cli_run_write_text(path, rows);
}

static void register_corpus(uint32_t level, const char *options)
{
    team_open(level);
    ck_assert_int_eq(mkdir("corpus", 0755), 0);
    write_rows("corpus/train.csv", 'a');
    write_rows("corpus/test.csv", 'b');
    team_do("ann", "dataset register corpus --licence=mit %s corpus", options);
}

static void approve_on_train(void)
{
    team_do("ann", "dataset register test corpus/test.csv");
    team_adapter("a", 1, "");
    team_register("m/1", "a", "--trained-on=train");
    team_approve("m/1");
}

START_TEST(a_stop_of_the_test_split_spares_the_training_split)
{
    register_corpus((uint32_t)_i, "");
    team_do("ann", TRAIN " --draft");
    cli_must_print("\"licence\": \"mit\"");
    team_do("ann", TRAIN " --once");
    cli_must_say("its licence is copied");
    ck_assert_ptr_null(strstr(cli_run_err, OTHER_FILES));
    team_do("ann", TRAIN " --once");
    approve_on_train();
    team_do("ria", "dataset quarantine test --cause=quality");
    team_answer("a", "yes");
    team_do("ria", "dataset quarantine corpus --cause=quality");
    team_answer("a", "data_quarantined");
}
END_TEST

START_TEST(a_source_of_the_folder_needs_the_link)
{
    register_corpus(LEVEL_NEWEST, "--derived-from=d");
    team_do("ann", TRAIN);
    cli_must_say(OTHER_FILES);
    approve_on_train();
    team_do("ria", "dataset quarantine d --cause=quality");
    team_answer("a", "data_quarantined");
}
END_TEST

START_TEST(every_link_to_the_folder_is_explained)
{
    static const char *const options[] = {"--derived-from=corpus", "--licence=isc"};

    register_corpus(LEVEL_NEWEST, "");
    team_do("ann", TRAIN " %s", options[_i]);
    cli_must_say(OTHER_FILES);
}
END_TEST

START_TEST(once_takes_over_only_a_licence_that_can_be_a_copy)
{
    register_corpus(LEVEL_NEWEST, "");
    team_do("ann", TRAIN " --licence=isc --derived-from=corpus");
    ck_assert_int_ne(cli_run(TRAIN " --once --key=ann --cluster=u --ack=committed"), 0);
    cli_must_say("conflicts with");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli splits");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, NULL, team_close);
    tcase_add_loop_test(all, a_stop_of_the_test_split_spares_the_training_split, 5,
                        LEVEL_NEWEST + 1);
    tcase_add_test(all, a_source_of_the_folder_needs_the_link);
    tcase_add_loop_test(all, every_link_to_the_folder_is_explained, 0, 2);
    tcase_add_test(all, once_takes_over_only_a_licence_that_can_be_a_copy);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
