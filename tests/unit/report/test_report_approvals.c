/* Goal: the register says of each approval what the log says. Method: commands against a real
 * ledger in memory. Each report runs as an audit and from a mirror. Seeded histories at several
 * feature levels are compared with a plain scan of their events. */
#include <check.h>
#include <jansson.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "formats/event/level.h"
#include "output/out.h"
#include "support/check_main.h"
#include "support/command/cli_fleet.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_serving.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"
#include "support/ledger/policy_random.h"
#include "support/ledger/policy_run.h"

#define DO(...) team_do("everyone", __VA_ARGS__)
#define REPORT  "report %s --from-log=log --trust=trust --jobs=1"

/* It lets authors vote, so that the register has something to find. */
static const char policy[] = "name: test\n"
                             "roles: [admin, approver, author, deployer, evaluator]\n"
                             "environments: [production, staging]\n"
                             "rules:\n"
                             "  - id: 1200\n"
                             "    permit: anybody\n"
                             "  - id: 1300\n"
                             "    require: one_approves\n"
                             "    events: [stage.transitioned]\n"
                             "    environments: [production]\n"
                             "    clauses:\n"
                             "      - approvals: {role: [approver], count: 1}\n";
static const char lifetime[] = "      - valid_for: 100d\n";

static json_t *outputs; /* all that a test has parsed */

/* The person `nobody` is responsible for the service `stranger`. */
static void open_ledger(uint32_t level, bool expires)
{
    struct ledger_run *run = &ledger_cluster.run;
    char text[sizeof policy + sizeof lifetime];

    outputs = json_array();
    cli_people_open_level(level);
    team_do("admin", "environment register --environment=production --kind=production");
    team_do("admin", "environment register --environment=staging --kind=staging");
    team_do("admin", "principal register --principal=stranger --kind=service");
    team_do("admin", "key enrol --principal=stranger --public-key=stranger.pub");
    team_do("admin", "role grant --principal=stranger --role=author");
    team_do("admin", "principal update --principal=stranger --responsible=nobody");
    DO("endpoint register --endpoint=e --environment=production --kind=online");
    DO("base register --base=b %064x", 1U);
    DO("model create --model=a --owner=author --risk-tier=low");
    DO("model create --model=c --owner=author --risk-tier=low");
    (void)snprintf(text, sizeof text, "%s%s", policy, expires ? lifetime : "");
    policy_run_publish(run, 1, policy_run_compile(run, text), NULL);
    ck_assert_int_eq(ledger_flush(run->ledger, NULL), TALLY_OK);
}

static void teardown(void)
{
    json_decref(outputs);
    cli_people_close();
}

static json_t *printed_rows(int status)
{
    json_t *output = json_loads(cli_run_out, 0, NULL);

    ck_assert_msg(status == 0, "%d: %s", status, cli_run_err);
    out_push(outputs, output);
    return json_object_get(output, "rows");
}

/* The table has one line for each row of the JSON, with all of its exceptions. */
static void table_must_agree(const char *words, const json_t *rows)
{
    char *rest = NULL;

    ck_assert_int_eq(cli_run(REPORT " --state=mirror", words), 0);
    const char *line = strtok_r(cli_run_out, "\n", &rest);

    JSON_EACH (rows, row) {
        line = strtok_r(NULL, "\n", &rest);
        ck_assert_msg(strstr(line, out_text_in(row, "kind")) != NULL, "%s", line);
        ck_assert_int_eq(strstr(line, "no separation") != NULL,
                         out_is(row, "separation", "no"));
        ck_assert_int_eq(strstr(line, "separation not known") != NULL,
                         out_is(row, "separation", "not known"));
        JSON_EACH (json_object_get(row, "exceptions"), word)
            ck_assert_msg(strstr(line, json_string_value(word)) != NULL, "%s", line);
    }
    if (json_array_size(rows) > 0) line = strtok_r(NULL, "\n", &rest);
    ck_assert_msg(text_begins(line, "rows "), "%s", line);
}

static json_t *rows_of(const char *words)
{
    json_t *audited = printed_rows(cli_run(REPORT " --json", words));
    json_t *mirrored = printed_rows(cli_run(REPORT " --json --state=mirror", words));

    ck_assert_msg(json_equal(audited, mirrored), "%s differs from a mirror", words);
    if (text_begins(words, "approvals")) table_must_agree(words, audited);
    return audited;
}

