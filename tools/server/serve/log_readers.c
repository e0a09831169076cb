/* The server admits only a reader whom the node that it last asked would admit. It cannot see a
 * node's own rules, so it admits nobody while that node has any. */
#include "server/serve/log_readers.h"

#include <poll.h>
#include <pthread.h>
#include <string.h>

#include "base/os/clock.h"
#include "base/text/text.h"
#include "client/read/history.h"
#include "crypto/x509/reader_credential.h"
#include "http_server/bearer.h"
#include "program/allocated.h"
#include "server/api/routes.h"
#include "server/runtime/runtime.h"
#include "server/tiles/tile_server.h"
#include "wire/http/url.h"

enum {
    POLL_MS = 1000,
    TIMEOUT_MS = 5000,
    KEEP_MS = 10 * 60 * 1000, /* without the nodes; gates accept a proof for as long */
    LOCAL_FLAGS = TALLY_READING_LOCAL_RULES | TALLY_READING_LOCAL_REVOCATIONS,
};

#define LOCAL_RULES                                                                            \
    "a node's 'readers' differ from the ledger's; record them with 'tally reader', or use "    \
    "tokens"

struct log_readers {
    struct output *output;
    struct cluster_options nodes;
    struct http_url url;
    bool opens_documents;

    pthread_mutex_t lock; /* the thread holds it to change the members below */
    struct arena *arena;  /* owns the events */
    struct history events;
    uint32_t flags;    /* enum tally_reading */
    uint64_t until_ms; /* the clock_boot_ms() at which they are too old; 0: not read yet */
};

/* ---- following the ledger ---- */

static enum tally_err read_events(struct log_readers *readers, struct tally_client *client)
{
    static const enum event_type types[] = {EVENT_LEDGER_GENESIS, EVENT_READING_CHANGED,
                                            EVENT_LEDGER_RECOVERED, EVENT_READER_REVOKED, 0};
    struct arena *arena = arena_or_stop(), *previous = readers->arena;
    struct history events;
    const enum tally_err err =
        history_read_types(cluster_of(client), NULL, types, arena, &events, NULL);

    if (err == TALLY_OK) {
        (void)pthread_mutex_lock(&readers->lock);
        readers->arena = arena;
        readers->events = events;
        (void)pthread_mutex_unlock(&readers->lock);
    }
    arena_close(err == TALLY_OK ? previous : arena);
    return err;
}

/* *size is that of the log when the events were last read. Reads of the log are linearizable,
 * so a node that lags cannot undo a revocation. */
static enum tally_err update(struct log_readers *readers, struct tally_client *client,
                             uint64_t *size)
{
    const struct tally_log_query query = {.from = 1, .limit = 1};
    const struct tally_log_result *log = NULL;
    const struct tally_status_result *status = NULL;
    enum tally_err err = tally_client_log(client, &query, &log, NULL);

    if (err == TALLY_OK && log->size != *size) err = read_events(readers, client);
    if (err == TALLY_OK) err = tally_client_status(client, &status, NULL);
    if (err == TALLY_OK && (status->reading_flags & TALLY_READING_BEHIND) == 0) {
        if ((status->reading_flags & ~readers->flags & LOCAL_FLAGS) != 0)
            output_note(readers->output, "warning: 'log_readers' admits nobody: " LOCAL_RULES);
        *size = log->size;
        (void)pthread_mutex_lock(&readers->lock);
        readers->flags = status->reading_flags;
        readers->until_ms = clock_boot_ms() + KEEP_MS;
        (void)pthread_mutex_unlock(&readers->lock);
    }
    tally_client_result_free(log);
    tally_client_result_free(status);
    return err;
}

/* The follower of the server's copy reports the nodes' failures. */
static enum tally_err follow_ledger(void *context)
{
    struct log_readers *readers = context;

    for (;;) {
        struct tally_client *client = NULL;
        uint64_t size = 0;
        enum tally_err err = cluster_connect(&readers->nodes, true, &client, NULL);

        do {
            if (err == TALLY_OK) err = update(readers, client, &size);
            (void)poll(NULL, 0, POLL_MS);
        } while (err == TALLY_OK);
        tally_client_close(client);
    }
    return TALLY_OK;
}

struct log_readers *log_readers_start(struct output *output,
                                      const struct server_settings *settings, const char *url)
{
    struct log_readers *readers = alloc_or_stop(sizeof *readers);

    *readers = (struct log_readers){.output = output,
                                    .nodes = settings->api.cluster,
                                    .opens_documents = settings->access.document_readers,
                                    .lock = PTHREAD_MUTEX_INITIALIZER};
    readers->nodes.timeout_ms = TIMEOUT_MS;
    (void)http_url_parse(url, &readers->url);
    runtime_start(follow_ledger, readers);
    return readers;
}

