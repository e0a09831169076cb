/* Goal: a pack says what its records say, and is checked offline to the last byte; what would
 * be too much is refused. Method: a version on its way to an endpoint, in a ledger in memory;
 * command lines over its export. The whole way with nodes: process/audit/test_pack.py. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "auditor/evidence/pack/pack.h"
#include "auditor/evidence/pack/pack_archive.h"
#include "base/text/out_values.h"
#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/audit_rows.h"
#include "support/command/cli_run.h"
#include "support/ledger/legacy_run.h"
#include "support/ledger/log_dir.h"
#include "support/ledger/paper_ledger.h"

#define PACK    "report pack --from-log=log --trust=trust --jobs=1 --out=pack "
#define VERSION "--version=model/m/version/1"

static struct stage_run run;
static struct tally_hash transition;

/* What is not a name in the story: text that wants to be more. */
static const char evil[] = "<script>x</script>\\u202e\\\"'";

static void tell(void)
{
    const struct tally_hash root = fixture_hash(1), digest = fixture_hash(70);

    ck_assert_uint_eq(legacy_run_test(&run, "model/m/version/1", 1, false, NULL), 0);
    ck_assert_uint_eq(stage_run_append(&run, EVENT_ATTESTATION_ATTACHED, FIXTURE_EVALUATOR,
                                       "model/m/version/1", NULL,
                                       "{\"attestation_attached\": {\"kind\": "
                                       "\"ATTESTATION_KIND_IN_TOTO\", \"digest\": \"%H\", "
                                       "\"verdict\": \"ATTESTATION_VERDICT_UNSIGNED\", "
                                       "\"verifier\": \"t\", \"manifest_root\": \"%H\", "
                                       "\"predicate\": \"%s\"}}",
                                       &digest, &root, evil),
                      0);
    run.run.chain.time_ms += 1000;
    ck_assert_uint_eq(
        legacy_run_approve(&run, (struct stage_step){.who = FIXTURE_EVERYONE}, &transition), 0);
    legacy_run_go_live(&run, &root, &transition);
}

static void export_log(void)
{
    struct log_dir dir;

    ledger_run_batches(&run.run, NULL, 0, true);
    ck_assert_int_eq(ledger_flush(run.run.ledger, NULL), TALLY_OK);
    log_dir_take(&run.run.fixture, run.run.store, &dir);
    cli_run_write("trust", paper_trust_of(&run.run.fixture, 0), 0644);
    ck_assert_int_eq(mkdir("log", 0755), 0);
    log_dir_write(&dir, "log");
}

static void setup_level(uint32_t level)
{
    cli_run_open();
    stage_run_open_level(&run, level);
    tell();
}

static void setup(void)
{
    setup_level(3);
    export_log();
}

static void teardown(void)
{
    stage_run_close(&run);
    cli_run_close();
}

static void make(const char *what)
{
    const int status = cli_run(PACK "%s", what);

    ck_assert_msg(status == 0, "%s: %d: %s", what, status, cli_run_err);
}

static const char *page(void)
{
    return (const char *)cli_run_read("pack/evidence.html").data;
}

/* Verifying must fail with this status, and name the file. */
static void expect(int status, const char *name)
{
    ck_assert_int_eq(cli_run("verify --trust=trust pack"), status);
    ck_assert_msg(strstr(cli_run_err, name) != NULL, "%s is not named: %s", name, cli_run_err);
}

/* ---- what it says ---- */

START_TEST(honest)
{
    make(VERSION);
    ck_assert_ptr_nonnull(strstr(cli_run_out, "model/m/version/1  "));
    ck_assert_ptr_nonnull(
        strstr(page(), "<bdi>everyone</bdi> moved <b><bdi>model/m/version/1"));
    ck_assert_ptr_nonnull(strstr(page(), "the pack contains every record about this version"));
    ck_assert_ptr_nonnull(strstr(page(), "<bdi>model/m/version/1</bdi>: "));
    ck_assert_int_eq(cli_run("verify --trust=trust pack"), 0);
    ck_assert_ptr_nonnull(
        strstr(cli_run_out, "the pack contains every record about this version"));
    ck_assert_int_eq(cli_run("verify --trust=trust --json pack"), 0);
    ck_assert_ptr_nonnull(strstr(cli_run_out, "\"faults\": []"));
}
END_TEST