/* Returns a value as text until the next call. A list has spaces, and people have no prefix. */
static const char *cell(const json_t *row, const char *key)
{
    static char to[2048];
    const json_t *value = json_object_get(row, key);
    struct text text = text_begin(to, sizeof to);

    ck_assert_msg(value != NULL, "no column %s", key);
    if (json_is_string(value)) text_put(&text, "%s", json_string_value(value));
    if (json_is_integer(value)) text_put(&text, "%lld", json_integer_value(value));
    JSON_EACH (value, item) {
        const char *one = json_string_value(item);

        text_put(&text, "%s%s", item_at == 0 ? "" : " ",
                 text_begins(one, "principal/") ? text_last_segment(one) : one);
    }
    return to;
}

/* `pairs` is "key=value|key=value". A value that ends in '*' is a prefix. */
static void expect(const json_t *rows, size_t at, const char *pairs)
{
    char copy[1024], *rest = NULL;

    ck_assert_msg(at < json_array_size(rows), "no row %zu for %s", at, pairs);
    (void)snprintf(copy, sizeof copy, "%s", pairs);
    for (char *key = strtok_r(copy, "|", &rest); key != NULL;
         key = strtok_r(NULL, "|", &rest)) {
        char *value = strchr(key, '=');

        *value++ = '\0';
        const char *found = cell(json_array_get(rows, at), key);
        const size_t size = text_ends(value, "*") ? strlen(value) - 1 : strlen(value) + 1;

        ck_assert_msg(strncmp(found, value, size) == 0, "%s of row %zu is '%s', not '%s'", key,
                      at, found, value);
    }
}

/* In the table of changes, an event of this type has the mark, also from a mirror. */
static void change_must_be_marked(const char *type, const char *mark)
{
    for (int mirrored = 0; mirrored < 2; mirrored++) {
        bool found = false;
        char *rest = NULL;

        ck_assert_int_eq(cli_run(REPORT, mirrored ? "changes --state=mirror" : "changes"), 0);
        for (char *line = strtok_r(cli_run_out, "\n", &rest); line != NULL;
             line = strtok_r(NULL, "\n", &rest))
            found |= strstr(line, type) != NULL && text_ends(line, mark);
        ck_assert_msg(found, "no %s is marked %s", type, mark);
    }
}

/* The folder of version a/N is "aN". */
static void register_as(const char *who, unsigned number, const char *options)
{
    char folder[16];

    (void)snprintf(folder, sizeof folder, "a%u", number);
    cli_serving_write(folder, number + 1);
    team_do(who, "register --model=a --version=%u --base=base/b %s %s", number, options,
            folder);
}

static void promote(const char *version, const char *voter)
{
    team_do("author", "request --version=%s --environment=production", version);
    team_do(voter, "approve --version=%s --environment=production", version);
    DO("promote --version=%s --environment=production", version);
}

/* ---- directed histories; they begin on 2023-11-14, and approvals last 100 days ---- */

static void setup(void)
{
    open_ledger(LEVEL_NEWEST, true);
    for (unsigned i = 1; i <= 3; i++) register_as("author", i, "");
}

