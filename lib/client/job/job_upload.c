#include "client/job/job_upload.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/setting.h"
#include "base/text/text.h"
#include "crypto/secret.h"

enum {
    ATTEMPT_MS = 5000, /* the thread's timeout, and its first pause */
    PAUSE_MS_MAX = 5 * 60 * 1000,
};

/* The arguments of documents_choose(). An empty text stands for NULL. */
struct destination {
    char location[DISK_PATH_MAX], trust_file[DISK_PATH_MAX], ca_file[DISK_PATH_MAX];
    char address[DISK_PATH_MAX], cert_file[DISK_PATH_MAX], cert_key_file[DISK_PATH_MAX];
    struct tally_hash ledger_id;
};

struct job_upload {
    struct document document; /* constant */
    /* `lock` guards the rest, and is not held during an upload. */
    pthread_mutex_t lock;
    pthread_cond_t changed;
    struct destination destination;
    bool stored;    /* the destination has the document */
    bool owed;      /* an event was signed without waiting for that */
    bool kept;      /* the private store has the document */
    bool finishing; /* the thread is to end after one more attempt */
    bool trying;    /* the thread has not given up or succeeded */
    pid_t owner;    /* the process that must join the thread, or 0; a forked child has none */
    pthread_t thread;
    struct tally_diag why; /* of the thread's last failure */
};

enum tally_err job_upload_open(struct bytes content, struct job_upload **ret_upload,
                               struct tally_diag *diag)
{
    struct job_upload *upload = calloc(1, sizeof *upload);
    uint8_t salt[DOCUMENT_SALT_SIZE];

    if (upload == NULL) return TALLY_E_NO_MEMORY;
    secret_random(salt, sizeof salt);
    const enum tally_err err = document_of(content, salt, &upload->document, diag);

    secret_wipe(salt, sizeof salt);
    if (err != TALLY_OK) {
        free(upload);
        return err;
    }
    const char *address = setting("TALLY_CLUSTER");

    if (address != NULL)
        (void)snprintf(upload->destination.address, DISK_PATH_MAX, "%s", address);
    pthread_mutex_init(&upload->lock, NULL);
    clock_condition_init(&upload->changed);
    *ret_upload = upload;
    return TALLY_OK;
}

void job_upload_close(struct job_upload *upload)
{
    if (upload == NULL) return;
    (void)job_upload_finish(upload, NULL);
    /* In a forked child, the condition may have a waiter that does not exist. */
    if (upload->owner == 0) pthread_cond_destroy(&upload->changed);
    pthread_mutex_destroy(&upload->lock);
    document_free(&upload->document);
    free(upload);
}

const struct document *job_upload_document(const struct job_upload *upload)
{
    return &upload->document;
}

static void redirect(struct job_upload *upload, char to[DISK_PATH_MAX], const char *value)
{
    if (value == NULL || strcmp(to, value) == 0) return;
    (void)snprintf(to, DISK_PATH_MAX, "%s", value);
    upload->owed &= !upload->stored; /* earlier events have their document */
    upload->stored = false;
}

void job_upload_direct(struct job_upload *upload, const char *location,
                       const struct documents_client *client)
{
    pthread_mutex_lock(&upload->lock);
    redirect(upload, upload->destination.location, location);
    redirect(upload, upload->destination.trust_file, client->trust_file);
    redirect(upload, upload->destination.ca_file, client->ca_file);
    redirect(upload, upload->destination.address, client->address);
    redirect(upload, upload->destination.cert_file, client->certificate.cert_file);
    redirect(upload, upload->destination.cert_key_file, client->certificate.key_file);
    pthread_mutex_unlock(&upload->lock);
}

/* The job's token opens a server, so no key is loaded. A `timeout_ms` of 0 is the default. */
static enum tally_err put(const struct document *document, const struct destination *to,
                          uint32_t timeout_ms, struct tally_diag *diag)
{
    struct documents_client client = {
        .trust_file = text_or_null(to->trust_file),
        .ca_file = text_or_null(to->ca_file),
        .address = text_or_null(to->address),
        .certificate = {text_or_null(to->cert_file), text_or_null(to->cert_key_file)},
        .key_file = "",
        .timeout_ms = timeout_ms};
    struct documents store;
    enum tally_err err =
        documents_choose(&client, text_or_null(to->location), &to->ledger_id, &store, diag);

    if (timeout_ms != 0) store.deadline_ms = clock_monotonic_ms() + timeout_ms;
    if (err == TALLY_OK) err = documents_put(&store, document, diag);
    documents_client_close(&client);
    return err;
}

