#include "crypto/keyfile.h"

#include "base/assert.h"
#include "base/bytes.h"
#include "base/os/file.h"
#include "base/text/decimal.h"
#include "base/text/lines.h"
#include "crypto/secret.h"
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILE_SIZE_MAX 1024 /* no key file is longer */

_Static_assert(FILE_SIZE_MAX >= VKEY_TEXT_MAX + 1, "a user's public file is one vkey line");
_Static_assert(SIGN_SEED_BYTES == crypto_kdf_KEYBYTES, "a node's seed is a kdf master key");

static const char kdf_context[crypto_kdf_CONTEXTBYTES] = {'t', 'a', 'l', 'l',
                                                          'y', 'n', 'o', 'd'};

/* Subkey numbers of a node's seed. */
enum { SUBKEY_LOG = 1, SUBKEY_COSIGN = 2, SUBKEY_PEER = 3, SUBKEY_TLS = 4 };

/* The text of a key file being read or written. It may hold a seed, so wipe it after use. */
struct file_text {
    char data[FILE_SIZE_MAX + 1];
    size_t size;
    size_t at; /* reading: the next line begins here */
};

bool keyfile_name_valid(const char *name)
{
    const size_t size = strlen(name);

    if (size == 0 || size > LIMIT_NAME_SIZE || name[0] == '.' || name[0] == '-') return false;
    return strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789._-") == size;
}

/* ---- text ---------------------------------------------------------------------------- */

static void put(struct file_text *text, const char *key, const char *value)
{
    const int size = snprintf(text->data + text->size, sizeof text->data - text->size,
                              "%s %s\n", key, value);

    ASSERT(size > 0 && (size_t)size < sizeof text->data - text->size);
    text->size += (size_t)size;
}

static void put_hex(struct file_text *text, const char *key, const uint8_t bytes[32])
{
    char hex[65];

    bytes_hex(bytes, 32, hex);
    put(text, key, hex);
    secret_wipe(hex, sizeof hex);
}

static void put_number(struct file_text *text, const char *key, uint64_t value)
{
    char digits[DECIMAL_TEXT_MAX + 1] = {0};

    decimal_format(value, digits);
    put(text, key, digits);
}

/* Return the value of the next line if that line is "`key` value", and otherwise NULL. */
static const char *take(struct file_text *text, const char *key, size_t *ret_size)
{
    const char *line = text->data + text->at;
    const char *end = memchr(line, '\n', text->size - text->at);
    const size_t key_size = strlen(key);

    if (end == NULL || (size_t)(end - line) < key_size + 2) return NULL;
    if (memcmp(line, key, key_size) != 0 || line[key_size] != ' ') return NULL;
    text->at += (size_t)(end - line) + 1;
    *ret_size = (size_t)(end - line) - key_size - 1;
    return line + key_size + 1;
}

static bool take_word(struct file_text *text, const char *key, const char *word)
{
    size_t size = 0;
    const char *value = take(text, key, &size);

    return value != NULL && size == strlen(word) && memcmp(value, word, size) == 0;
}

static bool take_name(struct file_text *text, char ret_name[LIMIT_NAME_SIZE + 1])
{
    size_t size = 0;
    const char *value = take(text, "name", &size);

    if (value == NULL || size > LIMIT_NAME_SIZE || memchr(value, '\0', size) != NULL)
        return false;
    memset(ret_name, 0, LIMIT_NAME_SIZE + 1);
    memcpy(ret_name, value, size);
    return keyfile_name_valid(ret_name);
}

static bool take_incarnation(struct file_text *text, uint64_t *ret_incarnation)
{
    size_t size = 0;
    const char *value = take(text, "incarnation", &size);

    return value != NULL && decimal_parse(value, size, UINT64_MAX, ret_incarnation) &&
           *ret_incarnation != 0;
}

static bool take_hex(struct file_text *text, const char *key, uint8_t ret_bytes[32])
{
    size_t size = 0;
    const char *value = take(text, key, &size);

    return value != NULL && bytes_unhex(value, size, ret_bytes, 32);
}

