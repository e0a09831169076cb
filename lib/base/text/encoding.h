/* encoding - Converts the bytes of a text file to UTF-8.
 *
 * Both decoders write a string to `to`, which has ENCODING_DECODED_SIZE() bytes, and keep a
 * byte order mark as U+FEFF. They return the static name of the encoding. Thread-safe. */
#ifndef TEXT_ENCODING_H
#define TEXT_ENCODING_H

#include "base/bytes.h"

#define ENCODING_DECODED_SIZE(size) (3 * (size_t)(size) + 1)

/* Returns "UTF-16LE" or "UTF-16BE" if the file begins with that byte order mark, or NULL. */
const char *encoding_of_mark(struct bytes file);
/* Does the file have such a mark, or is it UTF-8? */
bool encoding_is_known(struct bytes file);
/* Reads UTF-8, and UTF-16 with a byte order mark. For any other input it returns NULL, and `to`
 * has U+FFFD for each NUL and for whatever is invalid. */
const char *encoding_decode(struct bytes file, char *to);

/* Reads a file of a registration's `texts` document, by the fixed rule of docs/spec/formats.md,
 * "Contents of an artifact". Returns NULL if the file is not text, and `to` is then undefined.
 * The rule assumes an encoding, so use it for nothing else. */
const char *encoding_decode_stored(struct bytes file, char *to);

#endif
