#include "crypto/keys/keyfile.h"

#include "base/assert.h"
#include "base/fail.h"
#include "base/text/spelling.h"
#include "crypto/keys/job_key.h"
#include "crypto/keys/key_source.h"
#include "crypto/keys/passphrase.h"
#include "crypto/secret.h"
#include <limits.h>
#include <pthread.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

_Static_assert(SIGN_SEED_BYTES == crypto_kdf_KEYBYTES, "a node's seed is a kdf master key");

static const char kdf_context[crypto_kdf_CONTEXTBYTES] = {'t', 'a', 'l', 'l',
                                                          'y', 'n', 'o', 'd'};

/* Subkey numbers of a node's seed. */
enum { SUBKEY_LOG = 1, SUBKEY_COSIGN = 2, SUBKEY_PEER = 3, SUBKEY_TLS = 4 };

bool keyfile_name_valid(const char *name)
{
    const size_t size = strlen(name);

    if (size == 0 || size > LIMIT_NAME_SIZE || name[0] == '.' || name[0] == '-') return false;
    return strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789._-") == size;
}

/* ---- users --------------------------------------------------------------------------- */

enum tally_err keyfile_name_check(const char *name, struct tally_diag *diag)
{
    if (keyfile_name_valid(name)) return TALLY_OK;
    return fail(diag, TALLY_E_INVALID,
                "'%.80s' is not a valid name; use 1 to %d characters from a-z 0-9 . _ -, "
                "and do not start with a dot or a dash%s",
                name, LIMIT_NAME_SIZE, NAME_REMEDY(name));
}

enum tally_err keyfile_user_create(const char *path, const char *name, struct tally_diag *diag)
{
    struct key_spec spec = {.name = ""};
    enum tally_err err = keyfile_name_check(name, diag);

    if (err != TALLY_OK) return err;
    memcpy(spec.name, name, strlen(name));
    err = key_spec_generate(&spec, PUBKEY_ED25519);
    if (err == TALLY_OK) err = key_spec_create(path, &spec, diag);
    secret_wipe(&spec, sizeof spec);
    return err;
}

enum tally_err keyfile_user_load(const char *path, struct user_key *ret_key,
                                 struct tally_diag *diag)
{
    struct key_spec spec;

    if (job_key_is_url(path))
        return fail(
            diag, TALLY_E_INVALID,
            "a signer for jobs can only be the key of an event's actor; use a key file");
    enum tally_err err = key_spec_read(path, &spec, diag);

    if (err == TALLY_OK) err = key_source_open(&spec, path, &ret_key->signer);
    if (err == TALLY_OK) memcpy(ret_key->name, spec.name, sizeof ret_key->name);
    secret_wipe(&spec, sizeof spec);
    return err;
}

enum tally_err keyfile_user_public_load(const char *path, struct vkey *ret_vkey,
                                        struct tally_diag *diag)
{
    struct key_text text;
    struct tally_diag detail = {""};
    enum tally_err err = key_text_read(path, false, &text, diag);

    if (err != TALLY_OK) return err;
    if (text.size == 0 || text.data[text.size - 1] != '\n')
        return fail(diag, TALLY_E_MALFORMED, "%s: this is not a user's public key file", path);
    err = vkey_parse(text.data, text.size - 1, ret_vkey, &detail);
    if (err != TALLY_OK) tally_diag_set(diag, "%s: %s", path, detail.text);
    return err;
}

