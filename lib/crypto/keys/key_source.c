#include "crypto/keys/key_source.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/queue.h>

#include "base/fail.h"
#include "base/os/clock.h"
#include "base/text/decimal.h"
#include "base/text/inert.h"
#include "crypto/keys/job_key.h"
#include "crypto/keys/passphrase.h"
#include "crypto/keys/ssh_agent.h"
#include "crypto/secret.h"

enum { TIMEOUT_S_MAX = 60, PATH_SHOWN_MAX = 100, REMEMBERED_MAX = 2 * LIMIT_EVENT_SIGNERS };

struct key_source {
    /* These members are constant. */
    char path[PATH_SHOWN_MAX + 1];
    struct key_spec spec;
    struct pubkey_wrapped wrapped;
    /* `lock` guards the rest. `pair` and `secret` are constant once `ready` is set. */
    pthread_mutex_t lock;
    pthread_cond_t idle;
    bool ready, busy;
    uint8_t secret[KEY_SECRET_BYTES];
    struct sign_key pair;
    enum tally_err final; /* the error that is not retried, or TALLY_OK */
    struct tally_diag why;
    LIST_ENTRY(key_source) link; /* in `unlocked`, once an encrypted key is `ready` */
};

/* The open signers whose keys were decrypted. */
static struct {
    pthread_mutex_t lock;
    LIST_HEAD(source_list, key_source) sources;
} unlocked = {.lock = PTHREAD_MUTEX_INITIALIZER};

static struct {
    pthread_mutex_t lock; /* also held during a prompt */
    bool allowed;
    uint32_t count;
    struct {
        struct pubkey key;
        uint8_t secret[KEY_SECRET_BYTES];
    } remembered[REMEMBERED_MAX];
} prompts = {.lock = PTHREAD_MUTEX_INITIALIZER};

/* ---- passphrases --------------------------------------------------------------------- */

void key_source_allow_prompts(void)
{
    prompts.allowed = true;
}

static enum tally_err find_passphrase(const char *path, struct passphrase *ret_passphrase,
                                      struct tally_diag *diag)
{
    const char *file = secure_getenv("TALLY_PASSPHRASE_FILE");
    enum tally_err err = TALLY_E_NOT_FOUND;
    char prompt[PATH_SHOWN_MAX + 32];

    if (file != NULL && file[0] != '\0') return passphrase_read(file, ret_passphrase, diag);
    (void)snprintf(prompt, sizeof prompt, "Passphrase for %.*s: ", PATH_SHOWN_MAX, path);
    prompt[inert_copy(text_bytes(prompt), false, prompt)] = '\0';
    if (prompts.allowed) err = passphrase_ask(prompt, ret_passphrase, diag);
    if (err != TALLY_E_NOT_FOUND) return err;
    return fail(diag, TALLY_E_INVALID,
                "%.*s: the key needs a passphrase; %s, or set TALLY_PASSPHRASE_FILE to a "
                "file that contains it",
                PATH_SHOWN_MAX, path,
                prompts.allowed ? "run the command in a terminal" : "pass it with the key");
}

static enum tally_err decrypt(struct key_spec *spec, const char *path, struct bytes given,
                              struct tally_diag *diag)
{
    struct passphrase found = {.size = 0};
    enum tally_err err = given.data == NULL ? find_passphrase(path, &found, diag) : TALLY_OK;

    if (err != TALLY_OK) return err;
    err = key_spec_decrypt(spec, given.data == NULL ? passphrase_bytes(&found) : given);
    secret_wipe(&found, sizeof found);
    if (err != TALLY_OK)
        tally_diag_set(diag, "%.*s: %s", PATH_SHOWN_MAX, path,
                       err == TALLY_E_INVALID
                           ? "the passphrase is wrong, or the key file was altered"
                           : "there is not enough memory to decrypt the key");
    return err;
}

static bool recall(struct key_spec *spec)
{
    for (uint32_t i = 0; i < prompts.count; i++) {
        if (!bytes_equal(pubkey_bytes(&prompts.remembered[i].key), pubkey_bytes(&spec->key)))
            continue;
        memcpy(spec->secret, prompts.remembered[i].secret, KEY_SECRET_BYTES);
        spec->custody = KEY_PLAIN;
        return true;
    }
    return false;
}

