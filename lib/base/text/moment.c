#include "base/text/moment.h"

#include <string.h>
#include <time.h>

/* Parse `count` digits at *at, and advance past them. */
static bool digits(const char **at, uint32_t count, int *ret_value)
{
    *ret_value = 0;
    for (uint32_t i = 0; i < count; i++, (*at)++) {
        if (**at < '0' || **at > '9') return false;
        *ret_value = *ret_value * 10 + (**at - '0');
    }
    return true;
}

static bool next(const char **at, char c)
{
    if (**at != c) return false;
    (*at)++;
    return true;
}

/* Milliseconds of a fraction of any length: Python writes six digits, Go up to nine. */
static bool fraction(const char **at, int *ret_milliseconds)
{
    int unit = 100;

    if (**at < '0' || **at > '9') return false;
    for (; **at >= '0' && **at <= '9'; (*at)++, unit /= 10)
        *ret_milliseconds += (**at - '0') * unit;
    return true;
}

/* Parse the zone after a time: nothing, Z, UTC, or an offset such as +01:00, +0100 or +01. */
static bool zone(const char **at, int *ret_minutes)
{
    int hours = 0, minutes = 0;

    *ret_minutes = 0;
    if (**at == '\0' || next(at, 'Z') || next(at, 'z')) return true;
    (void)next(at, ' ');
    const int sign = **at == '-' ? -1 : 1;
    if (strcmp(*at, "UTC") == 0) {
        *at += 3;
        return true;
    }
    if ((!next(at, '+') && !next(at, '-')) || !digits(at, 2, &hours)) return false;
    if ((next(at, ':') || **at != '\0') && !digits(at, 2, &minutes)) return false;
    *ret_minutes = sign * (hours * 60 + minutes);
    return hours < 24 && minutes < 60;
}

bool moment_parse(const char *text, uint64_t *ret_time_ms)
{
    const char *at = text;
    struct tm tm = {0}, back;
    int milliseconds = 0, ahead_minutes = 0;
    time_t time;

    if (!digits(&at, 4, &tm.tm_year) || !next(&at, '-') || !digits(&at, 2, &tm.tm_mon) ||
        !next(&at, '-') || !digits(&at, 2, &tm.tm_mday))
        return false;
    if (*at != '\0') {
        if ((!next(&at, 'T') && !next(&at, ' ')) || !digits(&at, 2, &tm.tm_hour) ||
            !next(&at, ':') || !digits(&at, 2, &tm.tm_min))
            return false;
        if (next(&at, ':')) {
            if (!digits(&at, 2, &tm.tm_sec)) return false;
            if (next(&at, '.') && !fraction(&at, &milliseconds)) return false;
        }
        if (!zone(&at, &ahead_minutes) || *at != '\0') return false;
    }
    if (tm.tm_year < 1970) return false;
    tm.tm_year -= 1900;
    tm.tm_mon -= 1;
    const struct tm parsed = tm;
    time = timegm(&tm);
    /* A round trip rejects 30 February, a 61st minute and the like. */
    if (time < 0 || gmtime_r(&time, &back) == NULL || back.tm_mon != parsed.tm_mon ||
        back.tm_mday != parsed.tm_mday || back.tm_hour != parsed.tm_hour ||
        back.tm_min != parsed.tm_min || back.tm_sec != parsed.tm_sec)
        return false;
    time -= (time_t)ahead_minutes * 60;
    if (time < 0) return false;
    *ret_time_ms = (uint64_t)time * 1000 + (uint64_t)milliseconds;
    return true;
}
