/* Runs the parts of a server, and routes each request to a part that its caller may use.
 *
 * /v1/ belongs to the API, which includes documents. The tile server has the paths of
 * tile_server_owns(), and the console has all others.
 *
 * If only one part is switched on, it also answers the paths of the others.
 *
 * Each request is screened by its head, and only then read and handled by a worker. Screening
 * does not block. It serves the console's files, and refuses a body before it is read if its
 * caller lacks access. The API's dispatcher checks the access level of every route itself.
 *
 * The first of these that a request has decides who its caller is: a bearer token, a listed
 * client certificate, the proxy's secret. An invalid token therefore gets no access, whatever
 * else it has of these. The console also accepts the cookie of an access link. */
#include "server/serve/server.h"

#include <fcntl.h>
#include <jansson.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/count.h"
#include "base/os/clock.h"
#include "base/os/file.h"
#include "base/text/text.h"
#include "bucket/diagnosis.h"
#include "client/documents/inventory.h"
#include "client/gate/result.h"
#include "crypto/hash.h"
#include "crypto/keys/key_source.h"
#include "crypto/keys/keyfile.h"
#include "http_server/bearer.h"
#include "log/cluster.h"
#include "log/mirror/follow.h"
#include "log/recoveries.h"
#include "program/allocated.h"
#include "server/api/api_mirror.h"
#include "server/api/key_callers.h"
#include "server/api/routes.h"
#include "server/api/uploads.h"
#include "server/api/writer.h"
#include "server/console/downloads.h"
#include "server/console/pages.h"
#include "server/console/queries.h"
#include "server/console/readers.h"
#include "server/runtime/metrics.h"
#include "server/serve/settings.h"
#include "server/signatures/signature_requests.h"
#include "server/tiles/read.h"

/* The state of /readyz, which begins zeroed. One thread at a time. */
struct readiness {
    struct tally_client *client;
    uint64_t generation; /* of the files that `client` has read: api_generation() */
    uint64_t asked_ms;   /* monotonic */
    const char *reason;
    struct tally_hash ledger_id; /* of the nodes, if `reason` is NULL */
};

/* The open parts of a server.
 *
 * A part that is switched off is NULL. The members do not change while requests are served. */
struct server {
    struct output *output;
    const struct server_settings *settings;
    struct monitored monitored;
    struct readiness readiness;
    struct tokens *tokens;
    struct http_secrets *plain_tokens;
    struct console_readers *readers; /* of access links */
    struct api *api;                 /* for the console, the gateway and documents */
    struct user_key key;             /* of a sidecar */
    struct mirror *mirror;           /* NULL unless the settings have its directory */
    struct follower *follower;       /* of that mirror */
    struct signature_requests *signature_requests;
    struct tile_server *tiles;
    struct notifier *notifier;
};

/* ---- callers --------------------------------------------------------------------------- */

static bool is_listed(const char *list, const char *name)
{
    while (list != NULL && *list != '\0') {
        const size_t size = strcspn(list, ",");

        if (size > 0 && size == strlen(name) && memcmp(list, name, size) == 0) return true;
        list += size + (list[size] == ',');
    }
    return false;
}

static struct caller caller_of(enum access access, const char *kind, const char *name)
{
    struct caller caller = {.access = access};

    (void)snprintf(caller.name, sizeof caller.name, "%s%s", kind, name);
    return caller;
}

/* A proxy that appends its header to the user's own must not let the user choose. */
static struct caller proxied_caller(enum access access, const struct http_request *request)
{
    struct caller caller = request->user == NULL ? caller_of(access, "the proxy", "")
                                                 : caller_of(access, "user ", request->user);

    for (size_t i = 0; i < request->headers.count; i++) {
        const struct http_field *field = &request->headers.items[i];

        if (strcasecmp(field->name, SCOPE_HEADER) == 0)
            (void)!scope_read(caller.scope[0] == '\0' ? field->value : SCOPE_NONE, caller.scope,
                              NULL);
    }
    return caller;
}

