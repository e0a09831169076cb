/* Goal: the class of data reaches every version that is built on them, only a correction lowers
 * it, and votes and approvals follow its changes.
 * Method: commands against a ledger in memory, under a policy that forbids the promotion of
 * versions with confidential or personal data. A status proof must give each answer too. */
#include <stdio.h>
#include <sys/stat.h>

#include "base/count.h"
#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"
#include "support/ledger/policy_run.h"

#define PROMOTE  "promote --environment=production --version=m/1"
#define STRICTER "yes stricter_policy"
#define PUBLIC   "--data-class=public "
#define PERSONAL "--data-class=personal "
#define GUARDED  "data_classes: [confidential, personal]"
#define FORBID   "forbid: gate, events: [stage.transitioned, approval.withdrawn], " GUARDED
#define ONE_VOTE                                                                               \
    "require: gate, events: [stage.transitioned], clauses: [{approvals: {role: [approver], "   \
    "count: 1}}]"

static void begin(uint32_t level, const char *rule)
{
    char text[1024];

    team_open(level);
    (void)snprintf(text, sizeof text,
                   "name: own\nroles: [admin, approver]\n"
                   "rules: [{id: 1100, permit: others, events: [policy.published, "
                   "ledger.upgraded, key.revoked, version.registered, version.revoked, "
                   "approval.requested, approval.granted, approval.withdrawn, "
                   "stage.transitioned, correction.recorded, dataset.registered]}, "
                   "{id: 1200, %s}]\n",
                   rule);
    cli_run_write_text("own.yaml", text);
    team_do("admin+everyone", "policy publish --policy=own --file=own.yaml");
    team_wait(2 * TEAM_DAY_MS);
    team_adapter("a", 1, "");
}

/* Each letter of `files` stands for the content of one file. */
static void data_set(const char *name, const char *files, const char *options)
{
    ck_assert_int_eq(mkdir(name, 0755), 0);
    for (const char *file = files; *file != '\0'; file++) {
        char path[64], rows[8192] = "";

        memset(rows, *file, sizeof rows - 1);
        (void)snprintf(path, sizeof path, "%s/%c.csv", name, *file);
        cli_run_write_text(path, rows);
    }
    team_do("ann", "dataset register --dataset=%s %s %s", name, options, name);
}

static void correct(const char *name, const char *option)
{
    team_do("ria+rob", "correct --file=report --subject=dataset/%s %s", name, option);
}

static void retract(const char *name)
{
    team_do("ria+rob", "retract --file=report --subject=dataset/%s", name);
}

static void compromise_rob(uint64_t since)
{
    team_do("admin+everyone",
            "key revoke --principal=rob --public-key=rob.pub --compromised-since=%llu",
            (unsigned long long)since);
}

static void promote_on_x(void)
{
    team_register("m/1", "a", "--trained-on=x");
    team_do("ops", PROMOTE);
    team_answer("a", "yes");
}

