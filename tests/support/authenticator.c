#include "support/authenticator.h"

#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/rsa.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "crypto/hash.h"
#include "crypto/webauthn.h"

struct pubkey pubkey_of_passkey(struct bytes plain, struct bytes origin)
{
    const bool ecdsa = pubkey_type(plain) == PUBKEY_P256;
    struct pubkey key = {0};
    struct bytes_writer writer = bytes_writer(key.data, sizeof key.data);

    ASSERT((ecdsa || pubkey_type(plain) == PUBKEY_ED25519) && webauthn_origin_valid(origin));
    bytes_put_u8(&writer, ecdsa ? PUBKEY_PASSKEY_ES256 : PUBKEY_PASSKEY_ED25519);
    bytes_put(&writer, ecdsa ? plain.data + 1 : plain.data,
              ecdsa ? P256_POINT_BYTES : SIGN_PUBLIC_BYTES);
    bytes_put(&writer, origin.data, origin.size);
    key.size = (uint16_t)writer.at;
    return key;
}

/* The key is random, and is kept until the process ends. */
static EVP_PKEY *rsa_key(uint64_t seed)
{
    static EVP_PKEY *keys[4];

    ASSERT(seed < sizeof keys / sizeof keys[0]);
    if (keys[seed] == NULL) keys[seed] = EVP_PKEY_Q_keygen(NULL, NULL, "RSA", (size_t)2048);
    ASSERT(keys[seed] != NULL);
    return keys[seed];
}

static struct pubkey rs256_passkey(uint64_t seed, struct bytes origin)
{
    struct pubkey key = {.size = (uint16_t)(1 + RS256_BYTES + origin.size),
                         .data = {PUBKEY_PASSKEY_RS256}};
    BIGNUM *modulus = NULL;
    const bool made =
        EVP_PKEY_get_bn_param(rsa_key(seed), OSSL_PKEY_PARAM_RSA_N, &modulus) == 1 &&
        BN_bn2binpad(modulus, key.data + 1, RS256_BYTES) == RS256_BYTES;

    ASSERT(made);
    BN_free(modulus);
    memcpy(key.data + 1 + RS256_BYTES, origin.data, origin.size);
    return key;
}

static struct bytes sign_rs256(uint64_t seed, struct bytes message, struct arena *arena)
{
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    uint8_t *signature = arena_alloc(arena, RS256_BYTES);
    size_t size = RS256_BYTES;
    const bool signed_it =
        EVP_DigestSignInit(context, NULL, EVP_sha256(), NULL, rsa_key(seed)) == 1 &&
        EVP_DigestSign(context, signature, &size, message.data, message.size) == 1;

    ASSERT(signed_it);
    EVP_MD_CTX_free(context);
    return bytes_of(signature, size);
}

struct authenticator authenticator_new(enum pubkey_type type, uint64_t seed, const char *origin)
{
    struct authenticator key = {.flags = WEBAUTHN_USER_PRESENT | WEBAUTHN_USER_VERIFIED,
                                .seed = seed,
                                .origin = origin,
                                .client_tail = ",\"crossOrigin\":false}"};
    uint8_t raw[P256_POINT_BYTES], secret[crypto_sign_SECRETKEYBYTES];
    const bool ecdsa = type == PUBKEY_PASSKEY_ES256;

    hash_tagged("test authenticator", &seed, sizeof seed, &key.secret);
    const bool made = ecdsa ? p256_point_of(key.secret.bytes, raw) == TALLY_OK
                            : crypto_sign_seed_keypair(raw, secret, key.secret.bytes) == 0;
    ASSERT(made);
    const struct pubkey plain = ecdsa ? pubkey_of_p256(raw) : pubkey_of_ed25519(raw);
    const struct bytes at = bytes_of(origin, strlen(origin));
    key.public_key = type == PUBKEY_PASSKEY_RS256 ? rs256_passkey(seed, at)
                                                  : pubkey_of_passkey(pubkey_bytes(&plain), at);
    pubkey_id(pubkey_bytes(&key.public_key), &key.id);
    bytes_hex(key.public_key.data, key.public_key.size, key.hex);
    return key;
}

static void sign_raw(const struct authenticator *key, struct bytes message,
                     uint8_t ret_signature[SIGN_SIGNATURE_BYTES])
{
    uint8_t raw[crypto_sign_PUBLICKEYBYTES], secret[crypto_sign_SECRETKEYBYTES];
    const bool signed_it =
        key->public_key.data[0] == PUBKEY_PASSKEY_ES256
            ? p256_sign(key->secret.bytes, message, ret_signature) == TALLY_OK
            : crypto_sign_seed_keypair(raw, secret, key->secret.bytes) == 0 &&
                  crypto_sign_detached(ret_signature, NULL, message.data, message.size,
                                       secret) == 0;

    ASSERT(signed_it);
}

struct batch_signer authenticator_answer(const struct authenticator *key,
                                         const struct tally_hash *challenge,
                                         struct arena *arena)
{
    enum { CLIENT_CAPACITY = 2 * LIMIT_CLIENT_DATA_SIZE };
    const struct bytes rp_id = webauthn_rp_id(pubkey_origin(pubkey_bytes(&key->public_key)));
    const size_t size = WEBAUTHN_AUTHENTICATOR_DATA_MIN + key->extension_size;
    struct webauthn_assertion *assertion = arena_alloc(arena, sizeof *assertion);
    uint8_t *data = arena_zalloc(arena, 1, size + TALLY_HASH_BYTES);
    char *client = arena_alloc(arena, CLIENT_CAPACITY), text[64];
    struct batch_signer signer = {.public_key = pubkey_bytes(&key->public_key),
                                  .key_id = key->id,
                                  .assertion = assertion};

    ASSERT(assertion != NULL && data != NULL && client != NULL);
    (void)sodium_bin2base64(text, sizeof text, challenge->bytes, TALLY_HASH_BYTES,
                            sodium_base64_VARIANT_URLSAFE_NO_PADDING);
    (void)snprintf(client, CLIENT_CAPACITY,
                   "{\"type\":\"webauthn.get\",\"challenge\":\"%s\",\"origin\":\"%s\"%s", text,
                   key->origin, key->client_tail);
    *assertion = (struct webauthn_assertion){
        bytes_of(data, size), bytes_of(client, strlen(client)), {0}};
    (void)crypto_hash_sha256(data, rp_id.data, rp_id.size);
    data[TALLY_HASH_BYTES] = key->flags;
    (void)crypto_hash_sha256(data + size, assertion->client_data.data,
                             assertion->client_data.size);
    const struct bytes message = bytes_of(data, size + TALLY_HASH_BYTES);
    if (key->public_key.data[0] == PUBKEY_PASSKEY_RS256)
        assertion->rs256_signature = sign_rs256(key->seed, message, arena);
    else
        sign_raw(key, message, signer.signature);
    return signer;
}

struct batch_signer authenticator_sign(const struct authenticator *key, struct bytes event,
                                       uint8_t meaning, struct arena *arena)
{
    uint8_t message[BATCH_MESSAGE_BYTES];
    struct tally_hash challenge;
    struct event decoded;
    const enum tally_err err = event_decode(event, arena, &decoded, NULL);

    ASSERT(err == TALLY_OK);
    batch_message(&decoded.ledger_id, meaning, 1, &decoded.hash, message);
    hash_sha256(message, sizeof message, &challenge);
    struct batch_signer signer = authenticator_answer(key, &challenge, arena);
    signer.meaning = meaning;
    return signer;
}
