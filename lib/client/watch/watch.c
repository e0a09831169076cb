/* The functions of tally/watch.h. They wait for no node and no file, so a thread that is stuck
 * cannot extend a yes. */
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "base/limits.h"
#include "base/os/clock.h"
#include "client/forks.h"
#include "client/gate/result.h"
#include "client/perform.h"
#include "client/reach.h"
#include "client/watch/watch_internal.h"
#include "formats/receipt/trust_chain.h"

enum {
    LOOK_MS = 500,  /* how soon a wait notices a suspension or a step of the wall clock */
    CLOSE_MS = 500, /* how long to wait for a thread that cannot be interrupted */
};

/* ---- closing ---- */

static void watch_free(struct tally_watch *watch)
{
    tally_client_close(watch->workers[0].client);
    tally_client_close(watch->workers[1].client);
    tally_gate_result_free(watch->news);
    buffer_release(watch->trust);
    arena_close(watch->arena);
    (void)pthread_cond_destroy(&watch->changed);
    (void)pthread_mutex_destroy(&watch->lock);
    free(watch);
}

void watch_stop(struct tally_watch *watch)
{
    watch->stopping = true;
    for (size_t i = 0; i < 2; i++)
        if (watch->workers[i].client != NULL)
            reach_interrupt(client_reach(watch->workers[i].client));
    pthread_cond_broadcast(&watch->changed);
}

void watch_leave(struct tally_watch *watch)
{
    pthread_mutex_lock(&watch->lock);
    const bool last = --watch->running == 0 && watch->abandoned;

    pthread_cond_broadcast(&watch->changed);
    pthread_mutex_unlock(&watch->lock);
    if (last) watch_free(watch);
}

void tally_watch_close(struct tally_watch *watch)
{
    if (watch == NULL || forks_check(NULL) != TALLY_OK) return;
    const struct timespec until = clock_deadline(CLOSE_MS);

    pthread_mutex_lock(&watch->lock);
    watch_stop(watch);
    while (watch->running > 0)
        if (pthread_cond_timedwait(&watch->changed, &watch->lock, &until) != 0) break;
    const bool abandoned = watch->running > 0;

    for (size_t i = 0; i < watch->started && abandoned; i++)
        (void)pthread_detach(watch->workers[i].thread);
    watch->abandoned = abandoned;
    pthread_mutex_unlock(&watch->lock);
    if (abandoned) return;
    for (size_t i = 0; i < watch->started; i++)
        (void)pthread_join(watch->workers[i].thread, NULL);
    watch_free(watch);
}

/* ---- opening ---- */

/* Replaces a pointer with one to a copy. NULL stays. Returns false if out of memory. */
static bool keep_text(struct arena *arena, const char **text)
{
    if (*text == NULL) return true;
    *text = (const char *)arena_copy(arena, bytes_of(*text, strlen(*text))).data;
    return *text != NULL;
}

static bool keep_inputs(struct tally_watch *watch, const struct tally_watch_options *options,
                        const struct tally_question *question)
{
    const struct tally_gate *gate = &options->gate;

    watch->cache = gate->cache;
    watch->trust_file = options->trust_file;
    watch->needs_proof = gate->needs_proof;
    if (gate->trust != NULL)
        watch->trust = buffer_copy(bytes_of(gate->trust, gate->trust_size));
    return (gate->trust == NULL || watch->trust != NULL) &&
           arena_open(0, &watch->arena) == TALLY_OK &&
           gate_question_copy(question, watch->arena, &watch->question) == TALLY_OK &&
           keep_text(watch->arena, &watch->cache) &&
           keep_text(watch->arena, &watch->trust_file);
}

static bool needs_witnesses(const struct buffer *trust)
{
    struct trust_chain *chain = NULL;
    const bool needs = trust != NULL &&
                       trust_chain_open(buffer_bytes(trust), &chain, NULL) == TALLY_OK &&
                       trust_needs_outsiders(trust_chain_now(chain));

    trust_chain_close(chain);
    return needs;
}

