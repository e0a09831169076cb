/* run_log: what a line begins with, in a file and in the journal, and a stalled reader. */
#include <check.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "run/run_internal.h"
#include "support/check_main.h"

static const struct node_config config = {.log_level = NODE_LOG_DEBUG};
static struct run run = {.config = &config, .keys.name = "n1"};
static char line[256];

/* What run_log() writes, where JOURNAL_STREAM names an inode `off` beside standard error's. */
static void log_line(enum run_log_level level, unsigned long long off)
{
    const int own = dup(STDERR_FILENO);
    FILE *file = tmpfile();
    struct stat status;
    char stream[48];

    ck_assert(file != NULL && fstat(fileno(file), &status) == 0);
    snprintf(stream, sizeof stream, "%llu:%llu", (unsigned long long)status.st_dev,
             (unsigned long long)status.st_ino + off);
    setenv("JOURNAL_STREAM", stream, 1);
    dup2(fileno(file), STDERR_FILENO);
    run_log(&run, level, "elected", "a=%d", 4);
    run_log_flush();
    dup2(own, STDERR_FILENO);
    close(own);
    unsetenv("JOURNAL_STREAM");
    rewind(file);
    ck_assert_ptr_nonnull(fgets(line, sizeof line, file));
    fclose(file);
}

START_TEST(the_journal_gets_a_priority_and_no_time)
{
    log_line(RUN_LOG_DEBUG, 0);
    ck_assert_str_eq(line, "<7>debug n1 elected a=4\n");
    log_line(RUN_LOG_INFO, 0);
    ck_assert_str_eq(line, "<6>info n1 elected a=4\n");
    log_line(RUN_LOG_WARNING, 0);
    ck_assert_str_eq(line, "<4>warning n1 elected a=4\n");
    log_line(RUN_LOG_ERROR, 0);
    ck_assert_str_eq(line, "<3>error n1 elected a=4\n");
}
END_TEST

/* A node under systemd whose standard error was sent to a file. */
START_TEST(another_file_gets_the_time)
{
    log_line(RUN_LOG_INFO, 1);
    ck_assert_uint_eq(strspn(line, "0123456789-T:."), strlen("2025-01-31T12:00:00.123"));
    ck_assert_str_eq(strchr(line, 'Z'), "Z info n1 elected a=4\n");
}
END_TEST

/* Nobody reads the pipe while the lines are logged. Afterwards, each line either arrives in
 * order or is counted. In the second run, another process has made the pipe non-blocking. */
START_TEST(a_full_pipe_drops_lines_and_counts_them)
{
    enum { LINES = 20000 };
    const int own = dup(STDERR_FILENO), flags = _i == 0 ? 0 : O_NONBLOCK;
    long next = 0, dropped = 0;
    int ends[2];
    FILE *reader;

    ck_assert_int_eq(pipe(ends), 0);
    ck_assert_int_eq(fcntl(ends[1], F_SETFL, flags), 0);
    reader = fdopen(ends[0], "r");
    ck_assert_ptr_nonnull(reader);
    dup2(ends[1], STDERR_FILENO);
    for (int i = 0; i < LINES; i++) run_log(&run, RUN_LOG_INFO, "elected", "a=%d", i);
    if (_i == 0) run_log_flush(); /* gives up */
    while (next < LINES && fgets(line, sizeof line, reader) != NULL) {
        const long number = strtol(line + strcspn(line, "=") + 1, NULL, 10);

        if (strstr(line, " warning n1 log_dropped lines=") != NULL) {
            dropped += number;
            next += number;
        } else if (number != next++) {
            break;
        }
    }
    ck_assert_int_eq(next, LINES);
    ck_assert_int_gt(dropped, 0);
    run_log_text("the last line\n");
    run_log_flush();
    dup2(own, STDERR_FILENO);
    ck_assert_int_eq(fcntl(ends[1], F_GETFL) & O_NONBLOCK, flags);
    close(own);
    close(ends[1]);
    ck_assert_ptr_nonnull(fgets(line, sizeof line, reader));
    ck_assert_str_eq(line, "the last line\n");
    fclose(reader);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("run_log");
    TCase *tc = tcase_create("all");

    tcase_add_test(tc, the_journal_gets_a_priority_and_no_time);
    tcase_add_test(tc, another_file_gets_the_time);
    tcase_add_loop_test(tc, a_full_pipe_drops_lines_and_counts_them, 0, 2);
    tcase_set_timeout(tc, 30);
    suite_add_tcase(suite, tc);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
