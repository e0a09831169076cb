/* The files that can change are checked on each request, and a change of their content starts
 * a new generation. A pooled client belongs to one generation, so a request that begins after a
 * change never uses the old certificate while the new one is usable.
 *
 * `lock` guards the files, the pool and the time of the log watch, and is never held during a
 * call to a node. The log watch borrows a client like a request, and ends with the process. */
#include "server/api/api.h"

#include <jansson.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "auditor/log/cluster.h"
#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/limits.h"
#include "base/os/clock.h"
#include "base/os/file.h"
#include "bucket/bucket.h"
#include "client/perform.h"
#include "crypto/hash.h"
#include "crypto/secret.h"
#include "crypto/sign.h"
#include "program/allocated.h"
#include "wire/trust_holder.h"

/* ---- log watch ------------------------------------------------------------------------- */

/* Each waking repeats the query of every parked request, so a busy log is sampled. */
enum { WAKE_INTERVAL_MS = 100, RETRY_MS = 1000 };

/* No record is missed, because the server also repeats a request that is being handled while it
 * is woken. */
static void *watch_log(void *context)
{
    struct api *api = context;
    uint64_t size = 0;

    for (;;) {
        const struct tally_log_query query = {
            .from = size, .limit = 1, .wait_ms = api->settings.cluster.timeout_ms / 2};
        const struct tally_log_result *result = NULL;
        struct tally_client *client = NULL;

        (void)pthread_mutex_lock(&api->lock);
        while (clock_monotonic_ms() >= api->watch_until_ms) /* no request is parked */
            (void)pthread_cond_wait(&api->watch_extended, &api->lock);
        (void)pthread_mutex_unlock(&api->lock);
        enum tally_err err = api_take_client(api, &client, NULL);

        if (err == TALLY_OK) err = cluster_calls->log(client, &query, &result, NULL);
        api_return_client(api, client);
        if (err == TALLY_OK) {
            size = result->size;
            cluster_calls->free_result(result);
        }
        if (size != query.from) http_server_wake(api->server);
        (void)poll(NULL, 0, err == TALLY_OK ? WAKE_INTERVAL_MS : RETRY_MS);
    }
    return NULL;
}

enum tally_err log_watch_extend(struct api *api, uint32_t wait_ms, struct tally_diag *diag)
{
    const uint64_t until_ms = clock_monotonic_ms() + wait_ms;
    pthread_t thread;

    (void)pthread_mutex_lock(&api->lock);
    const int error =
        api->watch_until_ms == 0 ? pthread_create(&thread, NULL, watch_log, api) : 0;

    if (error == 0 && until_ms > api->watch_until_ms) api->watch_until_ms = until_ms;
    (void)pthread_cond_signal(&api->watch_extended);
    (void)pthread_mutex_unlock(&api->lock);
    if (error == 0) return TALLY_OK;
    return fail(diag, TALLY_E_IO, "cannot start a thread: %s", strerror(error));
}

/* ---- files that change ----------------------------------------------------------------- */

enum { TLS_FILE_SIZE_MAX = 16 * 1024 * 1024 };

/* The caller of the next three functions holds the lock. */
static void note_content(struct api *api, struct api_file *file, struct bytes content)
{
    struct tally_hash digest;

    hash_leaf(content.data, content.size, &digest);
    if (!hash_equal(&digest, &file->digest)) api->generation++;
    file->digest = digest;
}

static enum tally_err refresh_trust(struct api *api, struct tally_diag *diag)
{
    struct watched_file *file = &api->trust_file.watched;

    if (file->path == NULL || !watched_file_changed(file)) return TALLY_OK;
    const enum tally_err err = trust_holder_read(file->path, &api->trust, diag);

    if (err != TALLY_OK) file->settled = false;
    if (api->trust != NULL) note_content(api, &api->trust_file, buffer_bytes(api->trust));
    return err;
}