START_TEST(a_row_joins_the_people_the_rule_and_the_service)
{
    team_do("evaluator", "evaluate --version=a/1 --category=quality --suite=s --result=passed "
                         "--tests=report --report=report");
    promote("a/1", "approver");
    cli_fleet_deploy("a/1", "");
    cli_fleet_wait(2);
    promote("a/2", "approver");
    cli_fleet_deploy("a/2", "");
    DO("retire --version=a/1 --cause=replaced");
    cli_fleet_wait(2);
    promote("a/2", "everyone");
    cli_fleet_export();
    const json_t *rows = rows_of("approvals");

    ck_assert_uint_eq(json_array_size(rows), 3);
    expect(rows, 0,
           "kind=approval|version=model/a/version/1|environment=production|authors=author|"
           "requesters=author|approvers=approver|promoted_by=everyone|separation=yes|"
           "rule=one approver*|rules=anybody one_approves|policy=1|exceptions=|"
           "served_at=endpoint/e|served_from=2023-11-14*|served_until=2023-11-16*|"
           "expires=2024-02-22*|end=ordinary|ended=replaced|why=replaced by a/2");
    ck_assert(text_ends(cell(json_array_get(rows, 0), "results"), ":quality:s"));
    expect(rows, 1, "end=ordinary|ended=renewed|served_until=2023-11-18*");
    expect(rows, 2,
           "kind=renewal|approvers=everyone|end=|served_from=2023-11-18*|served_until=");

    expect(rows_of("approvals --to=2023-11-15"), 0, "ended=replaced");
    expect(rows_of("approvals --from=2023-11-18"), 0, "kind=renewal|served_at=endpoint/e");
    ck_assert_uint_eq(json_array_size(rows_of("approvals --from=2030-01-01")), 0);
    ck_assert_uint_eq(json_array_size(rows_of("approvals --model=c")), 0);
    ck_assert_uint_eq(json_array_size(rows_of("approvals --environment=staging")), 0);
    ck_assert_int_eq(cli_run(REPORT " --csv", "approvals"), 0);
    cli_must_print("\"yes\",\"\",\"principal/author\",\"principal/author\",\"\",\"\","
                   "\"principal/approver\"");
    ck_assert_int_eq(cli_run(REPORT " --excel", "approvals"), 0);
    ck_assert_mem_eq(cli_run_out, "\xff\xfe", 2);
    ck_assert_uint_eq(json_array_size(rows_of("approvals --from=2023-12")), 0);
    ck_assert(
        json_equal(rows_of("approvals --from=2023-11 --to=2023-12"), rows_of("approvals")));
    ck_assert_int_eq(cli_run(REPORT " --verbose", "approvals"), 0);
    ck_assert_ptr_null(strstr(cli_run_out, "\n    end  "));
    cli_must_print("service       recorded as deployed at endpoint/e from 2023-11-14");
}
END_TEST

START_TEST(separation_is_yes_only_if_every_author_is_known)
{
    static const char *const expected[] = {
        "separation=not known|authors=nobody stranger",
        "separation=yes|authors=evaluator nobody stranger",
        "separation=no|separation_why=principal/approver is an author and an approver",
        "separation=not known|authors=author nobody stranger",
        "separation=no|authors=approver author nobody stranger"};
    char version[16];

    team_do("nobody", "delegation grant --principal=stranger --scope=model --events=train "
                      "--expires=2023-12-01");
    register_as("stranger", 4, "");
    register_as("stranger", 5, "--authors=evaluator");
    register_as("stranger", 6, "--authors=approver");
    register_as("author", 7, "--quantises=a/4");
    register_as("author", 8, "--quantises=a/6");
    for (unsigned i = 0; i < COUNT(expected); i++) {
        (void)snprintf(version, sizeof version, "a/%u", 4 + i);
        promote(version, "approver");
    }
    team_do("author", "request --version=a/1 --environment=staging");
    team_do("author", "promote --version=a/1 --environment=staging");
    team_do("author", "request --version=a/2 --environment=staging");
    DO("promote --version=a/2 --environment=staging");
    cli_fleet_export();
    const json_t *rows = rows_of("approvals");

    for (size_t i = 0; i < COUNT(expected); i++) expect(rows, i, expected[i]);
    ck_assert(strstr(cell(json_array_get(rows, 3), "separation_why"), "model/a/version/4"));
    expect(rows, 5, "approvers=|rule=no vote required|separation=no");
    expect(rows, 6, "separation=yes|separation_why=nobody voted*");
}
END_TEST

START_TEST(a_name_on_a_copy_does_not_say_who_started_a_service)
{
    team_do("nobody", "delegation grant --principal=stranger --scope=model --events=train "
                      "--expires=2023-12-01");
    register_as("stranger", 4, "");
    team_do("author", "register --model=a --version=5 --base=base/b --authors=evaluator a4");
    promote("a/5", "approver");
    cli_fleet_export();
    expect(rows_of("approvals"), 0,
           "separation=not known|separation_why=principal/stranger is not a person*");
}
END_TEST

START_TEST(an_expiry_behind_a_stop_has_a_row)
{
    promote("a/1", "approver");
    cli_fleet_deploy("a/1", "");
    DO("quarantine --version=a/1 --cause=safety");
    cli_fleet_wait(110);
    DO("deploy retire --endpoint=e");
    cli_fleet_export();
    const json_t *rows = rows_of("approvals");

    expect(rows, 0, "kind=approval|exceptions=no_approval not_allowed");
    expect(rows, 1, "kind=service|time=2024-02-22*|exceptions=no_approval not_allowed");
    ck_assert_uint_eq(json_array_size(json_object_get(json_array_get(rows, 0), "not_allowed")),
                      1);
}
END_TEST

