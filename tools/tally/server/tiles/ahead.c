#include "server/tiles/ahead.h"

#include <poll.h>
#include <pthread.h>

#include "base/alloc.h"
#include "http_server/server.h"
#include "log/mirror/folder.h"

enum {
    AHEAD_RECORDS = 64 * 1024, /* a tile that needs more new records gets status 404 at once */
    QUEUE = 128,               /* so do further requests */
    WAIT_MS = 2000,            /* for a round */
    PAUSE_MS = 50,             /* between rounds, which limits what clients cost the nodes */
};

struct tiles_ahead {
    const struct tiles_site *site;
    struct follower *follower;

    pthread_mutex_t lock; /* protects the fields below */
    pthread_cond_t arrived;
    const struct http_request *queue[QUEUE];
    uint32_t count;
};

/* The requests are taken before the round begins, so it finds any checkpoint that they know. */
static void *run(void *context)
{
    struct tiles_ahead *ahead = context;
    const struct http_request *taken[QUEUE];

    for (;;) {
        (void)pthread_mutex_lock(&ahead->lock);
        while (ahead->count == 0) (void)pthread_cond_wait(&ahead->arrived, &ahead->lock);
        const uint32_t count = ahead->count;

        for (uint32_t i = 0; i < count; i++) taken[i] = ahead->queue[i];
        ahead->count = 0;
        (void)pthread_mutex_unlock(&ahead->lock);
        follower_copy_now(ahead->follower, WAIT_MS);
        for (uint32_t i = 0; i < count; i++)
            http_answer(taken[i], tiles_read(ahead->site, taken[i]));
        (void)poll(NULL, 0, PAUSE_MS);
    }
    return NULL;
}

struct tiles_ahead *tiles_ahead_start(const struct tiles_site *site, struct follower *follower)
{
    struct tiles_ahead *ahead = alloc_or_stop(sizeof *ahead);
    pthread_t thread;

    *ahead = (struct tiles_ahead){.site = site, .follower = follower};
    (void)pthread_mutex_init(&ahead->lock, NULL);
    (void)pthread_cond_init(&ahead->arrived, NULL);
    ALLOCATED(pthread_create(&thread, NULL, run, ahead) == 0 && pthread_detach(thread) == 0);
    return ahead;
}

bool tiles_ahead_defer(struct tiles_ahead *ahead, const struct http_request *request)
{
    const uint64_t size = tile_folder_size(ahead->site->folder, TILE_LATEST);
    uint64_t index;
    uint32_t width;
    int level;

    if (request->path[0] != '/' ||
        !tiles_path_parse(request->path + 1, &level, &index, &width) ||
        width <= tiles_width(level, index, size) ||
        width > tiles_width(level, index, size + AHEAD_RECORDS) ||
        follower_health(ahead->follower).nodes != TALLY_OK)
        return false;
    (void)pthread_mutex_lock(&ahead->lock);
    const bool room = ahead->count < QUEUE;

    if (room) {
        http_defer(request);
        ahead->queue[ahead->count++] = request;
        (void)pthread_cond_signal(&ahead->arrived);
    }
    (void)pthread_mutex_unlock(&ahead->lock);
    return room;
}
