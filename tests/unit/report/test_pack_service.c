/* Goal: a pack tells what ran when, who approved it, on which results, and why it ended. No
 * omission makes it call a wrong or incomplete list of periods proven. Method: one story and
 * random deployments in a ledger in memory, and a writer that drops records.
 *
 * If $TALLY_SAVE_PACKS names a folder, the packs for the conformance suite are saved there. */
#include <check.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "auditor/evidence/pack/pack_hunks.h"
#include "auditor/evidence/pack/pack_service.h"
#include "base/count.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "governance/state/serving.h"
#include "ledger/storage/entries.h"
#include "support/check_main.h"
#include "support/command/cli_fleet.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/ledger_cluster.h"
#include "support/ledger/policy_random.h"

#define AS         cli_fleet_as
#define PRODUCTION "--environment=production"
#define A1         "model/a/version/1"
#define A2         "model/a/version/2"

static struct region *region;
static const char *page; /* without its markup and its references to records */

static void setup(void)
{
    region = region_open();
    cli_fleet_open();
}

static void teardown(void)
{
    cli_people_close();
    region_close(region);
}

/* Verifies a pack, and reads its page. */
static void verify(const char *folder)
{
    static const char mark[] = "\xc2\xa0<a class=mark";

    ck_assert_msg(cli_run("verify --trust=trust %s", folder) == 0, "%s", cli_run_err);
    const char *from = (const char *)cli_run_read(PACK_FILE(folder, PACK_PAGE)).data;
    char *to = region_strdup(region, from);

    for (page = to; *from != '\0'; from++) {
        if (text_begins(from, mark)) from = strstr(from, "</a>");
        if (*from == '<') from = strchr(from, '>');
        if (*from != '>') *to++ = *from;
    }
    *to = '\0';
}

static void make(const char *folder, const char *options)
{
    if (!cli_run_exists("log")) cli_fleet_export();
    const int status = cli_run("report pack --from-log=log --trust=trust --jobs=1 --out=%s %s",
                               folder, options);

    ck_assert_msg(status == 0, "%s: %s", options, cli_run_err);
    verify(folder);
}

static void says(const char *text)
{
    ck_assert_msg(strstr(page, text) != NULL, "no '%s' in:\n%.3000s", text,
                  strstr(page, "What was in service"));
}

static void omits(const char *text)
{
    ck_assert_msg(strstr(page, text) == NULL, "the page has '%s'", text);
}

static struct pack read_pack(const char *folder, struct pack_question question)
{
    struct output output = {.out = stdout, .err = stderr, .json = true};
    struct pack pack = {.directory = folder,
                        .trust = region_copy(region, cli_run_read("trust")),
                        .region = region,
                        .findings = region_zalloc(region, 1, sizeof *pack.findings),
                        .edition = PACK_EDITION,
                        .question = question};

    ck_assert_int_eq(pack_read(&output, &pack), TALLY_OK);
    ck_assert_int_eq(pack_read_attachments(&pack), TALLY_OK);
    return pack;
}

/* ---- one story --------------------------------------------------------------------------- */

static uint64_t replacement, retirement; /* the records that end the two periods of a/1 */

static uint64_t record(const char *line)
{
    const uint64_t index = ledger_size(ledger_cluster.run.ledger);

    AS("everyone", 0, "%s", line);
    return index;
}

static void prepare(const char *version, uint32_t seed)
{
    cli_fleet_register(version, seed, "");
    AS("everyone", 0,
       "evaluate --category=quality --suite=holdout --tests=report --version=%s "
       "--metrics=auc=0.9%u",
       version, seed);
}