static struct caller caller_by_credentials(const struct server *server,
                                           const struct http_request *request)
{
    struct caller caller = caller_of(ACCESS_NONE, "an anonymous caller", "");
    const struct access_settings *settings = &server->settings->access;
    const char *token = settings->ignores_tokens ? NULL : http_bearer(request);

    /* A proxy may pass on its own credentials in the same header. */
    if (token != NULL && request->proxied && !text_begins(token, TOKEN_PREFIX)) token = NULL;

    if (server->plain_tokens != NULL && http_secrets_have(server->plain_tokens, token))
        return caller_of(ACCESS_FULL, "a reader with the token", "");
    if (token != NULL) {
        if (server->tokens != NULL) (void)tokens_find(server->tokens, token, &caller);
        return caller;
    }
    for (size_t i = 0; i < request->names_count; i++)
        if (is_listed(settings->full_clients, request->names[i]))
            return caller_of(ACCESS_FULL, "certificate ", request->names[i]);
    for (size_t i = 0; i < request->names_count; i++)
        if (is_listed(settings->gate_clients, request->names[i]))
            return caller_of(ACCESS_GATE, "certificate ", request->names[i]);
    if (request->proxied && settings->proxy != ACCESS_NONE)
        return proxied_caller(settings->proxy, request);
    caller.access = settings->anonymous;
    caller.anonymous = true;
    return caller;
}

/* Browsers send the header Origin with every POST. */
static struct caller identify(const struct server *server, const struct http_request *request)
{
    struct caller caller = caller_by_credentials(server, request);

    if (server->settings->console && caller.access < ACCESS_FULL && server->readers != NULL)
        console_readers_identify(server->readers, request, &caller);
    if (server->settings->console &&
        (!server->settings->gateway || http_header(request, "Origin") != NULL))
        caller.browser = true;
    if (caller.scope[0] == '\0')
        memcpy(caller.scope, server->settings->access.default_scope, SCOPE_SIZE);
    if (caller.access > ACCESS_NONE && !caller.anonymous)
        http_note_caller(request, caller.name);
    return caller;
}

/* ---- the parts ------------------------------------------------------------------------- */

enum {
    GATEWAY_WORKERS = 64,
    TILES_BODY_MAX = 64 * 1024, /* no path takes a body, but a POST should get status 405 */
};

enum part { PART_API, PART_TILES, PART_CONSOLE };

static enum part part_of(const struct server *server, const char *path)
{
    if (server->tiles != NULL && (server->api == NULL || tile_server_owns(path)))
        return PART_TILES;
    return server->settings->console && !routes_own(path) ? PART_CONSOLE : PART_API;
}

/* ---- the console ----------------------------------------------------------------------- */

static bool screen_console(const struct server *server, const struct http_request *request,
                           struct http_response *ret_response)
{
    const char *path = request->path;
    const bool start = strcmp(path, "/") == 0;

    if (!http_is_read(request)) {
        *ret_response =
            http_response_text(405, "the console accepts only GET and HEAD requests\n");
        http_response_header(ret_response, "Allow", "GET, HEAD");
        return true;
    }
    if (start && server->readers != NULL && http_query(request, "link") != NULL) {
        *ret_response = console_readers_enter(server->readers, request);
        return true;
    }
    /* The files are public. A browser that comes from another site sends its cookie only with
     * the requests that follow the start page. */
    if (((start && !request->cross_site) || text_begins(path, "/api/")) &&
        identify(server, request).access < ACCESS_FULL) {
        *ret_response = console_readers_refuse(server->readers, request);
        return true;
    }
    if (text_begins(path, "/api/")) return false;
    const struct page *page = page_named(start ? "index.html" : path + 1);

    *ret_response = page != NULL ? page_response(page, request)
                                 : http_response_text(404, "the console has no such page\n");
    return true;
}

/* ---- the API --------------------------------------------------------------------------- */

/* Without the gateway, the API exists for the console's pages and for documents. */
static bool screen_api(const struct server *server, const struct http_request *request,
                       struct http_response *ret_response)
{
    const struct server_settings *settings = server->settings;

    if (settings->gateway ||
        ((text_begins(request->path, "/v1/documents") ||
          text_begins(request->path, "/v1/purges/")) &&
         (!settings->console || settings->upload_quota > 0 || settings->key_access)))
        return false;
    if (!settings->console)
        *ret_response = problem_response(404, TALLY_E_NOT_FOUND,
                                         "the API of this server is switched off", NULL);
    else if (identify(server, request).access < ACCESS_FULL)
        *ret_response = problem_refuse(
            NULL, 403, "the request has no valid access link; open one in this browser first");
    else
        return false;
    return true;
}

static bool screen_body(const struct server *server, struct http_request *request,
                        struct http_response *ret_response)
{
    if (!request->has_body) return false;
    const struct caller caller = identify(server, request);

    if (routes_screen(server->api, &caller, request, ret_response)) return true;
    if (caller.access != ACCESS_FULL && !key_callers_known(server->api, request))
        request->body_max = min_u64(request->body_max, HTTP_SMALL_BODY);
    return false;
}

/* ---- tiles ----------------------------------------------------------------------------- */

/* A gate may read proofs and hashes, but no records. */
static bool screen_tiles(const struct server *server, const struct http_request *request,
                         struct http_response *ret_response)
{
    if (!server->settings->tiles->is_private) return false;
    const struct caller caller = identify(server, request);

