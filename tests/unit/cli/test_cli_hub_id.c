/* Tests that a hub id names a registered base in an event, and never by a guess. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/cli.h"
#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_shared.h"
#include "support/command/cli_team.h"

#define REGISTER "register --model=m --version=9 "
#define CHECK    "check --cluster=u --environment=production "
#define FIRST    "1111111111111111111111111111111111111111"
#define SECOND   "2222222222222222222222222222222222222222"

/* org/Chat is base/chat, and org/two has the two revisions base/old and base/new. */
static void setup(void)
{
    ck_assert_int_eq(setenv("HF_HUB_CACHE", "hub", 1), 0);
    team_open(LEVEL_NEWEST);
    team_adapter("a", 1, "");
    for (unsigned i = 2; i <= 5; i++) team_whole((char[]){'w', (char)('0' + i), '\0'}, i);
    team_do("ann", "base register --base=chat --name=org/Chat --revision=" FIRST " w2");
    team_do("ann", "base register --base=old --name=org/two --revision=" FIRST " w3");
    team_do("ann", "base register --base=new --name=org/two --revision=" SECOND " w4");
    team_do("ann", "base register --base=g --name=gpt2 w5");
}

/* Moves a folder into the cache, as the main branch of org/NAME. */
static void cache(const char *folder, const char *name, const char *commit)
{
    static const char *const parts[] = {"", "/refs", "/snapshots"};
    char path[128];

    ck_assert_int_eq(mkdir("hub", 0700), 0);
    for (size_t i = 0; i < COUNT(parts); i++) {
        (void)snprintf(path, sizeof path, "hub/models--org--%s%s", name, parts[i]);
        ck_assert_int_eq(mkdir(path, 0700), 0);
    }
    (void)snprintf(path, sizeof path, "hub/models--org--%s/snapshots/%s", name, commit);
    ck_assert_int_eq(rename(folder, path), 0);
    (void)snprintf(path, sizeof path, "hub/models--org--%s/refs/main", name);
    cli_run_write_text(path, commit);
}

static void must_have_base(const char *base)
{
    char text[64];

    ck_assert_int_eq(cli_run(CHECK "--json a"), TALLY_E_NOT_APPROVED);
    (void)snprintf(text, sizeof text, "\"subject\": \"%s\"", base);
    cli_must_print(text);
}

static const char *const ids[][2] = {
    {"org/Chat", "base/chat"},
    {"ORG/chat", "base/chat"},
    {"org/two@" FIRST, "base/old"},
    {"org/two@2222222", "base/new"},
};

START_TEST(register_finds_the_base)
{
    team_do("ann", REGISTER "--base=%s a", ids[_i][0]);
    must_have_base(ids[_i][1]);
}
END_TEST

/* What comes before and after the id. */
static const char *const naming[][2] = {
    {REGISTER "--base=", "a"},
    {REGISTER "--prompts-for=", "prompts"},
    {"run start --run=m/r --base=", "--method=lora --hyper-parameters=report"},
    {"base status --base=", "--status=advisory"},
};

START_TEST(every_command_takes_one_revision_only)
{
    cli_run_verbose();
    char line[256];

    ck_assert_int_eq(mkdir("prompts", 0700), 0);
    cli_run_write_text("prompts/system.txt", "Be brief.");
    cache("w4", "two", SECOND);
    (void)snprintf(line, sizeof line, "%sorg/two %s", naming[_i][0], naming[_i][1]);
    cli_as("ann", _i == 1 ? TALLY_E_NOT_FOUND : TALLY_E_INVALID, line);
    cli_must_say("as base/old (revision " FIRST "), base/new (revision " SECOND ")");
    team_do(_i == 3 ? "ria" : "ann", "%sorg/two@main %s", naming[_i][0], naming[_i][1]);
    cli_must_say("is registered as base/new");
}
END_TEST

START_TEST(another_revision_is_not_the_base)
{
    cli_as("ann", TALLY_E_INVALID, REGISTER "--base=org/Chat@" SECOND " a");
    cli_as("ann", TALLY_E_INVALID, REGISTER "--base=org/Chat@1 a");
    cache("w3", "Chat", SECOND);
    cli_as("ann", TALLY_E_INVALID, REGISTER "--base=org/Chat a");
    cli_must_say("is registered as base/chat");
    cli_must_say("the cached revision " SECOND
                 ", run 'tally base register --base=NAME org/Chat'");
}
END_TEST

START_TEST(a_base_without_the_id_is_found_by_its_files)
{
    cache("w5", "copy", FIRST);
    team_do("ann", REGISTER "--base=org/copy a");
    must_have_base("base/g");
}
END_TEST

START_TEST(a_valid_name_stays_a_name)
{
    cli_as("ann", TALLY_E_NOT_FOUND, REGISTER "--base=gpt2 a");
    cli_must_say("give --base=base/g");
}
END_TEST

static const char *const proposals[][2] = {
    {"org/Chat\"", "give --base=base/chat"},
    {"gpt2\"", "give --base=base/g"},
    {"org/two\"", "give the name of the one that you mean"},
    {"org/two\",\"revision\":\"" SECOND "\"", "give --base=base/new"},
    {"org/New-7B\",\"revision\":\"v2\"",
     "run 'hf download org/New-7B --revision=v2' and 'tally base register --base=new-7b "
     "org/New-7B@v2', and give --base=base/new-7b"},
    {"org/x; rm y\"", "with 'tally base register' if necessary"},
};

START_TEST(a_missing_base_is_proposed)
{
    char json[256];

    (void)snprintf(json, sizeof json,
                   "{\"peft_type\":\"LORA\",\"base_model_name_or_path\":\"%s}",
                   proposals[_i][0]);
    cli_run_write_text("a/adapter_config.json", json);
    cli_as("ann", TALLY_E_INVALID, REGISTER "a");
    cli_must_say(proposals[_i][1]);
}
END_TEST

/* Whoever registers a base can give it any hub id. */
START_TEST(a_check_takes_an_id_only_for_the_cached_files)
{
    team_do("ann", REGISTER "--base=org/Chat a");
    team_approve("m/9");
    ck_assert_int_eq(cli_run(CHECK "--base=org/Chat a"), TALLY_E_NOT_FOUND);
    cache("w2", "Chat", FIRST);
    ck_assert_int_eq(cli_run(CHECK "--base=org/Chat a"), TALLY_OK);
    team_whole("w6", 6);
    team_do("ann", "base register --base=rival --name=org/Chat --revision=" FIRST " w6");
    ck_assert_int_eq(cli_run(CHECK "--base=org/Chat a"), TALLY_OK);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli hub id");
    TCase *all = tcase_create("all");

    cli_shared_fixture(all, setup, team_close);
    tcase_add_loop_test(all, register_finds_the_base, 0, (int)COUNT(ids));
    tcase_add_loop_test(all, every_command_takes_one_revision_only, 0, (int)COUNT(naming));
    tcase_add_test(all, another_revision_is_not_the_base);
    tcase_add_test(all, a_base_without_the_id_is_found_by_its_files);
    tcase_add_test(all, a_valid_name_stays_a_name);
    tcase_add_loop_test(all, a_missing_base_is_proposed, 0, (int)COUNT(proposals));
    tcase_add_test(all, a_check_takes_an_id_only_for_the_cached_files);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
