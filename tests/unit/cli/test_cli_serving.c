/* Goal: 'tally status', the released live query and 'tally cluster upgrade --dry-run' cover
 * everything that is serving, across pages. Method: commands against a ledger in memory. */
#include <stdio.h>
#include <string.h>
#include <tally/eligibility.h>

#include "auditor/log/cluster.h"
#include "base/text/out_values.h"
#include "crypto/hash.h"
#include "formats/event/level.h"
#include "governance/state/serving.h"
#include "governance/state/stage.h"
#include "ledger/storage/entries.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_serving.h"
#include "support/command/ledger_cluster.h"

static struct ledger_run *const run = &ledger_cluster.run;

/* What a released client gets. */
static struct tally_live_result live(const char *endpoint)
{
    const struct tally_live_query query = {.endpoint = endpoint};
    struct tally_live_result result;

    ck_assert_int_eq(ledger_live(run->store, run->fixture.arena, &query, 0, &result, NULL),
                     TALLY_OK);
    return result;
}

/* ---- ways to serve ---- */

static const struct {
    const char *line, *printed;
} ways[] = {
    {"deploy start --endpoint=e --version=m/2 --deployment=next",
     "e  m/2  production  rollout\n"},
    {"observe --endpoint=e --method=files --root=two",
     "e  m/2  production  observed, last confirmed "},
    {"alias set --model=m --alias=champion --environment=production --version=m/2",
     "alias champion  m/2  production\n"},
};
enum { WAYS = sizeof ways / sizeof ways[0] };

/* Each way at levels 3 and 4, beside a live version that may run. */
START_TEST(status_fails_for_whatever_serves)
{
    cli_serving_open(_i < WAYS ? 3 : 4);
    cli_serving_deploy("e", "m/1", "adapter", "");
    cli_serving_write("two", 2);
    cli_serving_approve("m", "2", "two");
    cli_as("everyone", 0, ways[_i % WAYS].line);
    cli_serving_ask(0, "status");
    cli_must_print(ways[_i % WAYS].printed);
    ck_assert_uint_eq(live(NULL).endpoints_count, 1);
    cli_as("approver", 0, "revoke --version=m/2 --cause=safety --with=author");
    cli_serving_ask(TALLY_E_REVOKED, "status");
    ck_assert(strncmp(cli_run_out, "no  ", 4) == 0);
    cli_serving_ask(TALLY_E_REVOKED, "status --environment=production");
    cli_serving_ask(0, "status --environment=staging");
    ck_assert_uint_eq(live(NULL).endpoints_count, 2);
    ck_assert_int_eq(live(NULL).endpoints[1].answer, TALLY_E_REVOKED);
    ck_assert_str_eq(live("endpoint/e").endpoints[0].version, "model/m/version/1");
}
END_TEST

START_TEST(a_mistyped_environment_is_an_error)
{
    cli_serving_open(4);
    cli_serving_ask(TALLY_E_NOT_FOUND, "status --environment=prodution");
    cli_must_say("the environment 'prodution' is not registered");
}
END_TEST

START_TEST(an_alias_that_does_not_serve)
{
    cli_serving_open(4);
    cli_as("everyone", 0, "alias set --model=m --alias=latest --version=m/1");
    cli_as("everyone", 0,
           "alias set --model=m --alias=a --environment=production --version=m/1");
    cli_as("everyone", 0, "alias remove --model=m --alias=a --environment=production");
    cli_serving_ask(0, "status");
    ck_assert_str_eq(cli_run_out, "");
}
END_TEST

START_TEST(status_shows_every_warning)
{
    cli_serving_open((uint32_t)_i);
    cli_serving_deploy("e", "m/1", "adapter", "");
    cli_serving_ask(0, "status --strict");
    cli_as("everyone", 0,
           "monitor --endpoint=e --kind=safety --outcome=breach --from=-1h --report=report");
    cli_as("everyone", 0,
           "incident open --incident=1 --severity=serious --kind=harm --about=model/m");
    cli_serving_ask(0, "status");
    cli_must_print(" [monitoring_breach]\n");
    cli_must_print(" [incident]\n");
    cli_serving_ask(TALLY_E_WARNING, "status --strict --json");
    cli_must_print("\"how\": \"live\"");
}
END_TEST