START_TEST(environment)
{
    make("--environment=production");
    ck_assert_ptr_nonnull(
        strstr(page(), "activated <bdi>model/m/version/1</bdi> at <b><bdi>endpoint/e"));
    /* What it rests on, and the test that nobody named. */
    ck_assert_ptr_nonnull(strstr(page(), "registered the base model <b><bdi>base/b"));
    ck_assert_ptr_nonnull(strstr(page(), "<bdi>evaluator</bdi> tested <b>"));
    ck_assert_int_eq(cli_run("verify --trust=trust pack"), 0);
}
END_TEST

START_TEST(text_stays_text)
{
    make(VERSION);
    ck_assert_ptr_null(strstr(page(), "<script"));
    ck_assert_ptr_nonnull(
        strstr(page(), "&lt;script&gt;x&lt;/script&gt;[U+202E]&quot;&#39;</bdi>"));
}
END_TEST

/* An interval leaves out what was recorded at another time, but not what the rest stands on. */
START_TEST(interval)
{
    const struct fixture_spec note = {.type = EVENT_ANNOTATION_ADDED, .who = FIXTURE_AUTHOR};

    setup_level(3);
    ck_assert(ledger_run_event(&run.run, &note, NULL)->allowed);
    export_log();
    make(VERSION " --to=2023-11-14T22:13:20.001");
    ck_assert_ptr_nonnull(strstr(page(), "not proven: records about this version may be"));
    ck_assert_int_eq(cli_run("verify --trust=trust pack"), 0);
    ck_assert_ptr_nonnull(strstr(cli_run_out, "not proven: records about this version may be"));
    teardown();
}
END_TEST

/* ---- what is changed ---- */

static void change(const char *path, size_t at)
{
    const struct bytes file = cli_run_read(path);
    uint8_t *changed = malloc(file.size);

    ck_assert_ptr_nonnull(changed);
    memcpy(changed, file.data, file.size);
    changed[at < file.size ? at : file.size - 1] ^= 1;
    cli_run_write(path, bytes_of(changed, file.size), 0644);
    free(changed);
}

START_TEST(changed_byte)
{
    static const char *const names[] = {"evidence.html", "receipts/0.tlog-proof",
                                        "receipts/5.tlog-proof"};
    char path[64];

    make(VERSION);
    (void)snprintf(path, sizeof path, "pack/%s", names[_i % 3]);
    change(path, _i / 3 == 0 ? 30 : _i / 3 == 1 ? 900 : SIZE_MAX);
    ck_assert_int_ne(cli_run("verify --trust=trust pack"), 0);
    ck_assert_msg(strstr(cli_run_err, names[_i % 3]) != NULL, "%s", cli_run_err);
    /* No other one is accused. */
    ck_assert_msg(strchr(cli_run_err, '\n') == strrchr(cli_run_err, '\n'), "%s", cli_run_err);
}
END_TEST

START_TEST(other_files)
{
    make(VERSION);
    cli_run_write_text("pack/notes.txt", "I was there.");
    expect(TALLY_E_MISMATCH, "notes.txt");
    ck_assert_int_eq(unlink("pack/notes.txt"), 0);
    ck_assert_int_eq(rename("pack/receipts/5.tlog-proof", "pack/receipts/6.tlog-proof"), 0);
    expect(TALLY_E_MISMATCH, "receipts/5.tlog-proof: the file is missing");
    ck_assert_ptr_nonnull(strstr(cli_run_err, "receipts/6.tlog-proof: "));
    ck_assert_int_eq(unlink("pack/receipts/6.tlog-proof"), 0);
    expect(TALLY_E_NOT_FOUND, "receipts/5.tlog-proof: the file is missing");
    ck_assert_int_eq(unlink("pack/evidence.html"), 0);
    expect(TALLY_E_NOT_FOUND, "evidence.html");
}
END_TEST

