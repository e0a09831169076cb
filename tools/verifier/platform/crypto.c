/* What lib/crypto takes from OpenSSL in the other builds.
 *
 * SHA-256 is libsodium's. P-256 and RSA are the host's, such as page/signatures.js. The
 * ranges of a signature are checked here first, because Web Crypto accepts more than the nodes
 * do. */
#include <sodium.h>

#include "base/assert.h"
#include "crypto/digest.h"
#include "crypto/hash.h"
#include "crypto/p256.h"
#include "crypto/rs256.h"

_Static_assert(sizeof(crypto_hash_sha256_state) <= sizeof(struct hash_state), "the state fits");

/* libsodium's own needs its locks and its random numbers. */
void sodium_misuse(void)
{
    UNREACHABLE("libsodium got invalid arguments");
}

void hash_begin(struct hash_state *state)
{
    (void)crypto_hash_sha256_init((void *)state);
}

void hash_update(struct hash_state *state, const void *data, size_t size)
{
    (void)crypto_hash_sha256_update((void *)state, data, size);
}

void hash_finish(struct hash_state *state, struct tally_hash *ret_hash)
{
    (void)crypto_hash_sha256_final((void *)state, ret_hash->bytes);
}

/* Is the signature valid? The size of the key selects the algorithm. Without a signature, it
 * tells whether the key is valid. */
__attribute__((import_module("tally"), import_name("verify"))) bool
host_verify(const uint8_t *key, size_t key_size, const uint8_t *message, size_t message_size,
            const uint8_t *signature, size_t signature_size);

/* Web Crypto would also import the compressed and the hybrid form. */
enum tally_err p256_point_check(const uint8_t point[P256_POINT_BYTES])
{
    return point[0] == 0x04 && host_verify(point, P256_POINT_BYTES, NULL, 0, NULL, 0)
               ? TALLY_OK
               : TALLY_E_INVALID;
}

enum tally_err p256_verify(const uint8_t point[P256_POINT_BYTES], struct bytes message,
                           const uint8_t signature[P256_SIGNATURE_BYTES])
{
    return p256_is_canonical(signature) && p256_point_check(point) == TALLY_OK &&
                   host_verify(point, P256_POINT_BYTES, message.data, message.size, signature,
                               P256_SIGNATURE_BYTES)
               ? TALLY_OK
               : TALLY_E_SIGNATURE;
}

enum tally_err rs256_verify(const uint8_t modulus[RS256_BYTES], struct bytes message,
                            struct bytes signature)
{
    return rs256_is_canonical(modulus, signature) &&
                   host_verify(modulus, RS256_BYTES, message.data, message.size, signature.data,
                               signature.size)
               ? TALLY_OK
               : TALLY_E_SIGNATURE;
}

/* Only a registration compares files with the digests in other people's statements. */
#define NO_CLAIMS UNREACHABLE("verification has no claims")

struct digest *digest_open(const struct digest_kind *kind)
{
    NO_CLAIMS;
}

size_t digest_size(const struct digest_kind *kind)
{
    NO_CLAIMS;
}

void digest_update(struct digest *digest, const void *data, size_t size)
{
    NO_CLAIMS;
}

enum tally_err digest_finish(struct digest *digest, uint8_t *ret_digest)
{
    NO_CLAIMS;
}

void digest_close(struct digest *digest)
{
    ASSERT(digest == NULL);
}
