/* Goal: each list and `tally show` give the present state of a subject, and a name that means
 * nothing is an error. Method: commands against a ledger in memory. The state of each input is
 * compared with the ledger's answer about a version that is built from it. */
#include <jansson.h>
#include <string.h>
#include <sys/stat.h>

#include "base/count.h"
#include "formats/event/level.h"
#include "output/out.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"

#define ADMINS "admin+everyone"

static void open_team(void)
{
    team_open(LEVEL_NEWEST);
}

static void prints(const char *command, const char *text)
{
    ck_assert_msg(cli_run("%s --cluster=u", command) == 0, "%s: %s", command, cli_run_err);
    cli_must_print(text);
}

static void refuses(const char *command, int status, const char *text)
{
    ck_assert_msg(cli_run("%s --cluster=u", command) == status, "%s: %s", command, cli_run_err);
    cli_must_say(text);
}

/* The list and `tally show` must agree. */
static void must_have(const char *kind, const char *name, const char *key, const char *value)
{
    ck_assert_msg(cli_run("%s list --json --cluster=u", kind) == 0, "%s", cli_run_err);
    json_auto_t *list = json_loads(cli_run_out, 0, nullptr);
    const json_t *item = out_find(json_object_get(list, "items"), "name", name);

    ck_assert_msg(out_is(item, key, value), "%s is not %s: %s", name, value, cli_run_out);
    ck_assert_msg(cli_run("show %s/%s --json --cluster=u", kind, name) == 0, "%s", cli_run_err);
    json_auto_t *shown = json_loads(cli_run_out, 0, nullptr);

    ck_assert_msg(out_is(shown, key, value), "%s is not %s: %s", name, value, cli_run_out);
}

static unsigned long long next_record(void)
{
    return ledger_size(ledger_cluster.run.ledger);
}

START_TEST(a_principal_has_its_present_state_and_roles)
{
    must_have("principal", "admin", "state", "active");
    team_do(ADMINS, "principal suspend --principal=ann --cause=investigation");
    must_have("principal", "ann", "state", "suspended");
    team_do(ADMINS, "principal reinstate --principal=ann");
    must_have("principal", "ann", "state", "active");
    team_do(ADMINS, "role grant --principal=ann --role=deployer --expires=2d");
    prints("show ann", "deployer until ");
    team_wait(3 * TEAM_DAY_MS);
    team_do(ADMINS, "role revoke --principal=ann --role=owner");
    prints("show ann", "author, deployer (expired)\n");
    prints("principal list", "author for model/other");
}
END_TEST

START_TEST(what_a_compromised_key_granted_is_not_listed_as_held)
{
    team_do(ADMINS, "principal suspend --principal=eli --cause=investigation");
    const unsigned long long since = next_record();

    team_do(ADMINS, "principal reinstate --principal=eli");
    team_do(ADMINS, "role grant --principal=ann --role=deployer");
    team_do(ADMINS, "principal register --principal=mole --kind=human");
    team_do("everyone+admin",
            "key revoke --principal=admin --public-key=admin.pub --compromised-since=%llu",
            since);
    must_have("principal", "eli", "state", "suspended");
    must_have("principal", "mole", "state", "compromised");
    prints("show ann", "deployer (compromised)");
}
END_TEST

START_TEST(a_base_has_the_findings_against_its_weights)
{
    team_whole("whole", 7);
    team_do("ria", "base register --base=first whole");
    team_do("ria", "base register --base=second whole");
    team_do("ria", "base status --base=first --status=quarantined --cause=safety");
    must_have("base", "second", "state", "quarantined");
    prints("base list", "quarantined through first");
    must_have("base", "b", "state", "clear");
    team_do("ria+rob",
            "base status --base=first --status=released --advisory=whole/config.json");
    must_have("base", "second", "state", "clear");

    team_whole("tuned", 8);
    team_register("m/1", "tuned", "");
    team_do("ria", "base register --base=copy tuned");
    team_do("ria+rob", "revoke m/1 --cause=safety");
    must_have("base", "copy", "state", "revoked");
    prints("base list", "revoked through m/1");
}
END_TEST

static void register_data(const char *name, const char *files, const char *options)
{
    char path[64], text[2048];

    ck_assert_int_eq(mkdir(name, 0755), 0);
    for (const char *file = files; *file != '\0'; file++) {
        (void)snprintf(path, sizeof path, "%s/%c.csv", name, *file);
        memset(text, *file, sizeof text - 1);
        text[sizeof text - 1] = '\0';
        cli_run_write_text(path, text);
    }
    team_do("ria", "dataset register --dataset=%s %s %s", name, options, name);
}

/* Each set in turn is put in quarantine. */
static const struct {
    const char *name, *files, *options;
} sets[] = {
    {"left", "ab", ""},
    {"middle", "bc", ""},
    {"right", "cd", ""},
    {"child", "e", "--derived-from=middle"},
    {"grandchild", "f", "--derived-from=child"},
    {"named", "g", "--shares-files-with=left"},
    {"sibling", "h", "--shares-files-with=left"},
    {"twin", "e", ""},
};

START_TEST(a_data_set_is_stopped_exactly_if_its_versions_are)
{
    char text[64], options[64];

    for (unsigned i = 0; i < COUNT(sets); i++) {
        register_data(sets[i].name, sets[i].files, sets[i].options);
        (void)snprintf(text, sizeof text, "m/%u", i);
        (void)snprintf(options, sizeof options, "--trained-on=%s", sets[i].name);
        (void)snprintf(text + 32, 32, "adapter%u", i);
        team_adapter(text + 32, i + 1, "");
        team_register(text, text + 32, options);
    }
    team_do("ria", "dataset quarantine --dataset=%s --cause=privacy", sets[_i].name);
    for (unsigned i = 0; i < COUNT(sets); i++) {
        (void)cli_run("check --version=m/%u --environment=production --cluster=u --json", i);
        const bool is_stopped = strstr(cli_run_out, "data_quarantined") != nullptr;

        must_have("dataset", sets[i].name, "state", is_stopped ? "data_quarantined" : "clear");
    }
}
END_TEST

