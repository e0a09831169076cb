/* Routes the requests of the tile server, and lets those for tiles just beyond the copy wait.
 *
 * A client behind a balancer may have its checkpoint from another replica. Its request waits
 * for one round of the follower, without occupying a worker. One thread starts the rounds, and
 * runs until the process exits. */
#include "server/tiles/tile_server.h"

#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/text/text.h"
#include "http_server/server.h"
#include "log/mirror/folder.h"
#include "log/mirror/follow.h"
#include "server/runtime/runtime.h"
#include "server/tiles/follow.h"
#include "server/tiles/read.h"
#include "server/tiles/status.h"

enum {
    AHEAD_RECORDS = 64 * 1024, /* a tile that needs more new records gets status 404 at once */
    QUEUE = 128,               /* so do further requests */
    WAIT_MS = 2000,            /* for a round */
    PAUSE_MS = 50,             /* between rounds, which limits what clients cost the nodes */
};

struct tile_server {
    struct tiles_site site;
    struct tiles_follow follow;
    struct tiles_status *status;

    pthread_mutex_t lock; /* protects the requests below, which wait for a round */
    pthread_cond_t arrived;
    const struct http_request *queue[QUEUE];
    uint32_t count;
};

/* ---- tiles beyond the copy ---- */

/* The requests are taken before the round begins, so it finds any checkpoint that they know. */
static enum tally_err run_rounds(void *context)
{
    struct tile_server *server = context;
    const struct http_request *taken[QUEUE];

    for (;;) {
        (void)pthread_mutex_lock(&server->lock);
        while (server->count == 0) (void)pthread_cond_wait(&server->arrived, &server->lock);
        const uint32_t count = server->count;

        for (uint32_t i = 0; i < count; i++) taken[i] = server->queue[i];
        server->count = 0;
        (void)pthread_mutex_unlock(&server->lock);
        follower_copy_now(server->follow.follower, WAIT_MS);
        for (uint32_t i = 0; i < count; i++)
            http_answer(taken[i], tiles_read(&server->site, taken[i]));
        (void)poll(NULL, 0, PAUSE_MS);
    }
    return TALLY_OK;
}

/* Returns whether it has deferred this GET or HEAD request, which it then answers within a few
 * seconds. Call it from the server's `handle`. */
static bool defer_if_ahead(struct tile_server *server, const struct http_request *request)
{
    const uint64_t size = tile_folder_size(server->site.folder, TILE_LATEST);
    uint64_t index;
    uint32_t width;
    int level;

    if (request->path[0] != '/' ||
        !tiles_path_parse(request->path + 1, &level, &index, &width) ||
        width <= tiles_width(level, index, size) ||
        width > tiles_width(level, index, size + AHEAD_RECORDS) ||
        follower_health(server->follow.follower).nodes != TALLY_OK)
        return false;
    (void)pthread_mutex_lock(&server->lock);
    const bool room = server->count < QUEUE;

    if (room) {
        http_defer(request);
        server->queue[server->count++] = request;
        (void)pthread_cond_signal(&server->arrived);
    }
    (void)pthread_mutex_unlock(&server->lock);
    return room;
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
    const bool reads =
        strcmp(request->method, "GET") == 0 || strcmp(request->method, "HEAD") == 0;

    if (reads && strcmp(request->path, "/status") == 0)
        return tiles_status_handle(server->status, request);
    if (reads && defer_if_ahead(server, request)) return (struct http_response){0};
    return tiles_read(&server->site, request);
}

void tile_server_metrics(struct tile_server *server, FILE *out)
{
    tiles_follow_metrics(&server->follow, out);
    tiles_status_metrics(server->status, out);
}

/* ---- starting ---- */

enum tally_err tile_server_open(struct output *output, const struct tiles_settings *settings,
                                struct mirror *mirror, const struct follower_options *follower,
                                const struct trust *trust, struct tile_server **ret_server)
{
    struct tile_server *server = alloc_or_stop(sizeof *server);
    struct tile_folder *folder = mirror_folder(mirror);

    *server = (struct tile_server){
        .site = {.folder = folder, .prefix = "/", .is_private = settings->is_private},
        .follow = {.output = output,
                   .log = follower->log,
                   .mirror = mirror,
                   .folder = folder,
                   .has_token = settings->is_private,
                   .witnesses = {.output = output,
                                 .folder = folder,
                                 .ca_file = settings->witness_ca_file,
                                 .interval_ms = follower->interval_ms,
                                 .timeout_ms = settings->witness_timeout_ms,
                                 .resubmit_ms = settings->resubmit_ms}}};
    const enum tally_err err = tiles_follow_open(&server->follow, trust);

    if (err == TALLY_OK)
        *ret_server = server;
    else
        tile_server_close(server);
    return err;
}

struct follower_hooks tile_server_hooks(struct tile_server *server)
{
    return tiles_follow_hooks(&server->follow);
}

void tile_server_start(struct tile_server *server, struct follower *follower)
{
    server->follow.follower = follower;
    server->status = tiles_status_start(&server->follow);
    (void)pthread_mutex_init(&server->lock, NULL);
    (void)pthread_cond_init(&server->arrived, NULL);
    runtime_start(run_rounds, server);
}

void tile_server_close(struct tile_server *server)
{
    if (server == NULL) return;
    tiles_follow_close(&server->follow);
    free(server);
}
