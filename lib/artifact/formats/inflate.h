/* artifact/formats/inflate - Decompresses the start of a raw DEFLATE stream (RFC 1951), as zip
 * files contain it, with zlib. Thread-safe. */
#ifndef ARTIFACT_INFLATE_H
#define ARTIFACT_INFLATE_H

#include <stddef.h>

#include "base/bytes.h"

/* Decompress until `to` holds `to_size` bytes, or until the input ends or is invalid. Both
 * sizes are below 4 GiB. Returns the number of bytes written, which is 0 without memory. */
size_t inflate_start(struct bytes packed, uint8_t *to, size_t to_size);

#endif