static enum tally_err start_workers(struct tally_watch *watch,
                                    const struct tally_watch_options *options,
                                    struct tally_diag *diag)
{
    const size_t count = needs_witnesses(watch->trust) ? 2 : 1;
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < count && err == TALLY_OK; i++) {
        struct watch_worker *worker = &watch->workers[i];

        *worker = (struct watch_worker){watch, .listens = i == 0, .confirms = i == count - 1};
        err =
            tally_client_open_as(&options->nodes, options->certificate, &worker->client, diag);
    }
    pthread_mutex_lock(&watch->lock);
    while (watch->started < count && err == TALLY_OK) {
        struct watch_worker *worker = &watch->workers[watch->started];

        if (pthread_create(&worker->thread, NULL, watch_worker_main, worker) == 0) {
            watch->running = ++watch->started;
        } else {
            tally_diag_set(diag,
                           "cannot start the thread of a watch; check the process limits");
            err = TALLY_E_NO_MEMORY;
        }
    }
    pthread_mutex_unlock(&watch->lock);
    return err;
}

enum tally_err tally_watch_open(const struct tally_watch_options *options,
                                const struct tally_gate_result *yes,
                                struct tally_watch **ret_watch, struct tally_diag *diag)
{
    sigset_t all, before;
    enum tally_err err = forks_check(diag);

    if (err != TALLY_OK) return err;
    if (yes->answer->check.answer != TALLY_OK) {
        tally_diag_set(diag, "cannot watch an answer that is not a yes");
        return TALLY_E_INVALID;
    }
    const uint64_t max_age_ms = options->gate.max_age_ms;
    const struct lease_yes first = lease_yes_of(yes);
    struct tally_watch *watch = calloc(1, sizeof *watch);

    if (watch == NULL) return TALLY_E_NO_MEMORY;
    (void)pthread_mutex_init(&watch->lock, NULL);
    clock_condition_init(&watch->changed);
    lease_begin(&watch->lease, &first, max_age_ms == 0 ? TALLY_WATCH_MAX_AGE_MS : max_age_ms,
                yes->cached ? &yes->age_ms : NULL, clock_boot_ms());
    watch->behaviour = yes->behaviour;
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before); /* the threads inherit the mask */
    if (!keep_inputs(watch, options, yes->question)) err = TALLY_E_NO_MEMORY;
    if (err == TALLY_OK && watch->trust == NULL && watch->trust_file != NULL)
        err = watch_read_trust(watch, diag);
    if (err == TALLY_OK) err = start_workers(watch, options, diag);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (err != TALLY_OK) {
        tally_watch_close(watch);
        return err;
    }
    *ret_watch = watch;
    return TALLY_OK;
}

/* ---- waiting ---- */

/* Returns 0 if tally_watch_next() has something to return, and otherwise how long it may wait
 * before it looks again. The caller holds the lock. */
static uint64_t look(struct tally_watch *watch, uint64_t now_ms)
{
    uint64_t left_ms = 0;

    if (watch->stopping)
        return watch->clearing_until_ms > now_ms ? watch->clearing_until_ms - now_ms : 0;
    watch->end = lease_check(&watch->lease, now_ms, clock_wall_ms(), &left_ms, &watch->end_why);
    if (watch->end != TALLY_OK) watch_stop(watch);
    if (watch->stopping || watch->news != NULL || watch->lease.notes_count > 0) return 0;
    return left_ms < LOOK_MS ? left_ms : LOOK_MS;
}

enum tally_err tally_watch_next(struct tally_watch *watch, uint32_t wait_ms,
                                struct tally_gate_result **ret_result, struct tally_diag *diag)
{
    const uint64_t until_ms = clock_boot_ms() + wait_ms;
    enum tally_err err = forks_check(diag);

    *ret_result = NULL;
    if (err != TALLY_OK) return err;
    if (diag != NULL) diag->text[0] = '\0';
    pthread_mutex_lock(&watch->lock);
    for (;;) {
        const uint64_t now_ms = clock_boot_ms(), pause_ms = look(watch, now_ms);

        if (pause_ms == 0 || now_ms >= until_ms) break;
        const struct timespec until =
            clock_deadline(pause_ms < until_ms - now_ms ? pause_ms : until_ms - now_ms);

        (void)pthread_cond_timedwait(&watch->changed, &watch->lock, &until);
    }
    err = watch->end;
    if (err != TALLY_OK) {
        tally_diag_set(diag, "%s", watch->end_why.text);
    } else {
        *ret_result = watch->news;
        watch->news = NULL;
        if (!watch->stopping) (void)lease_take_note(&watch->lease, diag);
    }
    if (err == TALLY_OK && watch->stopping) {
        watch->end = TALLY_E_INVALID;
        tally_diag_set(&watch->end_why, "the watch has already ended with a no");
    }
    watch->clearing_until_ms = 0;
    pthread_mutex_unlock(&watch->lock);
    return err;
}
