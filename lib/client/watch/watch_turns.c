/* The threads of a watch. A turn at a node has three steps:
 *   1. Ask for the answer in the node's own state.
 *   2. Confirm the yes with gate_confirm().
 *   3. Have the node hold a check until the turn ends.
 * The first and the last step can only end the watch; their yes confirms nothing. */
#include <stdlib.h>
#include <string.h>

#include "base/limits.h"
#include "base/os/clock.h"
#include "base/os/file.h"
#include "client/gate/cache.h"
#include "client/gate/gate.h"
#include "client/perform.h"
#include "client/watch/rotation.h"
#include "client/watch/watch_internal.h"
#include "formats/receipt/trust_chain.h"

enum {
    ANSWER_MS = 1000,      /* the timeout of a check without a proof, in addition to its wait */
    POLL_MS = 1000,        /* between checks at a node that does not hold them */
    CLEARING_MS = 500,     /* how long a no waits for the removal of a cached yes */
    ALONE_AFTER_TURNS = 3, /* other members have had time to connect */
};

/* The state of one thread. */
struct turns {
    struct tally_watch *watch;
    struct tally_client *client;
    struct rotation rotation;
    uint64_t count;
    bool trust_was_valid; /* when the file was last read */
    bool has_others;      /* the ledger may have other members than the node that was asked */
    bool told_alone, told_cache;
};

/* ---- shared state ---- */

static void note(struct tally_watch *watch, const char *what, const char *why)
{
    pthread_mutex_lock(&watch->lock);
    lease_note(&watch->lease, what, why);
    pthread_cond_broadcast(&watch->changed);
    pthread_mutex_unlock(&watch->lock);
}

/* Sleeps until a monotonic time. Returns false if the watch is stopping. */
static bool sleep_until(struct tally_watch *watch, uint64_t until_ms)
{
    const uint64_t now_ms = clock_monotonic_ms();
    const struct timespec until = clock_deadline(until_ms > now_ms ? until_ms - now_ms : 0);

    pthread_mutex_lock(&watch->lock);
    while (!watch->stopping && until_ms > now_ms)
        if (pthread_cond_timedwait(&watch->changed, &watch->lock, &until) != 0) break;
    const bool goes_on = !watch->stopping;

    pthread_mutex_unlock(&watch->lock);
    return goes_on;
}

/* Returns the gate for one call. The caller must release *ret_trust. */
static struct tally_gate gate_of(struct tally_watch *watch, struct buffer **ret_trust)
{
    struct tally_gate gate = {.artifact.behaviour = watch->behaviour,
                              .needs_proof = watch->needs_proof,
                              .cache = watch->cache,
                              .source = TALLY_CACHE_ONLINE};

    pthread_mutex_lock(&watch->lock);
    gate.max_age_ms = watch->lease.max_age_ms;
    *ret_trust = watch->trust == NULL ? NULL : buffer_hold(watch->trust);
    pthread_mutex_unlock(&watch->lock);
    if (*ret_trust != NULL) {
        gate.trust = buffer_bytes(*ret_trust).data;
        gate.trust_size = buffer_bytes(*ret_trust).size;
    }
    return gate;
}

/* Ends the watch with a no, which it takes, or else with an error. The first end counts. */
static void finish(struct tally_watch *watch, struct tally_gate_result *no, enum tally_err err,
                   const struct tally_diag *why, uint32_t clearing_ms)
{
    struct tally_gate_result *unused = no;

    pthread_mutex_lock(&watch->lock);
    if (!watch->stopping) {
        unused = watch->news;
        watch->news = no;
        watch->ended = true;
        watch->end = err;
        watch->end_why = *why;
        watch->clearing_until_ms = clock_boot_ms() + clearing_ms;
        watch_stop(watch);
    }
    pthread_mutex_unlock(&watch->lock);
    tally_gate_result_free(unused);
}

/* ---- confirming ---- */

