/* crypto/digest - Computes the digest algorithms that third-party documents use.
 *
 * The ledger itself uses only SHA-256 (crypto/hash). A struct digest belongs to one thread at a
 * time. */
#ifndef CRYPTO_DIGEST_H
#define CRYPTO_DIGEST_H

#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>

enum { DIGEST_SIZE_MAX = 64 };

/* One algorithm. Static. */
struct digest_kind;
/* Look up an algorithm by its in-toto name, such as "sha256", "sha512" or "blake2b". Returns
 * NULL if it is not supported. */
const struct digest_kind *digest_kind(const char *name, size_t name_size);
/* Enumerate the algorithms, most common first. Returns NULL past the last one. */
const struct digest_kind *digest_kind_at(size_t index);
const char *digest_name(const struct digest_kind *kind);
size_t digest_size(const struct digest_kind *kind); /* in bytes */

struct digest;
/* Start a digest. Returns NULL if out of memory. */
struct digest *digest_open(const struct digest_kind *kind);
void digest_close(struct digest *digest); /* NULL is accepted */
void digest_update(struct digest *digest, const void *data, size_t size);
/* Write digest_size() bytes, and begin the next one. Errors: TALLY_E_NO_MEMORY, after which
 * only digest_close() may be called. */
TALLY_NODISCARD enum tally_err digest_finish(struct digest *digest, uint8_t *ret_digest);

#endif
