/* Goal: the output of an audit or a report does not depend on how much of its state fits in
 * memory, its temporary files have no names, and their failure is never a fault of the log.
 * Method: random histories with a tiny budget, and a limit on file sizes as a full disk. */
#include <check.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "auditor/log/audit/audit.h"
#include "auditor/log/audit/reconcile.h"
#include "base/count.h"
#include "base/os/disk.h"
#include "ledger/replay/replay_internal.h"
#include "ledger/storage/state.h"
#include "store/budget.h"
#include "store/store_sqlite.h"
#include "support/check_main.h"
#include "support/command/cli_run.h"
#include "support/command/report_parity.h"
#include "support/ledger/log_dir.h"
#include "support/ledger/paper_ledger.h"
#include "support/ledger/random_history.h"

#define LOG " --from-log=log --trust=trust --jobs=1 --json"

enum { SEEDS = 6, BLOCKS = 128, LONG_BLOCKS = 1100, SEED = 4, TINY = 4096, FILES_MAX = 256 };
enum { ENTRIES = 1, TREE = 2, TABLE = 4 };

static void write_log(uint64_t seed, uint32_t blocks)
{
    static struct random_history history;
    struct log_dir records;

    random_history_open(&history, seed, blocks);
    log_dir_take(&history.run.run.fixture, history.run.run.store, &records);
    cli_run_write("trust", paper_trust_of(&history.run.run.fixture, 0), 0644);
    ck_assert_int_eq(mkdir("log", 0755) | mkdir("tmp", 0700) | setenv("TMPDIR", "tmp", 1), 0);
    log_dir_write(&records, "log");
    random_history_close(&history);
}

static void shrink(int parts)
{
    struct budget budget = budget_divide(BUDGET_MIB_DEFAULT);

    if (parts & ENTRIES) budget.write_buffers = TINY;
    if (parts & TREE) budget.state_tree = TINY;
    if (parts & TABLE) budget.block_cache = TINY;
    budget_set(budget);
}

static void teardown(void)
{
    shrink(0);
    (void)unsetenv("TMPDIR");
    cli_run_close();
}

/* A mirror has its own store and tree file. Some seeds raise the feature level midway. */
START_TEST(reports_and_packs_equal_those_of_a_mirror)
{
    write_log((uint64_t)_i, BLOCKS);
    shrink(ENTRIES | TREE | TABLE);
    ck_assert_pstr_eq(report_parity("log", "trust", 17), NULL);
}
END_TEST

static const struct {
    int parts;
    const char *command;
} cases[] = {{ENTRIES, "report derived --base=base/b"},
             {TREE, "report bundle --version=model/m/version/1"},
             {TABLE, "report changes --model=m"},
             {TABLE, "report bundle --version=model/m/version/1"}};

START_TEST(same_output_or_a_local_error)
{
    write_log(SEED, 3 * BLOCKS);
    ck_assert_int_eq(rmdir("tmp"), 0);
    ck_assert_msg(cli_run("%s" LOG, cases[_i].command) == 0, "%s", cli_run_err);
    char *in_memory = strdup(cli_run_out);

    ck_assert_ptr_nonnull(strstr(in_memory, "\"index\""));
    shrink(cases[_i].parts);
    ck_assert_int_eq(cli_run("%s" LOG, cases[_i].command), TALLY_E_IO);
    ck_assert_msg(strstr(cli_run_err, "temporary file in 'tmp': No such file") != NULL, "%s",
                  cli_run_err);
    ck_assert_ptr_null(strstr(cli_run_err, "failed the audit"));
    ck_assert_ptr_null(strstr(cli_run_out, "\"index\""));
    ck_assert_int_eq(mkdir("tmp", 0700), 0);
    ck_assert_int_eq(cli_run("%s" LOG, cases[_i].command), 0);
    ck_assert(strcmp(cli_run_out, in_memory) == 0);
    free(in_memory);
}
END_TEST

/* Check writes to a file too, so nothing is asserted while the limit holds. */
static enum tally_err audit_within(rlim_t file_size, const struct audit_sink *sink)
{
    struct output output = {.command = "test", .json = true, .err = stderr};
    struct source source = {0};
    const struct audit_options options = {.output = &output,
                                          .source = &source,
                                          .threads = 1,
                                          .sink = sink,
                                          .skip_signatures = true};
    struct audit_result result;
    struct rlimit before;

    ck_assert_int_eq(
        source_open_directory(&output, &(struct source_options){.location = "log"}, &source),
        TALLY_OK);
    ck_assert(signal(SIGXFSZ, SIG_IGN) != SIG_ERR && getrlimit(RLIMIT_FSIZE, &before) == 0);
    int status = setrlimit(RLIMIT_FSIZE, &(struct rlimit){file_size, before.rlim_max});
    const enum tally_err err = audit_run(&options, &result);

    status |= setrlimit(RLIMIT_FSIZE, &before);
    source_close(&source);
    ck_assert_int_eq(status, 0);
    ck_assert_msg(result.err == TALLY_OK, "%s", result.diag.text);
    ck_assert_msg(err == TALLY_OK ||
                      strstr(result.diag.text, "temporary file in 'tmp'") != NULL,
                  "%s", result.diag.text);
    return err;
}

START_TEST(disk_fills_at_any_size)
{
    rlim_t size = 0;

    write_log(SEED, _i == ENTRIES ? LONG_BLOCKS : BLOCKS);
    shrink(_i);
    while (audit_within(size, NULL) == TALLY_E_IO) size = 3 * size + 1000;
    ck_assert_int_eq(audit_within(size, NULL), TALLY_OK);
    ck_assert_uint_gt(size, TINY);
}
END_TEST