/* Another trust file may date the ledger's history differently, so the lease forgets the newest
 * position. */
static void adopt_trust(struct tally_watch *watch, struct bytes content)
{
    pthread_mutex_lock(&watch->lock);
    if (watch->trust == NULL || !bytes_equal(buffer_bytes(watch->trust), content)) {
        struct buffer *copy = buffer_copy(content);

        if (copy != NULL) {
            buffer_release(watch->trust);
            watch->trust = copy;
            watch->lease.newest = (struct lease_position){0};
        }
    }
    pthread_mutex_unlock(&watch->lock);
}

enum tally_err watch_read_trust(struct tally_watch *watch, struct tally_diag *diag)
{
    struct trust_chain *chain = NULL;
    uint8_t *data = NULL;
    size_t size = 0;
    enum tally_err err =
        file_read(watch->trust_file, LIMIT_TRUST_FILE_SIZE, &data, &size, diag);

    if (err == TALLY_OK) err = trust_chain_open(bytes_of(data, size), &chain, diag);
    if (err == TALLY_OK) adopt_trust(watch, bytes_of(data, size));
    trust_chain_close(chain);
    free(data);
    return err;
}

static void read_trust(struct turns *turns)
{
    struct tally_diag why = {""};
    const bool valid = watch_read_trust(turns->watch, &why) == TALLY_OK;

    if (!valid && turns->trust_was_valid)
        note(turns->watch, "the trust file is unusable, so its last content stays in use",
             why.text);
    turns->trust_was_valid = valid;
}

/* Passes a yes, which it takes, or a failure to the lease. Returns true if that renews it. */
static bool report(struct tally_watch *watch, struct tally_gate_result *yes, enum tally_err err,
                   const struct tally_diag *why, uint64_t sent_ms)
{
    const struct lease_yes facts = err == TALLY_OK ? lease_yes_of(yes) : (struct lease_yes){0};
    enum lease_news news = LEASE_REFUSED;

    pthread_mutex_lock(&watch->lock);
    if (err == TALLY_OK)
        news = lease_confirm(&watch->lease, &facts, sent_ms);
    else
        lease_fail(&watch->lease, err, why->text, sent_ms);
    if (news == LEASE_CHANGED && !watch->stopping) {
        struct tally_gate_result *unread = watch->news;

        watch->news = yes;
        yes = unread;
    }
    pthread_cond_broadcast(&watch->changed);
    pthread_mutex_unlock(&watch->lock);
    tally_gate_result_free(yes);
    return news != LEASE_REFUSED;
}

/* The other thread may have seen a no, and cleared the cache before this one stored its yes. */
static void uncache_if_ended(struct tally_watch *watch, const struct tally_gate *gate)
{
    const struct cache cache = {gate, &watch->question};
    struct tally_diag why = {""};

    pthread_mutex_lock(&watch->lock);
    const bool ended = watch->ended;

    pthread_mutex_unlock(&watch->lock);
    if (ended && gate->cache != NULL && cache_forget(&cache, NULL, &why) != TALLY_OK)
        note(watch, "the cache could not be cleared", why.text);
}

/* Returns true if a node has confirmed the yes. */
static bool confirm(struct turns *turns)
{
    struct tally_watch *watch = turns->watch;
    struct tally_gate_result *result = NULL;
    struct tally_diag why = {""};
    struct buffer *trust = NULL;

    if (watch->trust_file != NULL) read_trust(turns);
    const struct tally_gate gate = gate_of(watch, &trust);
    const uint64_t sent_ms = clock_boot_ms();

    client_set_terms(turns->client, (struct client_terms){LEASE_TURN_MS, true});
    const enum tally_err err =
        gate_confirm((struct cluster){&cluster_client_calls, turns->client}, &gate,
                     &watch->question, &result, &why);

    uncache_if_ended(watch, &gate);
    buffer_release(trust);
    if (err != TALLY_OK) return report(watch, NULL, err, &why, sent_ms);
    if (result->answer->check.answer != TALLY_OK) {
        finish(watch, result, TALLY_OK, &why, 0);
        return false;
    }
    if (result->warning[0] != '\0' && !turns->told_cache)
        note(watch, "the cache is not being updated", result->warning);
    turns->told_cache = result->warning[0] != '\0';
    return report(watch, result, TALLY_OK, &why, sent_ms);
}