/* ---- files --------------------------------------------------------------------------- */

/* Read a whole file; a secret one must not be open to others. */
static enum tally_err read_text(const char *path, bool secret, struct file_text *ret_text,
                                struct tally_diag *diag)
{
    const char *end = strrchr(path, '.');
    struct tally_diag detail = {""};
    uint8_t *data = NULL;
    size_t size = 0;
    enum tally_err err = secret ? file_read_private(path, FILE_SIZE_MAX, &data, &size, diag)
                                : file_read_input(path, FILE_SIZE_MAX, &data, &size, diag);

    if (secret && end != NULL && strcmp(end, ".pub") == 0 &&
        (err == TALLY_OK || err == TALLY_E_INVALID)) {
        tally_diag_set(diag,
                       "%s: this is a public key; the secret key is in the file of the same "
                       "name without .pub",
                       path);
        err = TALLY_E_INVALID;
    }
    if (err == TALLY_E_TOO_LARGE) {
        tally_diag_set(diag, "%s: the file is too large to be a key file", path);
        err = TALLY_E_MALFORMED;
    }
    *ret_text = (struct file_text){.size = size};
    if (data == NULL) return err;
    memcpy(ret_text->data, data, size);
    secret_wipe(data, size);
    free(data);
    if (err != TALLY_OK) return err;
    err = lines_tidy((uint8_t *)ret_text->data, &ret_text->size, true, &detail);
    if (err != TALLY_OK) tally_diag_set(diag, "%s: %s", path, detail.text);
    return err;
}

