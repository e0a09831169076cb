#include "crypto/keys/key_spec.h"

#include <sodium.h>
#include <stdio.h>

#include "crypto/keys/public_file.h"
#include "crypto/secret.h"

/* A file must not be able to demand unlimited time or memory. */
enum { PASSES_MAX = 10, MEMORY_KIB_MIN = 8, MEMORY_KIB_MAX = 1024 * 1024 };

#define FIELD_SIZE(field) sizeof(((struct key_spec *)NULL)->encrypted.field)
_Static_assert(FIELD_SIZE(salt) == crypto_pwhash_argon2id_SALTBYTES, "salt");
_Static_assert(FIELD_SIZE(nonce) == crypto_aead_xchacha20poly1305_ietf_NPUBBYTES, "nonce");
_Static_assert(FIELD_SIZE(box) == KEY_SECRET_BYTES + crypto_aead_xchacha20poly1305_ietf_ABYTES,
               "box");
_Static_assert(PUBLIC_FILE_TEXT_MAX <= KEY_TEXT_SIZE_MAX + 1, "a public file fits a key text");

static enum tally_err public_of(enum pubkey_type type, const uint8_t secret[KEY_SECRET_BYTES],
                                struct pubkey *ret_key)
{
    uint8_t point[P256_POINT_BYTES];
    struct sign_key pair;

    if (type == PUBKEY_ED25519) {
        sign_keypair_from_seed(secret, &pair);
        *ret_key = pubkey_of_ed25519(pair.public_key);
        sign_key_wipe(&pair);
        return TALLY_OK;
    }
    const enum tally_err err = p256_point_of(secret, point);
    if (err == TALLY_OK) *ret_key = pubkey_of_p256(point);
    return err;
}

/* Returns TALLY_E_INVALID unless the secret belongs to the public key. */
static enum tally_err check_secret(const struct key_spec *spec)
{
    struct pubkey key;
    const enum tally_err err =
        public_of(pubkey_type(pubkey_bytes(&spec->key)), spec->secret, &key);

    if (err != TALLY_OK) return err;
    return bytes_equal(pubkey_bytes(&key), pubkey_bytes(&spec->key)) ? err : TALLY_E_INVALID;
}

enum tally_err key_spec_generate(struct key_spec *spec, enum pubkey_type type)
{
    enum tally_err err = TALLY_E_INVALID;

    spec->custody = KEY_PLAIN;
    while (err == TALLY_E_INVALID) {
        secret_random(spec->secret, sizeof spec->secret);
        err = public_of(type, spec->secret, &spec->key);
    }
    return err;
}

/* ---- formatting ---------------------------------------------------------------------- */

static void put_header(const struct key_spec *spec, bool first_version, struct key_text *text)
{
    *text = (struct key_text){.size = 0};
    key_text_put(text, "tally-key", first_version ? "v1" : "v2");
    key_text_put(text, "kind", "user");
    key_text_put(text, "name", spec->name);
    if (!first_version) key_text_put_hex(text, "key", spec->key.data, spec->key.size);
}

/* Writes the lines before the ciphertext, which are its associated data. */
static void put_associated(const struct key_spec *spec, struct key_text *text)
{
    put_header(spec, false, text);
    key_text_put_number(text, "argon2id-passes", spec->encrypted.passes);
    key_text_put_number(text, "argon2id-kib", spec->encrypted.memory_kib);
    key_text_put_hex(text, "salt", spec->encrypted.salt, FIELD_SIZE(salt));
    key_text_put_hex(text, "nonce", spec->encrypted.nonce, FIELD_SIZE(nonce));
}