START_TEST(an_ordinary_end_hides_no_other)
{
    for (unsigned i = 4; i <= 6; i++) register_as("author", i, "");
    const uint64_t stolen = ledger_size(ledger_cluster.run.ledger);

    promote("a/1", "approver");
    cli_fleet_deploy("a/1", "");
    promote("a/2", "everyone");
    cli_fleet_deploy("a/2", "");
    promote("a/3", "everyone");
    cli_fleet_deploy("a/3", "");
    promote("a/4", "everyone");
    cli_fleet_deploy("a/4", "");
    promote("a/5", "everyone");
    promote("a/6", "everyone");
    DO("withdraw --version=a/2 --environment=production --approval");
    DO("retire --version=a/1 --cause=replaced");
    DO("retire --version=a/2 --cause=age");
    DO("retire --version=a/5 --cause=quality");
    DO("retire --version=a/6 --cause=age");
    cli_fleet_wait(101);
    DO("retire --version=a/4 --cause=age");
    team_do("admin",
            "key revoke --principal=approver --public-key=approver.pub "
            "--compromised-since=%llu",
            (unsigned long long)stolen);
    cli_fleet_export();
    const json_t *rows = rows_of("approvals --to=2023-12-01");

    ck_assert_uint_eq(json_array_size(rows), 6);
    expect(rows, 0, "exceptions=compromised_key|end=other|ended=key_compromised");
    expect(rows, 1, "end=other|ended=withdrawn|ended_at=2023-11-14*");
    expect(rows, 2, "end=ordinary|ended=replaced|exceptions=");
    expect(rows, 3, "end=other|ended=expired|ended_at=2024-02-22*|exceptions=no_approval*");
    expect(rows, 4, "end=other|ended=retired");
    expect(rows, 5, "end=ordinary|ended=retired");
    change_must_be_marked("approval.granted", "compromised_key");
}
END_TEST

START_TEST(service_without_an_approval_has_a_row)
{
    promote("a/1", "approver");
    cli_fleet_deploy("a/1", "");
    DO("observe --endpoint=e --root=a1 --method=files --replica=r1");
    DO("quarantine --version=a/2 --cause=safety");
    cli_fleet_wait(2);
    DO("observe --endpoint=e --root=a2 --method=files --replica=r2");
    DO("observe --endpoint=e --root=%064x --method=files --replica=r3", 77U);
    cli_fleet_wait(2);
    DO("withdraw --version=a/1 --environment=production --approval");
    DO("observe --endpoint=e --root=a1 --method=files --replica=r1 --stopped");
    cli_fleet_wait(2);
    DO("deploy retire --endpoint=e --version=a/1");
    cli_fleet_export();
    const json_t *rows = rows_of("approvals");

    ck_assert_uint_eq(json_array_size(rows), 4);
    expect(rows, 0, "kind=approval|exceptions=no_approval|end=other|ended=withdrawn");
    expect(rows, 1,
           "kind=service|version=model/a/version/2|exceptions=no_approval "
           "not_allowed|separation=");
    expect(rows, 2, "kind=service|version=|served_at=endpoint/e|time=2023-11-16*");
    expect(rows, 3,
           "version=model/a/version/1|served_from=2023-11-18*|served_until=2023-11-20*");
    ck_assert(strstr(cell(json_array_get(rows, 3), "notes"), "observed stopped for"));

    rows = rows_of("approvals --from=2023-11-19 --to=2023-11-20 --model=a");
    ck_assert_uint_eq(json_array_size(rows), 2);
    expect(rows, 0,
           "version=model/a/version/1|time=2023-11-19T00*|served_until=2023-11-20T00*");
    ck_assert(strstr(cell(json_array_get(rows, 0), "notes"), "observed stopped for 1 day"));
}
END_TEST

