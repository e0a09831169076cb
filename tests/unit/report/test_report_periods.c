/* Goal: every surface has the same service periods, and the report's refusals are those of the
 * check. Method: commands against a real ledger in memory. Each report runs as an audit and
 * from a mirror. Seeded histories are compared with `report live` at several moments. */
#include <check.h>
#include <jansson.h>
#include <string.h>

#include "base/count.h"
#include "base/text/text.h"
#include "output/out.h"
#include "support/check_main.h"
#include "support/command/cli_fleet.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/ledger_cluster.h"
#include "support/ledger/policy_random.h"

#define DO(...) cli_fleet_as("everyone", 0, __VA_ARGS__)
#define REPORT  "report %s --from-log=log --trust=trust --jobs=1 --json"

enum { VERSIONS = 3, STEPS = 16, SEEDS = 2 };
static const char *const versions[VERSIONS] = {"a/1", "a/2", "c/1"};

static json_t *outputs; /* all that a test has parsed */

static void setup(void)
{
    outputs = json_array();
    cli_fleet_open();
    for (uint32_t i = 0; i < VERSIONS; i++) {
        cli_fleet_register(versions[i], i + 1, "");
        cli_fleet_approve(versions[i]);
    }
}

static void teardown(void)
{
    json_decref(outputs);
    cli_people_close();
}

/* Returns a member of the last command's output. */
static json_t *printed(int status, const char *key)
{
    json_t *output = json_loads(cli_run_out, 0, NULL);

    ck_assert_msg(status == 0, "%d: %s", status, cli_run_err);
    out_push(outputs, output);
    return json_object_get(output, key);
}

static json_t *list_of(const char *words, const char *key)
{
    json_t *audited = printed(cli_run(REPORT, words), key);
    json_t *mirrored = printed(cli_run(REPORT " --state=mirror", words), key);

    ck_assert_msg(json_equal(audited, mirrored), "%s differs from a mirror", words);
    return audited;
}

static json_t *rows_of(const char *words)
{
    return list_of(words, "rows");
}

static json_t *undeployed_of(const char *words)
{
    return list_of(words, "undeployed_periods");
}

static void expect(const json_t *list, size_t at, const char *key, const char *beginning)
{
    const char *text = out_text_in(json_array_get(list, at), key);

    ck_assert_msg(text_begins(text, beginning), "%s of item %zu is '%s'", key, at, text);
}

static const json_t *parts_of(const json_t *rows, size_t at)
{
    return json_object_get(json_array_get(rows, at), "not_allowed");
}

/* ---- directed histories; they begin on 2023-11-14, and approvals last 100 days ---- */

START_TEST(findings_and_time_alone_refuse_parts_of_a_period)
{
    cli_fleet_deploy("a/1", "");
    cli_fleet_wait(2);
    DO("quarantine --version=a/1 --cause=safety");
    cli_fleet_wait(2);
    DO("revoke --version=a/1 --cause=safety --with=approver");
    cli_fleet_wait(2);
    cli_fleet_deploy("a/2", "");
    cli_fleet_export();

    const json_t *rows = rows_of("live --periods");

    ck_assert_uint_eq(json_array_size(rows), 2);
    expect(rows, 0, "may_run", "partly");
    expect(parts_of(rows, 0), 0, "reason", "quarantined");
    expect(parts_of(rows, 0), 0, "from", "2023-11-16");
    expect(parts_of(rows, 0), 1, "reason", "revoked");
    expect(parts_of(rows, 0), 1, "until", "2023-11-20");
    expect(parts_of(rows, 1), 0, "from", "2024-02-22");

    rows = rows_of("live --periods --on=2023-11-17");
    ck_assert_uint_eq(json_array_size(rows), 1);
    expect(rows, 0, "may_run", "no");
    expect(rows, 0, "from", "2023-11-14");
    expect(rows, 0, "why", "replaced by a/2");
    expect(rows_of("live --to=2023-11-16 --model=a"), 0, "may_run", "yes");
    expect(rows_of("live --from=2024-03-01 --environment=production"), 0, "may_run", "no");
    ck_assert_uint_eq(json_array_size(rows_of("live --periods --model=c")), 0);
    ck_assert_uint_eq(json_array_size(rows_of("live --periods --environment=staging")), 0);
    ck_assert_uint_eq(json_array_size(rows_of("live --to=2020-01-01")), 0);
    ck_assert_int_ne(cli_run(REPORT, "live --periods --model=none"), 0);
}
END_TEST

