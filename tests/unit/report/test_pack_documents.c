/* Goal: a pack opens with a proven verdict, carries its documents and names, and fails to
 * verify if any of these is changed. Method: command lines on a ledger in memory, and then on
 * its export. */
#include <check.h>
#include <glob.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "auditor/evidence/pack/pack_documents.h"
#include "base/os/clock.h"
#include "output/out.h"
#include "support/check_main.h"
#include "support/command/cli_fleet.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/ledger_cluster.h"

#define AS      cli_fleet_as
#define VERSION "--version=model/a/version/1"
#define STEP    "--version=a/1 --environment=production"
#define PROOF   "status/a@1@production.tlog-proof"

static const char report[] = "</pre><script>x</script>\r\n\x1b[2J\xe2\x80\xae second line\n";
static char *page; /* without its markup */

static void setup(void)
{
    cli_fleet_open();
    ck_assert_int_eq(setenv("TALLY_DOCUMENTS", "store", 1), 0);
    cli_run_write_text("why.md", "Loans of 2025 are missing.\n");
    cli_run_write_text("report.html", report);
    cli_run_write_text("reason.txt", "Retrained on newer loans.");
    /* The hyphen keeps the name from occurring by chance in the base64 of a page. */
    AS("admin", 0, "principal name --principal=approver --name=Ada-L");
    AS("author", 0, "change request --request=r1 --model=a --kind=new-data --rationale=why.md");
    cli_fleet_register("a/1", 1, "--trained-on=d");
    AS("everyone", 0,
       "assess --version=a/1 --tier=low --substantial-modification=no --report=report.html");
    AS("author", 0, "request " STEP " --reason-file=reason.txt");
    AS("approver", 0, "approve " STEP " --comment=Convincing.");
    AS("everyone", 0, "promote " STEP);
}

static void teardown(void)
{
    free(page);
    page = NULL;
    ck_assert_int_eq(unsetenv("TALLY_DOCUMENTS"), 0);
    cli_people_close();
}

static void make(const char *options)
{
    if (!cli_run_exists("log")) cli_fleet_export();
    ck_assert_msg(cli_run("report pack --from-log=log --trust=trust --jobs=1 --out=pack %s",
                          options) == 0,
                  "%s", cli_run_err);
    ck_assert_msg(cli_run("verify --trust=trust pack") == 0, "%s", cli_run_err);
    free(page);
    char *to = page = strdup((const char *)cli_run_read("pack/evidence.html").data);
    ck_assert_ptr_nonnull(page);
    for (const char *from = page; *from != '\0'; from++) {
        if (*from == '<') from = strchr(from, '>');
        if (*from != '>') *to++ = *from;
    }
    *to = '\0';
}

static void says(const char *text)
{
    ck_assert_msg(strstr(page, text) != NULL, "the page lacks '%s'", text);
}

static void omits(const char *text)
{
    ck_assert_msg(strstr(page, text) == NULL, "the page has '%s'", text);
}

static void fails(int status, const char *text)
{
    ck_assert_int_eq(cli_run("verify --trust=trust pack"), status);
    ck_assert_msg(strstr(cli_run_err, text) != NULL, "no '%s' in: %s", text, cli_run_err);
}

/* Finds the file that matches the pattern and begins with this text. */
static bool find(const char *pattern, const char *text, char to[256])
{
    glob_t found = {0};

    to[0] = '\0';
    (void)glob(pattern, 0, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++)
        if (bytes_begin_with(cli_run_read(found.gl_pathv[i]), bytes_of(text, strlen(text))))
            (void)snprintf(to, 256, "%s", found.gl_pathv[i]);
    globfree(&found);
    return to[0] != '\0';
}

/* ---- the verdict and the summary ---- */

START_TEST(opens_with_verdict)
{
    cli_fleet_deploy("a/1", "");
    make(VERSION);
    says("This version may run in production until 2024-02-22");
    says("This verdict is as of 2023-11-14");
    says("UTC by Ada-L (approver).");
    says("This version may not run in staging.");
    says("requested a change to model/a: new data.");
    says("Loans of 2025 are missing.");
    says("Retrained on newer loans.");
    says("Convincing.");
    says("dataset/d, with no declared licence");
    says("Deployment\neveryone activated model/a/version/1 at endpoint/e, as deployment d-a1.");
    ck_assert(strstr(page, "Verdict") < strstr(page, "Summary"));
    ck_assert(strstr(page, "Summary") < strstr(page, "About this pack"));
}
END_TEST

