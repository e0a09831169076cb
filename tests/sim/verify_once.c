/* The members of a simulated ledger live in one process and check the same signatures again and
 * again: three quarters of the time went there. Here the verdict on a signature is kept, and
 * one that was made here is known to be good without a check. That changes no run: the verdict
 * is a function of public key, message and signature, and all of them are in the digest that
 * finds it. The linker puts these functions before the real ones (--wrap,
 * tests/CMakeLists.txt). Not thread-safe: a simulator has one thread. */
#include <stdbool.h>
#include <string.h>

#include "crypto/hash.h"
#include "crypto/sign.h"

enum { VERDICTS = 1 << 15 };

struct verdict {
    struct tally_hash digest;
    enum tally_err err;
    bool known;
};

/* The slot of the verdict on this signature; it is known when the digest is the same. */
static struct verdict *slot_of(const uint8_t public_key[SIGN_PUBLIC_BYTES], const void *message,
                               size_t size, const void *signature,
                               struct tally_hash *ret_digest)
{
    static struct verdict verdicts[VERDICTS];
    uint8_t key[SIGN_PUBLIC_BYTES + SIGN_SIGNATURE_BYTES + sizeof(struct tally_hash)];
    struct tally_hash digest;

    hash_leaf(message, size, &digest);
    memcpy(key, public_key, SIGN_PUBLIC_BYTES);
    memcpy(key + SIGN_PUBLIC_BYTES, signature, SIGN_SIGNATURE_BYTES);
    memcpy(key + SIGN_PUBLIC_BYTES + SIGN_SIGNATURE_BYTES, digest.bytes, sizeof digest);
    hash_leaf(key, sizeof key, ret_digest);
    return &verdicts[(ret_digest->bytes[0] << 8 | ret_digest->bytes[1]) % VERDICTS];
}

/* NOLINTBEGIN(bugprone-reserved-identifier): names that the linker makes */
enum tally_err __real_sign_verify(const uint8_t public_key[SIGN_PUBLIC_BYTES],
                                  const void *message, size_t size, const void *signature,
                                  size_t signature_size);
enum tally_err __wrap_sign_verify(const uint8_t public_key[SIGN_PUBLIC_BYTES],
                                  const void *message, size_t size, const void *signature,
                                  size_t signature_size);
void __real_sign_detached(const struct sign_key *key, const void *message, size_t size,
                          uint8_t ret_signature[SIGN_SIGNATURE_BYTES]);
void __wrap_sign_detached(const struct sign_key *key, const void *message, size_t size,
                          uint8_t ret_signature[SIGN_SIGNATURE_BYTES]);

void __wrap_sign_detached(const struct sign_key *key, const void *message, size_t size,
                          uint8_t ret_signature[SIGN_SIGNATURE_BYTES])
{
    struct tally_hash digest;
    struct verdict *verdict;

    __real_sign_detached(key, message, size, ret_signature);
    verdict = slot_of(key->public_key, message, size, ret_signature, &digest);
    *verdict = (struct verdict){.digest = digest, .err = TALLY_OK, .known = true};
}

enum tally_err __wrap_sign_verify(const uint8_t public_key[SIGN_PUBLIC_BYTES],
                                  const void *message, size_t size, const void *signature,
                                  size_t signature_size)
{
    struct tally_hash digest;
    struct verdict *verdict;

    if (signature_size != SIGN_SIGNATURE_BYTES) return TALLY_E_SIGNATURE;
    verdict = slot_of(public_key, message, size, signature, &digest);
    if (!verdict->known || !hash_equal(&verdict->digest, &digest)) {
        verdict->err = __real_sign_verify(public_key, message, size, signature, signature_size);
        verdict->digest = digest;
        verdict->known = true;
    }
    return verdict->err;
}
/* NOLINTEND(bugprone-reserved-identifier) */