static void expect_days(const json_t *list, const char *key, double days)
{
    const json_t *ms = json_object_get(json_array_get(list, 0), key);

    ck_assert_msg(json_is_integer(ms), "%s is no number", key);
    ck_assert_double_eq_tol(json_number_value(ms) / 86400000, days, 0.001);
}

START_TEST(an_observed_stop_annotates_a_refusal)
{
    cli_fleet_deploy("a/1", "");
    DO("alias set --model=a --version=a/1 --alias=best --environment=production");
    cli_fleet_wait(1);
    DO("observe --endpoint=e --method=files --root=a1 --replica=one");
    DO("observe --endpoint=e --method=files --root=a1 --replica=two");
    cli_fleet_wait(1);
    DO("quarantine --version=a/1 --cause=safety");
    DO("observe --endpoint=e --stopped --replica=one");
    cli_fleet_wait(2);
    DO("observe --endpoint=e --stopped --replica=two");
    cli_fleet_wait(4);
    DO("observe --endpoint=e --method=files --root=a1 --replica=one --observed=2023-11-22");
    DO("observe --endpoint=e --stopped --replica=one");
    cli_fleet_export();

    const json_t *rows = rows_of("live --periods --from=2023-11-18 --to=2023-11-22T12:00Z");

    expect(rows, 0, "may_run", "no");
    expect(parts_of(rows, 0), 0, "observations",
           "observed running for 1 day 10 hours and observed stopped for 3 days 1 hour (every");
    expect_days(rows, "not_allowed_running_ms", 1.426);
    rows = rows_of("live --periods --on=2023-11-20");
    expect(rows, 0, "may_run", "no");
    expect(rows, 0, "observed_stopped_since", "2023-11-18T22:13");
    expect_days(rows, "observed_stopped_ms", 1);
    expect(undeployed_of("live --periods --on=2023-11-20"), 0, "observations", "not observed");
    rows = rows_of("live --periods");
    expect(parts_of(rows, 0), 0, "observations", "observed stopped since 2023-11-22T22:13");
    expect_days(rows, "not_observed_ms", 1);
    expect_days(rows, "not_allowed_not_observed_ms", 0);

    expect(rows_of("live --at=2023-11-15"), 0, "observations", "not observed");
    expect_days(rows_of("live --at=2023-11-18"), "observed_stopped_ms", 0);
    rows = rows_of("live --at=2023-11-20");
    expect(rows, 0, "state", "deployed");
    expect(rows, 0, "may_run", "no");
    expect(rows, 0, "observed_stopped_since", "2023-11-18T22:13");
    expect_days(rows, "observed_running_ms", 3);
    ck_assert_int_eq(cli_run("report live --periods --from-log=log --trust=trust"), 0);
    cli_must_print("meanwhile   observed stopped since 2023-11-22");
}
END_TEST

#define RENEW "observe --endpoint=e --method=files --root=a1 --replica=one --gate-mode=enforce"

/* The replica renews once, and is overdue two days later. */
START_TEST(a_silent_replica_is_known_neither_to_run_nor_to_have_stopped)
{
    const bool is_deployed = _i == 1;

    if (is_deployed) cli_fleet_deploy("a/1", "");
    DO(RENEW);
    cli_fleet_wait(1);
    DO(RENEW);
    cli_fleet_wait(5);
    DO("revoke --version=a/1 --cause=safety --with=approver");
    cli_fleet_wait(3);
    DO("annotate --subject=model/a --kind=minutes --file=report");
    cli_fleet_export();

    const json_t *rows = (is_deployed ? rows_of : undeployed_of)("live --periods");

    expect(rows, 0, "observations", "unknown since 2023-11-17T22:13");
    expect(rows, 0, "last_confirmed", "2023-11-15T22:13");
    expect(parts_of(rows, 0), 0, "observation_overdue_since", "2023-11-17T22:13");
    expect_days(rows, "observed_running_ms", 3);
    expect_days(rows, "observation_overdue_ms", 6);
    expect_days(rows, "not_allowed_not_observed_ms", 3);
    expect_days(rows, "not_allowed_running_ms", 0);
    expect_days(rows, "not_allowed_stopped_ms", 0);
    rows = (is_deployed ? rows_of : undeployed_of)("live --periods --on=2023-11-21");
    expect(rows, 0, "observations", "unconfirmed for 1 day (the observation was overdue");

    expect(rows_of("live"), 0, "state", is_deployed ? "deployed" : "overdue");
    expect(rows_of("live"), 0, "observations", "unknown since 2023-11-17T22:13");
    expect(rows_of("live"), 0, "last_confirmed", "2023-11-15T22:13");
    expect(rows_of("live"), 0, "overdue_replicas", "one");
    expect(rows_of("live --at=2023-11-17"), 0, "state", is_deployed ? "observed" : "only");

    ck_assert_int_eq(cli_run("report inventory --from-log=log --trust=trust --json"), 0);
    cli_must_print("\"observation_overdue_since\": \"2023-11-17T22:13");
    ck_assert_int_eq(cli_run("report inventory --from-log=log --trust=trust"), 0);
    cli_must_print("its observation is overdue, and was last confirmed at 2023-11-15T22:13");
    ck_assert_int_eq(cli_run("report pack a/1 --from-log=log --trust=trust --out=pack"), 0);
    cli_must_say("while its observation was overdue; it was last confirmed at 2023-11-15");
    if (is_deployed) return;
    const json_t *places =
        json_object_get(json_array_get(rows_of("derived base/b"), 0), "observations");

    ck_assert_ptr_nonnull(strstr(json_string_value(json_array_get(places, 0)), "is overdue"));
}
END_TEST

