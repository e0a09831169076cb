/* Goal: reports tell what failed under other names of the same weights. Method: two
 * versions of two models with the same weights, one of which failed a test. */
#include <check.h>
#include <string.h>
#include <sys/stat.h>

#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_run.h"
#include "support/ledger/legacy_run.h"
#include "support/ledger/log_dir.h"
#include "support/ledger/paper_ledger.h"

static struct stage_run run;

static void setup(void)
{
    cli_run_open();
    stage_run_open_level(&run, 3);
}

static void teardown(void)
{
    stage_run_close(&run);
    cli_run_close();
}

START_TEST(failed_under_another_name)
{
    const struct tally_hash weights = fixture_hash(200), others = fixture_hash(201);
    struct log_dir dir;

    ck_assert_uint_eq(legacy_run_model(&run, "model/high", 3), 0);
    ck_assert_uint_eq(legacy_run_version(&run, "model/high/version/1", 60, &weights), 0);
    ck_assert_uint_eq(legacy_run_test(&run, "model/high/version/1", 60, true, NULL), 0);
    ck_assert_uint_eq(
        legacy_run_version(&run, "model/m/version/2", 61, _i == 0 ? &weights : &others), 0);
    ledger_run_batches(&run.run, NULL, 0, true);
    ck_assert_int_eq(ledger_flush(run.run.ledger, NULL), TALLY_OK);
    log_dir_take(&run.run.fixture, run.run.store, &dir);
    cli_run_write("trust", paper_trust_of(&run.run.fixture, 0), 0644);
    ck_assert_int_eq(mkdir("log", 0755), 0);
    log_dir_write(&dir, "log");
    ck_assert_int_eq(cli_run("report bundle --version=model/m/version/2 --from-log=log "
                             "--trust=trust --jobs=1"),
                     0);
    ck_assert_int_eq(strstr(cli_run_out, "evaluation.recorded  model/high/version/1") != NULL,
                     _i == 0);
    ck_assert_ptr_null(strstr(cli_run_out, "version.registered  model/high/version/1"));
    /* The same of a list of what is made of a base. */
    ck_assert_int_eq(
        cli_run("report derived --base=base/b --from-log=log --trust=trust --jobs=1"), 0);
    const char *other = strstr(cli_run_out, "version.registered  model/m/version/2");
    ck_assert_ptr_nonnull(other);
    ck_assert_int_eq(strstr(other, "failed\n") != NULL, _i == 0);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("report_bundle");
    TCase *tc = tcase_create("all");

    tcase_add_checked_fixture(tc, setup, teardown);
    tcase_add_loop_test(tc, failed_under_another_name, 0, 2);
    suite_add_tcase(suite, tc);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