/* a/2 replaces a/1, and is rolled back. Later, a/1 is retired. */
static void setup_story(void)
{
    setup();
    cli_run_write_text(
        "own.yaml", "name: own\nroles: [admin, approver]\nrules:\n  - {id: 1100, permit: all}\n"
                    "  - {id: 1200, require: gate, events: [stage.transitioned], clauses: ["
                    "{approvals: {role: [approver], count: 1}}, {evidence: {kind: quality, "
                    "suite: holdout, metrics: [{name: auc, max_drop: 0.01}]}}]}\n");
    AS("admin", 0, "policy publish --policy=own --file=own.yaml --with=everyone");
    cli_fleet_wait(2);
    prepare("a/1", 1);
    cli_fleet_approve("a/1");
    cli_fleet_deploy("a/1", "");
    cli_fleet_wait(10);
    prepare("a/2", 2);
    cli_fleet_approve("a/2");
    (void)record("deploy start --endpoint=e --version=a/2 --deployment=d-a2");
    replacement = record("deploy activate --endpoint=e --root=a2");
    cli_fleet_wait(10);
    (void)record("incident open --incident=i --severity=low --kind=harm --about=" A2);
    (void)record("deploy rollback --endpoint=e --cause=quality --incident=i");
    (void)record("observe --endpoint=e --root=a1 --method=files");
    cli_fleet_wait(10);
    retirement = record("deploy retire --endpoint=e");
    cli_fleet_wait(10);
    cli_fleet_register("c/1", 3, "");
}

START_TEST(a_version_answers_the_four_questions)
{
    make("pack", _i == 0 ? "--version=a/1" : "--version=a/1 --state=mirror");
    says("It is not recorded as live at any endpoint there.");
    says("Proven complete from the endpoint's registration on 2023-11-14 22:13:20 until "
         "2023-12-26");
    says(A1 "\n2023-11-16 22:13:20\n2023-11-26 22:13:20\nreplaced by " A2);
    says("approver approved it.");
    says("Based on\nquality, suite holdout, recorded as measured: auc\xc2\xa0"
         "0.91");
    says("the files of " A1 " restored by a rollback\n2023-12-06 22:13:20\n2023-12-16");
    says("taking " A2 " out of service (cause: quality) and restoring the files of " A1);
    says("not judged, because the approval compared it with nothing");
    omits("Unproven");
    omits("0.92"); /* the successor's deployment does not bring its other records */
}
END_TEST

START_TEST(a_rollback_gives_its_cause)
{
    make("pack", "--version=a/2");
    says(A2 "\n2023-11-26 22:13:20\n2023-12-06 22:13:20\nrolled back (cause: quality)");
    says("This version may run in production. An incident is open.");
    says("That record cites incident/i.");
    says("activated " A2 " at endpoint/e, as deployment d-a2, replacing " A1 ".");
    says("the approval compared it with 0.91");
}
END_TEST

START_TEST(a_day_without_records_has_a_pack)
{
#define DAY " --from=2023-12-01 --to=2023-12-02"
    make("pack", _i == 0 ? "--version=a/2" DAY : PRODUCTION DAY);
    says("Proven complete from 2023-12-01 00:00:00 until 2023-12-02 00:00:00.");
    says(A2 "\n2023-11-26 22:13:20\n2023-12-06 22:13:20\nrolled back");
    says("approver approved it.");
    omits("replaced by");
    omits("Unproven");
}
END_TEST

START_TEST(only_proven_votes_are_said_to_count)
{
    cli_fleet_deploy("a/2", "");
    cli_fleet_wait(1);
    AS("author", 0, "request --version=a/2 " PRODUCTION);
    AS("approver", 0, "approve --version=a/2 " PRODUCTION);
    AS("admin", 0, "principal suspend --principal=approver --cause=departure");
    AS("everyone", 0, "approve --version=a/2 " PRODUCTION);
    AS("everyone", 0, "promote --version=a/2 " PRODUCTION);
    make("pack", "--version=a/2");
    says("It is recorded as live at 1 endpoint there.");
    says("still live on 2023-12-27");
    says("approver voted for it; this pack does not prove which votes counted");
    says("Request cited\nquality, suite holdout");
    says("Later approvaleveryone approved it.");
    says("approver voted to approve " A2 " for production; this vote did not count.");
    omits("approver approved");
}
END_TEST

