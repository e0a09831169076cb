/* Goal: from feature level 8 on, an observation can state a gate's mode and the interval of its
 * renewal, and no policy sees either. Method: commands against a ledger in memory. */
#include <stdio.h>

#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"
#include "support/ledger/policy_run.h"

#define OBSERVE "observe --endpoint=e --method=files --root=bytes --replica=r "
#define GATE    "--gate-mode=fail-open --renew-within=1d"

static const struct {
    const char *option, *json;
} fields[] = {
    {"--gate-mode=report", "\"gate_mode\": \"GATE_MODE_REPORT\""},
    {"--renew-within=5m", "\"renew_within_ms\": 300000"},
};

static uint64_t records_count(void)
{
    return ledger_size(ledger_cluster.run.ledger);
}

START_TEST(each_field_needs_level_8)
{
    char line[256], event[512];

    team_open(7);
    (void)snprintf(line, sizeof line, OBSERVE "%s", fields[_i].option);
    cli_as("ops", TALLY_E_LEVEL, line);
    (void)snprintf(
        event, sizeof event,
        "{\"subject\": \"endpoint/e\", \"deployment_observed\": {\"manifest_root\": "
        "\"%064d\", \"method\": \"OBSERVATION_METHOD_FILES\", \"observed_ms\": 1, %s}}",
        1, fields[_i].json);
    cli_run_write_text("event.json", event);
    const uint64_t count = records_count();

    ck_assert_int_ne(cli_run("append --key=ops --cluster=u --ack=committed event.json"), 0);
    ck_assert_uint_eq(records_count(), count);
    policy_run_upgrade(&ledger_cluster.run, 8);
    team_do("ops", "append event.json");
    team_do("ops", "%s --draft", line);
    cli_must_print(fields[_i].json);
}
END_TEST

START_TEST(a_renewal_is_recorded)
{
    team_open(8);
    team_do("ops", OBSERVE GATE);
    const uint64_t count = records_count();

    team_do("ops", OBSERVE GATE);
    ck_assert_uint_eq(records_count(), count + 1);
    cli_as("ops", TALLY_E_INVALID, "observe --endpoint=e --replica=r --stopped " GATE);
    cli_must_say("--stopped cannot be used with --gate-mode");
}
END_TEST

/* An omitted number counts as 0, so a visible field would change decisions at level 7 too. */
START_TEST(no_policy_sees_the_fields)
{
    team_open((uint32_t)_i);
    cli_run_write_text(
        "own.yaml", "name: own\nroles: [admin]\nrules:\n  - {id: 1200, permit: anybody}\n"
                    "  - {id: 1201, forbid: interval, events: [deployment.observed], clauses: "
                    "[{field: {name: renew_within_ms, at_most: 86400000}}]}\n"
                    "  - {id: 1202, forbid: mode, events: [deployment.observed], clauses: "
                    "[{field: {name: gate_mode, one_of: [fail_open]}}]}\n");
    team_do("admin+everyone", "policy publish --policy=own --file=own.yaml");
    team_wait(2 * TEAM_DAY_MS);
    team_do("ops", OBSERVE "%s", _i == 8 ? GATE : "");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli gate mode");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, NULL, team_close);
    tcase_add_loop_test(all, each_field_needs_level_8, 0, 2);
    tcase_add_test(all, a_renewal_is_recorded);
    tcase_add_loop_test(all, no_policy_sees_the_fields, 7, 9);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
