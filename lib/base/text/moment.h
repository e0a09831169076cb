/* moment - Converts between Unix time and the calendar in UTC, and parses the times that users
 * type. Thread-safe.
 *
 * The C library's conversions count leap seconds under a time zone such as right/UTC, even for
 * UTC: glibc's gmtime_r and timegm are then 27 seconds off in 2026. Dates enter records and
 * verified pages, so these functions do their own arithmetic, and all code uses them. */
#ifndef TEXT_MOMENT_H
#define TEXT_MOMENT_H

#include <stdbool.h>
#include <stdint.h>
#include <time.h>

/* Get the date and time of a Unix time in seconds. Returns false if the year exceeds an int. */
bool moment_split(uint64_t time_s, struct tm *ret_parts);
/* Return the Unix time in seconds, which is negative before 1970. The year must not be before
 * 0, and the month must be 0 to 11. Larger days, hours, minutes and seconds carry over. */
int64_t moment_join(const struct tm *parts);

/* Parse "2026-03-01", "2026-03-01T12:00", "...:05" or "...:05.250113"; a space may replace the
 * T. An optional zone is "Z", "+01:00" or " +0100", and the default is UTC. Returns false for
 * any other text. */
bool moment_parse(const char *text, uint64_t *ret_time_ms);

#endif