    if (caller.access == ACCESS_FULL ||
        (caller.access == ACCESS_GATE && !text_begins(request->path, "/tile/entries")))
        return false;
    if (caller.access == ACCESS_GATE && !caller.anonymous)
        *ret_response = tiles_refuse(NULL, 403, "reading records requires full access");
    else
        *ret_response = tiles_refuse(
            NULL, 401, "this log requires the header 'Authorization: Bearer TOKEN'");
    return true;
}

/* ---- the listener ---------------------------------------------------------------------- */

/* A balancer probes by IP address and without credentials, even while every worker is busy. */
static bool answer_health(void *context, const struct http_request *request,
                          struct http_response *ret_response)
{
    const struct server *server = context;

    if (server->api == NULL || strcmp(request->path, route_health.path) != 0) return false;
    *ret_response = routes_serve(server->api, &(struct caller){.access = ACCESS_NONE}, request);
    return true;
}

static bool screen(void *context, struct http_request *request,
                   struct http_response *ret_response)
{
    const struct server *server = context;

    const enum part part = part_of(server, request->path);

    if (part == PART_API)
        return screen_api(server, request, ret_response) ||
               screen_body(server, request, ret_response);
    request->body_max = min_u64(request->body_max, HTTP_SMALL_BODY);
    return (part == PART_TILES ? screen_tiles : screen_console)(server, request, ret_response);
}

static struct http_response handle(void *context, const struct http_request *request)
{
    const struct server *server = context;

    if (part_of(server, request->path) == PART_TILES)
        return http_is_read(request) && strcmp(request->path, "/metrics") == 0
                   ? monitoring_metrics(&server->monitored, TILES_TEXT)
                   : tile_server_handle(server->tiles, request);
    const struct caller caller = identify(server, request);

    return routes_serve(server->api, &caller, request);
}

static size_t body_max(const struct server_settings *settings)
{
    if (settings->sidecar_key != NULL) return max_u64(settings->upload_size, ROUTE_COMMAND_MAX);
    if (settings->upload_quota > 0 && settings->upload_size > ROUTE_BODY_MAX)
        return settings->upload_size;
    if (settings->gateway || settings->console || settings->upload_quota > 0)
        return ROUTE_BODY_MAX;
    return TILES_BODY_MAX;
}

/* Returns the options of the main listener. */
static struct http_server_options dispatch_options(struct server *server)
{
    const struct server_settings *settings = server->settings;
    const bool tiles_alone =
        !settings->console && !settings->gateway && settings->api.documents == NULL;

    return (struct http_server_options){
        .address = settings->listen.address,
        .certificate = settings->listen.certificate,
        .key = settings->listen.key,
        .client_ca = settings->access.client_ca,
        .public_url = settings->listen.public_url,
        .proxy_secret_file = settings->access.proxy_secret_file,
        .any_site = tiles_alone && settings->access.client_ca == NULL &&
                    settings->access.proxy_secret_file == NULL,
        .body_max = body_max(settings),
        /* A slow bucket can hold only the workers that are added for it. */
        .workers = (settings->gateway ? GATEWAY_WORKERS : HTTP_WORKERS) +
                   (settings->api.bucket == NULL ? 0U : BUCKET_REQUESTS_MAX),
        .connections = settings->connections,
        .idle_ms = settings->idle_ms,
        .probe = answer_health,
        .screen = screen,
        .handle = handle,
        .refuse = tiles_alone         ? tiles_refuse
                  : settings->gateway ? problem_refuse
                                      : NULL,
        .context = server,
    };
}

/* ---- readiness ------------------------------------------------------------------------- */

enum {
    REUSE_MS = 1000,
    TIMEOUT_MS = 2000,
    PROOF_AGE_MS = 60 * 1000, /* the age that a node's newest status proof can have */
};

/* Returns NULL, or a static sentence if this machine's clock makes a gate refuse new status
 * proofs. An older node reports only the time of its last record, which may be long ago. */
static const char *readiness_of_clock(const struct tally_status_result *status)
{
    const uint64_t now_ms = clock_wall_ms();
    const uint64_t ledger_ms = max_u64(status->clock_ms, status->time_ms);

    if (ledger_ms > now_ms + STATUS_FUTURE_MS)
        return "the server's clock is more than 5 minutes behind the ledger's, so it cannot "
               "verify answers; check the time on this machine and on the nodes";
    if (status->clock_ms != 0 && now_ms + PROOF_AGE_MS > ledger_ms + STATUS_NEW_MS)
        return "the server's clock is more than 9 minutes ahead of the ledger's, so it cannot "
               "verify answers; check the time on this machine and on the nodes";
    return NULL;
}

