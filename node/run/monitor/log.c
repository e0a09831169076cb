/* Writes one line to standard error for each log event; see docs/reference/log-events.md.
 *
 * A write to standard error blocks for as long as its reader does not read. O_NONBLOCK would
 * also affect the other processes that share the descriptor, so one thread does all writing,
 * and the other threads add their lines to a buffer of fixed size. */
#include "run/monitor/log.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <syslog.h>
#include <time.h>
#include <unistd.h>

#include "base/os/clock.h"
#include "base/text/out_values.h"
#include "run/run_internal.h"

/* ---- the rate limit -------------------------------------------------------------------- */

bool log_limit_pass(struct log_limit *limit, const char *name, uint64_t now_ms,
                    uint64_t *ret_left_out)
{
    size_t at = 0;

    while (at < LOG_LIMIT_NAMES - 1 && limit->names[at].name != NULL &&
           strcmp(limit->names[at].name, name) != 0) {
        at++;
    }
    if (limit->names[at].name == NULL || now_ms >= limit->names[at].since_ms + LOG_LIMIT_MS) {
        limit->names[at].name = name;
        limit->names[at].since_ms = now_ms;
        limit->names[at].lines = 0;
    }
    if (limit->names[at].lines == LOG_LIMIT_LINES) {
        limit->names[at].left_out++;
        return false;
    }
    limit->names[at].lines++;
    *ret_left_out = limit->names[at].left_out;
    limit->names[at].left_out = 0;
    return true;
}

bool log_limit_repeats(struct log_limit *limit, const char *name, const char *actor,
                       uint64_t now_ms)
{
    if (limit->last.name != NULL && strcmp(limit->last.name, name) == 0 &&
        strncmp(limit->last.actor, actor, sizeof limit->last.actor - 1) == 0 &&
        now_ms < limit->last.ms + LOG_LIMIT_MS)
        return true;
    limit->last.name = name;
    (void)snprintf(limit->last.actor, sizeof limit->last.actor, "%s", actor);
    limit->last.ms = now_ms;
    return false;
}

/* ---- writing lines --------------------------------------------------------------------- */

enum {
    BUFFER_SIZE = 128 * 1024,
    LINE_SIZE = 1024,
    LINE_WAIT_MS = 10, /* for one line, so that it is normally written before a crash */
    FLUSH_WAIT_MS = 1000,
};

/* Like standard error, this state belongs to the process, and the thread never ends. */
static struct {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    bool prepared, started;
    char node[128]; /* the node's name, for the event log_dropped */
    char pending[BUFFER_SIZE];
    size_t size;
    uint64_t dropped;         /* lines that came after those in `pending` */
    uint64_t added, finished; /* counts of texts, including the dropped ones */
} output = {.lock = PTHREAD_MUTEX_INITIALIZER};

static const struct {
    const char *name;
    int priority; /* for the journal */
} levels[] = {
    [RUN_LOG_DEBUG] = {"debug", LOG_DEBUG},
    [RUN_LOG_INFO] = {"info", LOG_INFO},
    [RUN_LOG_WARNING] = {"warning", LOG_WARNING},
    [RUN_LOG_ERROR] = {"error", LOG_ERR},
};

/* Whether JOURNAL_STREAM names our standard error: systemd.exec(5). */
static bool is_journal(void)
{
    const char *stream = getenv("JOURNAL_STREAM");
    char own[48];
    struct stat status;

    if (stream == NULL || fstat(STDERR_FILENO, &status) != 0) return false;
    snprintf(own, sizeof own, "%llu:%llu", (unsigned long long)status.st_dev,
             (unsigned long long)status.st_ino);
    return strcmp(stream, own) == 0;
}

/* Write the line's prefix: the time, or for the journal, which adds the time itself, a priority
 * as in sd-daemon(3). */
static size_t put_begin(char *line, size_t size, enum run_log_level level)
{
    if (is_journal()) return (size_t)snprintf(line, size, "<%d>", levels[level].priority);
    return (size_t)snprintf(line, size, "%s ", OUT_TIME_MS(clock_wall_ms()));
}

static bool write_all(const char *text, size_t size)
{
    while (size > 0) {
        const ssize_t written = write(STDERR_FILENO, text, size);
        struct pollfd ready = {.fd = STDERR_FILENO, .events = POLLOUT};

        if (written > 0) {
            text += written;
            size -= (size_t)written;
        } else if (written < 0 && errno == EAGAIN) {
            (void)poll(&ready, 1, -1); /* another process has set O_NONBLOCK */
        } else if (written == 0 || errno != EINTR) {
            return false;
        }
    }
    return true;
}

