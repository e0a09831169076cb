/* Writes and parses key files, and encrypts a secret with a passphrase (key_spec.h).
 *
 * A key file is a fixed sequence of lines "name value", and nothing may follow them. A user's
 * secret that is read or decrypted is accepted only if it gives the file's public key. The
 * lines before the ciphertext are its associated data, so neither the name nor the cost can be
 * changed, and the cost that a file can demand is limited. Every copy of a secret is wiped. */
#include "crypto/keys/key_spec.h"

#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/fail.h"
#include "base/os/file.h"
#include "base/text/decimal.h"
#include "base/text/lines.h"
#include "crypto/keys/keyfile.h"
#include "crypto/keys/public_file.h"
#include "crypto/secret.h"

/* ---- lines ----------------------------------------------------------------------------- */

void key_text_put(struct key_text *text, const char *key, const char *value)
{
    const int size = snprintf(text->data + text->size, sizeof text->data - text->size,
                              "%s %s\n", key, value);

    ASSERT(size > 0 && (size_t)size < sizeof text->data - text->size);
    text->size += (size_t)size;
}

void key_text_put_hex(struct key_text *text, const char *key, const uint8_t *bytes, size_t size)
{
    char hex[KEY_TEXT_SIZE_MAX];

    ASSERT(size < sizeof hex / 2);
    bytes_hex(bytes, size, hex);
    key_text_put(text, key, hex);
    secret_wipe(hex, sizeof hex);
}

void key_text_put_number(struct key_text *text, const char *key, uint64_t value)
{
    char digits[DECIMAL_TEXT_MAX + 1] = {0};

    decimal_format(value, digits);
    key_text_put(text, key, digits);
}

/* If the next line is "`key` value", consume it and return the value, which is never empty.
 * Otherwise the result is empty. */
static struct bytes key_text_take(struct key_text *text, const char *key)
{
    struct bytes rest = bytes_of(text->data + text->at, text->size - text->at), line;

    if (!lines_take(&rest, &line) || !bytes_skip(&line, text_bytes(key)) ||
        !bytes_skip(&line, text_bytes(" ")) || line.size == 0)
        return text_bytes("");
    text->at = text->size - rest.size;
    return line;
}

bool key_text_take_word(struct key_text *text, const char *key, const char *word)
{
    return bytes_equal(key_text_take(text, key), text_bytes(word));
}

bool key_text_take_name(struct key_text *text, char ret_name[LIMIT_NAME_SIZE + 1])
{
    const struct bytes value = key_text_take(text, "name");

    if (value.size > LIMIT_NAME_SIZE) return false;
    memset(ret_name, 0, LIMIT_NAME_SIZE + 1);
    memcpy(ret_name, value.data, value.size);
    return strlen(ret_name) == value.size && keyfile_name_valid(ret_name);
}

bool key_text_take_number(struct key_text *text, const char *key, uint64_t *ret_number)
{
    const struct bytes value = key_text_take(text, key);

    return decimal_parse((const char *)value.data, value.size, UINT64_MAX, ret_number) &&
           *ret_number != 0;
}

bool key_text_take_hex(struct key_text *text, const char *key, uint8_t *ret_bytes, size_t size)
{
    const struct bytes value = key_text_take(text, key);

    return bytes_unhex((const char *)value.data, value.size, ret_bytes, size);
}

/* ---- files ----------------------------------------------------------------------------- */

enum tally_err key_text_read(const char *path, bool secret, struct key_text *ret_text,
                             struct tally_diag *diag)
{
    const char *end = strrchr(path, '.');
    struct tally_diag detail = {""};
    uint8_t *data = NULL;
    size_t size = 0;
    enum tally_err err = secret ? file_read_private(path, KEY_TEXT_SIZE_MAX, &data, &size, diag)
                                : file_read_input(path, KEY_TEXT_SIZE_MAX, &data, &size, diag);

