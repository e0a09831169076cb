/* Routes the requests of the tile server, and lets those for tiles just beyond the copy wait.
 *
 * Its hooks add the check for restricted readers and the outside witnesses to the follower.
 *
 * A client behind a balancer may have its checkpoint from another replica. Its request waits
 * for one round of the follower, without occupying a worker. One thread starts the rounds, and
 * runs until the process exits. */
#include "server/tiles/tile_server.h"

#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "auditor/log/mirror/folder.h"
#include "base/fail.h"
#include "base/os/disk.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "http_server/server.h"
#include "program/allocated.h"
#include "server/runtime/metrics.h"
#include "server/runtime/runtime.h"
#include "server/tiles/cosigning.h"
#include "server/tiles/read.h"
#include "server/tiles/status.h"

enum {
    AHEAD_RECORDS = 64 * 1024, /* a tile that needs more new records gets status 404 at once */
    WAIT_MS = 2000,            /* for a round */
    PAUSE_MS = 50,             /* between rounds, which limits what clients cost the nodes */
};

struct tile_server {
    struct tiles_site site;
    struct output *output;
    struct source_options log; /* the nodes */
    struct mirror *mirror;
    struct follower *follower; /* NULL until the server has started */
    struct tiles_status *status;

    struct cosigning_options witnesses;
    atomic_bool witnessed;          /* `checkpoint` waits for outside witnesses */
    struct tally_hash digest;       /* cosigning_digest() of the last trust file */
    pthread_mutex_t cosigning_lock; /* the copying thread holds it to change the next member */
    /* If not NULL, it gets each new note and publishes `checkpoint` in place of the loop. */
    struct cosigning *cosigning;

    struct queue *waiting; /* requests that wait for a round; further ones get status 404 */
};

/* ---- restricted readers ---- */

/* The file exists while the nodes restrict readers, so that the server does not disclose the
 * log if it is started without a token while they are down. */
#define RESTRICTED "restricted"

static bool has_marker(const struct tiles_site *site, char ret_path[DISK_PATH_MAX])
{
    (void)snprintf(ret_path, DISK_PATH_MAX, "%s/" RESTRICTED,
                   tile_folder_directory(site->folder));
    return access(ret_path, F_OK) == 0;
}

bool tiles_were_open(struct tile_folder *folder)
{
    char path[DISK_PATH_MAX];

    return tile_folder_size(folder, TILE_LATEST) > 0 &&
           !has_marker(&(struct tiles_site){.folder = folder}, path);
}

static enum tally_err note_restriction(const struct tiles_site *site, bool restricted,
                                       struct tally_diag *diag)
{
    static const char text[] =
        "The nodes restrict readers; 'tally tiles' needs --token-file.\n";
    char path[DISK_PATH_MAX];
    enum tally_err err = TALLY_OK;

    if (restricted && !has_marker(site, path))
        err = export_file_write_synced(tile_folder_directory(site->folder), RESTRICTED,
                                       text_bytes(text), diag);
    if (!restricted && has_marker(site, path)) (void)unlink(path);
    if (!restricted || site->is_private) return err;
    return fail(diag, TALLY_E_INVALID,
                "the nodes restrict who may read, but this server would disclose every "
                "record to anyone; add --token-file=FILE, or remove tiles.public");
}

static enum tally_err check_restriction(const struct tiles_site *site,
                                        const struct source *source, struct tally_diag *diag)
{
    const struct tally_status_result *status = NULL;
    const enum tally_err err = tally_client_status(source->client, &status, diag);

    if (err != TALLY_OK) return err;
    const bool restricted = status->readers != 0;
    const bool behind = (status->reading_flags & TALLY_READING_BEHIND) != 0;
    tally_client_result_free(status);
    if (!behind) return note_restriction(site, restricted, diag);
    if (site->is_private) return TALLY_OK;
    return fail(diag, TALLY_E_BUSY,
                "the node is still catching up, and cannot say who may read");
}

