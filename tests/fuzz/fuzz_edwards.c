/* Differential test of the node's signature verifier against libsodium.
 *
 * Random bytes are almost never a valid signature, so the input describes one: the secret
 * scalar, the nonce, torsion components for the key and for R, a multiple of the group order to
 * add to S, and one byte to change. The rest of the input is the message. */
#include <sodium.h>
#include <string.h>

#include "base/assert.h"
#include "fastpath/known_keys.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct recipe {
    uint8_t secret[32], nonce[32];
    uint8_t key_torsion, r_torsion, orders_added;
    uint8_t change_at, change_mask;
};

static const uint8_t order_8[32] = {0xc7, 0x17, 0x6a, 0x70, 0x3d, 0x4d, 0xd8, 0x4f,
                                    0xba, 0x3c, 0x0b, 0x76, 0x0d, 0x10, 0x67, 0x0f,
                                    0x2a, 0x20, 0x53, 0xfa, 0x2c, 0x39, 0xcc, 0xc6,
                                    0x4e, 0xc7, 0xfd, 0x77, 0x92, 0xac, 0x03, 0x7a};
static const uint8_t group_order[32] = {0xed, 0xd3, 0xf5, 0x5c, 0x1a,       0x63,
                                        0x12, 0x58, 0xd6, 0x9c, 0xf7,       0xa2,
                                        0xde, 0xf9, 0xde, 0x14, [31] = 0x10};

static void reduce(const uint8_t bytes[32], uint8_t ret_scalar[32])
{
    uint8_t wide[64] = {0};

    memcpy(wide, bytes, 32);
    crypto_core_ed25519_scalar_reduce(ret_scalar, wide);
}

/* scalar * B + torsion * (a point of order 8) */
static void make_point(const uint8_t scalar[32], unsigned torsion, uint8_t ret_point[32])
{
    if (crypto_scalarmult_ed25519_base_noclamp(ret_point, scalar) != 0) {
        memset(ret_point, 0, 32); /* the scalar is zero, which gives the identity */
        ret_point[0] = 1;
    }
    for (unsigned i = 0; i < torsion % 8; i++)
        ASSERT(crypto_core_ed25519_add(ret_point, ret_point, order_8) == 0);
}

/* S = nonce + H(R, A, M) * secret, for the R that is already in the signature. */
static void finish_signature(const uint8_t key[32], const uint8_t secret[32],
                             const uint8_t nonce[32], struct bytes message,
                             uint8_t signature[64])
{
    crypto_hash_sha512_state state;
    uint8_t hash[64], h[32];

    (void)crypto_hash_sha512_init(&state);
    (void)crypto_hash_sha512_update(&state, signature, 32);
    (void)crypto_hash_sha512_update(&state, key, 32);
    (void)crypto_hash_sha512_update(&state, message.data, message.size);
    (void)crypto_hash_sha512_final(&state, hash);
    crypto_core_ed25519_scalar_reduce(h, hash);
    crypto_core_ed25519_scalar_mul(h, h, secret);
    crypto_core_ed25519_scalar_add(signature + 32, h, nonce);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct edwards_table table;
    static uint8_t table_key[32];
    uint8_t secret[32], nonce[32], key[32], signature[64];
    struct recipe recipe;

    if (size < sizeof recipe) return 0;
    ASSERT(sign_init() == TALLY_OK);
    memcpy(&recipe, data, sizeof recipe);
    const struct sign_check check = {key, signature,
                                     bytes_of(data + sizeof recipe, size - sizeof recipe)};

    reduce(recipe.secret, secret);
    reduce(recipe.nonce, nonce);
    make_point(secret, recipe.key_torsion, key);
    make_point(nonce, recipe.r_torsion, signature);
    finish_signature(key, secret, nonce, check.message, signature);
    for (unsigned i = 0; i < recipe.orders_added % 16u; i++)
        sodium_add(signature + 32, group_order, 32);
    signature[recipe.change_at % 64] ^= recipe.change_mask;

    const bool valid = sign_verify_sodium(&check);
    ASSERT(known_keys_verify(&check) == valid);
    /* libsodium accepts no signature by a key of small order, so that never gets a table. */
    if (sodium_is_zero(secret, sizeof secret) != 0) return 0;
    if (memcmp(table_key, key, sizeof key) != 0) ASSERT(edwards_table_make(key, &table));
    memcpy(table_key, key, sizeof key);
    ASSERT(known_keys_table_accepts(&table, &check) == (valid && signature[63] < 0x10));
    return 0;
}