/* An open connection outlasts a change of the files that authenticate it, so the probe
 * reconnects when the API does. Both keep their connections if the new files are unusable. */
static enum tally_err readiness_connect(struct api *api, const struct cluster_options *options,
                                        struct readiness *readiness)
{
    struct tally_client *client = NULL;
    uint64_t generation = 0;

    if (api != NULL) (void)api_generation(api, &generation, NULL);
    if (readiness->client != NULL && generation == readiness->generation) return TALLY_OK;
    const enum tally_err err = cluster_connect(options, true, &client, NULL);

    if (err != TALLY_OK) return readiness->client == NULL ? err : TALLY_OK;
    tally_client_close(readiness->client);
    readiness->client = client;
    readiness->generation = generation;
    return TALLY_OK;
}

/* Returns NULL, or a static sentence that says what is wrong. It waits 2 seconds for a
 * response, and asks at most once a second. */
static const char *readiness_of_nodes(const struct server *server, struct readiness *readiness)
{
    const struct tally_log_query query = {.from = 1, .limit = 1};
    const struct tally_log_result *log = NULL;
    const struct tally_status_result *status = NULL;
    struct cluster_options options = server->settings->api.cluster;
    enum tally_err err = TALLY_OK;

    if (readiness->asked_ms != 0 && clock_monotonic_ms() - readiness->asked_ms < REUSE_MS)
        return readiness->reason;
    options.timeout_ms = TIMEOUT_MS;
    err = readiness_connect(server->api, &options, readiness);
    /* The read of the log is linearizable, so it fails on a node that is cut off. */
    if (err == TALLY_OK) err = tally_client_log(readiness->client, &query, &log, NULL);
    if (err == TALLY_OK || (err == TALLY_E_ACCESS && !server_reads_log(server->settings)))
        err = tally_client_status(readiness->client, &status, NULL);
    if (err == TALLY_OK) memcpy(&readiness->ledger_id, status->ledger_id, TALLY_HASH_BYTES);
    const char *wrong_clock =
        err == TALLY_OK && options.trust_file != NULL ? readiness_of_clock(status) : NULL;

    tally_client_result_free(log);
    tally_client_result_free(status);
    if (err != TALLY_OK) { /* a new client reads the trust file and the certificate again */
        tally_client_close(readiness->client);
        readiness->client = NULL;
    }
    readiness->asked_ms = clock_monotonic_ms();
    readiness->reason =
        err == TALLY_OK ? wrong_clock
        : err == TALLY_E_ACCESS
            ? "the nodes refuse this server; give it a valid reader certificate with full "
              "access"
            : "the server cannot reach a majority of the nodes; run 'tally cluster status' on "
              "its machine";
    return readiness->reason;
}

/* Likewise for the copy of the log. It does not wait. */
static const char *readiness_of_copy(struct follower *follower)
{
    const struct follower_health health = follower_health(follower);

    if (health.conflict != TALLY_OK)
        return "the nodes' log contradicts the server's copy; see the server's messages";
    if (health.verification != TALLY_OK)
        return "the server cannot verify its copy of the log; see the server's messages";
    if (health.nodes == TALLY_E_IO) {
        follower_wake(follower); /* the next round may be far ahead */
        return "the server cannot extend its copy of the log; see the server's messages";
    }
    return health.caught_up ? NULL : "the server has not copied and verified the log yet";
}

/* A full disk still allows an empty file, so the test writes a byte. */
static bool is_writable(const char *folder)
{
    char path[DISK_PATH_MAX];

    (void)snprintf(path, sizeof path, "%s/.tally-XXXXXX~", folder);
    const int fd = mkostemps(path, 1, O_CLOEXEC);

    if (fd < 0) return false;
    (void)unlink(path);
    const bool written = file_write_on(fd, bytes_of("", 1));

    return close(fd) == 0 && written;
}

/* An expired file is usable: it expires on all replicas at once, and most checks still work. */
static bool is_trust_usable(const char *path, const struct tally_hash *ledger_id)
{
    struct trust_chain *chain = NULL;
    struct arena *arena = arena_or_stop();
    struct bytes text = {0};
    const bool usable =
        disk_read_trust(path, LIMIT_TRUST_FILE_SIZE, arena, &text, NULL) == TALLY_OK &&
        trust_chain_open(text, &chain, NULL) == TALLY_OK &&
        hash_equal(&trust_chain_now(chain)->ledger_id, ledger_id);

    trust_chain_close(chain);
    arena_close(arena);
    return usable;
}