void keyfile_user_wipe(struct user_key *key)
{
    key_source_close(&key->signer);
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

/* The encrypted node key that was last created or opened. A first start and `tallyd setup` need
 * the key twice, but decrypting takes 256 MiB, and a pipe delivers its passphrase only once. */
static struct {
    pthread_mutex_t lock;
    char passphrase_file[PATH_MAX];
    struct key_text encrypted;
    uint8_t seed[SIGN_SEED_BYTES];
} last = {.lock = PTHREAD_MUTEX_INITIALIZER};

static void remember_seed(const struct key_text *encrypted, const char *passphrase_file,
                          const uint8_t seed[SIGN_SEED_BYTES])
{
    pthread_mutex_lock(&last.lock);
    (void)snprintf(last.passphrase_file, sizeof last.passphrase_file, "%s", passphrase_file);
    last.encrypted = *encrypted;
    memcpy(last.seed, seed, sizeof last.seed);
    pthread_mutex_unlock(&last.lock);
}

static bool recall_seed(const struct key_text *encrypted, const char *passphrase_file,
                        uint8_t ret_seed[SIGN_SEED_BYTES])
{
    pthread_mutex_lock(&last.lock);
    const bool same = strcmp(last.encrypted.data, encrypted->data) == 0 &&
                      strcmp(last.passphrase_file, passphrase_file) == 0;

    if (same) memcpy(ret_seed, last.seed, sizeof last.seed);
    pthread_mutex_unlock(&last.lock);
    return same;
}

static enum tally_err format_encrypted(const struct key_spec *plain,
                                       const char *passphrase_file, struct key_text *ret_text,
                                       struct tally_diag *diag)
{
    struct passphrase passphrase = {.size = 0};
    struct key_spec spec = *plain;
    enum tally_err err = passphrase_read_unattended(passphrase_file, &passphrase, diag);

    if (err == TALLY_OK && key_spec_encrypt(&spec, passphrase_bytes(&passphrase)) != TALLY_OK)
        err = fail(diag, TALLY_E_NO_MEMORY, "encrypting a key needs 256 MiB of memory");
    if (err == TALLY_OK) {
        key_spec_format(&spec, ret_text);
        remember_seed(ret_text, passphrase_file, plain->secret);
    }
    secret_wipe(&passphrase, sizeof passphrase);
    secret_wipe(&spec, sizeof spec);
    return err;
}

static void format_public(const struct key_spec *spec, struct key_text *text)
{
    struct node_keys keys;

    keyfile_node_derive(spec->name, spec->incarnation, spec->secret, &keys);
    key_text_put(text, "tally-node", "v1");
    key_text_put(text, "name", keys.name);
    key_text_put_number(text, "incarnation", keys.incarnation);
    key_text_put_hex(text, "log", keys.log.public_key, 32);
    key_text_put_hex(text, "cosign", keys.cosign.public_key, 32);
    key_text_put_hex(text, "peer", keys.peer.public_key, 32);
    key_text_put_hex(text, "tls", keys.tls.public_key, 32);
    keyfile_node_wipe(&keys);
}

enum tally_err keyfile_node_create_encrypted(const char *path, const char *name,
                                             const char *passphrase_file,
                                             struct tally_diag *diag)
{
    struct key_spec spec = {.incarnation = secret_random_u64(), .custody = KEY_PLAIN};
    struct key_text secret = {.size = 0}, public_half = {.size = 0};
    enum tally_err err = keyfile_name_check(name, diag);

    if (err != TALLY_OK) return err;
    memcpy(spec.name, name, strlen(name));
    secret_random(spec.secret, sizeof spec.secret);
    format_public(&spec, &public_half);
    if (passphrase_file == NULL)
        key_spec_format(&spec, &secret);
    else
        err = format_encrypted(&spec, passphrase_file, &secret, diag);
    if (err == TALLY_OK) err = key_text_create_pair(path, &secret, &public_half, diag);
    secret_wipe(&spec, sizeof spec);
    secret_wipe(&secret, sizeof secret);
    return err;
}

enum tally_err keyfile_node_create(const char *path, const char *name, struct tally_diag *diag)
{
    return keyfile_node_create_encrypted(path, name, NULL, diag);
}

static enum tally_err decrypt_seed(struct key_spec *spec, const char *path, const char *file,
                                   struct tally_diag *diag)
{
    struct passphrase passphrase = {.size = 0};
    struct key_text encrypted;

    if (file == NULL) file = secure_getenv("TALLY_PASSPHRASE_FILE");
    if (file == NULL || file[0] == '\0')
        return fail(diag, TALLY_E_INVALID,
                    "%.120s: the key is encrypted; name a file that contains its passphrase "
                    "with --passphrase-file or TALLY_PASSPHRASE_FILE",
                    path);
    key_spec_format(spec, &encrypted);
    if (recall_seed(&encrypted, file, spec->secret)) return TALLY_OK;
    enum tally_err err = passphrase_read_unattended(file, &passphrase, diag);

    if (err != TALLY_OK) return err;
    err = key_spec_decrypt(spec, passphrase_bytes(&passphrase));
    secret_wipe(&passphrase, sizeof passphrase);
    if (err == TALLY_E_INVALID)
        return fail(diag, err,
                    "%.90s: the passphrase in %.90s is wrong, or the key file was altered",
                    path, file);
    if (err != TALLY_OK)
        return fail(diag, err, "%.120s: decrypting the key needs %u MiB of memory", path,
                    (unsigned)(spec->encrypted.memory_kib / 1024));
    remember_seed(&encrypted, file, spec->secret);
    return TALLY_OK;
}

enum tally_err keyfile_node_open(const char *path, const char *passphrase_file,
                                 struct node_keys *ret_keys, struct tally_diag *diag)
{
    struct key_spec spec;
    enum tally_err err = key_spec_read_kind(path, KEY_OF_NODE, &spec, diag);

    if (err == TALLY_OK && spec.custody == KEY_ENCRYPTED)
        err = decrypt_seed(&spec, path, passphrase_file, diag);
    if (err == TALLY_OK)
        keyfile_node_derive(spec.name, spec.incarnation, spec.secret, ret_keys);
    secret_wipe(&spec, sizeof spec);
    return err;
}

enum tally_err keyfile_node_load(const char *path, struct node_keys *ret_keys,
                                 struct tally_diag *diag)
{
    return keyfile_node_open(path, NULL, ret_keys, diag);
}

bool keyfile_node_is_plain(const char *path)
{
    struct key_spec spec;
    const bool plain = key_spec_read_kind(path, KEY_OF_NODE, &spec, NULL) == TALLY_OK &&
                       spec.custody == KEY_PLAIN;

    secret_wipe(&spec, sizeof spec);
    return plain;
}

enum tally_err keyfile_node_public_load(const char *path, struct node_public *ret_public,
                                        struct tally_diag *diag)
{
    struct node_public found = {.name = ""};
    struct key_text text;
    const enum tally_err err = key_text_read(path, false, &text, diag);

    if (err != TALLY_OK) return err;
    if (!key_text_take_word(&text, "tally-node", "v1") ||
        !key_text_take_name(&text, found.name) ||
        !key_text_take_number(&text, "incarnation", &found.incarnation) ||
        !key_text_take_hex(&text, "log", found.log, 32) ||
        !key_text_take_hex(&text, "cosign", found.cosign, 32) ||
        !key_text_take_hex(&text, "peer", found.peer, 32) ||
        (text.at < text.size && !key_text_take_hex(&text, "tls", found.tls, 32)) ||
        text.at != text.size)
        return fail(diag, TALLY_E_MALFORMED, "%s: this is not a node's public key file", path);
    *ret_public = found;
    return TALLY_OK;
}

void keyfile_node_wipe(struct node_keys *keys)
{
    secret_wipe(keys, sizeof *keys);
}