static enum tally_err admit_unserved(void *folder, const struct source *source,
                                     struct tally_diag *diag)
{
    return check_restriction(&(struct tiles_site){folder, .is_private = true}, source, diag);
}

static void failed_unserved(void *folder, enum tally_err err)
{
    if (err == TALLY_E_ACCESS)
        (void)note_restriction(&(struct tiles_site){folder, .is_private = true}, true, NULL);
}

struct follower_hooks tiles_follow_unserved(struct tile_folder *folder)
{
    return (struct follower_hooks){
        .context = folder, .admit = admit_unserved, .failed = failed_unserved};
}

/* ---- outside witnesses ---- */

/* Prints any error, after which the previous witnesses stay. They cannot publish a new note
 * that the trust file rejects, because each offer brings its quorum. */
static enum tally_err take_witnesses(struct tile_server *server, const struct trust *trust)
{
    struct cosigning *previous = server->cosigning, *next = NULL;
    struct tally_diag diag = {""};
    const enum tally_err err = cosigning_open(&server->witnesses, trust, &next, &diag);

    server->digest = cosigning_digest(trust);
    if (err == TALLY_OK) {
        (void)pthread_mutex_lock(&server->cosigning_lock);
        server->cosigning = next;
        (void)pthread_mutex_unlock(&server->cosigning_lock);
        cosigning_close(previous);
    }
    server->witnessed =
        server->cosigning != NULL || !trust_satisfied(trust, ~trust_outsiders(trust));
    return err == TALLY_OK ? err : output_fail(server->output, err, &diag);
}

/* ---- the hooks of a round ---- */

static enum tally_err admit(void *context, const struct source *source, struct tally_diag *diag)
{
    struct tile_server *server = context;
    const struct tally_hash digest = cosigning_digest(source->trust);

    if (!hash_equal(&digest, &server->digest) &&
        take_witnesses(server, source->trust) == TALLY_OK)
        output_note(server->output, "the outside witnesses in the trust file have changed");
    return check_restriction(&server->site, source, diag);
}

/* Witnesses refuse a rollback. */
static bool keeps_lost(void *context)
{
    const struct tile_server *server = context;

    return server->cosigning != NULL;
}

static enum tally_err copied(void *context, const struct source *source,
                             struct tally_diag *diag)
{
    const struct tile_server *server = context;

    if (server->cosigning != NULL) return cosigning_offer(server->cosigning, source, diag);
    return source->found.unwitnessed
               ? TALLY_OK
               : tile_folder_publish(server->site.folder, source->checkpoint.note, diag);
}

static void failed(void *context, enum tally_err err)
{
    const struct tile_server *server = context;
    struct tally_diag diag = {""};

    /* A node that refuses this server restricts readers, and has not said so otherwise. */
    if (err == TALLY_E_ACCESS &&
        note_restriction(&server->site, true, &diag) == TALLY_E_INVALID)
        err = output_fail(server->output, TALLY_E_INVALID, &diag);
    if (err == TALLY_E_INVALID) runtime_fail(err);
}

/* ---- tiles beyond the copy ---- */

/* The requests are taken before the round begins, so it finds any checkpoint that they know. */
static enum tally_err run_rounds(void *context)
{
    struct tile_server *server = context;
    const struct http_request *taken[TILES_QUEUE];

    for (;;) {
        const size_t count = tiles_take_requests(server->waiting, UINT64_MAX, taken);

        follower_copy_now(server->follower, WAIT_MS);
        for (size_t i = 0; i < count; i++)
            http_answer(taken[i], tiles_read(&server->site, taken[i]));
        (void)poll(NULL, 0, PAUSE_MS);
    }
    return TALLY_OK;
}

/* Is the request for a tile that the next round may bring? */
static bool is_ahead(struct tile_server *server, const struct http_request *request)
{
    const uint64_t size = tile_folder_size(server->site.folder, TILE_LATEST);
    uint64_t index;
    uint32_t width;
    int level;

    return request->path[0] == '/' &&
           tiles_path_parse(request->path + 1, &level, &index, &width) &&
           width > tiles_width(level, index, size) &&
           width <= tiles_width(level, index, size + AHEAD_RECORDS) &&
           follower_health(server->follower).nodes == TALLY_OK;
}