static bool has_secrets(const char *path)
{
    struct http_secrets *secrets = NULL;
    const bool usable =
        path == NULL || http_secrets_open(path, "", NULL, NULL, &secrets, NULL) == TALLY_OK;

    http_secrets_close(secrets);
    return usable;
}

/* Returns NULL, or a static sentence that says which of its files this replica cannot use. */
static const char *readiness_of_files(const struct server *server)
{
    const struct server_settings *settings = server->settings;
    const char *trust = settings->api.cluster.trust_file;

    if (trust != NULL && (server->api == NULL || api_has_trust(server->api)) &&
        !is_trust_usable(trust, &server->readiness.ledger_id))
        return "the trust file is unreadable, invalid or for another ledger";
    if ((server->tokens != NULL && !tokens_usable(server->tokens)) ||
        !has_secrets(settings->access.token_file) ||
        !has_secrets(settings->access.proxy_secret_file))
        return "the file of the tokens or of the proxy's secret is unreadable or invalid";
    if ((server->mirror != NULL && !is_writable(settings->copy.folder.directory)) ||
        (settings->sidecar_state != NULL && !is_writable(settings->sidecar_state)))
        return "the server cannot write to its state folder; check its disk";
    return NULL;
}

/* ---- shared resources ------------------------------------------------------------------ */

/* These do not affect readiness, because all replicas would fail together. A mount or a bucket
 * can hang, so each probe runs in a thread of its own, which the monitoring listener starts.
 * Its one worker waits briefly, and then reports the previous result. */
enum { PROBE_WAIT_MS = 500, PROBE_STEP_MS = 5, PROBE_HUNG_MS = 30 * 1000 };

static bool documents_fail(const struct server *server)
{
    const struct documents *store = server->api == NULL ? NULL : server->api->documents;
    uint64_t available = 0;

    if (store == NULL) return false;
    if (store->bucket != NULL)
        return documents_probe(store, &(struct document_id){0}, NULL) == TALLY_E_IO;
    if (server->settings->upload_quota == 0) return access(store->path, X_OK) != 0;
    return !is_writable(store->path) ||
           disk_available(store->path, &available, NULL) != TALLY_OK ||
           available < UPLOADS_FREE_BYTES_MIN;
}

static bool queue_fails(const struct server *server)
{
    const struct notifier_options *notifier = server->settings->notifier;

    return notifier != NULL && !is_writable(notifier->settings->state.text);
}

static atomic_bool unacknowledged;

/* The previous result stays while the nodes do not respond. */
static bool find_recovery(const struct server *server)
{
    struct tally_client *client = NULL;
    struct recoveries list = {.region = region_open()};

    if (cluster_connect(&server->settings->api.cluster, false, &client, NULL) == TALLY_OK &&
        recoveries_ask(cluster_of(client), UINT64_MAX, &list, NULL) == TALLY_OK)
        unacknowledged = list.count > 0 && !list.items[list.count - 1].acknowledged;
    tally_client_close(client);
    region_close(list.region);
    return false;
}

static struct probe {
    const char *resource; /* NULL: the probe has a metric of its own */
    bool (*fails)(const struct server *server);
    const struct server *server;
    _Atomic uint64_t started_ms; /* monotonic; 0 unless it runs */
    atomic_bool failed;
} probes[] = {{.resource = "documents", .fails = documents_fail},
              {.resource = "notification_queue", .fails = queue_fails},
              {.fails = find_recovery}};

static enum tally_err run_probe(void *context)
{
    struct probe *probe = context;

    probe->failed = probe->fails(probe->server);
    probe->started_ms = 0;
    return TALLY_OK;
}

static void put_resources(void *server, FILE *out)
{
    static const struct metrics_family failing = {"resource_failing", "1 if it is unusable."};
    const uint64_t now_ms = clock_monotonic_ms();

    for (struct probe *probe = probes; probe < probes + COUNT(probes); probe++) {
        const uint64_t started_ms = probe->started_ms;

        if (started_ms != 0 && now_ms > started_ms + PROBE_HUNG_MS) probe->failed = true;
        if (started_ms != 0) continue;
        probe->server = server;
        probe->started_ms = now_ms;
        runtime_start(run_probe, probe);
    }
    metrics_begin(out, "tally_server", &failing);
    for (struct probe *probe = probes; probe < probes + COUNT(probes); probe++) {
        const char *const labels[] = {"resource", probe->resource, NULL};

        while (probe->started_ms == now_ms && clock_monotonic_ms() < now_ms + PROBE_WAIT_MS)
            (void)poll(NULL, 0, PROBE_STEP_MS);
        if (probe->resource != NULL)
            metrics_put_series(out, "tally_server", &failing, labels, probe->failed);
    }
    metrics_put(out, "tally_recovery_unacknowledged",
                "1 if no administrator has acknowledged the newest recovery.", unacknowledged);
}