START_TEST(many_versions_at_an_endpoint)
{
    struct tally_hash digest;
    char line[128], hex[OUT_HEX_SIZE];

    cli_serving_open(4);
    cli_serving_deploy("e", "m/1", "adapter", "");
    cli_serving_write("two", 2);
    cli_serving_approve("m", "2", "two");
    cli_serving_deploy("e", "m/2", "two", "--add");
    const struct bytes file = cli_run_read("two/adapter_model.safetensors");

    hash_sha256(file.data, file.size, &digest);
    (void)snprintf(line, sizeof line, "status --file=%s", out_hex(digest.bytes, hex));
    cli_serving_ask(0, line);
    ck_assert_str_eq(cli_run_out, "yes        e  m/2  production  live\n");
    ck_assert_uint_eq(live(NULL).endpoints_count, 2);
    ck_assert_str_eq(live("endpoint/e").endpoints[0].version, "model/m/version/2");
    ck_assert_str_eq(live("endpoint/f").endpoints[0].deployment, "");
}
END_TEST

/* ---- pages ---- */

enum { ALIASES = 300, AT_ENDPOINT = 3 * ENDPOINT_SERVED_MAX + 1 };

/* Write two full endpoints and many aliases to the state, which is quicker than recording. */
static void fill_state(void)
{
    static struct served items[AT_ENDPOINT];
    const struct endpoint endpoint = {.count = AT_ENDPOINT, .items = items};
    struct ledger_state *state = NULL;

    ck_assert_int_eq(state_open(run->store, &state), TALLY_OK);
    const struct entries entries = entries_pending(state, run->fixture.arena);

    for (uint32_t i = 0; i < AT_ENDPOINT; i++)
        items[i] = (struct served){.how = SERVED_LIVE,
                                   .version = "model/m/version/1",
                                   .name = "d",
                                   .manifest_root = fixture_hash(i),
                                   .index = AT_ENDPOINT - i};
    ck_assert_int_eq(endpoint_put(&entries, "endpoint/e", &endpoint), TALLY_OK);
    ck_assert_int_eq(endpoint_put(&entries, "endpoint/f", &endpoint), TALLY_OK);
    for (uint32_t i = 0; i < ALIASES; i++) {
        struct served target = items[i];
        char alias[16];

        target.how = SERVED_ALIAS;
        (void)snprintf(alias, sizeof alias, "a%u", (unsigned)i);
        ck_assert_int_eq(alias_put(&entries, "model/m", "production", alias, &target),
                         TALLY_OK);
    }
    ck_assert_int_eq(state_flush(state, NULL), TALLY_OK);
    state_close(state);
}

static const struct {
    struct tally_serving_query query;
    uint32_t at_endpoints, aliases, pages_max;
} listings[] = {
    {{.environment = "production"}, 2 * AT_ENDPOINT, ALIASES, 28},
    {{.without_answers = true}, 2 * AT_ENDPOINT, ALIASES, 5},
    {{.endpoint = "endpoint/e"}, AT_ENDPOINT, 0, 13},
    {{.endpoint = "endpoint/f", .without_answers = true}, AT_ENDPOINT, 0, 1},
    {{.environment = "staging"}, 0, 0, 2},
};