void key_spec_format(const struct key_spec *spec, struct key_text *ret_text)
{
    char signer[sizeof spec->program];

    put_header(spec, spec->custody == KEY_PLAIN && spec->key.size == SIGN_PUBLIC_BYTES,
               ret_text);
    switch (spec->custody) {
    case KEY_PLAIN:
        key_text_put_hex(ret_text, "seed", spec->secret, KEY_SECRET_BYTES);
        break;
    case KEY_ENCRYPTED:
        put_associated(spec, ret_text);
        key_text_put_hex(ret_text, "encrypted-seed", spec->encrypted.box, FIELD_SIZE(box));
        break;
    case KEY_SSH_AGENT:
        key_text_put(ret_text, "signer", "ssh-agent");
        break;
    case KEY_PROGRAM:
        (void)snprintf(signer, sizeof signer, "%s %s", spec->program.name, spec->program.uri);
        key_text_put(ret_text, "signer", signer);
        break;
    }
}

enum tally_err key_spec_create(const char *path, const struct key_spec *spec,
                               struct tally_diag *diag)
{
    struct key_text secret, public_half = {.size = 0};

    key_spec_format(spec, &secret);
    public_half.size =
        public_file_format(spec->name, pubkey_bytes(&spec->key), public_half.data);
    const enum tally_err err = key_text_create_pair(path, &secret, &public_half, diag);
    secret_wipe(&secret, sizeof secret);
    return err;
}

/* ---- parsing ------------------------------------------------------------------------- */

static bool take_key(struct key_text *text, struct pubkey *ret_key)
{
    size_t size = 0;
    const char *hex = key_text_take(text, "key", &size);

    if (hex == NULL || size > 2 * sizeof ret_key->data) return false;
    ret_key->size = (uint16_t)(size / 2);
    const bool decoded = bytes_unhex(hex, size, ret_key->data, ret_key->size);
    const enum pubkey_type type = pubkey_type(pubkey_bytes(ret_key));

    return decoded && (type == PUBKEY_ED25519 || type == PUBKEY_P256);
}

static bool take_encrypted(struct key_text *text, struct key_spec *spec, struct tally_diag *why)
{
    spec->custody = KEY_ENCRYPTED;
    if (!key_text_take_number(text, "argon2id-passes", &spec->encrypted.passes) ||
        !key_text_take_number(text, "argon2id-kib", &spec->encrypted.memory_kib))
        return false;
    if (spec->encrypted.passes > PASSES_MAX || spec->encrypted.memory_kib < MEMORY_KIB_MIN ||
        spec->encrypted.memory_kib > MEMORY_KIB_MAX) {
        tally_diag_set(why, "the Argon2id cost must be at most %d passes and %d to %d KiB",
                       PASSES_MAX, MEMORY_KIB_MIN, MEMORY_KIB_MAX);
        return false;
    }
    return key_text_take_hex(text, "salt", spec->encrypted.salt, FIELD_SIZE(salt)) &&
           key_text_take_hex(text, "nonce", spec->encrypted.nonce, FIELD_SIZE(nonce)) &&
           key_text_take_hex(text, "encrypted-seed", spec->encrypted.box, FIELD_SIZE(box));
}

static bool take_signer(struct bytes value, struct key_spec *spec, struct tally_diag *why)
{
    const uint8_t *space = memchr(value.data, ' ', value.size);

    spec->custody = space == NULL ? KEY_SSH_AGENT : KEY_PROGRAM;
    if (space == NULL) return bytes_equal(value, bytes_of("ssh-agent", strlen("ssh-agent")));
    const size_t size = (size_t)(space - value.data);

    return signer_program_make(bytes_of(value.data, size),
                               bytes_of(space + 1, value.size - size - 1), &spec->program,
                               why) == TALLY_OK;
}

static bool take_secret(struct key_text *text, struct key_spec *spec, struct tally_diag *why)
{
    size_t size = 0;
    const char *value = key_text_take(text, "signer", &size);

    if (value != NULL) return take_signer(bytes_of(value, size), spec, why);
    value = key_text_take(text, "seed", &size);
    if (value == NULL) return take_encrypted(text, spec, why);
    return bytes_unhex(value, size, spec->secret, KEY_SECRET_BYTES) &&
           check_secret(spec) == TALLY_OK;
}