/* ---- monitoring ------------------------------------------------------------------------ */

static const char *unready(void *context)
{
    struct server *server = context;
    const char *reason = readiness_of_nodes(server, &server->readiness);

    if (reason == NULL) reason = readiness_of_files(server);
    return reason != NULL || server->follower == NULL ? reason
                                                      : readiness_of_copy(server->follower);
}

static struct expiry next_token(void *context, char *ret_name, size_t size)
{
    const struct server *server = context;

    return server->tokens == NULL ? (struct expiry){0}
                                  : tokens_expiry(server->tokens, ret_name, size);
}

static struct expiring expiring_of(const struct server_settings *settings,
                                   struct server *server)
{
    const struct cluster_options *cluster = &settings->api.cluster;

    return (struct expiring){.files = {[EXPIRY_READER] = cluster->certificate.cert_file,
                                       [EXPIRY_TRUST] = cluster->trust_file,
                                       [EXPIRY_NODES_CA] = cluster->ca_file,
                                       [EXPIRY_HTTPS] = settings->listen.certificate,
                                       [EXPIRY_CLIENT_CA] = settings->access.client_ca},
                             .reads_nodes = true,
                             .token = next_token,
                             .context = server};
}

static void put_metrics(void *context, FILE *out)
{
    const struct server *server = context;

    if (server->follower != NULL) {
        const struct follower_health health = follower_health(server->follower);
        const uint64_t lag_s = health.lag_ms / 1000;

        metrics_put(out, "tally_mirror_copied_records", "Records in the copy of the log.",
                    (double)health.copied);
        metrics_put(out, "tally_mirror_verified_records",
                    "Records of it that have been verified.", (double)health.verified);
        metrics_put(out, "tally_mirror_lag_seconds",
                    "Time since the copy last had the nodes' newest checkpoint.",
                    (double)lag_s);
        metrics_put_free_space(out, server->settings->copy.folder.directory);
    }
    if (server->settings->api.bucket != NULL)
        metrics_put(out, "tally_bucket_failures_total", "Failed requests to the bucket.",
                    (double)server->settings->api.bucket->failures);
    if (server->tiles != NULL) tile_server_metrics(server->tiles, out);
    if (server->notifier != NULL) notifier_metrics(server->notifier, out);
}

/* ---- opening --------------------------------------------------------------------------- */

static enum tally_err printed(const struct server *server, enum tally_err err,
                              const struct tally_diag *diag)
{
    return err == TALLY_OK ? err : output_fail(server->output, err, diag);
}

static enum tally_err open_access(struct server *server)
{
    const struct server_settings *settings = server->settings;
    struct tally_diag diag = {""};
    enum tally_err err = sign_init();

    if (err == TALLY_OK) err = cluster_check_ca(&settings->api.cluster, &diag);
    if (err == TALLY_OK && settings->access.tokens != NULL)
        err = tokens_open(settings->access.tokens, server->output, &server->tokens, &diag);
    if (err == TALLY_OK && settings->access.token_file != NULL)
        err = http_secrets_open(settings->access.token_file, "token", runtime_log, NULL,
                                &server->plain_tokens, &diag);
    if (err == TALLY_OK && settings->access.links_by != NULL)
        err = console_readers_open(settings->access.links_by, server->output, &server->readers,
                                   &diag);
    return printed(server, err, &diag);
}

/* A console alone can show the ledger without a writer, so it tolerates an unusable trust
 * file. */
static bool is_console_alone(const struct server_settings *settings)
{
    return settings->console && !settings->gateway && settings->tiles == NULL;
}

static enum tally_err open_writer(struct server *server)
{
    const struct server_settings *settings = server->settings;
    const char *key = settings->sidecar_key;
    struct tally_diag diag = {""};
    enum tally_err err = key == NULL ? TALLY_OK : keyfile_user_load(key, &server->key, &diag);

    if (err == TALLY_OK && key != NULL) /* a passphrase is needed now, not during a request */
        err = key_source_unlock(&server->key.signer, bytes_of(NULL, 0), &diag);
    if (err == TALLY_OK)
        err = writer_open(server->api, key == NULL ? NULL : &server->key.signer,
                          settings->sidecar_state, &diag);
    if (err == TALLY_OK || !is_console_alone(settings)) return printed(server, err, &diag);
    output_note(server->output, "the console is read-only: %s", diag.text);
    return TALLY_OK;
}

static enum tally_err open_api(struct server *server)
{
    const struct server_settings *settings = server->settings;
    struct api *api = server->api = api_open(server->output, &settings->api);
    enum tally_err err = is_console_alone(settings) ? TALLY_OK : api_check(api);

