#include "server/tiles/status.h"

#include <inttypes.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/os/clock.h"
#include "http_server/server.h"
#include "log/cluster.h"
#include "server/runtime/metrics.h"
#include "server/tiles/read.h"
#include "server/tiles/status_query.h"
#include "server/tiles/status_replay.h"

enum {
    LOOK_MS = 100,         /* how often an idle replay looks for a new checkpoint */
    RETRY_MS_FIRST = 1000, /* the pause after a failure of the replay; it doubles each time */
    RETRY_MS_MAX = 60 * 1000,
    IDLE_MS = 60 * 1000,  /* a request for an older state starts a checkpoint */
    RENEW_MS = 10 * 1000, /* the pause after asking the leader for one */
};

struct queued {
    const struct http_request *request;
    struct eligibility_question question; /* borrows from the request */
};

struct tiles_status {
    struct tiles_follow *follow;
    struct status_replay *replay;
    _Atomic uint64_t size, proofs, refusals; /* metrics */

    pthread_mutex_t lock; /* protects the fields below */
    pthread_cond_t arrived, went_idle;
    struct queued queue[TILES_STATUS_QUEUE];
    uint32_t count;
    bool idle; /* a request was answered from an old state */
};

/* ---- the request ---- */

static struct http_response unavailable(struct tiles_status *status, const char *why)
{
    status->refusals++;
    return tiles_refuse(NULL, 503, why);
}

struct http_response tiles_status_handle(struct tiles_status *status,
                                         const struct http_request *request)
{
    struct queued queued = {.request = request};
    struct tally_hash weights[STATUS_WEIGHTS_MAX];
    const char *fault = status_query_parse(request, &queued.question);

    if (fault == NULL) fault = status_query_weights(request, weights, &queued.question);
    /* The digests are parsed again for the answer, which keeps the queue small. */
    queued.question.weights = NULL;
    if (fault != NULL) return tiles_refuse(NULL, 400, fault);
    (void)pthread_mutex_lock(&status->lock);
    const bool full = status->count == TILES_STATUS_QUEUE;

    if (!full) {
        http_defer(request);
        status->queue[status->count++] = queued;
        (void)pthread_cond_signal(&status->arrived);
    }
    (void)pthread_mutex_unlock(&status->lock);
    return full ? unavailable(status, "too many requests are waiting; try again")
                : (struct http_response){0};
}

/* ---- the replay's thread ---- */

struct replaying {
    enum tally_err state; /* as from status_replay_advance() */
    uint64_t retry_ms;    /* after a failure: the time of the next attempt (monotonic) */
    uint64_t pause_ms;    /* the last pause after a failure, or 0 */
};

static void take_state(struct tiles_status *status, struct replaying *replaying,
                       enum tally_err state, const struct tally_diag *diag)
{
    replaying->state = state;
    if (state == TALLY_OK) status->size = status_replay_size(status->replay);
    if (state != TALLY_E_CORRUPT) {
        replaying->pause_ms = 0;
        return;
    }
    replaying->pause_ms = replaying->pause_ms == 0 ? RETRY_MS_FIRST : 2 * replaying->pause_ms;
    if (replaying->pause_ms > RETRY_MS_MAX) replaying->pause_ms = RETRY_MS_MAX;
    replaying->retry_ms = clock_monotonic_ms() + replaying->pause_ms;
    output_note(status->follow->output,
                "cannot replay the log for /status, and will try again: %s", diag->text);
}

static void renew_if_idle(struct tiles_status *status)
{
    if (clock_wall_ms() <= status_replay_time_ms(status->replay) + IDLE_MS) return;
    (void)pthread_mutex_lock(&status->lock);
    status->idle = true;
    (void)pthread_cond_signal(&status->went_idle);
    (void)pthread_mutex_unlock(&status->lock);
}

static struct http_response answer(struct tiles_status *status, struct replaying *replaying,
                                   const struct queued *queued)
{
    struct eligibility_question asked = queued->question;
    const struct eligibility_question *question = &asked;
    struct tally_hash weights[STATUS_WEIGHTS_MAX];
    static const char behind[] = "the replay has not reached the checkpoint yet";
    static const char failed[] = "the replay of the log failed; see the tile server's messages";
    struct tally_diag diag = {""};
    struct bytes proof = {0};

    if (http_abandoned(queued->request)) return (struct http_response){0};
    if (replaying->state == TALLY_E_NOT_FOUND)
        return unavailable(status, "no checkpoint satisfies the trust file yet");
    if (replaying->state == TALLY_E_BUSY) return unavailable(status, behind);
    if (replaying->state != TALLY_OK) return unavailable(status, failed);
    renew_if_idle(status);
    (void)status_query_weights(queued->request, weights, &asked);
    const enum tally_err err = status_replay_prove(status->replay, question, &proof, &diag);

    if (err == TALLY_OK) {
        status->proofs++;
        return http_response_copy(200, TILES_TEXT, proof);
    }
    if (err == TALLY_E_CORRUPT || err == TALLY_E_BUSY) {
        take_state(status, replaying, err, &diag);
        return unavailable(status, err == TALLY_E_BUSY ? behind : failed);
    }
    /* The checkpoint may be older than the upgrade or the registration that a node has seen. */
    if (err == TALLY_E_NOT_FOUND && question->endpoint != NULL)
        return unavailable(status, "the endpoint is not registered as of the checkpoint");
    if (err == TALLY_E_LEVEL && question->endpoint != NULL)
        return unavailable(status, "the checkpoint's feature level has no status proofs for an "
                                   "endpoint; run 'tally cluster upgrade'");
    if (err == TALLY_E_LEVEL)
        return unavailable(status, "the checkpoint's feature level has no status proofs; run "
                                   "'tally cluster upgrade'");
    return tiles_refuse(NULL, 400, diag.text[0] != '\0' ? diag.text : tally_err_text(err));
}