/* The caller holds the lock, which is released during the upload. */
static enum tally_err attempt(struct job_upload *upload, uint32_t timeout_ms,
                              struct tally_diag *diag)
{
    const struct destination to = upload->destination;

    if (upload->stored) return TALLY_OK;
    pthread_mutex_unlock(&upload->lock);
    const enum tally_err err = put(&upload->document, &to, timeout_ms, diag);

    pthread_mutex_lock(&upload->lock);
    if (err == TALLY_OK && memcmp(&to, &upload->destination, sizeof to) == 0)
        upload->stored = true;
    return err;
}

enum tally_err job_upload_now(struct job_upload *upload, const struct tally_hash *ledger_id,
                              struct tally_diag *diag)
{
    struct tally_diag why = {""};

    pthread_mutex_lock(&upload->lock);
    upload->destination.ledger_id = *ledger_id;
    const enum tally_err err = attempt(upload, 0, &why);

    pthread_mutex_unlock(&upload->lock);
    if (err == TALLY_OK) return err;
    return fail(diag, err,
                "nothing was recorded, because the job document cannot be stored: %s",
                why.text);
}

/* The caller holds the lock, which is released while the file is written. */
static void keep_privately(struct job_upload *upload)
{
    const struct tally_hash ledger_id = upload->destination.ledger_id;
    struct documents own;

    pthread_mutex_unlock(&upload->lock);
    enum tally_err err = documents_open_default(&ledger_id, &own, NULL);

    own.deadline_ms = clock_monotonic_ms() + ATTEMPT_MS;
    if (err == TALLY_OK) err = documents_put(&own, &upload->document, NULL);
    pthread_mutex_lock(&upload->lock);
    upload->kept = err == TALLY_OK;
}

static void *upload_until_stored(void *context)
{
    struct job_upload *upload = context;
    uint64_t pause_ms = ATTEMPT_MS;
    struct tally_diag why = {""};

    pthread_mutex_lock(&upload->lock);
    while (attempt(upload, ATTEMPT_MS, &why) != TALLY_OK) {
        const struct timespec until = clock_deadline(pause_ms);

        upload->why = why;
        if (!upload->kept) keep_privately(upload);
        if (upload->finishing) break;
        while (!upload->finishing)
            if (pthread_cond_timedwait(&upload->changed, &upload->lock, &until) != 0) break;
        pause_ms = min_u64(2 * pause_ms, PAUSE_MS_MAX);
    }
    upload->trying = false;
    pthread_mutex_unlock(&upload->lock);
    return NULL;
}

void job_upload_start(struct job_upload *upload, const struct tally_hash *ledger_id)
{
    pthread_mutex_lock(&upload->lock);
    const bool has_thread = upload->owner == getpid();

    upload->destination.ledger_id = *ledger_id;
    upload->owed = true;
    if (!upload->stored && !upload->finishing && !(has_thread && upload->trying)) {
        if (has_thread)
            (void)pthread_join(upload->thread, NULL); /* it needs no lock any more */
        upload->trying =
            pthread_create(&upload->thread, NULL, upload_until_stored, upload) == 0;
        upload->owner = upload->trying ? getpid() : 0;
        if (!upload->trying) tally_diag_set(&upload->why, "no thread could be started");
    }
    pthread_mutex_unlock(&upload->lock);
}

bool job_upload_finish(struct job_upload *upload, struct tally_diag *diag)
{
    pthread_mutex_lock(&upload->lock);
    if (upload->owner == getpid() && !upload->finishing) {
        upload->finishing = true;
        pthread_cond_broadcast(&upload->changed);
        pthread_mutex_unlock(&upload->lock);
        (void)pthread_join(upload->thread, NULL);
        pthread_mutex_lock(&upload->lock);
        upload->finishing = false;
        upload->owner = 0;
    }
    const bool missing = upload->owed && !upload->stored;

    if (missing)
        tally_diag_set(diag, "the job document is missing from the document store%s: %s",
                       upload->kept ? " until you run 'tally documents upload' here" : "",
                       upload->why.text);
    upload->owed = false;
    pthread_mutex_unlock(&upload->lock);
    return !missing;
}