START_TEST(emergencies_and_overrides_are_marked)
{
    team_do("evaluator", "evaluate --version=a/3 --category=quality --suite=s --result=failed "
                         "--tests=report --report=report");
    DO("override --subject=model/a/version/3 --file=report --with=approver");
    cli_fleet_wait(2);
    promote("a/1", "approver");
    cli_fleet_deploy("a/1", "");
    promote("a/2", "approver");
    cli_fleet_deploy("a/2", "");
    promote("a/3", "approver");
    DO("incident open --incident=i --severity=serious --kind=harm");
    DO("breakglass open --incident=i --environment=production --actions=roll-back --uses-max=1 "
       "--expires=2023-11-17T02:00:00 --review-due=2023-11-19");
    DO("deploy rollback --endpoint=e --cause=safety --emergency=i");
    cli_fleet_export();
    const json_t *rows = rows_of("approvals");

    ck_assert_uint_eq(json_array_size(rows), 5);
    expect(rows, 0, "kind=override|exceptions=override|acted_by=everyone approver");
    expect(rows, 1, "exceptions=emergency|end=");
    expect(rows, 2, "exceptions=emergency|end=other|ended=rolled_back");
    expect(rows, 3, "exceptions=override|end=");
    expect(rows, 4, "kind=emergency|version=model/a/version/2|served_at=endpoint/e");
    expect(rows_of("approvals --from=2023-11-16"), 2, "exceptions=override");
    ck_assert_uint_eq(json_array_size(rows_of("approvals --model=c")), 0);
    change_must_be_marked("deployment.rolled_back", "emergency");
}
END_TEST

START_TEST(names_and_reasons_obey_erasure)
{
    char target[96];

    team_do("admin", "principal name --principal=approver --name=Ada --documents=store");
    team_do("admin", "principal name --principal=author --name=Grace --documents=store");
    for (unsigned i = 1; i <= 2; i++) {
        team_do("author",
                "request --version=a/%u --environment=production --reason==TICKET-%u "
                "--documents=store --json",
                i, i);
        json_t *output = json_loads(cli_run_out, 0, NULL);

        (void)snprintf(target, sizeof target, "--target=%s", out_text_in(output, "event_hash"));
        json_decref(output);
        team_do("approver", "approve --version=a/%u", i);
    }
    cli_fleet_wait(2);
    for (unsigned i = 1; i <= 2; i++) DO("promote --version=a/%u --environment=production", i);
    cli_fleet_wait(2);
    /* The store keeps its copies, like a backup. */
    for (size_t i = 0; i < 2; i++) {
        const char *subject = i == 0 ? "principal/author" : "model/a/version/2";

        team_do("admin", "erase request --subject=%s --ground=objection --due=30d %s", subject,
                i == 0 ? "" : target);
        team_do("admin", "erase execute --subject=%s --method=destroyed --documents=other",
                subject);
    }
    cli_fleet_export();
    const json_t *rows =
        rows_of("approvals --from=2023-11-16 --to=2023-11-18 --documents=store");

    expect(rows, 0, "reason==TICKET-1*|reason_state=present");
    expect(rows, 1, "reason=|reason_state=erased");
    ck_assert_int_eq(cli_run(REPORT " --csv --documents=store", "approvals"), 0);
    cli_must_print("\"'=TICKET-1");
    cli_must_print("principal/approver=Ada");
    ck_assert(strstr(cli_run_out, "Grace") == NULL && strstr(cli_run_out, "TICKET-2") == NULL);
    expect(rows_of("approvals --documents=none"), 0, "reason=|reason_state=missing");
}
END_TEST

/* ---- random histories ---- */

/* Only the first versions are sources, and they are never stopped. */
enum { VERSIONS = 6, SOURCES = 2, SUITES = 2, STEPS = 50 };
static const uint32_t levels[] = {2, 3, 4, 5, 6, 7, LEVEL_NEWEST, LEVEL_NEWEST, LEVEL_NEWEST};

/* The rules may deny a step; the scan sees only what they allowed. */
__attribute__((format(printf, 2, 3))) static void attempt(const char *who, const char *format,
                                                          ...)
{
    char line[256];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    (void)cli_run("%s --key=%s --cluster=u --ack=committed", line, who);
}

#define DRAW(seed, list) ((list)[policy_random_draw(seed, COUNT(list))])

static void register_versions(uint64_t *seed, uint32_t level)
{
    static const char *const people[] = {"author", "approver", "stranger"};
    static const char *const named[] = {"", "--authors=evaluator", "--authors=approver"};
    static const char *const sources[] = {"", "--quantises=a/0", "--quantises=a/1"};
    char options[128];

    for (unsigned i = 0; i < VERSIONS; i++) {
        const char *who = DRAW(seed, people), *name = level >= 8 ? DRAW(seed, named) : "";

        (void)snprintf(options, sizeof options, "%s %s %s", name,
                       text_same(who, "stranger") ? "--with=nobody:responsibility" : "",
                       i >= SOURCES && level >= 5 ? DRAW(seed, sources) : "");
        register_as(who, i, options);
    }
}