START_TEST(pages_have_each_item_once)
{
    struct tally_serving_query query = listings[_i].query;
    char after[LIMIT_SUBJECT_SIZE + 1] = "", alias[LIMIT_NAME_SIZE + 1] = "";
    uint32_t at_endpoints = 0, aliases = 0, pages = 0;
    struct arena *arena = NULL;

    cli_serving_open(4);
    fill_state();
    ck_assert_int_eq(arena_open(LIMIT_RESPONSE_SIZE, &arena), TALLY_OK);
    query.after = after;
    do {
        struct tally_serving_result page;

        arena_reset(arena);
        ck_assert_int_eq(ledger_serving(run->store, arena, &query, 0, &page, NULL), TALLY_OK);
        for (size_t i = 0; i < page.items_count; i++) {
            const struct tally_serving *item = &page.items[i];

            if (item->how == TALLY_SERVING_ALIAS) {
                ck_assert_str_gt(item->name, alias);
                (void)snprintf(alias, sizeof alias, "%s", item->name);
                aliases++;
            } else if (item->index != 1 + at_endpoints++ % AT_ENDPOINT) {
                ck_abort_msg("item %u is out of order", at_endpoints);
            }
        }
        (void)snprintf(after, sizeof after, "%s", page.next);
        ck_assert_uint_le(++pages, listings[_i].pages_max);
    } while (after[0] != '\0');
    ck_assert_uint_eq(at_endpoints, listings[_i].at_endpoints);
    ck_assert_uint_eq(aliases, listings[_i].aliases);
    arena_close(arena);
}
END_TEST

/* ---- before an upgrade ---- */

/* At level 3 a revocation under another model is only a warning. */
START_TEST(an_upgrade_lists_what_will_change)
{
    cli_serving_open(3);
    cli_serving_deploy("e", "m/1", "adapter", "");
    cli_serving_ask(0, "cluster upgrade --dry-run");
    cli_must_print("changes    none");
    cli_as("author", 0, "model create --model=copy --owner=author --risk-tier=low");
    cli_serving_approve("copy", "1", "adapter");
    cli_as("approver", 0, "revoke --version=copy/1 --cause=safety --with=author");
    const uint32_t appends = ledger_cluster.appends;

    cli_serving_ask(0, "cluster upgrade --dry-run");
    cli_must_print("changes    endpoint/e  model/m/version/1  environment/production\n"
                   "           before: yes: ");
    cli_must_print("           after:  no: ");
    cli_serving_ask(0, "cluster upgrade --dry-run --key=ann"); /* which may not upgrade */
    cli_serving_ask(0, "cluster upgrade --dry-run --json");
    cli_must_print("\"reason\": \"revoked\"");
    ck_assert_uint_eq(ledger_cluster.appends, appends);
    cli_serving_ask(64, "cluster upgrade");
}
END_TEST

/* Write stages without an approval to the state, each for another environment. */
static void add_requests(const char *version, unsigned count)
{
    const struct stage requested = {.request = {{1}}};
    struct ledger_state *state = NULL;
    char environment[16];

    ck_assert_int_eq(state_open(run->store, &state), TALLY_OK);
    const struct entries entries = entries_pending(state, run->fixture.arena);

    for (unsigned i = 0; i < count; i++) {
        (void)snprintf(environment, sizeof environment, "e%u", i);
        ck_assert_int_eq(stage_put(&entries, version, text_bytes(environment), &requested),
                         TALLY_OK);
    }
    ck_assert_int_eq(state_flush(state, NULL), TALLY_OK);
    state_close(state);
}

/* Requests that were never carried out fill the first page of the approvals. */
START_TEST(an_upgrade_lists_approvals_that_do_not_serve)
{
    char line[128];

    cli_serving_open(3);
    cli_as("author", 0, "model create --model=copy --owner=author --risk-tier=low");
    cli_serving_approve("copy", "1", "adapter");
    if (_i == 1) cli_serving_deploy("e", "m/1", "adapter", "");
    cli_as("approver", 0, "revoke --version=copy/1 --cause=safety --with=author");
    add_requests("model/copy/version/1", 300);
    cli_serving_ask(0, "cluster upgrade --dry-run");
    (void)snprintf(line, sizeof line,
                   "changes    %smodel/m/version/1  environment/production%s\n"
                   "           before: yes: ",
                   _i == 1 ? "endpoint/e  " : "", _i == 1 ? "" : "  approved");
    cli_must_print(line);
    ck_assert(_i == 0 ||
              strstr(cli_run_out, "m/version/1  environment/production  approved") == NULL);
    cli_must_print("release 0.2.0 (03c9530) and older");
}
END_TEST