/* No record follows the replica's last one, so only the clock shows its silence. */
START_TEST(a_replica_is_overdue_on_a_quiet_ledger)
{
    DO(RENEW);
    cli_fleet_export();
    expect(undeployed_of("live --periods"), 0, "observations", "unknown since 2023-11-16");
    expect(rows_of("live"), 0, "state", "overdue");
}
END_TEST

START_TEST(the_future_ends_no_refusal_and_allows_nothing)
{
    cli_fleet_deploy("a/1", "");
    cli_fleet_wait(2);
    DO("revoke --version=a/1 --cause=safety --with=approver");
    cli_fleet_export();

    const json_t *rows = rows_of("live --from=2023-11-18 --to=+1d");

    expect(rows, 0, "may_run", "no");
    expect(parts_of(rows, 0), 0, "reason", "revoked");
    ck_assert_str_eq(out_text_in(json_array_get(parts_of(rows, 0), 0), "until"), "");
    expect(parts_of(rows_of("live --to=2023-11-18"), 0), 0, "until", "2023-11-18");

    rows = rows_of("live --periods --on=2200-01-01");
    expect(parts_of(rows, 0), 0, "reason", "revoked");
    ck_assert_str_eq(out_text_in(json_array_get(rows, 0), "may_run"), "");

    ck_assert_int_eq(cli_run("report live --from=2023-11-18 --from-log=log --trust=trust"), 0);
    cli_must_print("from 2023-11-18T00:00:00.000Z onwards (revoked)");
    cli_must_print("to the end of the log");
}
END_TEST

START_TEST(an_endpoint_warns_of_a_live_version_that_may_not_run)
{
    cli_fleet_deploy("a/1", "");
    cli_fleet_deploy("a/2", "--add");
    DO("revoke --version=a/1 --cause=safety --with=approver");
    ck_assert_int_eq(cli_run("show endpoint/e --cluster=u"), 0);
    cli_must_print("a/1 is still live but may not run in production: this artifact is revoked");

    const json_t *refused = printed(cli_run("show endpoint/e --json --cluster=u"), "must_stop");

    ck_assert_uint_eq(json_array_size(refused), 1);
    expect(refused, 0, "reason", "revoked");
}
END_TEST

