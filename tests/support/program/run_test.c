/* run_test REPORT NICENESS COMMAND... - Runs one test for ctest, and accounts for it.
 *
 * A test that leaves something out prints a line that begins with "skipped: " and gives the
 * reason. Such a test does not pass: unless it fails, the exit status is 77, which ctest
 * reports as skipped. A test that exits with 77 and gives no reason fails. Otherwise the exit
 * status is the command's, or 128 plus the number of the signal that ended it.
 *
 * The file REPORT gets those lines, and then "seconds: PROCESSOR ELAPSED". The processor time
 * includes every descendant that has ended, such as a node that ran as a daemon.
 * tests/summary reads the reports. */
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <time.h>
#include <unistd.h>

enum { EXIT_SKIPPED = 77, EXIT_SIGNALLED = 128, RUNNING = -1, REASON_MAX = 500 };

static const char skip_prefix[] = "skipped: ";

struct test {
    pid_t pid;
    int status; /* the exit status, or RUNNING */
    int output; /* a pipe from both output streams; -1 after its end */
    FILE *report;
    char line[REASON_MAX + 1]; /* the beginning of the current line of output */
    size_t line_length;
    bool has_skipped;
};

static void start(struct test *test, int niceness, char **command, const sigset_t *mask)
{
    int ends[2];

    if (pipe2(ends, O_CLOEXEC) != 0) err(EX_OSERR, "pipe");
    test->pid = fork();
    if (test->pid < 0) err(EX_OSERR, "fork");
    if (test->pid == 0) {
        if (dup2(ends[1], STDOUT_FILENO) < 0 || dup2(ends[1], STDERR_FILENO) < 0)
            err(EX_OSERR, "dup2");
        (void)sigprocmask(SIG_SETMASK, mask, NULL);
        (void)setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + niceness);
        execvp(command[0], command);
        err(EX_UNAVAILABLE, "cannot run %s", command[0]);
    }
    (void)close(ends[1]);
    test->output = ends[0];
    if (fcntl(test->output, F_SETFL, O_NONBLOCK) != 0) err(EX_OSERR, "fcntl");
}

static void end_line(struct test *test)
{
    test->line[test->line_length] = '\0';
    test->line_length = 0;
    if (strncmp(test->line, skip_prefix, strlen(skip_prefix)) != 0) return;
    test->has_skipped = true;
    (void)fprintf(test->report, "%s\n", test->line);
}

/* Copy the output that is available now. */
static void copy_output(struct test *test)
{
    char text[BUFSIZ];
    ssize_t size;

    if (test->output < 0) return;
    while ((size = read(test->output, text, sizeof text)) > 0) {
        (void)fwrite(text, 1, (size_t)size, stdout);
        for (ssize_t i = 0; i < size; i++) {
            if (text[i] == '\n')
                end_line(test);
            else if (test->line_length < REASON_MAX)
                test->line[test->line_length++] = text[i];
        }
    }
    (void)fflush(stdout);
    if (size == 0) {
        (void)close(test->output);
        test->output = -1;
    }
}

/* Orphans are collected at once, because a test may wait until a daemon's process is gone. */
static void collect_children(struct test *test, int signals)
{
    struct signalfd_siginfo ignored;
    int status;

    if (read(signals, &ignored, sizeof ignored) < 0 && errno != EAGAIN) err(EX_OSERR, "read");
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
        if (pid != test->pid) continue;
        test->status =
            WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_SIGNALLED + WTERMSIG(status);
        if (WIFSIGNALED(status)) warnx("signal %d ended the test", WTERMSIG(status));
    }
}

static void run(struct test *test, int niceness, char **command)
{
    sigset_t children, original;

    (void)sigemptyset(&children);
    (void)sigaddset(&children, SIGCHLD);
    (void)sigprocmask(SIG_BLOCK, &children, &original);
    const int signals = signalfd(-1, &children, SFD_CLOEXEC | SFD_NONBLOCK);

    if (signals < 0) err(EX_OSERR, "signalfd");
    (void)prctl(PR_SET_CHILD_SUBREAPER, 1); /* without it, daemons are not counted */
    start(test, niceness, command, &original);
    while (test->status == RUNNING) {
        struct pollfd sources[] = {{.fd = signals, .events = POLLIN},
                                   {.fd = test->output, .events = POLLIN}};

        if (poll(sources, 2, -1) < 0 && errno != EINTR) err(EX_OSERR, "poll");
        collect_children(test, signals);
        copy_output(test);
    }
    end_line(test);
    (void)close(signals);
}

static double elapsed_seconds(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static double processor_seconds(void)
{
    struct rusage usage;

    (void)getrusage(RUSAGE_CHILDREN, &usage);
    return (double)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
           (double)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6;
}

int main(int argc, char **argv)
{
    if (argc < 4) errx(EX_USAGE, "usage: run_test REPORT NICENESS COMMAND...");
    struct test test = {.status = RUNNING, .report = fopen(argv[1], "we")};
    const double started = elapsed_seconds();

    if (test.report == NULL) err(EX_CANTCREAT, "cannot write %s", argv[1]);
    run(&test, (int)strtol(argv[2], NULL, 10), argv + 3);
    (void)fprintf(test.report, "seconds: %.2f %.2f\n", processor_seconds(),
                  elapsed_seconds() - started);
    if (fclose(test.report) != 0) err(EX_IOERR, "cannot write %s", argv[1]);

    if (test.status == EXIT_SKIPPED && !test.has_skipped)
        errx(EXIT_FAILURE, "the test exited with 77, but printed no line \"%sREASON\"",
             skip_prefix);
    return test.status == EXIT_SUCCESS && test.has_skipped ? EXIT_SKIPPED : test.status;
}