/* A setting may also be a pipe or a PEM text, which cannot be read here and never changes. */
static void refresh_tls(struct api *api)
{
    for (size_t i = 0; i < COUNT(api->tls_files); i++) {
        struct api_file *file = &api->tls_files[i];
        uint8_t *data = NULL;
        size_t size = 0;

        if (file->watched.path == NULL || !watched_file_changed(&file->watched) ||
            file_read(file->watched.path, TLS_FILE_SIZE_MAX, &data, &size, NULL) != TALLY_OK)
            continue;
        note_content(api, file, bytes_of(data, size));
        secret_wipe(data, size);
        free(data);
    }
}

bool api_has_trust(struct api *api)
{
    const char *path = api->trust_file.watched.path;

    (void)pthread_mutex_lock(&api->lock);
    const bool was_read = api->trust != NULL;
    (void)pthread_mutex_unlock(&api->lock);
    return was_read || (path != NULL && disk_exists(path));
}

enum tally_err api_generation(struct api *api, uint64_t *ret_generation,
                              struct tally_diag *diag)
{
    (void)pthread_mutex_lock(&api->lock);
    const enum tally_err err = refresh_trust(api, diag);
    refresh_tls(api);
    *ret_generation = api->generation;
    (void)pthread_mutex_unlock(&api->lock);
    return err == TALLY_OK ? TALLY_OK : TALLY_E_IO;
}

enum tally_err api_trust(struct api *api, struct arena *arena, struct bytes *ret_trust,
                         struct tally_diag *diag)
{
    if (api->trust_file.watched.path == NULL)
        return fail(diag, TALLY_E_NOT_FOUND,
                    "the server has no trust file; start it with --trust=FILE");
    (void)pthread_mutex_lock(&api->lock);
    const enum tally_err err = refresh_trust(api, diag);
    if (err == TALLY_OK) *ret_trust = arena_copy(arena, buffer_bytes(api->trust));
    (void)pthread_mutex_unlock(&api->lock);
    if (err != TALLY_OK) return TALLY_E_IO;
    return ret_trust->data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* ---- the pool of clients --------------------------------------------------------------- */

/* Adds a new client to the pool as a lent one. If it is of a newer generation, the pool closes
 * its idle clients, and forgets the lent ones so that they are closed on their return. */
static void add_client(struct api *api, struct tally_client *client, uint64_t generation)
{
    struct tally_client *outdated[API_CLIENTS_MAX];
    size_t count = 0;

    (void)pthread_mutex_lock(&api->lock);
    if (generation > api->pool_generation) {
        for (; count < api->idle_count; count++) outdated[count] = api->clients[count];
        api->idle_count = api->clients_count = 0;
        api->pool_generation = generation;
    }
    if (generation == api->pool_generation && api->clients_count < API_CLIENTS_MAX)
        api->clients[api->clients_count++] = client;
    (void)pthread_mutex_unlock(&api->lock);
    while (count > 0) cluster_calls->close(outdated[--count]);
}

/* Returns an idle client of this generation or a later one, or NULL. */
static struct tally_client *take_idle(struct api *api, uint64_t generation)
{
    (void)pthread_mutex_lock(&api->lock);
    struct tally_client *client = api->idle_count > 0 && api->pool_generation >= generation
                                      ? api->clients[--api->idle_count]
                                      : NULL;
    (void)pthread_mutex_unlock(&api->lock);
    return client;
}

enum tally_err api_take_client(struct api *api, struct tally_client **ret_client,
                               struct tally_diag *diag)
{
    struct tally_diag why = {""};
    uint64_t generation = 0;

