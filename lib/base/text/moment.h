/* moment - Parses dates and times that users type. Thread-safe. */
#ifndef TEXT_MOMENT_H
#define TEXT_MOMENT_H

#include <stdbool.h>
#include <stdint.h>

/* Parse "2026-03-01", "2026-03-01T12:00", "...:05" or "...:05.250113"; a space may replace the
 * T. An optional zone is "Z", "+01:00" or " +0100", and the default is UTC. Returns false for
 * any other text. */
bool moment_parse(const char *text, uint64_t *ret_time_ms);

#endif