/* ---- listening ---- */

/* Works like gate_take_no(), but the caller keeps the answer. */
static enum tally_err result_of_no(const struct tally_watch *watch,
                                   const struct tally_gate *gate,
                                   const struct tally_answer *answer,
                                   struct tally_gate_result **ret_no, struct tally_diag *diag)
{
    const struct rpc_response response = {.kind = RPC_CHECK, .answer = *answer};
    struct buffer *encoded = NULL;
    struct result *copy = NULL;
    enum tally_err err = rpc_response_encode(&response, &encoded, diag);

    if (err == TALLY_OK) err = client_result_new(buffer_bytes(encoded), &copy, diag);
    buffer_release(encoded);
    if (err != TALLY_OK) return err;
    return gate_take_no(gate, &watch->question, &copy->response.answer, ret_no, diag);
}

static void clear_cache(struct tally_watch *watch, const struct tally_answer *answer)
{
    struct buffer *trust = NULL;
    const struct tally_gate gate = gate_of(watch, &trust);
    struct tally_gate_result *no = NULL;
    struct tally_diag why = {""};
    const enum tally_err err = result_of_no(watch, &gate, answer, &no, &why);

    tally_gate_result_free(no);
    buffer_release(trust);
    pthread_mutex_lock(&watch->lock);
    if (err != TALLY_OK && watch->end == TALLY_OK) {
        watch->end = err;
        watch->end_why = why;
    }
    watch->clearing_until_ms = 0;
    pthread_cond_broadcast(&watch->changed);
    pthread_mutex_unlock(&watch->lock);
}

/* The no is ready before the cache is touched, because a lock or a disk can block. */
static void take_no(struct tally_watch *watch, const struct tally_answer *answer)
{
    static const struct tally_gate uncached;
    struct tally_gate_result *no = NULL;
    struct tally_diag why = {""};
    const enum tally_err err = result_of_no(watch, &uncached, answer, &no, &why);

    finish(watch, no, err, &why, watch->cache == NULL ? 0 : CLEARING_MS);
    if (watch->cache != NULL) clear_cache(watch, answer);
}

/* A linearizable read needs the leader, and a proof needs cosigners. If faulty members withhold
 * either, an honest node cannot serve the other steps, and the client moves on to a faulty one.
 * This step needs nobody else. A node may lag, so its no counts only if it follows the yes. */
static void ask_own_state(struct turns *turns)
{
    struct tally_watch *watch = turns->watch;
    struct tally_question question = watch->question;
    const struct tally_answer *answer = NULL;

    question.check.proof = false;
    client_set_terms(turns->client, (struct client_terms){ANSWER_MS, false});
    if (client_answer(turns->client, &question, &answer, NULL) != TALLY_OK) return;
    pthread_mutex_lock(&watch->lock);
    const bool later = lease_precedes(&watch->lease, answer->check.size);

    pthread_mutex_unlock(&watch->lock);
    if (later && answer->check.answer != TALLY_OK) take_no(watch, answer);
    tally_client_result_free(answer);
}

/* Only held checks return the members' URLs, so a thread that sends none needs them too. */
static void learn_members(struct turns *turns, const char *urls)
{
    struct tally_watch *watch = turns->watch;

    rotation_learn(&turns->rotation, urls);
    pthread_mutex_lock(&watch->lock);
    if (strlen(urls) < sizeof watch->member_urls)
        memcpy(watch->member_urls, urls, strlen(urls) + 1);
    pthread_mutex_unlock(&watch->lock);
}

