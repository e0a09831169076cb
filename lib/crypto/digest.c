#include "crypto/digest.h"

#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/count.h"
#include "crypto/blake3.h"

struct digest_kind {
    const char *name;
    const EVP_MD *(*algorithm)(void); /* of libcrypto; NULL: crypto/blake3 */
    size_t size;
};

struct digest {
    EVP_MD_CTX *context; /* NULL if `blake3` is used */
    struct blake3 blake3;
};

/* The names of in-toto's DigestSet. SHA-1 and MD5 are omitted, because an attacker can
 * construct collisions. */
static const struct digest_kind kinds[] = {
    {"sha256", EVP_sha256, 32},      {"sha512", EVP_sha512, 64},
    {"sha384", EVP_sha384, 48},      {"blake2b", EVP_blake2b512, 64},
    {"sha3_256", EVP_sha3_256, 32},  {"sha3_384", EVP_sha3_384, 48},
    {"sha3_512", EVP_sha3_512, 64},  {"sha512_256", EVP_sha512_256, 32},
    {"blake2s", EVP_blake2s256, 32}, {"blake3", NULL, BLAKE3_BYTES},
};

const struct digest_kind *digest_kind_at(size_t index)
{
    return index < COUNT(kinds) ? &kinds[index] : NULL;
}

const struct digest_kind *digest_kind(const char *name, size_t name_size)
{
    const struct digest_kind *kind = NULL;

    for (size_t i = 0; (kind = digest_kind_at(i)) != NULL; i++)
        if (strlen(kind->name) == name_size && memcmp(kind->name, name, name_size) == 0) break;
    return kind;
}

const char *digest_name(const struct digest_kind *kind)
{
    return kind->name;
}

size_t digest_size(const struct digest_kind *kind)
{
    return kind->size;
}

struct digest *digest_open(const struct digest_kind *kind)
{
    struct digest *digest = calloc(1, sizeof *digest);

    if (digest == NULL) return NULL;
    blake3_begin(&digest->blake3);
    if (kind->algorithm == NULL) return digest;
    digest->context = EVP_MD_CTX_new();
    if (digest->context != NULL &&
        EVP_DigestInit_ex(digest->context, kind->algorithm(), NULL) == 1)
        return digest;
    digest_close(digest);
    return NULL;
}

void digest_close(struct digest *digest)
{
    if (digest != NULL) EVP_MD_CTX_free(digest->context);
    free(digest);
}

/* An update can fail only with a different library than the one used for the build. */
void digest_update(struct digest *digest, const void *data, size_t size)
{
    if (digest->context == NULL) {
        blake3_update(&digest->blake3, data, size);
        return;
    }
    const int ok = EVP_DigestUpdate(digest->context, data, size);

    ASSERT(ok == 1);
}

enum tally_err digest_finish(struct digest *digest, uint8_t *ret_digest)
{
    if (digest->context == NULL) {
        blake3_finish(&digest->blake3, ret_digest);
        blake3_begin(&digest->blake3);
        return TALLY_OK;
    }
    if (EVP_DigestFinal_ex(digest->context, ret_digest, NULL) != 1) return TALLY_E_NO_MEMORY;
    if (EVP_DigestInit_ex(digest->context, NULL, NULL) != 1) return TALLY_E_NO_MEMORY;
    return TALLY_OK;
}