enum tally_err key_source_decrypt(struct key_spec *spec, const char *path,
                                  struct bytes passphrase, struct tally_diag *diag)
{
    if (!prompts.allowed) return decrypt(spec, path, passphrase, diag);
    pthread_mutex_lock(&prompts.lock);
    const bool known = spec->incarnation == 0 && recall(spec); /* only users have `key` */
    const enum tally_err err = known ? TALLY_OK : decrypt(spec, path, passphrase, diag);

    if (!known && err == TALLY_OK && prompts.count < REMEMBERED_MAX) {
        prompts.remembered[prompts.count].key = spec->key;
        memcpy(prompts.remembered[prompts.count++].secret, spec->secret, KEY_SECRET_BYTES);
    }
    pthread_mutex_unlock(&prompts.lock);
    return err;
}

/* ---- secrets in this process --------------------------------------------------------- */

static void set_secret(struct key_source *source, const uint8_t secret[KEY_SECRET_BYTES])
{
    memcpy(source->secret, secret, KEY_SECRET_BYTES);
    if (source->spec.key.size == SIGN_PUBLIC_BYTES)
        sign_keypair_from_seed(secret, &source->pair);
    source->ready = true;
}

static enum tally_err unlock(struct key_source *source, struct bytes passphrase,
                             struct tally_diag *diag)
{
    if (source->spec.custody != KEY_ENCRYPTED) return TALLY_OK;
    pthread_mutex_lock(&source->lock);
    if (!source->ready && source->final == TALLY_OK) {
        struct key_spec spec = source->spec;

        source->final = key_source_decrypt(&spec, source->path, passphrase, &source->why);
        if (source->final == TALLY_OK) {
            set_secret(source, spec.secret);
            pthread_mutex_lock(&unlocked.lock);
            LIST_INSERT_HEAD(&unlocked.sources, source, link);
            pthread_mutex_unlock(&unlocked.lock);
        }
        secret_wipe(&spec, sizeof spec);
    }
    const enum tally_err err = source->final;
    if (err != TALLY_OK) tally_diag_set(diag, "%s", source->why.text);
    pthread_mutex_unlock(&source->lock);
    return err;
}

enum tally_err key_source_unlock(const struct tally_signer *signer, struct bytes passphrase,
                                 struct tally_diag *diag)
{
    return unlock(signer->context, passphrase, diag);
}

void key_source_borrow_secret(struct key_spec *spec)
{
    const struct key_source *source = NULL;

    pthread_mutex_lock(&unlocked.lock);
    LIST_FOREACH(source, &unlocked.sources, link)
    {
        if (!bytes_equal(pubkey_bytes(&source->spec.key), pubkey_bytes(&spec->key))) continue;
        memcpy(spec->secret, source->secret, KEY_SECRET_BYTES);
        spec->custody = KEY_PLAIN;
    }
    pthread_mutex_unlock(&unlocked.lock);
}

static enum tally_err sign_here(struct key_source *source, struct bytes message,
                                uint8_t *ret_signature, struct tally_diag *diag)
{
    const enum tally_err err = unlock(source, bytes_of(NULL, 0), diag);

    if (err != TALLY_OK) return err;
    if (source->spec.key.size != SIGN_PUBLIC_BYTES)
        return p256_sign(source->secret, message, ret_signature);
    sign_detached(&source->pair, message.data, message.size, ret_signature);
    return TALLY_OK;
}

/* ---- secrets in other processes ------------------------------------------------------ */

uint64_t key_source_deadline_ms(void)
{
    const char *text = secure_getenv("TALLY_SIGNER_TIMEOUT");
    uint64_t seconds = 0;

    if (text == NULL || !decimal_parse(text, strlen(text), TIMEOUT_S_MAX, &seconds) ||
        seconds == 0)
        seconds = TIMEOUT_S_MAX;
    return clock_monotonic_ms() + seconds * 1000;
}

/* Only one program runs at a time for a key, so that threads cannot each try a wrong PIN. */
static enum tally_err take_turn(struct key_source *source, uint64_t deadline_ms,
                                struct tally_diag *diag)
{
    const uint64_t now_ms = clock_monotonic_ms();
    const struct timespec until =
        clock_deadline(deadline_ms > now_ms ? deadline_ms - now_ms : 0);