static bool parse(struct key_text *text, struct key_spec *spec, struct tally_diag *why)
{
    const bool first_version = key_text_take_word(text, "tally-key", "v1");

    text->at = 0;
    if (!key_text_take_word(text, "tally-key", first_version ? "v1" : "v2") ||
        !key_text_take_word(text, "kind", "user") || !key_text_take_name(text, spec->name))
        return false;
    if (!first_version) return take_key(text, &spec->key) && take_secret(text, spec, why);
    return key_text_take_hex(text, "seed", spec->secret, KEY_SECRET_BYTES) &&
           public_of(PUBKEY_ED25519, spec->secret, &spec->key) == TALLY_OK;
}

enum tally_err key_spec_read(const char *path, struct key_spec *ret_spec,
                             struct tally_diag *diag)
{
    struct tally_diag why = {"this is not a user's secret key file"};
    struct key_text text;
    enum tally_err err = key_text_read(path, true, &text, diag);

    memset(ret_spec, 0, sizeof *ret_spec);
    if (err == TALLY_OK && (!parse(&text, ret_spec, &why) || text.at != text.size)) {
        tally_diag_set(diag, "%s: %s", path, why.text);
        secret_wipe(ret_spec, sizeof *ret_spec);
        err = TALLY_E_MALFORMED;
    }
    secret_wipe(&text, sizeof text);
    return err;
}

/* ---- encryption ---------------------------------------------------------------------- */

enum { CIPHER_KEY_BYTES = crypto_aead_xchacha20poly1305_ietf_KEYBYTES };

static bool derive(const struct key_spec *spec, struct bytes passphrase,
                   uint8_t ret_key[CIPHER_KEY_BYTES], struct key_text *ret_associated)
{
    put_associated(spec, ret_associated);
    return crypto_pwhash(ret_key, CIPHER_KEY_BYTES, (const char *)passphrase.data,
                         passphrase.size, spec->encrypted.salt, spec->encrypted.passes,
                         (size_t)spec->encrypted.memory_kib * 1024,
                         crypto_pwhash_ALG_ARGON2ID13) == 0;
}

enum tally_err key_spec_encrypt(struct key_spec *spec, struct bytes passphrase)
{
    uint8_t key[CIPHER_KEY_BYTES];
    struct key_text associated;

    spec->encrypted.passes = crypto_pwhash_argon2id_OPSLIMIT_MODERATE;
    spec->encrypted.memory_kib = crypto_pwhash_argon2id_MEMLIMIT_MODERATE / 1024;
    secret_random(spec->encrypted.salt, FIELD_SIZE(salt));
    secret_random(spec->encrypted.nonce, FIELD_SIZE(nonce));
    if (!derive(spec, passphrase, key, &associated)) return TALLY_E_NO_MEMORY;
    (void)crypto_aead_xchacha20poly1305_ietf_encrypt(
        spec->encrypted.box, NULL, spec->secret, KEY_SECRET_BYTES,
        (const uint8_t *)associated.data, associated.size, NULL, spec->encrypted.nonce, key);
    secret_wipe(key, sizeof key);
    secret_wipe(spec->secret, KEY_SECRET_BYTES);
    spec->custody = KEY_ENCRYPTED;
    return TALLY_OK;
}

enum tally_err key_spec_decrypt(struct key_spec *spec, struct bytes passphrase)
{
    uint8_t key[CIPHER_KEY_BYTES];
    struct key_text associated;

    if (!derive(spec, passphrase, key, &associated)) return TALLY_E_NO_MEMORY;
    const int result = crypto_aead_xchacha20poly1305_ietf_decrypt(
        spec->secret, NULL, NULL, spec->encrypted.box, FIELD_SIZE(box),
        (const uint8_t *)associated.data, associated.size, spec->encrypted.nonce, key);
    secret_wipe(key, sizeof key);
    const enum tally_err err = result == 0 ? check_secret(spec) : TALLY_E_INVALID;
    if (err == TALLY_OK) spec->custody = KEY_PLAIN;
    return err;
}
