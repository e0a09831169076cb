/* crypto/md5 - The MD5 checksum, for protocols that require it.
 *
 * It detects only accidental damage, and must never identify content. Thread-safe. */
#ifndef CRYPTO_MD5_H
#define CRYPTO_MD5_H

#include <stdbool.h>

#include "base/bytes.h"

enum { MD5_BYTES = 16 };

/* Returns false if memory runs out, or if OpenSSL's configuration forbids MD5. */
bool md5_checksum(struct bytes data, uint8_t ret_checksum[MD5_BYTES]);

#endif
