/* decimal - Parses and formats unsigned numbers in canonical decimal form.
 *
 * The form is ASCII digits without a sign, spaces or leading zeros; zero is "0".
 * Thread-safe. */
#ifndef TEXT_DECIMAL_H
#define TEXT_DECIMAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/bytes.h"

#define DECIMAL_TEXT_MAX 20u /* digits of UINT64_MAX, without a NUL */

/* Parse exactly `size` characters; false when they are not the canonical form of a number
 * that is at most `max`. */
bool decimal_parse(const char *text, size_t size, uint64_t max, uint64_t *ret_value);

/* Write the digits, without a NUL; returns how many. */
size_t decimal_format(uint64_t value, char ret_text[DECIMAL_TEXT_MAX]);
void decimal_put(struct bytes_writer *writer, uint64_t value); /* the same, to a writer */

#endif