    if (err == TALLY_OK) err = api_open_documents(api);
    api->console_queries = settings->console ? console_queries : NULL;
    api->signature_requests = server->signature_requests;
    api->upload_quota = settings->upload_quota;
    api->upload_size = settings->upload_size;
    api->key_access = api->documents != NULL && settings->key_access;
    api->keys_read_all = settings->keys_read_all;
    if (err == TALLY_OK && !settings->read_only && settings->api.cluster.trust_file != NULL)
        err = open_writer(server);
    api->read_only = settings->read_only || (settings->console && api->writer == NULL);
    return err;
}

/* Several `tally notify` with different targets may share a state folder. All but the first
 * then keep a temporary copy. */
static enum tally_err open_mirror(struct server *server, struct tally_diag *diag)
{
    const struct notifier_options *notifier = server->settings->notifier;
    struct mirror_options folder = server->settings->copy.folder;

    folder.output = server->output;
    const enum tally_err err = mirror_open(&folder, &server->mirror, diag);

    if (err != TALLY_E_BUSY || notifier == NULL || notifier->shared) return err;
    folder.directory = NULL;
    return mirror_open(&folder, &server->mirror, diag);
}

/* An unusable trust file is reported before the folder is created. */
static enum tally_err open_copy(struct server *server)
{
    const struct server_settings *settings = server->settings;
    struct source source = {.directory = NULL};
    struct tally_diag diag = {""};
    enum tally_err err =
        source_load_trust(server->output, settings->copy.follower.log.trust_file, &source);

    if (err == TALLY_OK) err = printed(server, open_mirror(server, &diag), &diag);
    if (err == TALLY_OK && settings->tiles != NULL)
        err = tile_server_open(server->output, settings->tiles, server->mirror,
                               &settings->copy.follower, source.trust, &server->tiles);
    source_close(&source);
    return err;
}

static void close_parts(struct server *server)
{
    notifier_close(server->notifier);
    tile_server_close(server->tiles);
    mirror_close(server->mirror);
    if (server->api != NULL) writer_close(server->api->writer);
    api_close(server->api);
    signature_requests_close(server->signature_requests);
    keyfile_user_wipe(&server->key);
    console_readers_close(server->readers);
    tokens_close(server->tokens);
    http_secrets_close(server->plain_tokens);
}

/* ---- the document store ---------------------------------------------------------------- */

enum { SAMPLED_RECORDS = 10 * 1000 };

static enum tally_err refuse_any(void *context, const struct document_id *id)
{
    (void)context;
    (void)id;
    return TALLY_E_CONFLICT;
}

/* Warns of retention, and of an empty store. It can be slow, and the process may exit during
 * it, so it uses nothing that server_run() closes. */
static enum tally_err check_store(void *context)
{
    struct api *api = context;
    struct inventory named = {0};
    struct tally_client *client = NULL;
    struct tally_diag diag = {""};
    bool lacks = false;

    if (api->settings.bucket != NULL)
        bucket_warn_of_retention(api->settings.bucket, api->output);
    if (documents_list(api->documents, refuse_any, NULL, &diag) == TALLY_OK &&
        api_take_client(api, &client, &diag) == TALLY_OK)
        (void)!inventory_read(&named, cluster_of(client), SAMPLED_RECORDS, &diag);
    api_return_client(api, client);
    for (uint32_t i = 0; i < named.count; i++) lacks |= !named.entries[i].erased;
    if (lacks)
        output_note(api->output,
                    "warning: the store %s has none of the documents that the log names; copy "
                    "them from the former store or a snapshot with 'tally documents restore'",
                    api->documents->path);
    inventory_close(&named);
    return TALLY_OK;
}

/* ---- running --------------------------------------------------------------------------- */

enum { URL_SIZE = 1024 };

/* Browsers refuse passkeys at an IP address, but allow them at localhost. */
static void announce(const struct server *server, const char *url, char to[URL_SIZE])
{
    static const char *const local[] = {"http://127.0.0.1:", "http://[::1]:"};
    const struct server_settings *settings = server->settings;
    FILE *out = server->output->out;
    const char *start = "";

    for (size_t i = 0; i < COUNT(local); i++)
        if (settings->console && settings->listen.public_url == NULL &&
            text_begins(url, local[i])) {
            start = "http://localhost:";
            url += strlen(local[i]);
        }
    (void)snprintf(to, URL_SIZE, "%s%s", start, url);
    (void)fprintf(out, "%s\n", to);
    (void)fflush(out);
}