/* Overwrites the unlinked files in "tmp" with zeros after the record in `context`. Because they
 * have no names, a killed process leaves nothing behind. */
static enum tally_err damage_files(void *context, const struct replay_item *item)
{
    if (item->record.index != *(const uint64_t *)context) return TALLY_OK;
    ck_assert(disk_is_empty("tmp"));
    for (int fd = 0; fd < FILES_MAX; fd++) {
        char link[32], path[DISK_PATH_MAX] = "";
        struct stat status;

        (void)snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
        if (readlink(link, path, sizeof path - 1) < 0 || strstr(path, "/tmp/tally.") == NULL)
            continue;
        ck_assert(fstat(fd, &status) == 0 && status.st_nlink == 0);
        ck_assert(ftruncate(fd, 0) == 0 && ftruncate(fd, status.st_size) == 0);
    }
    return TALLY_OK;
}

START_TEST(damage_is_no_fault_of_the_log)
{
    const uint64_t first = _i == ENTRIES ? 1030 : 60; /* entries are flushed every 1,024 */

    write_log(SEED, _i == ENTRIES ? LONG_BLOCKS : BLOCKS);
    shrink(_i);
    for (uint64_t index = first; index < first + 40; index += 13)
        ck_assert_int_ne(audit_within(1 << 30, &(struct audit_sink){.context = &index,
                                                                    .record = damage_files}),
                         TALLY_OK);
}
END_TEST

START_TEST(entries_are_flushed_later_if_there_is_memory)
{
    static struct random_history history;

    random_history_open(&history, SEED, LONG_BLOCKS);
    shrink(_i);
    struct ledger_replay *replay = ledger_run_replay(&history.run.run);

    ck_assert_uint_gt(replay_size(replay), REPLAY_FLUSH_RECORDS);
    ck_assert_int_eq(replay->flushed >= REPLAY_FLUSH_RECORDS, _i == ENTRIES);
    replay_close(replay);
    random_history_close(&history);
}
END_TEST

START_TEST(audit_names_the_directory_and_no_record)
{
    write_log(SEED, BLOCKS);
    shrink(TREE);
    ck_assert_int_eq(rmdir("tmp"), 0);
    ck_assert_int_eq(cli_run("audit" LOG), TALLY_E_IO);
    ck_assert_ptr_nonnull(strstr(cli_run_err, "set TMPDIR"));
    ck_assert_ptr_null(strstr(cli_run_out, "\"index\""));
}
END_TEST

START_TEST(backup_needs_no_directory)
{
    struct output output = {.command = "test", .json = true, .err = stderr};
    struct source source = {0};
    struct inventory inventory = {0};
    struct tally_hash ledger_id;

    write_log(SEED, BLOCKS);
    shrink(ENTRIES | TREE);
    ck_assert_int_eq(rmdir("tmp"), 0);
    ck_assert_int_eq(
        source_open_directory(&output, &(struct source_options){.location = "log"}, &source),
        TALLY_OK);
    ck_assert_int_eq(reconcile_read_log(&output, &source, 1, &inventory, &ledger_id), TALLY_OK);
    inventory_close(&inventory);
    source_close(&source);
}
END_TEST

START_TEST(inventory_removes_the_copy_of_a_killed_one)
{
    write_log(SEED, 8);
    ck_assert_int_eq(mkdir("tmp/tally-mirror.killed", 0700), 0);
    cli_run_write("tmp/tally-mirror.killed/checkpoint", text_bytes("x"), 0600);
    ck_assert_int_eq(cli_run("report inventory" LOG), 0);
    ck_assert(disk_is_empty("tmp"));
}
END_TEST

/* `report derived` reads the subject of every version, and writes nothing. The invalid value
 * shows that the first subject is read from the store again. */
START_TEST(subjects_that_were_only_read_leave_memory)
{
    const uint32_t first = 0;
    const struct store_put put = {STORE_STATE, bytes_of(&first, sizeof first), text_bytes("x"),
                                  false};
    struct store *store = NULL;
    struct ledger_state *state = NULL;
    struct state_subject *subject = NULL;

    ck_assert_int_eq(store_sqlite_open_temporary(1 << 20, &store), TALLY_OK);
    enum tally_err err = state_open(store, &state);

    for (uint32_t i = first; i < 10000 && err == TALLY_OK; i++)
        err = state_subject(state, bytes_of(&i, sizeof i), &subject, NULL);
    ck_assert_int_eq(err, TALLY_OK);
    ck_assert_int_eq(store_put(store, &put, 1, NULL), TALLY_OK);
    ck_assert_int_eq(state_flush(state, NULL), TALLY_OK);
    ck_assert_int_eq(state_subject(state, put.key, &subject, NULL), TALLY_E_CORRUPT);
    state_close(state);
    store_close(store);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("audit_temporary");
    TCase *tc = tcase_create("all");

    tcase_add_checked_fixture(tc, cli_run_open, teardown);
    tcase_add_loop_test(tc, reports_and_packs_equal_those_of_a_mirror, 0, SEEDS);
    tcase_add_loop_test(tc, same_output_or_a_local_error, 0, COUNT(cases));
    tcase_add_loop_test(tc, disk_fills_at_any_size, ENTRIES, TREE + 1);
    tcase_add_loop_test(tc, damage_is_no_fault_of_the_log, ENTRIES, TREE + 1);
    tcase_add_loop_test(tc, entries_are_flushed_later_if_there_is_memory, 0, ENTRIES + 1);
    tcase_add_test(tc, audit_names_the_directory_and_no_record);
    tcase_add_test(tc, backup_needs_no_directory);
    tcase_add_test(tc, inventory_removes_the_copy_of_a_killed_one);
    tcase_add_test(tc, subjects_that_were_only_read_leave_memory);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