START_TEST(a_data_set_is_withdrawn_only_from_its_date)
{
    register_data("later", "a", "");
    register_data("wrong", "b", "");
    team_do("ria+rob", "dataset withdraw --dataset=later --scope=all --effective=10d");
    prints("dataset list", "clear, withdrawn from ");
    team_wait(11 * TEAM_DAY_MS);
    team_do("ria+rob", "retract --subject=dataset/wrong --file=wrong/b.csv");
    must_have("dataset", "later", "state", "data_withdrawn");
    must_have("dataset", "wrong", "state", "retracted");
}
END_TEST

START_TEST(endpoints_environments_and_incidents_have_their_state)
{
    team_adapter("one", 1, "");
    team_register("m/1", "one", "");
    team_approve("m/1");
    team_deploy("m/1", "one");
    must_have("endpoint", "e", "state", "serving");
    must_have("endpoint", "f", "state", "idle");
    must_have("environment", "production", "kind", "production");
    refuses("incident list", 0, "no incident was ever opened");
    team_do("ops", "incident open --incident=17 --severity=low --kind=harm --about=model/m");
    team_do("ops", "incident update --incident=17 --severity=high --status=contained");
    must_have("incident", "17", "severity", "high");
    must_have("incident", "17", "state", "open");
    team_do("ria+rob", "revoke m/1 --cause=safety");
    team_do("ops+ria", "incident close --incident=17 --resolution=revoked "
                       "--report=one/adapter_config.json");
    must_have("incident", "17", "state", "closed");
    must_have("endpoint", "e", "state", "refused");
    prints("endpoint list", "m/1 (may not run)");
}
END_TEST

START_TEST(show_takes_any_subject_or_a_unique_name)
{
    team_do("ann", "code register --code=trainer bytes");
    prints("show model/m", "Next: tally list m");
    prints("show production", "environment/production");
    prints("show trainer", "code.registered by ann");
    prints("show policy/default", "in force");
    team_do("ann", "code register --code=ann bytes");
    refuses("show ann", TALLY_E_INVALID, "principal/ann, code/ann");
    refuses("show prodution", TALLY_E_NOT_FOUND, "did you mean environment/production?");
    refuses("show principal/admn", TALLY_E_NOT_FOUND, "did you mean principal/admin?");
    refuses("show cop/1", TALLY_E_NOT_FOUND, "did you mean model/copy/version/1?");
    refuses("show base/nothing", TALLY_E_NOT_FOUND, "'tally base list'");
    refuses("show base", TALLY_E_INVALID, "lacks the name");
    refuses("list cop", TALLY_E_NOT_FOUND, "did you mean model/copy?");
    refuses("pending --principal=an", TALLY_E_NOT_FOUND, "did you mean principal/ann?");
    refuses("delegation list an", TALLY_E_NOT_FOUND, "did you mean principal/ann?");
}
END_TEST

START_TEST(a_state_is_marked_as_unverified)
{
    static const char *const commands[] = {"list",        "list m",       "principal list",
                                           "base list",   "dataset list", "endpoint list",
                                           "show base/b", "show ann",     "show model/m"};

    team_adapter("one", 1, "");
    team_register("m/1", "one", "");
    for (size_t i = 0; i < COUNT(commands); i++) prints(commands[i], "(unverified)");
}
END_TEST

START_TEST(show_lists_every_open_quarantine)
{
    team_adapter("one", 1, "");
    team_register("m/1", "one", "");
    team_do("ria", "quarantine m/1 --cause=safety");
    team_do("rob", "quarantine m/1 --cause=privacy");
    prints("show m/1", "by ria: safety (record ");
    cli_must_print("by rob: privacy (record ");
}
END_TEST

START_TEST(status_has_one_line_for_an_artifact_and_its_replicas)
{
    team_adapter("one", 1, "");
    team_register("m/1", "one", "");
    team_approve("m/1");
    team_deploy("m/1", "one");
    prints("status", "yes        e  m/1  production  live, no gate known\n");
    team_do("ops",
            "observe --endpoint=e --method=files --root=one --replica=a --gate-mode=enforce");
    prints("status",
           "e  m/1  production  live, observed at replica a, enforcing, last confirmed");
    team_do("ops",
            "observe --endpoint=e --method=files --root=one --replica=b --gate-mode=report");
    prints("status", "live, observed at 2 replicas (1 reporting, 1 enforcing)");
    cli_must_print("reporting: b\n");
    ck_assert_ptr_null(strstr(cli_run_out + 1, "yes "));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli lists");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, open_team, team_close);
    tcase_add_test(all, a_principal_has_its_present_state_and_roles);
    tcase_add_test(all, what_a_compromised_key_granted_is_not_listed_as_held);
    tcase_add_test(all, a_base_has_the_findings_against_its_weights);
    tcase_add_loop_test(all, a_data_set_is_stopped_exactly_if_its_versions_are, 0, COUNT(sets));
    tcase_add_test(all, a_data_set_is_withdrawn_only_from_its_date);
    tcase_add_test(all, endpoints_environments_and_incidents_have_their_state);
    tcase_add_test(all, show_takes_any_subject_or_a_unique_name);
    tcase_add_test(all, a_state_is_marked_as_unverified);
    tcase_add_test(all, show_lists_every_open_quarantine);
    tcase_add_test(all, status_has_one_line_for_an_artifact_and_its_replicas);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