/* ---- requests ---- */

bool tile_server_owns(const char *path)
{
    return strcmp(path, "/checkpoint") == 0 || strcmp(path, "/latest") == 0 ||
           strcmp(path, "/status") == 0 || text_begins(path, "/tile/") ||
           text_begins(path, "/chain/");
}

struct http_response tile_server_handle(struct tile_server *server,
                                        const struct http_request *request)
{
    if (http_is_read(request) && strcmp(request->path, "/status") == 0)
        return tiles_status_handle(server->status, request);
    if (!http_is_read(request) || !is_ahead(server, request))
        return tiles_read(&server->site, request);
    http_defer(request);
    if (!queue_push(server->waiting, (void *)request))
        http_answer(request, tiles_read(&server->site, request));
    return (struct http_response){0};
}

void tile_server_metrics(struct tile_server *server, FILE *out)
{
    const struct follower_health health = follower_health(server->follower);
    const uint64_t lag_s = health.lag_ms / 1000;

    metrics_put(out, "tally_tiles_checkpoint_records", "Tree size of /checkpoint.",
                (double)tile_folder_size(server->site.folder, TILE_CHECKPOINT));
    metrics_put(out, "tally_tiles_latest_records", "Tree size of /latest.",
                (double)tile_folder_size(server->site.folder, TILE_LATEST));
    metrics_put(out, "tally_tiles_ledger_lag_seconds",
                "Time since the server last had the nodes' newest checkpoint.", (double)lag_s);
    metrics_put(out, "tally_tiles_failed_rounds_total",
                "Attempts to copy new records that failed.", (double)health.failures);
    metrics_put(out, "tally_tiles_conflict",
                "1 if the nodes' log does not extend the served log.",
                health.conflict != TALLY_OK);
    (void)pthread_mutex_lock(&server->cosigning_lock);
    cosigning_metrics(server->cosigning, out);
    (void)pthread_mutex_unlock(&server->cosigning_lock);
    tiles_status_metrics(server->status, out);
}

/* ---- starting ---- */

enum tally_err tile_server_open(struct output *output, const struct tiles_settings *settings,
                                struct mirror *mirror, const struct follower_options *follower,
                                const struct trust *trust, struct tile_server **ret_server)
{
    struct tile_server *server = *ret_server = alloc_or_stop(sizeof *server);
    struct tile_folder *folder = mirror_folder(mirror);
    char path[DISK_PATH_MAX];

    *server = (struct tile_server){
        .site = {.folder = folder, .prefix = "/", .is_private = settings->is_private},
        .output = output,
        .log = follower->log,
        .mirror = mirror,
        .witnesses = {.output = output,
                      .folder = folder,
                      .settings = *settings,
                      .interval_ms = follower->interval_ms},
        .cosigning_lock = PTHREAD_MUTEX_INITIALIZER};
    if (settings->is_private || !has_marker(&server->site, path))
        return take_witnesses(server, trust);
    return output_failf(output, TALLY_E_INVALID,
                        "the nodes restrict who may read; add --token-file=FILE or remove "
                        "tiles.public, or delete '%s' if they no longer do",
                        path);
}

struct follower_hooks tile_server_hooks(struct tile_server *server)
{
    return (struct follower_hooks){server, admit, copied, failed, keeps_lost};
}

void tile_server_start(struct tile_server *server, struct follower *follower)
{
    server->follower = follower;
    server->status = tiles_status_start(server->output, server->mirror, follower, &server->log,
                                        &server->witnessed);
    ALLOCATED(queue_open(TILES_QUEUE, &server->waiting) == TALLY_OK);
    runtime_start(run_rounds, server);
}

void tile_server_close(struct tile_server *server)
{
    if (server == NULL) return;
    cosigning_close(server->cosigning);
    free(server);
}