/* ---- requests ---- */

static struct bytes authorities_of(const struct history *events)
{
    for (uint32_t i = events->count; i-- > 0;) {
        const struct event *event = &events->events[i].event;

        if (event->type == EVENT_LEDGER_GENESIS) return event->genesis.reader_authorities;
        if (event->type == EVENT_READING_CHANGED) return event->reading.authorities;
        if (event->type == EVENT_LEDGER_RECOVERED &&
            event->recovered.reader_authorities.size > 0)
            return event->recovered.reader_authorities;
    }
    return (struct bytes){0};
}

static bool is_revoked(const struct history *events, uint64_t serial)
{
    for (uint32_t i = 0; i < events->count; i++) {
        const struct event *event = &events->events[i].event;

        if (event->type == EVENT_LEDGER_GENESIS) continue;
        const struct bytes serials = event->type == EVENT_LEDGER_RECOVERED
                                         ? event->recovered.revoked_readers
                                         : event->reading.revoked;
        struct bytes_reader reader = bytes_reader(serials.data, serials.size);

        for (size_t n = 0; n < serials.size / sizeof serial; n++)
            if (bytes_get_u64(&reader) == serial) return true;
    }
    return false;
}

/* `host` is one of the server's names, but the port of that header is unchecked. */
static bool is_own_origin(const struct http_url *own, const char *host, const char *origin)
{
    struct http_url named;

    return http_url_parse(origin, &named) && named.tls == own->tls && named.port == own->port &&
           (strcmp(named.host, own->host) == 0 || strcmp(named.host, host) == 0);
}

static bool is_for_documents(const struct http_request *request)
{
    return text_begins(request->path, route_upload.path) ||
           strcmp(request->path, route_upload_dry_run.path) == 0;
}

/* Returns NULL or the refusal. The lock is held. */
static const char *admit(const struct log_readers *readers, const struct http_request *request,
                         struct caller *caller)
{
    struct reader_credential credential;
    const struct issued *reader = &credential.reader;

    caller->undecided = clock_boot_ms() >= readers->until_ms;
    /* A gate answers from its cache only if it learns of the outage. */
    if (caller->undecided && strcmp(request->path, route_rpc.path) == 0) caller->status = 504;
    if (caller->undecided)
        return "the server cannot ask the nodes who may read; try again later";
    if ((readers->flags & TALLY_READING_RECORDED) == 0)
        return "the ledger records no readers; set TALLY_TOKEN, or TALLY_LOG_TOKEN_FILE for "
               "the log";
    const char *refusal =
        reader_credential_verify(http_bearer(request), authorities_of(&readers->events),
                                 clock_wall_ms() / 1000, &credential);

    if (refusal != NULL) return refusal;
    if (!is_own_origin(&readers->url, request->host, credential.origin))
        return "the credential is for another origin; use the server's public_url";
    (void)snprintf(caller->name, sizeof caller->name, "reader %s", reader->name);
    if (is_revoked(&readers->events, reader->serial))
        return "the certificate is revoked; ask for a new one";
    caller->undecided = (readers->flags & LOCAL_FLAGS) != 0;
    if (caller->undecided) return LOCAL_RULES;
    (void)snprintf(caller->person, sizeof caller->person, "%s",
                   reader->person[0] != '\0' ? reader->person : reader->name);
    caller->access = access_named(reader->access);
    caller->issued_ms = reader->issued_ms;
    /* A certificate has no scope, so it reads what an enrolled key of its principal would. */
    caller->by_roles = is_for_documents(request);
    if (caller->by_roles)
        (void)snprintf(caller->name, sizeof caller->name, "principal/%.64s", caller->person);
    return NULL;
}

bool log_readers_identify(struct log_readers *readers, const struct http_request *request,
                          struct caller *caller)
{
    const char *token = http_bearer(request);
    const bool is_relayed = strcmp(request->path, route_rpc.path) == 0;

    if (token == NULL || !text_begins(token, READER_CREDENTIAL_PREFIX)) return false;
    if (is_for_documents(request) && (readers == NULL || !readers->opens_documents)) {
        caller->refusal = "use a token or an enrolled key, or set access.document_readers in "
                          "server.yaml";
    } else if (!is_for_documents(request) && !is_relayed && !tile_server_owns(request->path)) {
        caller->refusal = "a reader certificate does not open this path; use a token";
    } else if (readers == NULL) {
        caller->refusal =
            is_relayed ? "set TALLY_TOKEN, or access.log_readers in server.yaml"
                       : "set TALLY_LOG_TOKEN_FILE, or access.log_readers in server.yaml";
    } else {
        (void)pthread_mutex_lock(&readers->lock);
        caller->refusal = admit(readers, request, caller);
        (void)pthread_mutex_unlock(&readers->lock);
    }
    return true;
}
