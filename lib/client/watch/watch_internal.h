/* watch_internal - The state that a watch shares with its threads.
 *   watch.c        the functions of tally/watch.h
 *   watch_turns.c  the threads
 *
 * Usually one thread alternates between confirming the yes and waiting for a no. If the trust
 * file requires outside witnesses when the watch opens, each job has its own thread and client,
 * so that a slow tile server cannot delay a node's no. */
#ifndef WATCH_WATCH_INTERNAL_H
#define WATCH_WATCH_INTERNAL_H

#include <pthread.h>
#include <stdbool.h>
#include <tally/watch.h>

#include "base/limits.h"
#include "client/rpc/rpc.h"
#include "client/watch/lease.h"

struct watch_worker {
    struct tally_watch *watch;
    struct tally_client *client;
    bool confirms, listens;
    pthread_t thread;
};

struct tally_watch {
    /* These do not change while threads run. */
    struct arena *arena; /* owns what the next three borrow */
    struct tally_question question;
    const char *cache, *trust_file;
    bool needs_proof;
    struct tally_hash behaviour; /* the key of the files behind the first yes, or zeros */
    struct watch_worker workers[2];
    size_t started; /* threads */

    pthread_mutex_t lock; /* guards the rest, and is never held during I/O */
    pthread_cond_t changed;
    struct buffer *trust; /* the newest valid content, or NULL */
    struct lease lease;
    char member_urls[LIMIT_MEMBERS * (LIMIT_URL_SIZE + 1)]; /* from the last held check */
    struct tally_gate_result *news; /* for tally_watch_next(), or NULL */
    /* Once a no has been seen, the threads stop. `news` is then that no, or NULL if `end` is an
     * error. It is withheld until `clearing_until_ms` while a cached yes is being removed. */
    bool stopping;
    bool ended; /* it stopped because of a no, and not because it was closed */
    enum tally_err end;
    struct tally_diag end_why;
    uint64_t clearing_until_ms;
    size_t running; /* threads */
    bool abandoned; /* tally_watch_close() has returned, so the last thread frees the watch */
};

/* The pthread function of a struct watch_worker. */
void *watch_worker_main(void *context);
/* Reads `trust_file`, and adopts its content if that is valid. The caller does not hold the
 * lock. Errors: those of file_read() and trust_chain_open(). */
TALLY_NODISCARD enum tally_err watch_read_trust(struct tally_watch *watch,
                                                struct tally_diag *diag);
/* Makes the threads stop soon. The caller holds the lock. */
void watch_stop(struct tally_watch *watch);
/* The last call of a thread. */
void watch_leave(struct tally_watch *watch);

#endif