/* The requests are taken before the replay advances, so each gets a proof under a checkpoint
 * that is at least as new as /checkpoint was when the request arrived. */
static void *run_replay(void *context)
{
    struct tiles_status *status = context;
    struct replaying replaying = {.state = TALLY_E_BUSY};
    struct queued taken[TILES_STATUS_QUEUE];

    for (;;) {
        const struct timespec deadline = clock_deadline(LOOK_MS);
        struct tally_diag diag = {""};

        (void)pthread_mutex_lock(&status->lock);
        if (status->count == 0 && replaying.state != TALLY_E_BUSY)
            (void)pthread_cond_timedwait(&status->arrived, &status->lock, &deadline);
        const uint32_t count = status->count;

        memcpy(taken, status->queue, count * sizeof *taken);
        status->count = 0;
        (void)pthread_mutex_unlock(&status->lock);
        if (clock_monotonic_ms() >= replaying.retry_ms)
            take_state(status, &replaying,
                       status_replay_advance(status->replay, status->follow->witnessed, &diag),
                       &diag);
        for (uint32_t i = 0; i < count; i++)
            http_answer(taken[i].request, answer(status, &replaying, &taken[i]));
    }
    return NULL;
}

/* ---- renewing the checkpoint of an idle ledger ---- */

/* A request for any proof makes the leader start a checkpoint if its newest is a minute old.
 * The loop that follows the nodes reports their outages. */
static void renew(struct tiles_follow *follow)
{
    const struct cluster_options cluster = source_cluster(&follow->log);
    const struct tally_client_options options = {
        .urls = cluster.urls, .ca_file = cluster_ca(&cluster), .timeout_ms = RENEW_MS};
    const struct tally_subject_result *result = NULL;
    struct tally_client *client = NULL;

    if (tally_client_open_as(&options, cluster_certificate(&cluster), &client, NULL) ==
            TALLY_OK &&
        tally_client_subject_proof(client, "ledger", &result, NULL) == TALLY_OK)
        follower_wake(follow->follower);
    tally_client_result_free(result);
    tally_client_close(client);
}

static void *run_renewals(void *context)
{
    struct tiles_status *status = context;

    for (;;) {
        (void)pthread_mutex_lock(&status->lock);
        while (!status->idle) (void)pthread_cond_wait(&status->went_idle, &status->lock);
        status->idle = false;
        (void)pthread_mutex_unlock(&status->lock);
        renew(status->follow);
        (void)poll(NULL, 0, RENEW_MS);
    }
    return NULL;
}

/* ---- starting ---- */

static bool start_thread(void *(*run)(void *), struct tiles_status *status)
{
    pthread_t thread;

    return pthread_create(&thread, NULL, run, status) == 0 && pthread_detach(thread) == 0;
}

enum tally_err tiles_status_start(struct tiles_follow *follow, struct tiles_status **ret_status)
{
    struct tiles_status *status = calloc(1, sizeof *status);

    if (status == NULL) return TALLY_E_NO_MEMORY;
    *ret_status = status;
    status->follow = follow;
    status->replay = status_replay_new(follow->output, follow->mirror);
    (void)pthread_mutex_init(&status->lock, NULL);
    clock_condition_init(&status->arrived);
    clock_condition_init(&status->went_idle);
    return status->replay != NULL && start_thread(run_replay, status) &&
                   start_thread(run_renewals, status)
               ? TALLY_OK
               : TALLY_E_NO_MEMORY;
}

void tiles_status_metrics(struct tiles_status *status, FILE *out)
{
    metrics_put(out, "tally_tiles_status_records", "Records in the state that answers /status.",
                (double)status->size);
    metrics_put(out, "tally_tiles_status_proofs_total", "Status proofs served.",
                (double)status->proofs);
    metrics_put(out, "tally_tiles_status_unavailable_total",
                "Requests for /status that got 503.", (double)status->refusals);
}
