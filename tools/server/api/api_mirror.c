#include "server/api/api_mirror.h"

#include <poll.h>

#include "base/os/clock.h"
#include "crypto/hash.h"

enum { CHECKPOINT_WAIT_MS = 5 * 1000, CHECKPOINT_POLL_MS = 50 };
enum { WAIT_MS = 8 * 1000, INTERVAL_MS = 60 * 1000 }; /* each request also starts a round */

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards these three */
static struct mirror *the_mirror;
static struct follower *the_follower;
static uint64_t synced_generation = UINT64_MAX; /* api_generation() before the last catch-up */

void api_mirror_share(struct mirror *mirror, struct follower *follower)
{
    the_mirror = mirror;
    the_follower = follower;
}

enum tally_err api_mirror(struct api *api, struct mirror_reader **ret_reader,
                          struct tally_diag *diag)
{
    const struct follower_options options = {
        .log = api_log_source(&api->settings), .interval_ms = INTERVAL_MS, .renew = true};
    const struct mirror_options folder = {.output = api->output};
    uint64_t generation = 0;
    enum tally_err err = TALLY_OK;

    (void)api_generation(api, &generation, NULL);
    (void)pthread_mutex_lock(&lock);
    if (the_mirror == NULL) err = mirror_open(&folder, &the_mirror, diag);
    if (err == TALLY_OK && the_follower == NULL)
        err = follower_start(the_mirror, &options, &the_follower);
    (void)pthread_mutex_unlock(&lock);

    if (err == TALLY_OK) err = follower_catch_up(the_follower, WAIT_MS, diag);
    (void)pthread_mutex_lock(&lock);
    synced_generation = err == TALLY_OK ? generation : UINT64_MAX;
    (void)pthread_mutex_unlock(&lock);
    if (err == TALLY_OK) err = mirror_reader_open(the_mirror, ret_reader, diag);
    return err != TALLY_OK && problem_status(err) < 500 ? TALLY_E_IO : err;
}

struct mirror_progress api_mirror_progress(void)
{
    struct mirror_progress progress = {0};

    (void)pthread_mutex_lock(&lock);
    if (the_mirror != NULL) progress = mirror_progress_of(the_mirror);
    (void)pthread_mutex_unlock(&lock);
    return progress;
}

uint64_t api_mirror_size(void)
{
    (void)pthread_mutex_lock(&lock);
    const uint64_t size = the_mirror == NULL ? 0 : mirror_size(the_mirror);

    (void)pthread_mutex_unlock(&lock);
    return size;
}

/* A round also notices a new trust file, and reports the follower's failures. */
static bool needs_round(struct api *api)
{
    uint64_t generation = 0;

    if (api_generation(api, &generation, NULL) != TALLY_OK) return true;
    (void)pthread_mutex_lock(&lock);
    const bool synced = synced_generation == generation;
    (void)pthread_mutex_unlock(&lock);
    if (!synced) return true;
    const struct follower_health health = follower_health(the_follower);

    return health.nodes != TALLY_OK || health.verification != TALLY_OK;
}

/* Opens a reader without a round, if the mirror is at the checkpoint in the call's status and
 * that has so many records. The roots are compared, because a recovery reuses sizes. */
static bool open_if_current(struct call *call, uint64_t records,
                            struct mirror_reader **ret_reader)
{
    const struct tally_status_result *status = call->ledger;
    struct mirror_reader *reader = NULL;
    struct export_checkpoint newest;

    if (status == NULL ||
        export_checkpoint_parse(bytes_of(status->checkpoint.data, status->checkpoint.size),
                                &newest, NULL) != TALLY_OK ||
        newest.checkpoint.size < records || needs_round(call->api) ||
        mirror_reader_open(the_mirror, &reader, NULL) != TALLY_OK)
        return false;
    const struct checkpoint *own = &mirror_checkpoint(reader)->checkpoint;
    const bool same =
        own->size == newest.checkpoint.size && hash_equal(&own->root, &newest.checkpoint.root);

    if (same)
        *ret_reader = reader;
    else
        mirror_reader_close(reader);
    return same;
}

enum tally_err api_mirror_covering(struct call *call, uint64_t records,
                                   struct mirror_reader **ret_reader)
{
    const uint64_t until_ms = clock_monotonic_ms() + CHECKPOINT_WAIT_MS;
    enum tally_err err;

    if (open_if_current(call, records, ret_reader)) return TALLY_OK;
    while ((err = api_mirror(call->api, ret_reader, &call->diag)) == TALLY_OK) {
        if (mirror_reader_size(*ret_reader) >= records) break;
        mirror_reader_close(*ret_reader);
        *ret_reader = NULL;
        if (clock_monotonic_ms() >= until_ms)
            return call_fail(call, TALLY_E_BUSY, "no checkpoint covers the newest records");
        (void)poll(NULL, 0, CHECKPOINT_POLL_MS);
    }
    return err;
}

enum tally_err api_mirror_current(struct call *call, struct mirror_reader **ret_reader)
{
    const enum tally_err err = call_ledger(call);

    return err == TALLY_OK ? api_mirror_covering(call, call->ledger->records, ret_reader) : err;
}

void api_mirror_end(void)
{
    (void)pthread_mutex_lock(&lock);
    follower_stop(the_follower);
    if (the_mirror != NULL) mirror_remove(the_mirror);
    (void)pthread_mutex_unlock(&lock);
}