/* The ledger's clock is in 2023, so its approval of 100 days has ended unless it is renewed. */
START_TEST(verdict_ends)
{
    const bool expired = _i == 0;

    if (!expired) {
        ledger_cluster.run.chain.time_ms = clock_wall_ms();
        cli_fleet_approve("a/1");
    }
    make(VERSION);
    ck_assert_int_eq(strstr(cli_run_out, "1 may run in production until ") == NULL, expired);
    ck_assert_int_eq(strstr(cli_run_out, "this verdict has expired") != NULL, expired);
    ck_assert_int_eq(cli_run("verify --trust=trust --json pack"), 0);
    json_t *result = json_loads(cli_run_out, 0, NULL);
    const json_t *verdict = json_array_get(json_object_get(result, "verdicts"), 0);

    ck_assert_int_eq(json_is_false(json_object_get(verdict, "may_run")), expired);
    ck_assert_str_eq(out_text_in(verdict, "reason"), expired ? "verdict_expired" : "");
    ck_assert_str_eq(out_text_in(verdict, "as_of"), out_text_in(result, "as_of"));
    ck_assert_str_gt(out_text_in(verdict, "valid_until"), out_text_in(verdict, "as_of"));
    json_decref(result);
}
END_TEST

/* The revocation is under another subject, and after the pack's interval. */
START_TEST(verdict_follows_findings)
{
    cli_fleet_wait(2);
    cli_fleet_register("c/1", 1, "");
    AS("everyone", 0, "revoke --version=c/1 --cause=safety --with=approver");
    AS("everyone", 0, "revoke --version=a/1 --cause=safety --with=approver");
    make(_i == 0 ? VERSION " --to=2023-11-16" : "--environment=production");
    says("may not run in production.\nIts weights are revoked.");
    omits("may run in");
}
END_TEST

START_TEST(proof_is_checked)
{
    make(VERSION);
    ck_assert_int_eq(rename("pack/" PROOF, "proof"), 0);
    fails(TALLY_E_NOT_FOUND, PROOF ": the file is missing");
    ck_assert_int_eq(rename("proof", "pack/status/a@2@production.tlog-proof"), 0);
    fails(TALLY_E_MISMATCH, "does not belong");
}
END_TEST

/* A yes from before a revocation must not pass as the verdict of a later pack. */
START_TEST(older_proof_is_refused)
{
    make(VERSION);
    ck_assert_int_eq(rename("pack", "old") | rename("log", "old-log") | unlink("trust"), 0);
    AS("everyone", 0, "revoke --version=a/1 --cause=safety --with=approver");
    make(VERSION);
    ck_assert_int_eq(rename("old/" PROOF, "pack/" PROOF), 0);
    fails(TALLY_E_MISMATCH, PROOF);
}
END_TEST

START_TEST(metrics_beside_thresholds)
{
    static const char policy[] =
        "name: test\nroles: [admin, approver, author, deployer, evaluator]\n"
        "environments: [production, staging]\nrules:\n"
        "  - {id: 1200, permit: anybody}\n"
        "  - id: 1300\n    require: good\n    events: [stage.transitioned]\n    clauses:\n"
        "      - evidence: {kind: quality, metrics: [{name: auc, at_least: 0.8, max_drop: "
        "0.01},"
        " {name: loss, at_most: 1.5}, {name: recall, at_least: 0.5}]}\n"
        "  - id: 1301\n    require: other\n    events: [stage.transitioned]\n"
        "    environments: [staging]\n    clauses:\n"
        "      - evidence: {kind: quality, metrics: [{name: auc, at_least: 0.99}]}\n";

    cli_run_write_text("own.yaml", policy);
    AS("admin", 0, "policy publish --policy=test --file=own.yaml --with=everyone");
    cli_fleet_register("a/2", 2, "");
    AS("everyone", 0,
       "evaluate --version=a/2 --category=quality --suite=s --tests=why.md "
       "--result=passed --metrics=auc=0.51,loss=1.5,f1=0.7");
    AS("author", 0, "request --version=a/2 --environment=production");
    make("--version=model/a/version/2");
    says("auc0.51at least 0.8: missed (rule good, for production)"
         "at most 0.01 below the version in use: not judged by this page (rule good");
    says("suite s, recorded as passed");
    says("loss1.5at most 1.5: met");
    says("f10.7none");
    says("recallnoneat least 0.5: not measured");
    says("at least 0.99: missed (rule other, for staging)");
    omits("rule good, for staging");
    says("Other requests for the model");
}
END_TEST

/* ---- documents ---- */

START_TEST(documents_are_inert)
{
    char path[256];

    make(VERSION);
    ck_assert(find("pack/documents/*.txt", report, path));
    says("&lt;/pre&gt;&lt;script&gt;x&lt;/script&gt;\n[U+001B][2J[U+202E] second line");
    says("whether these documents describe a risk management system");
    says("whether these documents state the intended purpose");
    says("the data sheets: what the data contains");
}
END_TEST

START_TEST(every_change_is_found)
{
    glob_t found;

    make(VERSION);
    ck_assert_int_eq(glob("pack/documents/*", 0, NULL, &found), 0);
    ck_assert_uint_ge(found.gl_pathc, 10);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        const char *path = found.gl_pathv[i], *other = found.gl_pathv[(i + 2) % found.gl_pathc];
        char stem[PACK_STEM_SIZE];

        (void)snprintf(stem, sizeof stem, "%.*s", (int)strcspn(path + 5, "."), path + 5);
        ck_assert_int_eq(rename(path, "kept"), 0);
        fails(TALLY_E_NOT_FOUND, stem);
        cli_run_write(path, cli_run_read(other), 0644);
        fails(TALLY_E_MISMATCH, stem);
        ck_assert_int_eq(unlink(path) | symlink("../../kept", path), 0);
        fails(TALLY_E_MISMATCH, "not a regular file");
        ck_assert_int_eq(rename("kept", path), 0);
    }
    globfree(&found);
    cli_run_write_text("pack/documents/report.txt", "All is well.");
    fails(TALLY_E_MISMATCH, "documents/report.txt: the file does not belong");
}
END_TEST