/* Report `lost` lines, if there are any. Returns the number that is still unreported. */
static uint64_t report_lost(const char *node, uint64_t lost)
{
    char line[LINE_SIZE];
    size_t at;

    if (lost == 0) return 0;
    at = put_begin(line, sizeof line, RUN_LOG_WARNING);
    snprintf(line + at, sizeof line - at, "warning %s log_dropped lines=%llu\n", node,
             (unsigned long long)lost);
    return write_all(line, strlen(line)) ? 0 : lost;
}

/* Each line has its own write, so that the lines of several processes do not interleave. */
static void *write_lines(void *unused)
{
    static char lines[BUFFER_SIZE];
    char node[sizeof output.node];
    uint64_t lost = 0;

    (void)pthread_setname_np(pthread_self(), "log");
    (void)pthread_mutex_lock(&output.lock);
    for (;;) {
        while (output.finished == output.added)
            (void)pthread_cond_wait(&output.changed, &output.lock);
        const uint64_t added = output.added, dropped = output.dropped;
        const size_t size = output.size;

        memcpy(lines, output.pending, size);
        memcpy(node, output.node, sizeof node);
        output.size = 0;
        output.dropped = 0;
        (void)pthread_mutex_unlock(&output.lock);
        for (size_t at = 0; at < size;) {
            const char *end = memchr(lines + at, '\n', size - at);
            const size_t length = end == NULL ? size - at : (size_t)(end - lines) + 1 - at;

            lost = report_lost(node, lost);
            if (!write_all(lines + at, length)) lost++;
            at += length;
        }
        lost = report_lost(node, lost + dropped);
        (void)pthread_mutex_lock(&output.lock);
        output.finished = added;
        (void)pthread_cond_broadcast(&output.changed);
    }
    return unused;
}

/* Start the thread, with all signals blocked. After a failure, the next line tries again. */
static void start_locked(void)
{
    sigset_t all, before;
    pthread_t thread;

    if (!output.prepared) clock_condition_init(&output.changed);
    output.prepared = true;
    sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    output.started = pthread_create(&thread, NULL, write_lines, NULL) == 0;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (output.started) (void)pthread_detach(thread);
}

/* Wait at most `ms` until everything that was added so far is written. */
static void wait_locked(uint64_t ms)
{
    const struct timespec until = clock_deadline(ms);
    const uint64_t added = output.added;

    while (output.finished < added) {
        if (pthread_cond_timedwait(&output.changed, &output.lock, &until) != 0) break;
    }
}

/* The caller waits only if the thread was idle, so a stalled reader delays one caller once. */
static void queue_text(const char *node, const char *text)
{
    const size_t size = strlen(text);

    (void)pthread_mutex_lock(&output.lock);
    const bool idle = output.finished == output.added;

    if (!output.started) start_locked();
    if (node != NULL) snprintf(output.node, sizeof output.node, "%s", node);
    if (output.dropped > 0 || size > sizeof output.pending - output.size) {
        output.dropped++;
    } else {
        memcpy(output.pending + output.size, text, size);
        output.size += size;
    }
    output.added++;
    (void)pthread_cond_broadcast(&output.changed);
    if (idle) wait_locked(LINE_WAIT_MS);
    (void)pthread_mutex_unlock(&output.lock);
}

void run_log_text(const char *text)
{
    queue_text(NULL, text);
}

void run_log_flush(void)
{
    (void)pthread_mutex_lock(&output.lock);
    wait_locked(FLUSH_WAIT_MS);
    (void)pthread_mutex_unlock(&output.lock);
}

void run_log(const struct run *run, enum run_log_level level, const char *event,
             const char *format, ...)
{
    char line[LINE_SIZE];
    va_list arguments;
    size_t at;

    if (level < (enum run_log_level)run->config->log_level) return;
    at = put_begin(line, sizeof line, level);
    at += (size_t)snprintf(line + at, sizeof line - at, "%s %s %s ", levels[level].name,
                           run->keys.name, event);
    va_start(arguments, format);
    vsnprintf(line + at, sizeof line - at - 1, format, arguments);
    va_end(arguments);
    memcpy(line + strlen(line), "\n", 2);
    queue_text(run->keys.name, line);
}