static void random_step(uint64_t *seed)
{
    static const char *const voters[] = {"approver", "everyone", "evaluator"};
    static const char *const causes[] = {"replaced", "age", "quality"};
    const unsigned n = (unsigned)policy_random_draw(seed, VERSIONS);
    const uint64_t choice = policy_random_draw(seed, 24);

    if (choice % 2 == 0)
        attempt("evaluator",
                "evaluate --version=a/%u --category=quality --suite=s%u --result=passed "
                "--tests=report --report=report",
                n, (unsigned)policy_random_draw(seed, SUITES));
    if (choice < 8) {
        attempt(DRAW(seed, voters), "request --version=a/%u --environment=production", n);
        for (int i = 0; i < 2; i++) attempt(DRAW(seed, voters), "approve --version=a/%u", n);
        attempt(DRAW(seed, voters), "promote --version=a/%u --environment=production", n);
    } else if (choice < 16) {
        attempt("everyone", "deploy start --endpoint=e --version=a/%u --deployment=d%llu", n,
                (unsigned long long)policy_random_draw(seed, UINT32_MAX));
        attempt("everyone", "deploy activate --endpoint=e --root=a%u", n);
    } else if (choice < 18) {
        attempt("everyone", "deploy rollback --endpoint=e --cause=health --to=a/%u", n);
    } else if (choice == 18) {
        attempt("everyone", "deploy retire --endpoint=e");
    } else if (choice < 21) {
        attempt("everyone", "withdraw --version=a/%u --environment=production --approval", n);
    } else if (choice < 23 && n >= SOURCES) {
        attempt("everyone", "retire --version=a/%u --cause=%s", n, DRAW(seed, causes));
    } else if (n >= SOURCES) {
        attempt("everyone", "revoke --version=a/%u --cause=safety --with=approver", n);
    }
}

/* ---- the plain scan: it reads the rows of `report changes`, and no state ---- */

static const json_t *events;
static uint32_t scanned_level;

static bool is(const json_t *event, const char *type)
{
    return text_same(out_text_in(event, "event"), type);
}

static const json_t *member(const json_t *event, const char *key)
{
    return json_object_get(json_object_get(event, "details"), key);
}

static const char *detail(const json_t *event, const char *key)
{
    return out_text_in(json_object_get(event, "details"), key);
}

static const json_t *find_event(const char *type, const char *key, const char *value)
{
    JSON_EACH (events, event)
        if (is(event, type) && text_same(out_text_in(event, key), value)) return event;
    ck_abort_msg("no %s has %s=%s", type, key, value);
    return NULL;
}

/* A set of people is an object with their principals as keys. */
static void add_person(json_t *people, const char *principal)
{
    out_put(people, principal, json_true());
}

static void expect_people(const json_t *row, const char *key, const json_t *people)
{
    const json_t *listed = json_object_get(row, key);

    ck_assert_msg(json_array_size(listed) == json_object_size(people), "%s: %s", key,
                  cell(row, key));
    JSON_EACH (listed, one) ck_assert(json_object_get(people, json_string_value(one)) != NULL);
}

/* Returns whether the authors of the version and of its source are all known. */
static bool scan_authors(const char *version, json_t *authors)
{
    const json_t *event = find_event("version.registered", "subject", version);
    const bool by_service = text_same(out_text_in(event, "actor"), "principal/stranger");
    bool known = !by_service || json_array_size(member(event, "authors")) > 0;

    add_person(authors, out_text_in(event, "actor"));
    if (by_service) add_person(authors, "principal/nobody");
    JSON_EACH (member(event, "authors"), named) add_person(authors, json_string_value(named));
    JSON_EACH (member(event, "refs"), ref) {
        if (!text_same(out_text_in(ref, "rel"), "REL_MERGES")) continue;
        const json_t *source =
            find_event("version.registered", "event_hash", out_text_in(ref, "event_hash"));

        if (!scan_authors(out_text_in(source, "subject"), authors)) known = false;
    }
    return known;
}