/* With more than three answers, the verdict has only counts. */
START_TEST(a_live_version_that_may_not_run_is_in_the_headline)
{
    cli_fleet_deploy("a/1", "");
    for (uint32_t i = 3; i <= 4; i++) {
        prepare(region_printf(region, "a/%u", i), i + 1);
        cli_fleet_approve(region_printf(region, "a/%u", i));
    }
    (void)record("revoke --version=a/2 --cause=safety --with=approver");
    (void)record(_i == 0 ? "revoke --version=a/1 --cause=safety --with=approver"
                         : "withdraw --approval --version=a/1 " PRODUCTION);
    make("live", "--version=a/1");
    cli_must_print("verdict    " A1 " may not run in production but is still live there");
    says("This version may not run in production. It is still live there.");
    ck_assert_int_eq(cli_run("verify --json --trust=trust live"), 0);
    cli_must_print("\"must_stop\": true");

    make("all", PRODUCTION);
    cli_must_print(", and 1 may not run but is still live, as of");
    says("2 may not. 1 version that may not run is still live.");

    make("ended", "--version=a/2");
    ck_assert_ptr_null(strstr(cli_run_out, "still live"));
    omits("is still live");
}
END_TEST

/* Removes a receipt from the pack of a/1, and writes the page that matches the rest. */
static void omit_record(const char *folder, uint64_t index)
{
    struct pack_hunks hunks = {.size = 0};
    struct bytes html = {0};

    ck_assert_int_eq(unlink(PACK_FILE(folder, PACK_PATH(index))), 0);
    struct pack pack = read_pack(folder, (struct pack_question){.subject = A1});

    pack.hunks = &hunks;
    ck_assert_int_eq(pack_hunks_read(&hunks, &pack), TALLY_OK);
    ck_assert_int_eq(pack_page(&pack, &html), TALLY_OK);
    cli_run_write(PACK_FILE(folder, PACK_PAGE), html, 0644);
    free((void *)html.data);
    pack_hunks_free(&hunks);
    verify(folder);
}

static void save_packs(const char *folder)
{
    static const char *const names[] = {"trust", "version", "environment", "no-end", "gap"};

    make("version", "--version=a/1");
    make("environment", PRODUCTION);
    for (size_t i = 0; i < COUNT(names); i++)
        ck_assert_int_eq(rename(names[i], PACK_FILE(folder, names[i])), 0);
}

START_TEST(an_omitted_end_is_unproven)
{
    const char *saved = getenv("TALLY_SAVE_PACKS");

    make("no-end", "--version=a/1");
    cli_must_print("service periods are proven at 1 of 1 listed endpoint");
    omit_record("no-end", retirement);
    cli_must_print("service periods are proven at 0 of 1 listed endpoint");
    says("until 2023-12-06 22:13:20. Unproven at other times");
    says("2023-12-06 22:13:20\nunknown Unproven\nnot shown by this pack");
    omits("still live");
    ck_assert_int_eq(cli_run("verify --json --trust=trust no-end"), 0);
    cli_must_print("\"complete\": false");
    cli_must_print("\"proven\": false");

    make("gap", "--version=a/1");
    omit_record("gap", replacement);
    says("at the latest 2023-12-06 22:13:20 Unproven after 2023-11-26 22:13:20");
    omits("continued as a new period");
    if (saved != NULL) save_packs(saved);
}
END_TEST

/* The rollback restores a/3 beside a/1, which has the same files and stays live. */
START_TEST(an_artifact_that_may_still_serve_is_unproven)
{
    AS("author", 0, "register --model=a --version=3 --base=base/b a1");
    cli_fleet_approve("a/3");
    cli_fleet_deploy("a/1", "");
    cli_fleet_deploy("a/2", "--add");
    (void)record("deploy rollback --endpoint=e --from=a/2 --to=a/3 --cause=health");
    cli_fleet_wait(1);
    (void)record("deploy retire --endpoint=e --version=a/3");
    cli_fleet_wait(1);
    make("pack", "--version=a/1");
    says("It is recorded as live at 1 endpoint there.");
    says("until 2023-12-27 22:13:20. Unproven at other times");
}
END_TEST

