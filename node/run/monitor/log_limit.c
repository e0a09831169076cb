#include "run/monitor/log_limit.h"

#include <stddef.h>
#include <stdio.h>
#include <string.h>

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