static void compare_people(const json_t *row, const json_t *promotion)
{
    json_t *authors = json_object(), *approvers = json_object();
    const bool known = scan_authors(out_text_in(promotion, "subject"), authors);
    const json_t *request =
        find_event("approval.requested", "event_hash", detail(promotion, "request"));
    const char *separation = known ? "yes" : "not known";

    JSON_EACH (member(promotion, "approvals"), hash) {
        const char *voter = out_text_in(
            find_event("approval.granted", "event_hash", json_string_value(hash)), "actor");

        if (text_same(voter, "principal/evaluator")) continue; /* who lacks the role */
        add_person(approvers, voter);
        if (json_object_get(authors, voter) != NULL) separation = "no";
    }
    expect_people(row, "authors", authors);
    expect_people(row, "approvers", approvers);
    ck_assert_str_eq(cell(row, "separation"), separation);
    ck_assert_str_eq(cell(row, "requesters"), text_last_segment(out_text_in(request, "actor")));
    ck_assert_str_eq(cell(row, "promoted_by"),
                     text_last_segment(out_text_in(promotion, "actor")));
    json_decref(authors);
    json_decref(approvers);
}

static bool lists(const json_t *list, const char *text)
{
    JSON_EACH (list, item)
        if (text_same(json_string_value(item), text)) return true;
    return false;
}

/* From feature level 5 on the newest pass of each suite counts, and before it those listed. */
static void compare_results(const json_t *row, const json_t *promotion)
{
    const json_t *request =
        find_event("approval.requested", "event_hash", detail(promotion, "request"));
    json_t *counted = json_object();
    char result[64];

    JSON_EACH (events, event) {
        const char *hash = out_text_in(event, "event_hash");

        if (event == promotion) break;
        if (!is(event, "evaluation.recorded") ||
            !text_same(out_text_in(event, "subject"), out_text_in(promotion, "subject")))
            continue;
        (void)snprintf(result, sizeof result, "%.20s:quality:%.20s", cell(event, "index"),
                       detail(event, "suite"));
        if (scanned_level >= 5 || lists(member(request, "evidence"), hash))
            out_put(counted, scanned_level >= 5 ? detail(event, "suite") : hash,
                    json_string(result));
    }
    ck_assert_uint_eq(json_array_size(json_object_get(row, "results")),
                      json_object_size(counted));
    for (void *at = json_object_iter(counted); at != NULL;
         at = json_object_iter_next(counted, at))
        ck_assert(lists(json_object_get(row, "results"),
                        json_string_value(json_object_iter_value(at))));
    json_decref(counted);
}

/* What happened to a version between a promotion and its next one. */
struct fate {
    const char *from, *until; /* of its service; "" if there is none */
    const char *taken;        /* how it last left the endpoint */
    const char *retired_for;
    bool is_live, was_approved, withdrawn, revoked, renewed, served_withdrawn;
};

static void scan_deployment(const json_t *event, const char *root, bool counts,
                            struct fate *fate)
{
    const bool rolls_back = is(event, "deployment.rolled_back");
    const bool retires = is(event, "deployment.retired");

    if (!rolls_back && !retires && !is(event, "deployment.activated")) return;
    const bool was_live = fate->is_live;

    fate->is_live =
        !retires && text_same(detail(event, rolls_back ? "to_root" : "manifest_root"), root);
    if (!counts || was_live == fate->is_live) return;
    if (fate->from[0] == '\0') fate->from = out_text_in(event, "time");
    fate->until = fate->is_live ? "" : out_text_in(event, "time");
    fate->taken = retires ? "taken_down" : "replaced";
    if (rolls_back) fate->taken = "rolled_back";
}

static struct fate scan_fate(const json_t *promotion)
{
    const char *version = out_text_in(promotion, "subject");
    struct fate fate = {.from = "", .until = ""};
    bool counts = false;

    JSON_EACH (events, event) {
        scan_deployment(event, detail(promotion, "manifest_root"), counts, &fate);
        if (!text_same(out_text_in(event, "subject"), version)) continue;
        if (event == promotion) {
            counts = true;
            if (fate.is_live) fate.from = out_text_in(event, "time");
        } else if (!counts) {
            if (is(event, "stage.transitioned")) fate.was_approved = true;
            if (is(event, "approval.withdrawn")) fate.was_approved = false;
        } else if (is(event, "stage.transitioned")) {
            fate.renewed = true;
            if (fate.is_live) fate.until = out_text_in(event, "time");
            break;
        }
        if (!counts) continue;
        if (is(event, "version.revoked")) fate.revoked = true;
        if (is(event, "version.retired")) fate.retired_for = detail(event, "cause");
        if (!is(event, "approval.withdrawn")) continue;
        fate.withdrawn = true;
        fate.served_withdrawn = fate.is_live;
    }
    return fate;
}

