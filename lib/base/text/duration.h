/* duration - Parses and formats durations such as 30d, 1h30m and 29d23h59m59s999ms.
 *
 * A duration is a sequence of integers with units (d, h, m, s, ms), largest first, each at most
 * once. Zero is 0s. Thread-safe. */
#ifndef TEXT_DURATION_H
#define TEXT_DURATION_H

#include <stdbool.h>
#include <stdint.h>

enum { DURATION_TEXT_SIZE = 64 };
#define DURATION_MAX_MS (UINT64_C(1000) * 366 * 24 * 3600 * 1000) /* a thousand years */

/* Returns false if the text is not a duration, or exceeds DURATION_MAX_MS. */
bool duration_parse(const char *text, uint64_t *ret_ms);
/* Format a duration in its shortest form. Returns `to`. */
const char *duration_format(uint64_t ms, char to[DURATION_TEXT_SIZE]);
/* The same, for a text that lives until the end of the enclosing block. */
#define DURATION_TEXT(ms) duration_format(ms, (char[DURATION_TEXT_SIZE]){""})

#endif