/* The rules restore a/3, although a/1 was rolled out with these files, and was renewed last. */
START_TEST(a_restored_version_has_its_own_approval)
{
    static const char *const questions[] = {"--version=a/3", "--version=a/1",
                                            PRODUCTION " --from=2023-12-29"};

    AS("author", 0, "register --model=a --version=3 --base=base/b a1");
    AS("author", 0, "request --version=a/3 " PRODUCTION);
    AS("everyone", 0, "approve --version=a/3 " PRODUCTION);
    AS("everyone", 0, "promote --version=a/3 " PRODUCTION);
    cli_fleet_approve("a/1");
    cli_fleet_deploy("a/2", "");
    cli_fleet_wait(1);
    (void)record("deploy rollback --endpoint=e --to=a/3 --cause=health");
    cli_must_print("restored   model/a/version/3");
    cli_fleet_wait(5);
    cli_fleet_register("c/2", 4, "");
    for (size_t i = 0; i < 2 * COUNT(questions); i++) {
        make(region_printf(region, "pack%zu", i),
             region_printf(region, "%s%s", questions[i / 2], i % 2 ? " --state=mirror" : ""));
        says("the files of model/a/version/3 restored by a rollback\n2023-12-27");
        says("not ended\n\nApprovaleveryone");
    }
}
END_TEST

START_TEST(results_that_no_rule_needed_are_shown)
{
    prepare("a/1", 1);
    cli_fleet_approve("a/1");
    cli_fleet_deploy("a/1", "");
    make("pack", "--version=a/1");
    says("No result counted towards the approval.\nRequest cited\nquality, suite holdout");
}
END_TEST

START_TEST(nothing_is_proven_after_the_checkpoint)
{
    make("pack", PRODUCTION " --from=2023-12-01 --to=2024-06-01");
    cli_must_print("listed endpoint, from 2023-12-01T00:00:00.000Z until 2023-12-26T");
    ck_assert_int_eq(cli_run("verify --json --trust=trust pack"), 0);
    ck_assert_ptr_null(strstr(cli_run_out, "\"until\": \"2024-06-01"));
}
END_TEST

/* The proof covers the version's own period, and the pack does not grow with later ones. */
START_TEST(a_long_history_stays_out)
{
    for (int i = 0; i < 101; i++) {
        AS("everyone", 0, "deploy start --endpoint=e --version=a/1 --deployment=d%d", i);
        AS("everyone", 0, "deploy activate --endpoint=e --root=a1");
    }
    make("pack", "--version=a/2");
    says("until 2023-12-06 22:13:20. Unproven at other times");
    says("2023-12-06 22:13:20\nrolled back (cause: quality)");
    omits("d100");
}
END_TEST

/* ---- random deployments ------------------------------------------------------------------ */

enum { STEPS = 16, SUBSETS = 300, DAY_MS = 86400000 };

/* What the rules had at the endpoint, half a day after each step. */
static struct moment {
    uint64_t time_ms;
    struct endpoint state;
} moments[STEPS];

static struct moment take_moment(void)
{
    struct ledger_run *run = &ledger_cluster.run;
    const struct entries entries = entries_stored(run->store, region_arena(region), NULL);
    struct moment moment = {.time_ms = run->chain.time_ms + DAY_MS / 2};

    ck_assert_int_eq(ledger_flush(run->ledger, NULL), TALLY_OK);
    ck_assert_int_eq(endpoint_get(&entries, "endpoint/e", &moment.state), TALLY_OK);
    return moment;
}

/* Each step takes a day, and the rules refuse some. a/1 and a/3 have the same artifact. */
static void deploy_randomly(uint64_t *seed)
{
    cli_fleet_register("a/1", 1, "");
    cli_fleet_register("a/2", 2, "");
    AS("author", 0, "register --model=a --version=3 --base=base/b a1");
    for (int i = 1; i <= 3; i++) cli_fleet_approve(region_printf(region, "a/%d", i));
    cli_fleet_deploy("a/1", "");
    for (int i = 0; i < STEPS; i++) {
        const int version = 1 + (int)policy_random_draw(seed, 3), files = 2 - version % 2;
        const uint64_t action = policy_random_draw(seed, 10);
        /* The fixture cannot prove the earlier record that a repeated command finds. */
        const char *common = "--cluster=u --key=everyone --endpoint=e --ack=committed";

        cli_fleet_wait(1);
        if (action < 5)
            AS("everyone", 0, "deploy start --endpoint=e --version=a/%d --deployment=d%d",
               version, i);
        if (action < 4)
            AS("everyone", 0, "deploy activate --endpoint=e --root=a%d%s", files,
               action < 2 ? "" : " --add");
        else if (action == 4)
            AS("everyone", 0, "deploy fail --endpoint=e --cause=health");
        else if (action == 5)
            (void)cli_run("deploy retire %s --version=a/%d", common, version);
        else
            (void)cli_run("deploy rollback %s --from=a/%d --to=a/%d --cause=health", common,
                          version, 3 - files);
        moments[i] = take_moment();
    }
    cli_fleet_wait(1);
    cli_fleet_register("c/1", 3, "");
}