START_TEST(the_upgrade_to_level_6_names_what_needs_a_new_registration)
{
    cli_serving_open(5);
    cli_as("author", 0, "base register --base=p --hosted=openai/gpt-4o-2024-08-06");
    cli_as("author", 0,
           "register --model=m --version=2 --base=p --hosted=openai/gpt-4o-2024-08-06");
    cli_as("author", 0,
           "register --model=m --version=3 --base=p --hosted=openai/ft:gpt-4o:acme::1");
    cli_serving_ask(0, "cluster upgrade --dry-run");
    cli_must_print("release 0.4.0 (d97317c) and older");
    cli_must_print("they reject every status proof of that level");
    cli_must_print("versions   1 registered so far");
    cli_serving_ask(0, "cluster upgrade --dry-run --json");
    cli_must_print("\"model/m/version/2\"");
}
END_TEST

static enum tally_err no_endpoints(struct tally_client *client,
                                   const struct tally_live_query *query,
                                   const struct tally_live_result **ret_result,
                                   struct tally_diag *diag)
{
    static const struct tally_live_result empty = {.next = ""};

    (void)client;
    (void)query;
    (void)diag;
    *ret_result = &empty;
    return TALLY_OK;
}

START_TEST(an_empty_response_has_no_deployment_in_progress)
{
    static struct cluster_calls calls;

    cli_serving_open(LEVEL_NEWEST);
    calls = *cluster_calls;
    calls.live = no_endpoints;
    cluster_calls = &calls;
    cli_as("everyone", TALLY_E_NOT_FOUND, "deploy fail --endpoint=e --cause=health");
    cli_must_say("no deployment is in progress at endpoint/e");
}
END_TEST

static enum tally_err no_approvals(struct tally_client *client,
                                   const struct tally_approvals_query *query,
                                   const struct tally_approvals_result **ret_result,
                                   struct tally_diag *diag)
{
    static const struct tally_approvals_result empty = {.next = "", .policy_digest = {1}};

    (void)client;
    (void)query;
    (void)diag;
    *ret_result = &empty;
    return TALLY_OK;
}

START_TEST(a_response_without_the_environment_is_malformed)
{
    static const char *const lines[] = {
        "request --version=m/1 --environment=staging",
        "promote --version=m/1 --environment=staging",
        "withdraw --version=m/1 --environment=production --approval",
        "deploy start --endpoint=e --version=m/1",
    };
    static struct cluster_calls calls;

    cli_serving_open(LEVEL_NEWEST);
    calls = *cluster_calls;
    calls.approvals = no_approvals;
    cluster_calls = &calls;
    cli_as("everyone", TALLY_E_MALFORMED, lines[_i]);
    cli_must_say("the node did not return the approval state of model/m/version/1");
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("cli serving");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, NULL, cli_people_close);
    tcase_add_loop_test(all, status_fails_for_whatever_serves, 0, 2 * WAYS);
    tcase_add_test(all, a_mistyped_environment_is_an_error);
    tcase_add_test(all, an_alias_that_does_not_serve);
    tcase_add_loop_test(all, status_shows_every_warning, 3, LEVEL_NEWEST + 1);
    tcase_add_test(all, many_versions_at_an_endpoint);
    tcase_add_loop_test(all, pages_have_each_item_once, 0,
                        sizeof listings / sizeof listings[0]);
    tcase_add_test(all, an_upgrade_lists_what_will_change);
    tcase_add_loop_test(all, an_upgrade_lists_approvals_that_do_not_serve, 0, 2);
    tcase_add_test(all, the_upgrade_to_level_6_names_what_needs_a_new_registration);
    tcase_add_test(all, an_empty_response_has_no_deployment_in_progress);
    tcase_add_loop_test(all, a_response_without_the_environment_is_malformed, 0, 4);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
