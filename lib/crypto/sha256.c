/* SHA-256 by libcrypto, which uses the processor's SHA instructions: four times as fast as
 * portable C. The low-level calls are used because the EVP ones allocate, and look the
 * algorithm up, for every hash; OpenSSL 3 calls them deprecated and keeps them. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/sha.h>

#include "base/assert.h"
#include "crypto/hash.h"

_Static_assert(sizeof(SHA256_CTX) <= sizeof(struct hash_state), "the state fits");
_Static_assert(_Alignof(SHA256_CTX) <= _Alignof(struct hash_state), "and is aligned");
_Static_assert(SHA256_DIGEST_LENGTH == TALLY_HASH_BYTES, "one size of hash");

static SHA256_CTX *context(struct hash_state *state)
{
    return (SHA256_CTX *)(void *)state;
}

/* The calls below can fail only with a different library than the one used for the build. */
void hash_begin(struct hash_state *state)
{
    const int ok = SHA256_Init(context(state));

    ASSERT(ok == 1);
}

void hash_update(struct hash_state *state, const void *data, size_t size)
{
    if (size == 0) return;
    ASSERT(data != NULL);
    const int ok = SHA256_Update(context(state), data, size);
    ASSERT(ok == 1);
}

void hash_finish(struct hash_state *state, struct tally_hash *ret_hash)
{
    const int ok = SHA256_Final(ret_hash->bytes, context(state));

    ASSERT(ok == 1);
}