/* The version is trained on x. A step without files is a correction, or else a retraction. */
static const struct {
    bool is_allowed;
    struct step {
        const char *name, *files, *options;
    } steps[5];
} stories[] = {
    {true, {{"x", "ab", PUBLIC}}},
    {false, {{"x", "ab", ""}}},
    {true, {{"x", "ab", ""}, {"x", NULL, PUBLIC}}},
    /* Editions */
    {false, {{"p", "ab", PERSONAL}, {"x", "cd", PUBLIC "--derived-from=p"}}},
    {false, {{"p", "ab", ""}, {"x", "cd", PUBLIC "--derived-from=p"}}},
    {false, {{"p", "ab", PUBLIC}, {"x", "cd", "--derived-from=p"}}},
    {true,
     {{"p", "ab", PERSONAL},
      {"q", "ac", "--derived-from=p"},
      {"q", NULL, PUBLIC},
      {"x", "acd", PUBLIC "--derived-from=q"}}},
    {false,
     {{"p", "ab", PERSONAL},
      {"q", "ac", "--derived-from=p"},
      {"q", NULL, PUBLIC},
      {"x", "abc", PUBLIC "--derived-from=q"}}},
    {true,
     {{"p", "ab", PERSONAL},
      {"q", "ac", "--derived-from=p"},
      {"q", NULL, PUBLIC},
      {"x", "ac", ""}}},
    {false,
     {{"p", "ab", ""},
      {"x", "cd", "--derived-from=p"},
      {"x", NULL, PUBLIC},
      {"p", NULL, PERSONAL}}},
    /* Copies */
    {false, {{"p", "ab", PERSONAL}, {"x", "ab", PUBLIC}}},
    {false, {{"x", "ab", PUBLIC}, {"p", "ab", PERSONAL}}},
    {false, {{"x", "ab", PERSONAL}, {"p", "ab", PERSONAL}, {"x", NULL, PUBLIC}}},
    {true, {{"p", "ab", PERSONAL}, {"x", "ab", ""}, {"p", NULL, PUBLIC}}},
    {true, {{"p", "ab", PERSONAL}, {"x", "ab", PUBLIC}, {"p", NULL, NULL}}},
    {false,
     {{"p", "ab", PERSONAL},
      {"q", "ab", "--data-class=confidential"},
      {"x", "ab", PUBLIC},
      {"p", NULL, NULL}}},
    /* Common files */
    {false, {{"p", "ab", PERSONAL}, {"x", "bc", PUBLIC}}},
    {false, {{"p", "ab", ""}, {"x", "bc", PUBLIC}, {"p", NULL, PERSONAL}}},
    {false, {{"x", "ab", PUBLIC}, {"p", "a", PERSONAL}}},
    {true, {{"x", "ab", PUBLIC}, {"p", "abc", PERSONAL}}},
    {true, {{"p", "ab", PERSONAL}, {"x", "bc", PUBLIC}, {"p", NULL, NULL}}},
    {false, {{"p", "ab", PERSONAL}, {"x", "cd", PUBLIC "--shares-files-with=p"}}},
};

START_TEST(a_class_follows_content_and_sources)
{
    begin(LEVEL_NEWEST, FORBID);
    for (const struct step *step = stories[_i].steps; step->name != NULL; step++) {
        if (step->files != NULL)
            data_set(step->name, step->files, step->options);
        else if (step->options != NULL)
            correct(step->name, step->options);
        else
            retract(step->name);
    }
    if (stories[_i].is_allowed) {
        promote_on_x();
    } else {
        team_register("m/1", "a", "--trained-on=x");
        team_denied("ops", "gate", PROMOTE);
    }
}
END_TEST

START_TEST(a_class_follows_weights_and_generated_data)
{
    begin(LEVEL_NEWEST, FORBID);
    data_set("p", "ab", PERSONAL);
    team_adapter("teacher", _i == 0 ? 1 : 2, "");
    team_register("copy/1", "teacher", "--trained-on=p");
    data_set("x", "cd", _i == 0 ? PUBLIC : PUBLIC "--derived-from=model/copy/version/1");
    team_register("m/1", "a", "--trained-on=x");
    team_denied("ops", "gate", PROMOTE);
    correct("x", PUBLIC);
    if (_i == 0)
        team_denied("ops", "gate", PROMOTE);
    else
        team_do("ops", PROMOTE);
}
END_TEST

START_TEST(an_older_approval_is_warned_only_of_a_known_class)
{
    const uint32_t level = LEVEL_EVIDENCE + (uint32_t)_i / 2;

    begin(level, _i % 2 == 0 ? FORBID : ONE_VOTE ", " GUARDED);
    data_set("x", "ab", "--derived-from=d");
    promote_on_x();
    for (uint32_t next = level + 1; next <= LEVEL_AGEING; next++)
        policy_run_upgrade(&ledger_cluster.run, next);
    team_answer("a", "yes");
    correct("d", "--data-class=confidential");
    team_answer("a", STRICTER);
    correct("d", PUBLIC);
    team_answer("a", "yes");
}
END_TEST