    pthread_mutex_lock(&source->lock);
    while (source->busy)
        if (pthread_cond_timedwait(&source->idle, &source->lock, &until) != 0) break;
    const enum tally_err err = source->busy ? TALLY_E_IO : source->final;

    if (source->busy)
        tally_diag_set(diag, "tally-signer-%s is still busy with another signature",
                       source->spec.program.name);
    else if (err != TALLY_OK)
        tally_diag_set(diag, "%s", source->why.text);
    else
        source->busy = true;
    pthread_mutex_unlock(&source->lock);
    return err;
}

static enum tally_err sign_by_program(struct key_source *source, struct bytes message,
                                      uint8_t *ret_signature, struct tally_diag *diag)
{
    const uint64_t deadline_ms = key_source_deadline_ms();
    struct tally_diag why = {""};
    bool final = false;
    enum tally_err err = take_turn(source, deadline_ms, diag);

    if (err != TALLY_OK) return err;
    err = signer_program_sign(&source->spec.program, pubkey_bytes(&source->spec.key), message,
                              deadline_ms, ret_signature, &final, &why);
    if (err != TALLY_OK) tally_diag_set(diag, "%s", why.text);
    pthread_mutex_lock(&source->lock);
    source->busy = false;
    source->final = final ? err : TALLY_OK;
    source->why = why;
    pthread_cond_broadcast(&source->idle);
    pthread_mutex_unlock(&source->lock);
    return err;
}

static enum tally_err sign(void *context, const uint8_t *data, size_t size,
                           uint8_t ret_signature[64], struct tally_diag *diag)
{
    struct key_source *source = context;
    const struct bytes key = pubkey_bytes(&source->spec.key), message = bytes_of(data, size);
    const enum key_custody custody = source->spec.custody;

    if (custody == KEY_PLAIN || custody == KEY_ENCRYPTED)
        return sign_here(source, message, ret_signature, diag);
    if (size > SIGNER_MESSAGE_SIZE_MAX) return TALLY_E_TOO_LARGE;
    enum tally_err err =
        custody == KEY_PROGRAM
            ? sign_by_program(source, message, ret_signature, diag)
            : ssh_agent_sign(key, message, key_source_deadline_ms(), ret_signature, diag);
    if (err != TALLY_OK) return err;
    err = pubkey_verify(key, message, ret_signature);
    if (err == TALLY_E_SIGNATURE)
        tally_diag_set(diag,
                       "%s: the signer's signature does not verify with the public key in this "
                       "file; check that the signer still uses the same key and key version",
                       source->path);
    return err;
}

/* ---- signers ------------------------------------------------------------------------- */

enum tally_err key_source_open(const struct key_spec *spec, const char *path,
                               struct tally_signer *ret_signer)
{
    struct key_source *source = calloc(1, sizeof *source);

    if (source == NULL) return TALLY_E_NO_MEMORY;
    (void)snprintf(source->path, sizeof source->path, "%s", path);
    source->spec = *spec;
    pubkey_wrap(pubkey_bytes(&spec->key), &source->wrapped);
    pthread_mutex_init(&source->lock, NULL);
    clock_condition_init(&source->idle);
    if (spec->custody == KEY_PLAIN) set_secret(source, spec->secret);
    *ret_signer = (struct tally_signer){.name = source->spec.name,
                                        .public_key = source->wrapped.bytes,
                                        .sign = sign,
                                        .context = source};
    return TALLY_OK;
}

void key_source_close(struct tally_signer *signer)
{
    struct key_source *source = signer->context;
    struct job_key *job = job_key_of(signer);

    if (job != NULL) {
        job->close(job);
        *signer = (struct tally_signer){0};
    }
    if (signer->sign != sign) return;
    if (source->spec.custody == KEY_ENCRYPTED && source->ready) {
        pthread_mutex_lock(&unlocked.lock);
        LIST_REMOVE(source, link);
        pthread_mutex_unlock(&unlocked.lock);
    }
    pthread_mutex_destroy(&source->lock);
    pthread_cond_destroy(&source->idle);
    secret_wipe(source, sizeof *source);
    free(source);
    *signer = (struct tally_signer){0};
}
