/* Writes one line to standard error for each log event; see docs/reference/log-events.md. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <syslog.h>
#include <time.h>
#include <unistd.h>

#include "base/os/clock.h"
#include "run/run_internal.h"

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
    const uint64_t now_ms = clock_wall_ms();
    const time_t seconds = (time_t)(now_ms / 1000);
    char when[32];
    struct tm parts;

    if (is_journal()) return (size_t)snprintf(line, size, "<%d>", levels[level].priority);
    gmtime_r(&seconds, &parts);
    strftime(when, sizeof when, "%Y-%m-%dT%H:%M:%S", &parts);
    return (size_t)snprintf(line, size, "%s.%03uZ ", when, (unsigned)(now_ms % 1000));
}

void run_log(const struct run *run, enum run_log_level level, const char *event,
             const char *format, ...)
{
    char line[1024];
    va_list arguments;
    size_t at;

    if (level < run->config->log_level) return;
    at = put_begin(line, sizeof line, level);
    at += (size_t)snprintf(line + at, sizeof line - at, "%s %s %s ", levels[level].name,
                           run->keys.name, event);
    va_start(arguments, format);
    vsnprintf(line + at, sizeof line - at, format, arguments);
    va_end(arguments);
    fprintf(stderr, "%s\n", line); /* one write, so that lines do not interleave */
}