/* A zip file has the diff file, and this pack compares no texts. */
START_TEST(unused_diff)
{
    char path[64];
    size_t size = 0;
    int fd = -1;

    make(VERSION);
    cli_run_write_text("pack/diff.json", "{\"a b\":[]}");
    expect(TALLY_E_MISMATCH, "diff.json: the file was changed");
    ck_assert_int_eq(pack_archive_write("pack", &fd, &size, NULL), TALLY_OK);
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    ck_assert_int_eq(cli_run("verify --trust=trust %s", path), TALLY_E_MISMATCH);
    ck_assert_ptr_nonnull(strstr(cli_run_err, "diff.json: the file was changed"));
    ck_assert_int_eq(close(fd), 0);
}
END_TEST

START_TEST(a_file_over_a_size_limit_is_not_called_damaged)
{
    static const char *const rows[][3] = {{"large.zip", "PK\3\4", "more than 256 MiB"},
                                          {"large.tlog-proof", "x", "over the limit of"}};

    make(VERSION);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        cli_run_write_text(rows[i][0], rows[i][1]);
        ck_assert_int_eq(truncate(rows[i][0], PACK_ARCHIVE_SIZE_MAX + 1), 0);
        ck_assert_int_eq(cli_run("verify --trust=trust %s", rows[i][0]), TALLY_E_MALFORMED);
        ck_assert_ptr_nonnull(strstr(cli_run_err, "a size limit is exceeded: "));
        ck_assert_ptr_nonnull(strstr(cli_run_err, rows[i][2]));
        ck_assert_int_eq(unlink(rows[i][0]), 0);
    }
    ck_assert_int_eq(truncate("pack/evidence.html", INT32_MAX), 0);
    expect(TALLY_E_TOO_LARGE, "evidence.html: the file is larger than the limit of");
}
END_TEST

/* A page that a liar wrote for good receipts. */
START_TEST(false_page)
{
    make(VERSION);
    char *text = strdup(page());
    char *word = text == NULL ? NULL : strstr(text, " moved <b>");

    ck_assert_ptr_nonnull(word);
    memcpy(word, " loved", strlen(" loved"));
    cli_run_write_text("pack/evidence.html", text);
    free(text);
    expect(TALLY_E_MISMATCH, "does not match the records: 'loved <b>");
}
END_TEST

/* A changed link or a NUL accuses no receipt. */
START_TEST(changed_link)
{
    static const char with[] = {'9', 'x', '\0'};

    make(VERSION);
    const struct bytes file = cli_run_read("pack/evidence.html");
    char *text = malloc(file.size + 1);

    ck_assert_ptr_nonnull(text);
    memcpy(text, file.data, file.size + 1);
    char *word = strstr(text, "href=\"receipts/5.");
    ck_assert_ptr_nonnull(word);
    word[strlen("href=\"receipts/")] = with[_i];
    cli_run_write("pack/evidence.html", bytes_of(text, file.size), 0644);
    free(text);
    expect(TALLY_E_MISMATCH, "evidence.html: line ");
    ck_assert_ptr_null(strstr(cli_run_err, "tlog-proof: "));
}
END_TEST

START_TEST(newer_edition)
{
    make(VERSION);
    char *text = strdup(page());

    ck_assert_ptr_nonnull(text);
    strstr(text, "tally-pack v")[strlen("tally-pack v")] = '9';
    cli_run_write_text("pack/evidence.html", text);
    free(text);
    expect(TALLY_E_LEVEL, "verify it with a newer tally");
}
END_TEST

/* ---- what is refused ---- */