/* Create `path` and `path`.pub, both or none. */
static enum tally_err pair_create(const char *path, const struct file_text *secret,
                                  const struct file_text *public_half, struct tally_diag *diag)
{
    char public_path[PATH_MAX];
    const int size = snprintf(public_path, sizeof public_path, "%s.pub", path);
    struct stat status;
    enum tally_err err;

    if (size < 0 || (size_t)size >= sizeof public_path) {
        tally_diag_set(diag, "the path of the key file is too long");
        return TALLY_E_INVALID;
    }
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

/* ---- users --------------------------------------------------------------------------- */

static enum tally_err bad_name(const char *name, struct tally_diag *diag)
{
    tally_diag_set(diag,
                   "'%.80s' is not a valid name; use 1 to %d characters from a-z 0-9 . _ -, "
                   "and do not start with a dot or a dash",
                   name, LIMIT_NAME_SIZE);
    return TALLY_E_INVALID;
}

static enum tally_err bad_text(const char *path, const char *kind, struct tally_diag *diag)
{
    tally_diag_set(diag, "%s: this is not a %s", path, kind);
    return TALLY_E_MALFORMED;
}

enum tally_err keyfile_user_create(const char *path, const char *name, struct tally_diag *diag)
{
    uint8_t seed[SIGN_SEED_BYTES];
    char vkey_text[VKEY_TEXT_MAX];
    struct sign_key key;
    struct vkey vkey;
    struct file_text secret = {.size = 0};
    struct file_text public_half = {.size = 0};

    if (!keyfile_name_valid(name)) return bad_name(name, diag);
    sign_keypair_new(&key, seed);
    put(&secret, "tally-key", "v1");
    put(&secret, "kind", "user");
    put(&secret, "name", name);
    put_hex(&secret, "seed", seed);
    const enum tally_err made = vkey_make(name, VKEY_ED25519, key.public_key, &vkey);
    ASSERT(made == TALLY_OK);
    vkey_format(&vkey, vkey_text);
    public_half.size = strlen(vkey_text);
    memcpy(public_half.data, vkey_text, public_half.size);
    public_half.data[public_half.size++] = '\n';

    const enum tally_err err = pair_create(path, &secret, &public_half, diag);
    secret_wipe(seed, sizeof seed);
    secret_wipe(&secret, sizeof secret);
    sign_key_wipe(&key);
    return err;
}

/* The context of a loaded key's signer. */
struct source {
    char name[LIMIT_NAME_SIZE + 1];
    struct sign_key pair;
};

static enum tally_err sign_by_source(void *context, const uint8_t *message, size_t size,
                                     uint8_t ret_signature[64], struct tally_diag *diag)
{
    const struct source *source = context;

    (void)diag;
    sign_detached(&source->pair, message, size, ret_signature);
    return TALLY_OK;
}

enum tally_err keyfile_user_load(const char *path, struct user_key *ret_key,
                                 struct tally_diag *diag)
{
    uint8_t seed[SIGN_SEED_BYTES] = {0};
    struct user_key key = {.name = ""};
    struct file_text text;

    enum tally_err err = read_text(path, true, &text, diag);
    if (err == TALLY_OK) {
        const bool good = take_word(&text, "tally-key", "v1") &&
                          take_word(&text, "kind", "user") && take_name(&text, key.name) &&
                          take_hex(&text, "seed", seed) && text.at == text.size;
        err = good ? TALLY_OK : bad_text(path, "user's secret key file", diag);
    }
    struct source *source = err == TALLY_OK ? calloc(1, sizeof *source) : NULL;
    if (err == TALLY_OK && source == NULL) err = TALLY_E_NO_MEMORY;
    if (err == TALLY_OK) {
        sign_keypair_from_seed(seed, &source->pair);
        memcpy(source->name, key.name, sizeof key.name);
        memcpy(key.public_key, source->pair.public_key, sizeof key.public_key);
        key.signer = (struct tally_signer){.name = source->name,
                                           .public_key = source->pair.public_key,
                                           .sign = sign_by_source,
                                           .context = source};
        *ret_key = key;
    }
    secret_wipe(seed, sizeof seed);
    secret_wipe(&text, sizeof text);
    return err;
}

enum tally_err keyfile_user_public_load(const char *path, struct vkey *ret_vkey,
                                        struct tally_diag *diag)
{
    struct file_text text;
    struct tally_diag detail = {""};
    enum tally_err err = read_text(path, false, &text, diag);

    if (err != TALLY_OK) return err;
    if (text.size == 0 || text.data[text.size - 1] != '\n')
        return bad_text(path, "user's public key file", diag);
    err = vkey_parse(text.data, text.size - 1, ret_vkey, &detail);
    if (err != TALLY_OK) tally_diag_set(diag, "%s: %s", path, detail.text);
    return err;
}

void keyfile_user_wipe(struct user_key *key)
{
    if (key->signer.sign != sign_by_source) return;
    secret_wipe(key->signer.context, sizeof(struct source));
    free(key->signer.context);
    *key = (struct user_key){.name = ""};
}

/* ---- nodes --------------------------------------------------------------------------- */

static void derive_key(const uint8_t seed[SIGN_SEED_BYTES], uint64_t number,
                       struct sign_key *ret_key)
{
    uint8_t subseed[SIGN_SEED_BYTES];

    crypto_kdf_derive_from_key(subseed, sizeof subseed, number, kdf_context, seed);
    sign_keypair_from_seed(subseed, ret_key);
    secret_wipe(subseed, sizeof subseed);
}

void keyfile_node_derive(const char *name, uint64_t incarnation,
                         const uint8_t seed[SIGN_SEED_BYTES], struct node_keys *ret_keys)
{
    ASSERT(keyfile_name_valid(name));
    ASSERT(incarnation != 0);
    *ret_keys = (struct node_keys){.incarnation = incarnation};
    memcpy(ret_keys->name, name, strlen(name));
    derive_key(seed, SUBKEY_LOG, &ret_keys->log);
    derive_key(seed, SUBKEY_COSIGN, &ret_keys->cosign);
    derive_key(seed, SUBKEY_PEER, &ret_keys->peer);
    derive_key(seed, SUBKEY_TLS, &ret_keys->tls);
}

void keyfile_node_public(const struct node_keys *keys, struct node_public *ret_public)
{
    *ret_public = (struct node_public){.incarnation = keys->incarnation};
    memcpy(ret_public->name, keys->name, sizeof ret_public->name);
    memcpy(ret_public->log, keys->log.public_key, SIGN_PUBLIC_BYTES);
    memcpy(ret_public->cosign, keys->cosign.public_key, SIGN_PUBLIC_BYTES);
    memcpy(ret_public->peer, keys->peer.public_key, SIGN_PUBLIC_BYTES);
    memcpy(ret_public->tls, keys->tls.public_key, SIGN_PUBLIC_BYTES);
}

enum tally_err keyfile_node_create(const char *path, const char *name, struct tally_diag *diag)
{
    uint8_t seed[SIGN_SEED_BYTES];
    struct node_keys keys;
    struct file_text secret = {.size = 0};
    struct file_text public_half = {.size = 0};

    if (!keyfile_name_valid(name)) return bad_name(name, diag);
    secret_random(seed, sizeof seed);
    keyfile_node_derive(name, secret_random_u64(), seed, &keys);
    put(&secret, "tally-key", "v1");
    put(&secret, "kind", "node");
    put(&secret, "name", name);
    put_number(&secret, "incarnation", keys.incarnation);
    put_hex(&secret, "seed", seed);
    put(&public_half, "tally-node", "v1");
    put(&public_half, "name", name);
    put_number(&public_half, "incarnation", keys.incarnation);
    put_hex(&public_half, "log", keys.log.public_key);
    put_hex(&public_half, "cosign", keys.cosign.public_key);
    put_hex(&public_half, "peer", keys.peer.public_key);
    put_hex(&public_half, "tls", keys.tls.public_key);

    const enum tally_err err = pair_create(path, &secret, &public_half, diag);
    secret_wipe(seed, sizeof seed);
    secret_wipe(&secret, sizeof secret);
    keyfile_node_wipe(&keys);
    return err;
}

enum tally_err keyfile_node_load(const char *path, struct node_keys *ret_keys,
                                 struct tally_diag *diag)
{
    uint8_t seed[SIGN_SEED_BYTES] = {0};
    char name[LIMIT_NAME_SIZE + 1] = "";
    uint64_t incarnation = 0;
    struct file_text text;

    enum tally_err err = read_text(path, true, &text, diag);
    if (err == TALLY_OK) {
        const bool good = take_word(&text, "tally-key", "v1") &&
                          take_word(&text, "kind", "node") && take_name(&text, name) &&
                          take_incarnation(&text, &incarnation) &&
                          take_hex(&text, "seed", seed) && text.at == text.size;
        err = good ? TALLY_OK : bad_text(path, "node's secret key file", diag);
    }
    if (err == TALLY_OK) keyfile_node_derive(name, incarnation, seed, ret_keys);
    secret_wipe(seed, sizeof seed);
    secret_wipe(&text, sizeof text);
    return err;
}

enum tally_err keyfile_node_public_load(const char *path, struct node_public *ret_public,
                                        struct tally_diag *diag)
{
    struct node_public found = {.name = ""};
    struct file_text text;
    const enum tally_err err = read_text(path, false, &text, diag);

    if (err != TALLY_OK) return err;
    if (!take_word(&text, "tally-node", "v1") || !take_name(&text, found.name) ||
        !take_incarnation(&text, &found.incarnation) || !take_hex(&text, "log", found.log) ||
        !take_hex(&text, "cosign", found.cosign) || !take_hex(&text, "peer", found.peer) ||
        (text.at < text.size && !take_hex(&text, "tls", found.tls)) || text.at != text.size)
        return bad_text(path, "node's public key file", diag);
    *ret_public = found;
    return TALLY_OK;
}

void keyfile_node_wipe(struct node_keys *keys)
{
    secret_wipe(keys, sizeof *keys);
}
