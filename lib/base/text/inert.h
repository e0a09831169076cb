/* inert - Converts untrusted text to UTF-8 that cannot control a terminal or reorder the text
 * around it. Thread-safe. */
#ifndef TEXT_INERT_H
#define TEXT_INERT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

enum { INERT_INVALID = 0x110000 };

/* Cut the first character from *rest, which must not be empty, and return its code point. A NUL
 * and a byte that starts no valid UTF-8 sequence give INERT_INVALID. */
uint32_t inert_take(struct bytes *rest);
/* Is it INERT_INVALID, a control character, a line or paragraph separator, or a character that
 * changes the direction of text? */
bool inert_is_active(uint32_t character);
/* Copy `text` with a '?' in place of each active character, and return the length of the copy.
 * With `lines`, newlines are kept, CR LF becomes a newline and a tab becomes a space. `to`
 * needs text.size + 1 bytes, and may be text.data. */
size_t inert_copy(struct bytes text, bool lines, char *to);
/* Copy as much of a string as fits into `size` bytes, without active characters. NULL is "". */
void inert_hold(char *to, size_t size, const char *text);

#endif