START_TEST(refused)
{
    ck_assert_int_eq(cli_run(PACK VERSION " --environment=production"), TALLY_E_INVALID);
    ck_assert_int_eq(cli_run(PACK), TALLY_E_INVALID);
    ck_assert_int_eq(cli_run("report pack --from-log=log --out=pack " VERSION),
                     TALLY_E_INVALID);
    ck_assert_ptr_nonnull(strstr(cli_run_err, "give --trust=FILE"));
    ck_assert_int_eq(cli_run(PACK "--version=model/m/version/9"), TALLY_E_NOT_FOUND);
    ck_assert_int_eq(cli_run(PACK "--environment=moon"), TALLY_E_NOT_FOUND);
    ck_assert_int_eq(cli_run(PACK VERSION " --from=2030-01-01"), TALLY_E_NOT_FOUND);
    ck_assert(!cli_run_exists("pack"));
    ck_assert_int_eq(cli_run("report pack --from-log=log --trust=trust --out=log " VERSION),
                     TALLY_E_INVALID);
    ck_assert_ptr_nonnull(strstr(cli_run_err, "name a new folder"));
}
END_TEST

/* The approval and the start of the deployment are before the interval. */
START_TEST(live_in_the_interval)
{
    const struct tally_hash root = fixture_hash(1);

    setup_level(3);
    ck_assert_uint_eq(
        stage_run_append(
            &run, EVENT_DEPLOYMENT_STARTED, FIXTURE_EVERYONE, "endpoint/e", NULL,
            "{\"deployment_started\": {\"deployment\": \"d2\", \"version\": "
            "\"model/m/version/1\", \"manifest_root\": \"%H\", \"transition\": \"%H\"}}",
            &root, &transition),
        0);
    run.run.chain.time_ms += 60000;
    ck_assert_uint_eq(_i == 0 ? stage_run_append(&run, EVENT_DEPLOYMENT_ACTIVATED,
                                                 FIXTURE_EVERYONE, "endpoint/e", NULL,
                                                 "{\"deployment_activated\": {\"deployment\": "
                                                 "\"d2\", \"manifest_root\": \"%H\"}}",
                                                 &root)
                              : legacy_run_point(&run, "model/m", "model/m/version/1", &root),
                      0);
    export_log();
    make("--environment=production --from=2023-11-14T22:14:00");
    ck_assert(cli_run_exists("pack/status/m@1@production.tlog-proof"));
    ck_assert_int_eq(cli_run("verify --trust=trust pack"), 0);
    teardown();
}
END_TEST

/* Older notes give way, but an even older revocation does not, and the page does not claim that
 * their subject is complete. */
START_TEST(too_many_notes)
{
    enum { BATCH = PACK_CLASS_MAX / 5 };
    const char *const subject = (const char *[]){"model/m", "model/m/version/1"}[_i];
    const struct fixture_spec spec = {
        .type = EVENT_ANNOTATION_ADDED, .who = FIXTURE_EVERYONE, .subject = subject};
    struct bytes events[BATCH], batch;
    char text[64];

    setup_level(3);
    (void)legacy_run_revoke_base(&run, "base/b", STAGE_BASE_BYTES);
    const uint64_t revocation = run.run.result.first_record;

    for (uint32_t i = 0; i < 5; i++) {
        run.run.chain.time_ms += 1000;
        for (uint32_t k = 0; k < BATCH; k++) events[k] = fixture_event(&run.run.fixture, &spec);
        batch = fixture_batch(&run.run.fixture, FIXTURE_EVERYONE, events, BATCH);
        ledger_run_batches(&run.run, &batch, 1, false);
    }
    export_log();
    make(VERSION);
    ck_assert_ptr_nonnull(strstr(cli_run_err, "the pack omits 4900 older notes"));
    snprintf(text, sizeof text, "pack/receipts/%llu.tlog-proof",
             (unsigned long long)revocation);
    ck_assert(cli_run_exists(text));
    snprintf(text, sizeof text, "<bdi>%s</bdi>: ", subject);
    ck_assert_ptr_null(strstr(page(), text));
    ck_assert_int_eq(strstr(page(), "contains every record about this version") != NULL,
                     _i == 0);
    ck_assert_int_eq(cli_run("verify --trust=trust pack"), 0);
    teardown();
}
END_TEST