    if (secret && end != NULL && strcmp(end, ".pub") == 0 &&
        (err == TALLY_OK || err == TALLY_E_INVALID))
        err = fail(diag, TALLY_E_INVALID,
                   "%s: this is a public key; the secret key is in the file of the same "
                   "name without .pub",
                   path);
    if (err == TALLY_E_TOO_LARGE)
        err = fail(diag, TALLY_E_MALFORMED, "%s: the file is too large to be a key file", path);
    *ret_text = (struct key_text){.size = size};
    if (data == NULL) return err;
    memcpy(ret_text->data, data, size);
    secret_wipe(data, size);
    free(data);
    if (err != TALLY_OK) return err;
    err = lines_tidy((uint8_t *)ret_text->data, &ret_text->size, true, &detail);
    if (err != TALLY_OK) tally_diag_set(diag, "%s: %s", path, detail.text);
    return err;
}

enum tally_err key_text_create_pair(const char *path, const struct key_text *secret,
                                    const struct key_text *public_half, struct tally_diag *diag)
{
    char public_path[PATH_MAX];
    const int size = snprintf(public_path, sizeof public_path, "%s.pub", path);
    struct stat status;
    enum tally_err err;

    if (size < 0 || (size_t)size >= sizeof public_path)
        return fail(diag, TALLY_E_INVALID, "the path of the key file is too long");
    err = file_create(path, bytes_of(secret->data, secret->size), 0600, diag);
    if (err == TALLY_E_CONFLICT) return err;
    if (err == TALLY_OK && stat(path, &status) == 0 && (status.st_mode & 077) != 0) {
        tally_diag_set(diag,
                       "%.120s: this file system cannot keep a secret key private (mode %03o); "
                       "create the key on a local disk",
                       path, (unsigned)(status.st_mode & 0777));
        unlink(path);
        return TALLY_E_IO;
    }
    if (err == TALLY_OK)
        err = file_create(public_path, bytes_of(public_half->data, public_half->size), 0644,
                          diag);
    if (err == TALLY_OK) return err;
    if (err != TALLY_E_CONFLICT) unlink(public_path);
    unlink(path);
    return err;
}

/* ---- secrets --------------------------------------------------------------------------- */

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

    if (spec->incarnation != 0) return TALLY_OK; /* a node's file has no public key */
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

/* ---- formatting ------------------------------------------------------------------------ */

