/* base64 - Encodes and decodes canonical base64 (RFC 4648 section 4).
 *
 * Padding is required, characters outside the alphabet are rejected, and the spare bits of the
 * last digit must be zero. Each byte string therefore has exactly one encoding. Nothing here
 * allocates. The codec is libsodium's. Thread-safe. */
#ifndef TEXT_BASE64_H
#define TEXT_BASE64_H

#include <stdbool.h>
#include <stddef.h>

#include "base/bytes.h"

/* Characters (without a NUL) that encode `size` bytes. */
#define BASE64_TEXT_SIZE(size) (((size_t)(size) + 2u) / 3u * 4u)

/* Write BASE64_TEXT_SIZE(size) characters to `to`, without a NUL. */
void base64_encode(const void *data, size_t size, char *to);
/* Append those characters to a writer. */
void base64_put(struct bytes_writer *writer, struct bytes data);

/* Compute the decoded size of well-formed `text` from its length and padding. Returns 0 if the
 * length is not a multiple of 4. */
size_t base64_decoded_size(const char *text, size_t text_size);

/* Decode all of `text` into `to`, which must hold base64_decoded_size() bytes. Returns false,
 * leaving `to` undefined, if `text` is not canonical base64. If `to` is NULL, the text is only
 * validated. */
bool base64_decode(const char *text, size_t text_size, void *to);

#endif