START_TEST(aliases_and_observations_have_periods_of_their_own)
{
    DO("alias set --model=a --alias=best --version=a/1 --environment=production");
    DO("alias set --model=a --alias=draft --version=a/2");
    DO("observe --endpoint=e --root=c1 --method=files --replica=r1");
    cli_fleet_wait(1);
    DO("observe --endpoint=e --root=c1 --method=files --replica=r2");
    DO("observe --endpoint=e --root=c1 --method=files --replica=r1");
    cli_fleet_wait(1);
    DO("quarantine --version=a/1 --cause=safety");
    DO("quarantine --version=c/1 --cause=safety");
    cli_fleet_wait(2);
    DO("alias set --model=a --alias=best --version=a/2 --environment=production");
    cli_fleet_export();

    ck_assert_uint_eq(json_array_size(rows_of("live --periods")), 0);
    const json_t *rows = undeployed_of("live --periods --on=2023-11-17");

    ck_assert_uint_eq(json_array_size(rows), 2);
    expect(rows, 0, "alias", "model/a@best");
    expect(rows, 0, "why", "the alias was moved to a/2");
    expect(parts_of(rows, 0), 0, "reason", "quarantined");
    expect(rows, 1, "undeployed", "observed");
    expect(rows, 1, "version", "model/c/version/1");
    expect(rows, 1, "from", "2023-11-14");
    expect(rows, 1, "may_run", "no");
    ck_assert_int_eq(json_integer_value(json_object_get(json_array_get(rows, 1), "replicas")),
                     2);
    ck_assert_uint_eq(json_array_size(undeployed_of("live --periods --model=c")), 1);
    ck_assert_uint_eq(json_array_size(undeployed_of("live --periods --model=a")), 2);
    ck_assert_uint_eq(json_array_size(undeployed_of("live --periods --environment=staging")),
                      0);

    ck_assert_int_eq(cli_run("report live --periods --csv --from-log=log --trust=trust"), 0);
    cli_must_print(",until_index,undeployed,alias,replicas");
    cli_must_print("\"observed\",\"\",\"2\"");
    ck_assert_int_eq(cli_run("show endpoint/e --cluster=u"), 0);
    cli_must_print("c/1 is still observed but may not run in production");
    rows = printed(cli_run("show endpoint/e --json --cluster=u"), "observed_must_stop");
    ck_assert_uint_eq(json_array_size(rows), 1);
    rows = printed(cli_run("show a/1 --json --cluster=u"), "undeployed_periods");
    ck_assert_uint_eq(json_array_size(rows), 1);
    expect(rows, 0, "ended", "moved");
    expect(printed(cli_run("show c/1 --json --cluster=u"), "undeployed_periods"), 0, "endpoint",
           "endpoint/e");
}
END_TEST

START_TEST(a_replica_that_outlives_its_deployment_has_a_period)
{
    cli_fleet_deploy("a/1", "");
    DO("observe --endpoint=e --root=a1 --method=files --replica=r1");
    cli_fleet_wait(2);
    DO("revoke --version=a/1 --cause=safety --with=approver");
    cli_fleet_wait(2);
    cli_fleet_deploy("a/2", "");
    cli_fleet_wait(2);
    DO("observe --endpoint=e --root=a2 --method=files --replica=r1");
    cli_fleet_export();

    const json_t *rows = undeployed_of("live --periods --on=2023-11-19");

    ck_assert_uint_eq(json_array_size(rows), 1);
    expect(rows, 0, "from", "2023-11-18");
    expect(rows, 0, "until", "2023-11-20");
    expect(rows, 0, "ended", "replaced");
    expect(parts_of(rows, 0), 0, "reason", "revoked");
    ck_assert_uint_eq(json_array_size(undeployed_of("live --periods --on=2023-11-17")), 0);
}
END_TEST

/* A renewal and a decided review list the later records with the same code. */
START_TEST(a_review_names_what_a_rollback_took_down)
{
    cli_fleet_deploy("a/1", "");
    cli_fleet_deploy("a/2", "");
    DO("deploy rollback --endpoint=e --cause=health");
    DO("request --version=a/2 --environment=production");
    ck_assert_int_eq(cli_run("pending a/2 --cluster=u"), 0);
    cli_must_print("endpoint/e, taking the artifact of model/a/version/2 out of service");
}
END_TEST

START_TEST(sentences_name_the_versions)
{
    static const char rollback[] =
        "c/1 was taken out of service with the cause health, and a/2 was restored";

    cli_fleet_deploy("a/1", "");
    cli_fleet_deploy("c/1", "");
    DO("deploy rollback --endpoint=e --cause=health --to=a/2"); /* it had no rollout */
    cli_must_print("restored   model/a/version/2 at endpoint/e");
    cli_fleet_export();
    (void)rows_of("bundle --version=a/1");
    cli_must_print("a/1 went live; this period ended at 2023-11-14");
    cli_must_print("replaced by c/1");
    (void)rows_of("bundle --version=a/2");
    cli_must_print(rollback);
}
END_TEST

/* ---- random histories ---- */

/* Returns a version that is live or that is not, or VERSIONS if there is none. */
static uint64_t draw_version(uint64_t *seed, const bool live[VERSIONS], bool wanted)
{
    const uint64_t first = policy_random_draw(seed, VERSIONS);

    for (uint64_t i = 0; i < VERSIONS; i++)
        if (live[(first + i) % VERSIONS] == wanted) return (first + i) % VERSIONS;
    return VERSIONS;
}

