/* workers - A pool of threads that run tasks in order. A task can be withdrawn until it starts.
 *
 * The functions are called by one thread, which is not a worker. */
#ifndef HTTP_SERVER_WORKERS_H
#define HTTP_SERVER_WORKERS_H

#include <stdbool.h>
#include <sys/queue.h>
#include <tally/err.h>

struct http_workers;

/* The caller zeroes it and embeds it in its own data. Only the pool uses the fields. */
struct http_task {
    bool queued;
    TAILQ_ENTRY(http_task) link;
};

/* `worker` is the number of the thread, from 0. */
typedef void http_run_task(struct http_task *task, unsigned worker);

/* Start `count` threads. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err http_workers_open(unsigned count, http_run_task *run,
                                                 struct http_workers **ret_workers);
/* Wait until all tasks have run, and free the pool. NULL is accepted. */
void http_workers_close(struct http_workers *workers);
void http_workers_add(struct http_workers *workers, struct http_task *task);
/* Return true if the task was waiting, and so will not run. */
bool http_workers_withdraw(struct http_workers *workers, struct http_task *task);

#endif