static bool has_record(uint64_t index)
{
    char path[64];

    snprintf(path, sizeof path, "pack/receipts/%llu.tlog-proof", (unsigned long long)index);
    return cli_run_exists(path);
}

/* Returns the index of the last report. */
static uint64_t monitor(const char *endpoint, uint8_t artifact, const char *outcome,
                        uint32_t count)
{
    const struct tally_hash root = fixture_hash(artifact);
    char payload[512];
    const struct fixture_spec spec = {.type = EVENT_MONITORING_REPORTED,
                                      .who = FIXTURE_EVERYONE,
                                      .subject = endpoint,
                                      .payload = payload};
    struct bytes events[PACK_CLASS_MAX / 5];

    snprintf(payload, sizeof payload,
             "{\"monitoring_reported\": {\"manifest_root\": \"%s\", \"report_digest\": \"%s\", "
             "\"kind\": \"MONITORING_KIND_DRIFT\", \"outcome\": \"MONITORING_OUTCOME_%s\", "
             "\"from_ms\": 1, \"to_ms\": 2}}",
             OUT_HEX(root.bytes), OUT_HEX(root.bytes), outcome);
    for (uint32_t i = 0; i < count; i++) events[i] = fixture_event(&run.run.fixture, &spec);
    const struct bytes batch = fixture_batch(&run.run.fixture, FIXTURE_EVERYONE, events, count);

    ledger_run_batches(&run.run, &batch, 1, false);
    return run.run.result.first_record + count - 1;
}

/* From a log and a mirror. Too many reports neither prevent a pack nor displace a breach. */
START_TEST(monitoring_reports)
{
    const bool many = _i == 2;

    setup_level(3);
    const uint64_t breach = monitor("endpoint/e", 1, "BREACH", 1),
                   oldest = monitor("endpoint/e", 1, "WITHIN", 2);

    for (int i = 0; many && i < 5; i++)
        (void)monitor("endpoint/e", 1, "WITHIN", PACK_CLASS_MAX / 5);
    const uint64_t newest = monitor("endpoint/e", 1, "WITHIN", 1),
                   other = monitor("endpoint/e", 2, "WITHIN", 1);

    export_log();
    make(_i == 1 ? VERSION " --state=mirror" : VERSION);
    ck_assert(has_record(breach) && has_record(newest) && !has_record(other));
    ck_assert(has_record(breach + 1));
    ck_assert(has_record(oldest) != many);
    ck_assert((strstr(cli_run_err, "the pack omits") != NULL) == many);
    ck_assert_ptr_nonnull(strstr(page(), "monitoring results for"));
    ck_assert_int_eq(cli_run("verify --trust=trust pack"), 0);
    teardown();
}
END_TEST

/* No breach may be omitted. The refusal names a remedy, which works. */
START_TEST(too_many)
{
    enum { BATCH = PACK_CLASS_MAX / 5 };

    setup_level(3);
    run.run.chain.time_ms += 60000;
    for (uint32_t i = 0; i < PACK_RECORDS_MAX / BATCH; i++)
        (void)monitor("endpoint/e", 1, "BREACH", BATCH);
    export_log();
    ck_assert_int_eq(cli_run(PACK "--environment=production --state=mirror"),
                     TALLY_E_TOO_LARGE);
    ck_assert_ptr_nonnull(
        strstr(cli_run_err, "choose a shorter interval with --from and --to"));
    ck_assert_int_eq(cli_run(PACK VERSION " --state=mirror"), TALLY_E_TOO_LARGE);
    ck_assert_ptr_nonnull(strstr(cli_run_err, "choose a shorter interval"));
    ck_assert(!cli_run_exists("pack"));
    make("--environment=production --state=mirror --to=2023-11-14T22:14");
    ck_assert_int_eq(cli_run("verify --trust=trust pack"), 0);
    teardown();
}
END_TEST