static void take_learned_members(struct turns *turns)
{
    char urls[sizeof turns->watch->member_urls];

    pthread_mutex_lock(&turns->watch->lock);
    memcpy(urls, turns->watch->member_urls, sizeof urls);
    pthread_mutex_unlock(&turns->watch->lock);
    rotation_learn(&turns->rotation, urls);
}

/* Sends one check that the node may hold. A node that predates held checks refuses the request,
 * and gets an ordinary check instead. Failures are left to the next confirmation. */
static void listen_once(struct turns *turns, uint32_t wait_ms)
{
    struct rpc_request request = {
        .kind = RPC_CHECK, .hold_ms = wait_ms, .question = turns->watch->question};
    const struct tally_answer *answer = NULL;
    struct result *result = NULL;

    request.question.check.proof = false;
    client_set_terms(turns->client, (struct client_terms){ANSWER_MS, true});
    enum tally_err err = client_perform(turns->client, &request, wait_ms, &result, NULL);

    if (err == TALLY_OK) {
        answer = &result->response.answer;
        turns->has_others = result->response.member_urls[0] != '\0';
        if (answer->check.answer == TALLY_OK)
            learn_members(turns, result->response.member_urls);
    } else if (err == TALLY_E_MALFORMED) {
        turns->has_others = true;
        err = client_answer(turns->client, &request.question, &answer, NULL);
    }
    if (err != TALLY_OK) return;
    if (answer->check.answer != TALLY_OK) take_no(turns->watch, answer);
    tally_client_result_free(answer);
}

static void listen_until(struct turns *turns, uint64_t until_ms)
{
    for (uint64_t now_ms; (now_ms = clock_monotonic_ms()) < until_ms;) {
        const uint64_t again_ms = now_ms + POLL_MS;

        listen_once(turns, (uint32_t)(until_ms - now_ms));
        if (!sleep_until(turns->watch, again_ms < until_ms ? again_ms : until_ms)) return;
    }
}

static void tell_if_alone(struct turns *turns)
{
    if (turns->told_alone || turns->count < ALONE_AFTER_TURNS || !turns->has_others ||
        !rotation_is_alone(&turns->rotation))
        return;
    turns->told_alone = true;
    note(turns->watch, "the watch reaches only one URL, whose node could hide a revocation",
         "name all nodes, unless the URL belongs to a load balancer");
}

/* ---- turns ---- */

/* With a single URL the first turn is short, because its end supplies the other members. */
static uint32_t turn_ms(struct turns *turns)
{
    if (turns->count == 0 && rotation_is_alone(&turns->rotation)) return LEASE_TURN_MS_MIN;
    pthread_mutex_lock(&turns->watch->lock);
    const uint32_t ms = lease_turn_ms(&turns->watch->lease, clock_wall_ms());

    pthread_mutex_unlock(&turns->watch->lock);
    return ms;
}

void *watch_worker_main(void *context)
{
    const struct watch_worker *worker = context;
    struct turns turns = {.watch = worker->watch,
                          .client = worker->client,
                          .rotation = rotation_begin(worker->client)};

    for (; sleep_until(turns.watch, 0); turns.count++) {
        const uint64_t began_ms = clock_monotonic_ms();

        if (!worker->listens) take_learned_members(&turns);
        if (worker->listens && turns.count > 0) ask_own_state(&turns);
        /* After a failure the node is still asked for a no, which the failure may hide. */
        const bool failed = worker->confirms && !confirm(&turns);
        const uint64_t until_ms = (failed ? clock_monotonic_ms() : began_ms) + turn_ms(&turns);

        if (worker->listens) {
            listen_until(&turns, until_ms);
            tell_if_alone(&turns);
        }
        if (sleep_until(turns.watch, until_ms)) rotation_next(&turns.rotation);
    }
    watch_leave(turns.watch);
    return NULL;
}