static const struct pack_period *find_period(const struct pack_endpoint *endpoint,
                                             const struct service_period *real)
{
    for (uint32_t i = 0; i < endpoint->periods_count; i++)
        if (endpoint->periods[i].recorded->from.index == real->from.index)
            return &endpoint->periods[i];
    return NULL;
}

static bool is_live(const struct service_period *period, uint64_t time_ms)
{
    return period->from.time_ms <= time_ms &&
           (period->end == SERVICE_NOT_ENDED || time_ms < period->until.time_ms);
}

/* Whatever the pack calls proven about this period must be true. */
static void check_claims(const struct pack_endpoint *claimed, const struct service_period *real)
{
    const struct pack_period *shown = find_period(claimed, real);

    if (shown != NULL && shown->artifact.is_stated)
        ck_assert_pstr_eq(shown->artifact.version, real->version);
    if (shown != NULL && shown->is_proven) {
        ck_assert_int_eq(shown->recorded->end, real->end);
        ck_assert_uint_eq(shown->recorded->until.index, real->until.index);
    }
}

static bool covers(const struct pack_endpoint *claimed, uint64_t from_ms, uint64_t to_ms)
{
    for (uint32_t i = 0; i < claimed->spans_count; i++)
        if (claimed->spans[i].from_ms < from_ms && to_ms <= claimed->spans[i].until_ms)
            return true;
    return false;
}

/* Within a span, the pack and the rules must agree on whether this artifact was live. */
static void check_moment(const struct pack_endpoint *claimed, const struct moment *moment,
                         const struct tally_hash *root)
{
    bool is_shown = false;

    if (!covers(claimed, moment->time_ms, moment->time_ms)) return;
    for (uint32_t i = 0; i < claimed->periods_count; i++) {
        const struct service_period *period = claimed->periods[i].recorded;

        is_shown |=
            hash_equal(&period->manifest_root, root) && is_live(period, moment->time_ms);
    }
    if (is_shown != (endpoint_find(&moment->state, SERVED_LIVE, root) != NULL))
        ck_abort_msg("a span misstates what was live after step %td", moment - moments);
}

static void check_endpoint(const struct pack_endpoint *claimed, struct service_list real)
{
    for (uint32_t i = 0; i < real.count; i++) {
        check_claims(claimed, real.items[i]);
        for (size_t k = 0; k < STEPS; k++)
            check_moment(claimed, &moments[k], &real.items[i]->manifest_root);
    }
}

/* Returns the periods of a pack that is proven to have every record about endpoint/e. */
static struct service_list real_periods(const struct pack *pack)
{
    struct service_periods view = {.arena = region_arena(region)};

    for (uint32_t i = 0; i < pack->subjects_count; i++)
        ck_assert(pack->subjects[i].complete ||
                  !text_same(pack->subjects[i].name, "endpoint/e"));
    for (uint32_t i = 0; i < pack->count; i++) {
        const struct replay_item *item = pack->records[i].item;
        const struct service_record at = {item->record.index, item->record.time_ms};

        if (!item->record.event.decision.allowed) continue;
        ck_assert_int_eq(service_periods_add(&view, at, &item->event), TALLY_OK);
    }
    return view.all;
}

/* With all approvals, the pack infers the version that the rules restored. */
static void check_versions(const struct pack_endpoint *claimed, const struct endpoint *state)
{
    for (uint32_t i = 0; i < state->count; i++) {
        const struct service_period real = {.from.index = state->items[i].index};
        const struct pack_period *shown = find_period(claimed, &real);

        ck_assert_ptr_nonnull(shown);
        ck_assert_pstr_eq(shown->artifact.version, state->items[i].version);
    }
}

