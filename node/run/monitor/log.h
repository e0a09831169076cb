/* log - A rate limiter for log lines, by event name. run.h declares the log itself.
 *
 * A member with a compromised key could cause a log line with every message. For each name,
 * only the first LOG_LIMIT_LINES lines in LOG_LIMIT_MS are written, and the next line that is
 * written reports how many were suppressed. The module uses no clock or I/O, and is not
 * thread-safe. */
#ifndef MONITOR_LOG_H
#define MONITOR_LOG_H

#include <stdbool.h>
#include <stdint.h>

enum { LOG_LIMIT_LINES = 20, LOG_LIMIT_MS = 10 * 1000, LOG_LIMIT_NAMES = 64 };

struct log_limit {
    struct {
        const char *name; /* NULL: free */
        uint64_t since_ms;
        uint64_t lines, left_out;
    } names[LOG_LIMIT_NAMES];
    struct {
        const char *name; /* NULL: none yet */
        char actor[128];  /* longer names are compared by their start */
        uint64_t ms;
    } last; /* for log_limit_repeats() */
};

/* Return true if a line with this name (a static string) should be written at the monotonic
 * time `now_ms`. *ret_left_out is then the number suppressed since the last one written. Names
 * beyond LOG_LIMIT_NAMES share the last slot. */
bool log_limit_pass(struct log_limit *limit, const char *name, uint64_t now_ms,
                    uint64_t *ret_left_out);
/* Return true if the last line about an actor had this name (a static string) and this actor,
 * less than LOG_LIMIT_MS ago. Otherwise this line becomes the last one. */
bool log_limit_repeats(struct log_limit *limit, const char *name, const char *actor,
                       uint64_t now_ms);

#endif