/* Receipts of events that were signed as one batch, of a ledger with every kind of record. */
START_TEST(signed_together)
{
    char subject[LIMIT_SUBJECT_SIZE + 16];

    audit_rows_open();
    ck_assert_int_eq(audit_rows_audit(), 0);
    const uint64_t index = audit_rows_event(EVENT_VERSION_REGISTERED, true);
    const struct record record = log_dir_record(&audit_rows.log, index);
    ck_assert_uint_eq(record.event.signers[0].batch_size, 3);
    (void)snprintf(subject, sizeof subject, "--version=%s",
                   log_dir_event(&audit_rows.log, index).subject);
    make(subject);
    ck_assert_msg(cli_run("verify --trust=trust pack") == 0, "%s", cli_run_err);
    audit_rows_close();
}
END_TEST

/* Below feature level 3 a ledger cannot prove that nothing is missing. */
START_TEST(old_level)
{
    setup_level(2);
    export_log();
    make(VERSION);
    ck_assert_ptr_nonnull(strstr(page(), "This pack does not prove for any subject"));
    ck_assert_int_eq(cli_run("verify --trust=trust pack"), 0);
    teardown();
}
END_TEST

/* A level that does not know a kind of override records it as an ordinary correction, which one
 * person can sign. The page must not call it an override. */
START_TEST(correction_is_no_override)
{
    struct event_ref ref = {.rel = REL_CORRECTS};
    const struct tally_hash digest = fixture_hash(70);

    setup_level(_i == 0 ? 2 : 3);
    ck_assert_uint_eq(legacy_run_test(&run, "model/m/version/1", 1, true, &ref.event_hash), 0);
    const struct fixture_spec correction = {
        .type = EVENT_CORRECTION_RECORDED,
        .who = FIXTURE_AUTHOR,
        .subject = "model/m/version/1",
        .payload = fixture_payload(
            &run.run.fixture,
            "{\"correction_recorded\": {\"field\": \"%s\", \"digest\": \"%H\"}}",
            _i == 0 ? EVENT_OVERRIDE : EVENT_OVERRIDE_ENTIRELY, &digest),
        .refs = &ref,
        .refs_count = 1};
    ck_assert(ledger_run_event(&run.run, &correction, NULL)->allowed);
    export_log();
    make(VERSION);
    ck_assert_ptr_nonnull(strstr(page(), "corrected an earlier record"));
    ck_assert_ptr_null(strstr(page(), "overrode"));
    teardown();
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("pack");
    TCase *tc = tcase_create("story"), *own = tcase_create("own");

    tcase_add_checked_fixture(tc, setup, teardown);
    tcase_add_test(tc, honest);
    tcase_add_test(tc, environment);
    tcase_add_test(tc, text_stays_text);
    tcase_add_loop_test(tc, changed_byte, 0, 9);
    tcase_add_test(tc, other_files);
    tcase_add_test(tc, unused_diff);
    tcase_add_test(tc, a_file_over_a_size_limit_is_not_called_damaged);
    tcase_add_test(tc, false_page);
    tcase_add_loop_test(tc, changed_link, 0, 3);
    tcase_add_test(tc, newer_edition);
    tcase_add_test(tc, refused);
    suite_add_tcase(suite, tc);
    tcase_add_test(own, interval);
    tcase_add_loop_test(own, live_in_the_interval, 0, 2);
    tcase_add_test(own, old_level);
    tcase_add_loop_test(own, correction_is_no_override, 0, 2);
    tcase_add_test(own, too_many);
    tcase_add_loop_test(own, monitoring_reports, 0, 3);
    tcase_add_loop_test(own, too_many_notes, 0, 2);
    tcase_add_test(own, signed_together);
    suite_add_tcase(suite, own);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