    (void)api_generation(api, &generation, NULL); /* most reads need no trust file */
    *ret_client = take_idle(api, generation);
    if (*ret_client != NULL) return TALLY_OK;
    const enum tally_err err = cluster_connect(&api->settings.cluster, true, ret_client, &why);
    if (err == TALLY_OK)
        add_client(api, *ret_client, generation);
    else
        *ret_client = take_idle(api, 0);
    if (*ret_client != NULL) return TALLY_OK;
    return fail(diag, err, "%s", why.text);
}

void api_return_client(struct api *api, struct tally_client *client)
{
    if (client == NULL) return;
    (void)pthread_mutex_lock(&api->lock);
    size_t at = api->idle_count;

    while (at < api->clients_count && api->clients[at] != client) at++;
    const bool kept = at < api->clients_count;

    if (kept) {
        api->clients[at] = api->clients[api->idle_count];
        api->clients[api->idle_count++] = client;
    }
    ASSERT(api->idle_count <= api->clients_count);
    (void)pthread_mutex_unlock(&api->lock);
    if (!kept) cluster_calls->close(client);
}

/* ---- opening and closing --------------------------------------------------------------- */

struct api *api_open(struct output *output, const struct api_settings *settings)
{
    const struct cluster_options *cluster = &settings->cluster;
    struct api *api = alloc_or_stop(sizeof *api);

    *api = (struct api){.output = output,
                        .settings = *settings,
                        .erased = {PTHREAD_MUTEX_INITIALIZER, json_object()},
                        .key_readers = {PTHREAD_MUTEX_INITIALIZER, json_object()},
                        .known_keys = {PTHREAD_MUTEX_INITIALIZER, json_object()},
                        .uploads = {PTHREAD_MUTEX_INITIALIZER, json_object()},
                        .lock = PTHREAD_MUTEX_INITIALIZER,
                        .watch_extended = PTHREAD_COND_INITIALIZER,
                        .trust_file.watched.path = cluster->trust_file,
                        .tls_files = {{.watched.path = cluster->ca_file},
                                      {.watched.path = cluster->certificate.cert_file},
                                      {.watched.path = cluster->certificate.key_file}}};
    ALLOCATED(sign_init() == TALLY_OK);
    return api;
}

struct source_options api_log_source(const struct api_settings *settings)
{
    const struct cluster_options *cluster = &settings->cluster;

    return (struct source_options){.location = cluster->urls,
                                   .trust_file = cluster->trust_file,
                                   .ca_file = cluster->ca_file,
                                   .timeout_ms = cluster->timeout_ms,
                                   .certificate = cluster->certificate};
}

enum tally_err api_check(struct api *api)
{
    struct tally_client *client = NULL;
    struct tally_diag diag = {""};
    enum tally_err err = cluster_check_ca(&api->settings.cluster, &diag);

    if (err == TALLY_OK) err = refresh_trust(api, &diag);
    if (err == TALLY_OK) err = api_take_client(api, &client, &diag);
    api_return_client(api, client);
    return err == TALLY_OK ? err : output_fail(api->output, err, &diag);
}

enum tally_err api_store_open(const struct api_settings *settings, struct documents *ret_store,
                              struct tally_diag *diag)
{
    if (settings->bucket == NULL)
        return documents_open(settings->documents, NULL, ret_store, diag);
    *ret_store = settings->bucket->store;
    return bucket_check(settings->bucket, diag);
}

enum tally_err api_open_documents(struct api *api)
{
    const char *folder = api->settings.documents;
    struct tally_diag diag = {""};
    struct stat info;

    if (folder == NULL) return TALLY_OK;
    if (api->settings.bucket == NULL && documents_is_url(folder))
        return output_failf(api->output, TALLY_E_INVALID,
                            "a server needs the folder of the document store, and not a URL");
    const enum tally_err err = api_store_open(&api->settings, &api->store, &diag);
    if (err != TALLY_OK) return output_fail(api->output, err, &diag);
    if (api->store.backend == NULL && (stat(folder, &info) != 0 || !S_ISDIR(info.st_mode)))
        return output_failf(api->output, TALLY_E_NOT_FOUND,
                            "--documents=%s is not a directory; create it first", folder);
    api->documents = &api->store;
    return TALLY_OK;
}

void api_close(struct api *api)
{
    if (api == NULL) return;
    while (api->idle_count > 0) cluster_calls->close(api->clients[--api->idle_count]);
    json_decref(api->key_readers.entries);
    json_decref(api->known_keys.entries);
    json_decref(api->uploads.entries);
    json_decref(api->erased.entries);
    buffer_release(api->trust);
    free(api);
}