static void put_header(const struct key_spec *spec, bool first_version, struct key_text *text)
{
    *text = (struct key_text){.size = 0};
    key_text_put(text, "tally-key", first_version ? "v1" : "v2");
    key_text_put(text, "kind", spec->incarnation != 0 ? "node" : "user");
    key_text_put(text, "name", spec->name);
    if (spec->incarnation != 0)
        key_text_put_number(text, "incarnation", spec->incarnation);
    else if (!first_version)
        key_text_put_hex(text, "key", spec->key.data, spec->key.size);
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

    put_header(spec,
               spec->custody == KEY_PLAIN &&
                   (spec->incarnation != 0 || spec->key.size == SIGN_PUBLIC_BYTES),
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

/* ---- parsing --------------------------------------------------------------------------- */

static bool take_key(struct key_text *text, struct pubkey *ret_key)
{
    const struct bytes hex = key_text_take(text, "key");

    if (hex.size > 2 * sizeof ret_key->data) return false;
    ret_key->size = (uint16_t)(hex.size / 2);
    const bool decoded =
        bytes_unhex((const char *)hex.data, hex.size, ret_key->data, ret_key->size);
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
    if (space == NULL) return bytes_equal(value, text_bytes("ssh-agent"));
    const size_t size = (size_t)(space - value.data);

    return signer_program_make(bytes_of(value.data, size),
                               bytes_of(space + 1, value.size - size - 1), &spec->program,
                               why) == TALLY_OK;
}

static bool take_secret(struct key_text *text, struct key_spec *spec, struct tally_diag *why)
{
    struct bytes value = key_text_take(text, "signer");

    if (value.size > 0) return take_signer(value, spec, why);
    value = key_text_take(text, "seed");
    if (value.size == 0) return take_encrypted(text, spec, why);
    return bytes_unhex((const char *)value.data, value.size, spec->secret, KEY_SECRET_BYTES) &&
           check_secret(spec) == TALLY_OK;
}

static bool take_node(struct key_text *text, bool first_version, struct key_spec *spec,
                      struct tally_diag *why)
{
    if (!key_text_take_number(text, "incarnation", &spec->incarnation)) return false;
    return first_version ? key_text_take_hex(text, "seed", spec->secret, KEY_SECRET_BYTES)
                         : take_encrypted(text, spec, why);
}

static bool parse_spec(struct key_text *text, enum key_kind wanted, struct key_spec *spec,
                       struct tally_diag *why)
{
    const bool first_version = key_text_take_word(text, "tally-key", "v1");

    text->at = 0;
    if (!key_text_take_word(text, "tally-key", first_version ? "v1" : "v2")) return false;
    const struct bytes kind = key_text_take(text, "kind");

    if (!key_text_take_name(text, spec->name)) return false;
    if (bytes_equal(kind, text_bytes("node")))
        return wanted != KEY_OF_USER && take_node(text, first_version, spec, why);
    if (wanted == KEY_OF_NODE || !bytes_equal(kind, text_bytes("user"))) return false;
    if (!first_version) return take_key(text, &spec->key) && take_secret(text, spec, why);
    return key_text_take_hex(text, "seed", spec->secret, KEY_SECRET_BYTES) &&
           public_of(PUBKEY_ED25519, spec->secret, &spec->key) == TALLY_OK;
}

enum tally_err key_spec_read(const char *path, struct key_spec *ret_spec,
                             struct tally_diag *diag)
{
    return key_spec_read_kind(path, KEY_OF_USER, ret_spec, diag);
}

enum tally_err key_spec_read_kind(const char *path, enum key_kind kind,
                                  struct key_spec *ret_spec, struct tally_diag *diag)
{
    static const char *const owners[] = {
        [KEY_OF_USER] = "user's ", [KEY_OF_NODE] = "node's ", [KEY_OF_ANY] = ""};
    struct tally_diag why = {""};
    struct key_text text;
    enum tally_err err = key_text_read(path, true, &text, diag);

    tally_diag_set(&why, "this is not a %ssecret key file", owners[kind]);
    memset(ret_spec, 0, sizeof *ret_spec);
    if (err == TALLY_OK && (!parse_spec(&text, kind, ret_spec, &why) || text.at != text.size)) {
        tally_diag_set(diag, "%s: %s", path, why.text);
        secret_wipe(ret_spec, sizeof *ret_spec);
        err = TALLY_E_MALFORMED;
    }
    secret_wipe(&text, sizeof text);
    return err;
}

/* ---- encryption ------------------------------------------------------------------------ */

enum { CIPHER_KEY_BYTES = crypto_aead_xchacha20poly1305_ietf_KEYBYTES };

static bool derive_cipher_key(const struct key_spec *spec, struct bytes passphrase,
                              uint8_t ret_key[CIPHER_KEY_BYTES],
                              struct key_text *ret_associated)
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
    if (!derive_cipher_key(spec, passphrase, key, &associated)) return TALLY_E_NO_MEMORY;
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

    if (!derive_cipher_key(spec, passphrase, key, &associated)) return TALLY_E_NO_MEMORY;
    const int result = crypto_aead_xchacha20poly1305_ietf_decrypt(
        spec->secret, NULL, NULL, spec->encrypted.box, FIELD_SIZE(box),
        (const uint8_t *)associated.data, associated.size, spec->encrypted.nonce, key);
    secret_wipe(key, sizeof key);
    const enum tally_err err = result == 0 ? check_secret(spec) : TALLY_E_INVALID;
    if (err == TALLY_OK) spec->custody = KEY_PLAIN;
    return err;
}