START_TEST(a_raised_class_warns_and_blocks_no_withdrawal)
{
    begin(LEVEL_NEWEST, FORBID);
    data_set("x", "ab", PUBLIC);
    promote_on_x();
    data_set("p", "ab", PERSONAL);
    team_answer("a", STRICTER);
    team_do("val", "withdraw m/1 --approval --environment=production");
}
END_TEST

START_TEST(a_raised_class_makes_a_vote_lapse)
{
    begin(LEVEL_NEWEST, ONE_VOTE);
    team_register("m/1", "a", "--trained-on=d");
    team_do("ann", "request --version=m/1 --environment=production");
    team_do("val", "approve --version=m/1");
    correct("d", PERSONAL);
    team_denied("ops", "a vote has lapsed: principal/val", PROMOTE);
    team_do("val", "approve --version=m/1");
    correct("d", "--data-class=internal");
    team_do("ops", PROMOTE);
}
END_TEST

static const char *const lowered[][2] = {
    {PERSONAL, "key_compromised"},
    {"", "key_compromised"},
    {PUBLIC "--derived-from=p", "key_compromised"},
    {"--data-class=internal", "yes"},
};

START_TEST(an_approval_depends_on_the_correction_that_it_needed)
{
    begin(LEVEL_NEWEST, FORBID);
    const uint64_t since = ledger_size(ledger_cluster.run.ledger);

    data_set("p", "cd", PERSONAL);
    data_set("x", "ab", lowered[_i][0]);
    correct("x", PUBLIC);
    promote_on_x();
    compromise_rob(since);
    team_answer("a", lowered[_i][1]);
}
END_TEST

START_TEST(an_approval_depends_on_the_retraction_of_a_newer_copy)
{
    begin(LEVEL_NEWEST, FORBID);
    const uint64_t since = ledger_size(ledger_cluster.run.ledger);

    data_set("x", "ab", PUBLIC);
    data_set("p", "ab", PERSONAL);
    retract("p");
    promote_on_x();
    compromise_rob(since);
    team_answer("a", "key_compromised");
    team_denied("ops", "gate", PROMOTE);
}
END_TEST

START_TEST(later_copies_and_editions_do_not_enlarge_a_proof)
{
    struct team_reads first = {0};

    begin(LEVEL_NEWEST, FORBID);
    data_set("x", "ab", PUBLIC);
    promote_on_x();
    for (char letter = 'e'; letter < 'k'; letter++) {
        const char copy[] = {'c', letter, '\0'}, edition[] = {'a', 'b', letter, '\0'};

        data_set(copy, "ab", "--data-class=internal");
        data_set(edition, edition, PERSONAL "--derived-from=x");
        const struct team_reads reads = team_reads_of("a");

        if (first.count == 0) first = reads;
        ck_assert_uint_eq(reads.count, first.count);
        ck_assert_uint_eq(reads.size, first.size);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli class rules");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, NULL, team_close);
    tcase_add_loop_test(all, a_class_follows_content_and_sources, 0, COUNT(stories));
    tcase_add_loop_test(all, a_class_follows_weights_and_generated_data, 0, 2);
    tcase_add_loop_test(all, an_older_approval_is_warned_only_of_a_known_class, 0, 4);
    tcase_add_test(all, a_raised_class_warns_and_blocks_no_withdrawal);
    tcase_add_test(all, a_raised_class_makes_a_vote_lapse);
    tcase_add_loop_test(all, an_approval_depends_on_the_correction_that_it_needed, 0,
                        COUNT(lowered));
    tcase_add_test(all, an_approval_depends_on_the_retraction_of_a_newer_copy);
    tcase_add_test(all, later_copies_and_editions_do_not_enlarge_a_proof);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
