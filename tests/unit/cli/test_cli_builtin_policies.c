/* Goal: the policies that are installed do on a ledger what their cases promise. Method: people
 * live under them, command by command, against a real ledger in memory. */
#include <check.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "cli/cli.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/ledger_cluster.h"
#include "support/weights.h"

/* cli_as with a line as printf makes it. */
__attribute__((format(printf, 3, 4))) static void as(const char *who, int want,
                                                     const char *format, ...)
{
    char line[1024];
    va_list args;

    va_start(args, format);
    vsnprintf(line, sizeof line, format, args);
    va_end(args);
    cli_as(who, want, line);
}

static void publish(const char *name, const char *who, const char *with)
{
    as(who, 0, "policy publish --policy=%s --with=%s", name, with);
}

static void setup(void)
{
    cli_people_open();
    ck_assert_int_eq(mkdir("adapter", 0755), 0);
    weights_write_honest("adapter/adapter_model.safetensors");
    cli_run_write_text("adapter/adapter_config.json", "{\"peft_type\": \"LORA\", \"r\": 8}");
    as("admin", 0, "environment register --environment=production --kind=production");
    as("everyone", 0, "endpoint register --endpoint=e --environment=production --kind=online");
    as("author", 0, "base register --base=b bytes");
    as("author", 0, "dataset register --dataset=d bytes");
}

/* ---- small --------------------------------------------------------------------------- */

/* They share all the work, and there is nobody else. */
static const char *const team[] = {"author", "evaluator", "approver"};
enum { TEAM = 3 };

static void make_team(void)
{
    static const char *const roles[] = {"admin", "author", "evaluator", "approver", "deployer"};

    for (size_t i = 0; i < TEAM; i++)
        for (size_t k = 0; k < COUNT(roles); k++)
            if (strcmp(team[i], roles[k]) != 0)
                as("admin", 0, "role grant --principal=%s --role=%s", team[i], roles[k]);
    as("admin", 0, "principal suspend --principal=everyone --cause=departure");
    as(team[0], 0, "principal suspend --principal=admin --cause=departure");
    publish("small", team[0], team[1]);
}

/* A version of high risk reaches an endpoint, trained by one and without another one. */
static void reach(const char *trained, const char *first, const char *second)
{
    static const char *const tests[] = {"quality", "fairness", "safety", "security"};
    /* Whoever trained it does not approve it. */
    const char *approves = strcmp(trained, second) == 0 ? first : second;
    const char *asks = approves == first ? second : first;
    static int version;

    as(trained, 0, "register --model=m --version=%d --base=base/b --trained-on=d adapter",
       ++version);
    for (size_t i = 0; i < COUNT(tests); i++)
        as(approves, 0,
           "evaluate --version=m/%d --category=%s --suite=s --tests=report --result=passed",
           version, tests[i]);
    as(approves, 0,
       "assess --version=m/%d --tier=high --substantial-modification=no --report=report",
       version);
    as(asks, 0, "request --version=m/%d --environment=production", version);
    ledger_cluster.run.chain.time_ms += UINT64_C(24) * 60 * 60 * 1000;
    as(approves, 0, "approve --version=m/%d --environment=production", version);
    as(asks, 0, "promote --version=m/%d --environment=production", version);
    as(asks, 0, "deploy start --endpoint=e --version=m/%d", version);
    as(asks, 0, "deploy activate --endpoint=e --root=adapter");
}

START_TEST(one_away)
{
    const char *first = team[(_i + 1) % TEAM], *second = team[(_i + 2) % TEAM];
    const char *next = "name: small\nroles: [admin]\nenvironments: []\nrules:\n"
                       "  - {id: 3000, permit: admins, clauses: [{actor_role: [admin]}]}\n";

    make_team();
    as(team[_i], 0, "model create --model=m --owner=%s --risk-tier=high", team[_i]);
    for (size_t i = 0; i < TEAM; i++) {
        char bytes[2] = {(char)('0' + i)};

        cli_run_write_text("adapter/README.md", bytes); /* each has bytes of its own */
        reach(team[i], first, second);
    }
    as(first, 0, "deploy rollback --endpoint=e --cause=quality");
    cli_run_write_text("next.yaml", next);
    as(first, TALLY_E_DENIED, "policy publish --policy=small --file=next.yaml");
    as(first, 0, "policy publish --policy=small --file=next.yaml --with=%s", second);
}
END_TEST

START_TEST(nobody_alone)
{
    make_team();
    as(team[0], 0, "model create --model=m --owner=%s --risk-tier=low", team[0]);
    as(team[0], 0, "register --model=m --version=1 --base=base/b adapter");
    as(team[0], 0, "request --version=m/1 --environment=production");
    as(team[0], 0, "approve --version=m/1 --environment=production");
    as(team[0], TALLY_E_DENIED, "promote --version=m/1 --environment=production");
    cli_must_say("approved_by_another");
    publish("default", team[0], team[1]); /* the team has grown */
}
END_TEST

/* ---- default ------------------------------------------------------------------------- */

/* What becomes of data stops the way to production at every step, whatever the risk tier. */
static const struct {
    const char *line;
    size_t steps; /* that were done before */
} withdrawn[] = {
    {"dataset withdraw --dataset=d --scope=part --records-count=1", 0},
    {"dataset quarantine --dataset=d --cause=privacy", 0},
    {"dataset quarantine --dataset=d --cause=privacy", 1},
    {"dataset quarantine --dataset=d --cause=privacy", 2},
    {"base status --base=b --status=deprecated", 0},
};

START_TEST(inputs_in_order)
{
    static const char *const steps[] = {
        "promote --version=m/1 --environment=production",
        "deploy start --endpoint=e --version=m/1",
        "deploy activate --endpoint=e --root=adapter",
    };
    const size_t done = withdrawn[_i].steps;

    publish("default", "admin", "everyone");
    as("admin", 0, "role grant --principal=evaluator --role=steward --with=everyone");
    as("author", 0, "model create --model=m --owner=author --risk-tier=low");
    as("author", 0, "register --model=m --version=1 --base=base/b --trained-on=d adapter");
    as("author", 0, "request --version=m/1 --environment=production");
    as("approver", 0, "approve --version=m/1 --environment=production");
    for (size_t i = 0; i < done; i++) as("everyone", 0, "%s", steps[i]);
    as("evaluator", 0, "%s", withdrawn[_i].line);
    as("everyone", TALLY_E_DENIED, "%s", steps[done]);
    cli_must_say("inputs_in_order");
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("cli builtin policies");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, setup, cli_people_close);
    tcase_add_loop_test(all, one_away, 0, TEAM);
    tcase_add_test(all, nobody_alone);
    tcase_add_loop_test(all, inputs_in_order, 0, (int)COUNT(withdrawn));
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