/* A version that was retired while it served can be replaced afterwards; both are ordinary. */
static void compare_end(const json_t *row, struct fate fate)
{
    const char *taken = fate.is_live ? NULL : fate.taken, *ended = NULL;

    if (fate.revoked)
        ended = "revoked";
    else if (fate.withdrawn)
        ended = "withdrawn";
    else if (text_same(fate.retired_for, "END_CAUSE_QUALITY"))
        ended = "retired";
    else if (text_same(taken, "rolled_back") ||
             (text_same(taken, "taken_down") && fate.retired_for == NULL))
        ended = taken;
    if (ended != NULL) {
        ck_assert_str_eq(cell(row, "ended"), ended);
        ck_assert_str_eq(cell(row, "end"), "other");
        return;
    }
    const bool has_ended = taken != NULL || fate.retired_for != NULL || fate.renewed;

    ck_assert_str_eq(cell(row, "end"), has_ended ? "ordinary" : "");
    if (has_ended && fate.retired_for == NULL)
        ck_assert_str_eq(cell(row, "ended"), taken != NULL ? taken : "renewed");
}

static void compare_row(const json_t *row, const json_t *promotion)
{
    const struct fate fate = scan_fate(promotion);

    ck_assert(json_equal(json_object_get(row, "index"), json_object_get(promotion, "index")));
    ck_assert_str_eq(cell(row, "version"), out_text_in(promotion, "subject"));
    ck_assert_str_eq(cell(row, "kind"), fate.was_approved ? "renewal" : "approval");
    ck_assert_str_eq(cell(row, "served_from"), fate.from);
    ck_assert_str_eq(cell(row, "served_until"), fate.until);
    ck_assert((strstr(cell(row, "exceptions"), "no_approval") != NULL) ==
              fate.served_withdrawn);
    compare_people(row, promotion);
    compare_results(row, promotion);
    compare_end(row, fate);
}

/* Returns the number of approvals from this time on. */
static size_t compare_register(const char *from)
{
    char words[64];
    size_t at = 0, count = 0;

    (void)snprintf(words, sizeof words, "approvals --from=%s", from);
    const json_t *rows = rows_of(words);

    JSON_EACH (events, event) {
        if (!is(event, "stage.transitioned") || strcmp(out_text_in(event, "time"), from) < 0)
            continue;
        while (text_same(out_text_in(json_array_get(rows, at), "kind"), "service")) at++;
        compare_row(json_array_get(rows, at++), event);
        count++;
    }
    for (; at < json_array_size(rows); at++) expect(rows, at, "kind=service");
    return count;
}

START_TEST(the_register_agrees_with_a_plain_scan)
{
    uint64_t seed = 1 + (uint64_t)_i, middle_ms = 0;

    scanned_level = levels[(size_t)_i % COUNT(levels)];
    open_ledger(scanned_level, false);
    register_versions(&seed, scanned_level);
    for (size_t i = 0; i < STEPS; i++) {
        random_step(&seed);
        ledger_cluster_free_results();
        cli_fleet_wait(1);
        if (i == STEPS / 4) middle_ms = ledger_cluster.run.chain.time_ms;
    }
    cli_fleet_export();
    events = printed_rows(cli_run(REPORT " --json", "changes"));
    const size_t count = compare_register("2023-01-01T00:00:00.000Z");

    ck_assert_uint_ge(count, 3);
    ck_assert_uint_lt(compare_register(OUT_TIME_MS(middle_ms)), count);
    teardown();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("report_approvals");
    TCase *directed = tcase_create("directed"), *random = tcase_create("random");

    tcase_add_checked_fixture(directed, setup, teardown);
    tcase_add_test(directed, a_row_joins_the_people_the_rule_and_the_service);
    tcase_add_test(directed, separation_is_yes_only_if_every_author_is_known);
    tcase_add_test(directed, a_name_on_a_copy_does_not_say_who_started_a_service);
    tcase_add_test(directed, an_expiry_behind_a_stop_has_a_row);
    tcase_add_test(directed, an_ordinary_end_hides_no_other);
    tcase_add_test(directed, service_without_an_approval_has_a_row);
    tcase_add_test(directed, emergencies_and_overrides_are_marked);
    tcase_add_test(directed, names_and_reasons_obey_erasure);
    tcase_add_loop_test(random, the_register_agrees_with_a_plain_scan, 0, COUNT(levels));
    suite_add_tcase(suite, directed);
    suite_add_tcase(suite, random);
    return check_main(suite);
}
