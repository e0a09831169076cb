#include "server/serve/readiness.h"

#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "auditor/log/cluster.h"
#include "auditor/log/mirror/follow.h"
#include "auditor/log/recoveries.h"
#include "base/count.h"
#include "base/os/clock.h"
#include "base/os/file.h"
#include "bucket/bucket.h"
#include "crypto/hash.h"
#include "gate/check/result.h"
#include "http_server/bearer.h"
#include "program/allocated.h"
#include "server/api/uploads.h"
#include "server/runtime/metrics.h"
#include "server/serve/access_watch.h"
#include "server/sign_in/sign_in.h"
#include "wire/trust_holder.h"

/* ---- readiness ------------------------------------------------------------------------- */

enum {
    REUSE_MS = 1000,
    TIMEOUT_MS = 2000,
    PROOF_AGE_MS = 60 * 1000, /* the age that a node's newest status proof can have */
};

/* Returns NULL, or a static sentence if this machine's clock makes a gate refuse new status
 * proofs. */
static const char *readiness_of_clock(const struct tally_status_result *status)
{
    const uint64_t now_ms = clock_wall_ms();
    const uint64_t ledger_ms = max_u64(status->clock_ms, status->time_ms);

    if (ledger_ms > now_ms + STATUS_FUTURE_MS)
        return "the server's clock is more than 5 minutes behind the ledger's, so it cannot "
               "verify answers; check the time on this machine and on the nodes";
    if (now_ms + PROOF_AGE_MS > ledger_ms + STATUS_NEW_MS)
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
    struct buffer *content = NULL;
    const bool usable = trust_holder_read(path, &content, NULL) == TALLY_OK &&
                        trust_chain_open(buffer_bytes(content), &chain, NULL) == TALLY_OK &&
                        hash_equal(&trust_chain_now(chain)->ledger_id, ledger_id);

    trust_chain_close(chain);
    buffer_release(content);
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
    if (server->watch != NULL) access_watch_metrics(server->watch, out);
    sign_in_metrics(server->sign_in, out);
    if (server->tiles != NULL) tile_server_metrics(server->tiles, out);
    if (server->notifier != NULL) notifier_metrics(server->notifier, out);
}

struct monitored readiness_monitored(struct server *server)
{
    return (struct monitored){unready, put_metrics, server,
                              expiring_of(server->settings, server), put_resources};
}