START_TEST(left_out)
{
    char path[256], copy[256];

    make(VERSION);
    ck_assert(find("pack/documents/*", "Loans", path));
    ck_assert_int_eq(rename("pack", "full"), 0);
    make((const char *[]){VERSION " --without=personal", VERSION " --without=documents",
                          VERSION " --documents=empty"}[_i]);
    ck_assert_ptr_nonnull(strstr(cli_run_out, "reason of record"));
    ck_assert(!find("pack/documents/salted-*", "", copy));
    omits("Ada-L");
    omits("Convincing");
    says("the printed name, because this pack has no name");
    ck_assert_int_eq(strstr(page, "Loans of 2025") != NULL, _i == 0);
    if (_i == 0) return;
    says("the assessments themselves; the description of the system; 1 document that");
    /* Even a genuine document cannot be added afterwards. */
    (void)snprintf(copy, sizeof copy, "full/%s", path + strlen("pack/"));
    ck_assert_int_eq(mkdir("pack/documents", 0755) | rename(copy, path), 0);
    fails(TALLY_E_MISMATCH, "does not match the records");
}
END_TEST

/* A synchronised store can get an erased document back. */
START_TEST(erased_stays_out)
{
    char path[256], copy[256];

    make(VERSION);
    ck_assert(find("pack/documents/*", "Ada-L", path));
    ck_assert_int_eq(rename("pack", "old") | rename("log", "old-log") | unlink("trust"), 0);
    AS("admin", 0, "erase request --subject=principal/approver --ground=objection --due=30d");
    AS("admin", 0,
       "erase execute --subject=principal/approver --method=destroyed --documents=other");
    ck_assert(find("store/salted/*/*", "Ada-L", copy));
    make(VERSION);
    omits("Ada-L");
    says("erased, as record");
    (void)snprintf(copy, sizeof copy, "old/%s", path + strlen("pack/"));
    ck_assert_int_eq(rename(copy, path), 0);
    fails(TALLY_E_MISMATCH, "reports the erasure of this document");
}
END_TEST

/* The ledger erases one event's reference, and the store keeps the file for the other event. */
START_TEST(erasure_spares_other_events)
{
    char path[256];

    AS("everyone", 0,
       "evaluate --version=a/1 --category=quality --suite=s --tests=report.html "
       "--result=passed --report=why.md");
    AS("admin", 0, "erase request a/1 --commitments=why.md --ground=objection --due=30d");
    AS("admin", 0, "erase execute a/1 --method=destroyed --documents=other");
    make(VERSION);
    says("erased, as record");
    says("Loans of 2025 are missing."); /* the rationale of the change request */
    ck_assert(find("pack/documents/*", "Loans", path));
}
END_TEST

START_TEST(newest_name_counts)
{
    char path[256];

    AS("admin", 0, "principal name --principal=approver --name=Grace");
    make(VERSION);
    says("Grace (approver) voted to approve");
    omits("Ada-L");
    ck_assert(!find("pack/documents/*", "Ada-L", path));
}
END_TEST

/* The excerpt ends inside a character of two bytes. */
START_TEST(long_text_is_cut)
{
    enum { SIZE = 64 * PACK_EXCERPT_MAX + 1 };
    static uint8_t text[SIZE] = "x";

    for (size_t i = 1; i < SIZE; i += 2) memcpy(text + i, (const uint8_t[]){0xc3, 0xa9}, 2);
    cli_run_write("long.txt", bytes_of(text, SIZE), 0644);
    AS("everyone", 0,
       "assess --version=a/1 --tier=low --substantial-modification=no --report=long.txt");
    make(VERSION);
    says("file of 1,048,577 bytes");
    says("\xc3\xa9 [\xe2\x80\xa6]");
    ck_assert_uint_lt(strlen(page), SIZE / 8);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("pack_documents");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, setup, teardown);
    tcase_add_test(all, opens_with_verdict);
    tcase_add_loop_test(all, verdict_follows_findings, 0, 2);
    tcase_add_loop_test(all, verdict_ends, 0, 2);
    tcase_add_test(all, proof_is_checked);
    tcase_add_test(all, older_proof_is_refused);
    tcase_add_test(all, metrics_beside_thresholds);
    tcase_add_test(all, documents_are_inert);
    tcase_add_test(all, every_change_is_found);
    tcase_add_loop_test(all, left_out, 0, 3);
    tcase_add_test(all, erased_stays_out);
    tcase_add_test(all, erasure_spares_other_events);
    tcase_add_test(all, newest_name_counts);
    tcase_add_test(all, long_text_is_cut);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