/* The first rounds drop each record alone, and the others drop random sets. */
static void check_omission(struct pack pack, struct service_list real, uint32_t round,
                           uint64_t *seed)
{
    const struct pack whole = pack;
    bool lacks_link = false;

    pack.records = region_zalloc(region, whole.count, sizeof *pack.records);
    pack.count = 0;
    for (uint32_t i = 0; i < whole.count; i++) {
        const struct replay_item *item = whole.records[i].item;
        const bool drops = round < whole.count ? i == round : policy_random_draw(seed, 8) == 0;

        if (!drops)
            pack.records[pack.count++] = whole.records[i];
        else if (item->record.event.decision.allowed)
            lacks_link |= text_same(item->event.subject, "endpoint/e");
    }
    const struct pack_service *service = pack_service_find(&pack);

    ck_assert_uint_eq(service->complete_count, lacks_link ? 0 : whole.service->complete_count);
    if (service->endpoints_count > 0) check_endpoint(service->endpoints, real);
}

/* An honest pack of one day in November proves as much of it as the whole pack does. */
static void check_day(const struct pack *whole, struct service_list real, uint32_t day,
                      const char *source)
{
    const uint64_t from_ms = UINT64_C(1698710400000) + (uint64_t)day * DAY_MS;
    const char *folder = region_printf(region, "day%u", day);

    make(folder, region_printf(region, PRODUCTION " --from=2023-11-%u --to=2023-11-%u%s", day,
                               day + 1, source));
    omits("This pack does not show it");
    const struct pack pack =
        read_pack(folder, (struct pack_question){"environment/production", true, true, from_ms,
                                                 from_ms + DAY_MS});

    ck_assert_uint_eq(pack.service->complete_count,
                      covers(whole->service->endpoints, from_ms, from_ms + DAY_MS));
    check_endpoint(pack.service->endpoints, real);
}

START_TEST(what_is_called_proven_is_true)
{
    uint64_t seed = (uint64_t)_i;
    bool has_rollback = false;

    deploy_randomly(&seed);
    make("pack", PRODUCTION);
    const struct pack pack =
        read_pack("pack", (struct pack_question){.subject = "environment/production"});
    const struct service_list real = real_periods(&pack);

    for (uint32_t i = 0; i < real.count; i++)
        has_rollback |= real.items[i]->start == SERVICE_RESTORED;
    ck_assert(has_rollback);
    for (size_t i = 0; i < STEPS; i++)
        check_versions(pack.service->endpoints, &moments[i].state);
    for (uint32_t round = 0; round < pack.count + SUBSETS; round++)
        check_omission(pack, real, round, &seed);
    check_day(&pack, real, 21, "");
    check_day(&pack, real, 27, " --state=mirror");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("pack_service");
    TCase *story = tcase_create("story"), *random = tcase_create("random");
    TCase *plain = tcase_create("plain"), *headline = tcase_create("headline");

    tcase_add_checked_fixture(story, setup_story, teardown);
    tcase_add_loop_test(story, a_version_answers_the_four_questions, 0, 2);
    tcase_add_test(story, a_rollback_gives_its_cause);
    tcase_add_loop_test(story, a_day_without_records_has_a_pack, 0, 2);
    tcase_add_test(story, only_proven_votes_are_said_to_count);
    tcase_add_test(story, an_omitted_end_is_unproven);
    tcase_add_test(story, an_artifact_that_may_still_serve_is_unproven);
    tcase_add_test(story, a_restored_version_has_its_own_approval);
    tcase_add_test(story, nothing_is_proven_after_the_checkpoint);
    tcase_add_test(story, a_long_history_stays_out);
    suite_add_tcase(suite, story);
    tcase_add_checked_fixture(headline, setup_story, teardown);
    tcase_add_loop_test(headline, a_live_version_that_may_not_run_is_in_the_headline, 0, 2);
    suite_add_tcase(suite, headline);
    tcase_add_checked_fixture(plain, setup, teardown);
    tcase_add_test(plain, results_that_no_rule_needed_are_shown);
    suite_add_tcase(suite, plain);
    tcase_add_checked_fixture(random, setup, teardown);
    tcase_add_loop_test(random, what_is_called_proven_is_true, 0, 4);
    suite_add_tcase(suite, random);
    return check_main(suite);
}