static void random_step(uint64_t *seed, bool live[VERSIONS])
{
    const uint64_t old = draw_version(seed, live, true), next = draw_version(seed, live, false);
    const uint64_t choice = policy_random_draw(seed, old == VERSIONS ? 2 : 5);

    if (choice == 4) {
        cli_fleet_approve(versions[old]);
        return;
    }
    if (choice == 3 || next == VERSIONS) {
        DO("deploy retire --endpoint=e --version=%s", versions[old]);
        live[old] = false;
        return;
    }
    cli_fleet_approve(versions[next]);
    if (choice == 2) {
        DO("deploy rollback --endpoint=e --cause=health --from=%s --to=%s", versions[old],
           versions[next]);
        live[old] = false;
    } else if (choice == 1) {
        cli_fleet_deploy(versions[next], "--add");
    } else {
        cli_fleet_deploy(versions[next], "");
        memset(live, 0, VERSIONS * sizeof *live);
    }
    live[next] = true;
}

static bool covers(const json_t *span, const char *time)
{
    const char *until = out_text_in(span, "until");

    if (strcmp(time, out_text_in(span, "from")) < 0) return false;
    return until[0] == '\0' || strcmp(time, until) < 0;
}

static const char *reason_at(const json_t *period, const char *time)
{
    JSON_EACH (json_object_get(period, "not_allowed"), part)
        if (covers(part, time)) return out_text_in(part, "reason");
    return "";
}

/* Returns the number of refused versions. Both reports list the oldest period first. */
static size_t compare_moment(const json_t *periods, const char *time)
{
    const json_t *live =
        printed(cli_run(REPORT " --state=mirror --at=%s", "live", time), "rows");
    size_t count = 0, refused = 0;

    JSON_EACH (periods, period) {
        if (!covers(period, time)) continue;
        const json_t *row = json_array_get(live, count++);

        ck_assert_str_eq(out_text_in(row, "version"), out_text_in(period, "version"));
        ck_assert_str_eq(out_text_in(row, "reason"), reason_at(period, time));
        if (reason_at(period, time)[0] != '\0') refused++;
    }
    ck_assert_str_eq(out_text_in(json_array_get(live, count), "version"), "");
    return refused;
}

/* The command lists the newest period first. */
static void compare_shown(const json_t *periods)
{
    static const char *const keys[] = {"version", "from", "until", "why", "deployment"};
    const json_t *shown =
        printed(cli_run("show endpoint/e --json --cluster=u"), "service_periods");
    const size_t count = json_array_size(periods);

    ck_assert_uint_eq(json_array_size(shown), count);
    JSON_EACH (periods, period) {
        const json_t *item = json_array_get(shown, count - 1 - period_at);

        for (size_t i = 0; i < COUNT(keys); i++)
            ck_assert_str_eq(out_text_in(item, keys[i]), out_text_in(period, keys[i]));
    }
}

START_TEST(the_periods_agree_with_each_moment)
{
    uint64_t seed = 1 + (uint64_t)_i, moments_ms[STEPS];
    bool live[VERSIONS] = {false};
    size_t refused = 0;

    for (size_t i = 0; i < STEPS; i++) {
        random_step(&seed, live);
        cli_fleet_wait(1 + (uint32_t)policy_random_draw(&seed, 130));
        moments_ms[i] = ledger_cluster.run.chain.time_ms - 1;
    }
    cli_fleet_export();
    const json_t *periods = rows_of("live --to=2100-01-01");

    for (size_t i = 0; i < STEPS; i++)
        refused += compare_moment(periods, OUT_TIME_MS(moments_ms[i]));
    ck_assert_uint_gt(refused, 0);
    compare_shown(periods);
    (void)compare_moment(rows_of("live --periods --on=2024-09-01"), "2024-09-01T12:00:00.000Z");
    (void)rows_of("bundle --version=a/1");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("report_periods");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, setup, teardown);
    tcase_add_test(all, findings_and_time_alone_refuse_parts_of_a_period);
    tcase_add_test(all, an_observed_stop_annotates_a_refusal);
    tcase_add_loop_test(all, a_silent_replica_is_known_neither_to_run_nor_to_have_stopped, 0,
                        2);
    tcase_add_test(all, a_replica_is_overdue_on_a_quiet_ledger);
    tcase_add_test(all, the_future_ends_no_refusal_and_allows_nothing);
    tcase_add_test(all, an_endpoint_warns_of_a_live_version_that_may_not_run);
    tcase_add_test(all, aliases_and_observations_have_periods_of_their_own);
    tcase_add_test(all, a_replica_that_outlives_its_deployment_has_a_period);
    tcase_add_test(all, a_review_names_what_a_rollback_took_down);
    tcase_add_test(all, sentences_name_the_versions);
    tcase_add_loop_test(all, the_periods_agree_with_each_moment, 0, SEEDS);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