static void follow_nodes(struct server *server)
{
    struct follower_options options = server->settings->copy.follower;

    if (server->tiles != NULL)
        options.hooks = tile_server_hooks(server->tiles);
    else if (server->settings->copy.folder.shared)
        options.hooks = tiles_follow_unserved(mirror_folder(server->mirror));
    ALLOCATED(follower_start(server->mirror, &options, &server->follower) == TALLY_OK);
    if (server->tiles != NULL) tile_server_start(server->tiles, server->follower);
    api_mirror_share(server->mirror, server->follower);
}

enum tally_err server_run(struct output *output, const struct server_settings *settings)
{
    struct server server = {.output = output,
                            .settings = settings,
                            .monitored = {unready, put_metrics, &server,
                                          expiring_of(settings, &server), put_resources}};
    struct http_server *listener = NULL;
    char url[URL_SIZE] = "";
    struct tally_diag diag = {""};
    enum tally_err err = open_access(&server);

    if (settings->api.bucket != NULL) settings->api.bucket->log = output;
    server.signature_requests = signature_requests_open(settings->signature_requests);
    if (err == TALLY_OK &&
        (settings->console || settings->gateway || settings->api.documents != NULL))
        err = open_api(&server);
    if (err == TALLY_OK && settings->notifier != NULL)
        err = notifier_open(output, settings->notifier, &server.notifier);
    /* `tally notify` keeps its copy in the folder that the notifier creates. */
    if (err == TALLY_OK && settings->copy.folder.directory != NULL) err = open_copy(&server);
    if (err == TALLY_OK)
        err = printed(
            &server, runtime_open(output, &settings->runtime, &server.monitored, &diag), &diag);
    if (err == TALLY_OK && settings->listen.address != NULL) {
        const struct http_server_options options = dispatch_options(&server);

        err = printed(&server, runtime_listen(&options, &listener, &diag), &diag);
    }
    if (err != TALLY_OK) {
        close_parts(&server);
        return err;
    }
    if (server.api != NULL) server.api->server = listener;
    if (server.mirror != NULL) follow_nodes(&server);
    if (settings->api.documents != NULL) runtime_start(check_store, server.api);
    mirror_sweep();
    if (listener != NULL) announce(&server, http_server_url(listener), url);
    /* Nobody could follow the links in notifications to such an address. */
    const bool any = strstr(url, "://0.0.0.0:") != NULL || strstr(url, "://[::]:") != NULL;

    if (server.notifier != NULL)
        notifier_start(server.notifier, server.mirror, server.follower,
                       server.signature_requests, settings->console && !any ? url : NULL);
    err = runtime_run();
    follower_stop(server.follower);
    notifier_stop(server.notifier);
    api_mirror_end();
    packs_remove();
    runtime_exit(err);
}

/* The server stores nothing about links, so it cannot tell whether they have scopes. */
static void warn_unscoped(const struct server *server)
{
    const struct access_settings *access = &server->settings->access;
    const char *const callers[] = {
        access->links_by != NULL ? "access links without a scope" : NULL,
        access->proxy != ACCESS_NONE ? "the proxy's requests without " SCOPE_HEADER : NULL,
        access->client_ca != NULL ? "callers with a certificate" : NULL,
        access->anonymous != ACCESS_NONE ? "anonymous callers" : NULL};

    if (server->settings->api.documents == NULL || access->default_scope[0] != '\0') return;
    if (server->tokens != NULL) tokens_warn_unscoped(server->tokens);
    for (size_t i = 0; i < COUNT(callers); i++)
        if (callers[i] != NULL)
            output_note(server->output,
                        "warning: %s read documents of every team; set 'default_scope' in "
                        "'access' to " SCOPE_NONE ", or to " SCOPE_ALL " if that is intended",
                        callers[i]);
}

enum tally_err server_check(struct output *output, const struct server_settings *settings,
                            bool with_probe)
{
    struct server server = {.output = output, .settings = settings};
    const struct http_server_options options = dispatch_options(&server);
    struct tally_diag diag = {""};
    enum tally_err err = open_access(&server);

    if (err == TALLY_OK) {
        server.api = api_open(output, &settings->api);
        err = api_check(server.api);
    }
    if (err == TALLY_OK && options.address != NULL)
        err = printed(&server, http_server_check(&options, &diag), &diag);
    if (err == TALLY_OK) warn_unscoped(&server);
    if (err == TALLY_OK && settings->api.bucket != NULL) {
        err = api_open_documents(server.api);
        if (err == TALLY_OK) {
            /* The probe comes first, because its replies can reveal versioning. */
            if (with_probe) err = bucket_run_probe(settings->api.bucket, output);
            bucket_warn_of_retention(settings->api.bucket, output);
        }
    }
    close_parts(&server);
    return err;
}
