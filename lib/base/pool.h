/* pool - A thread pool for small tasks.
 *
 * One thread submits tasks and waits for them. Tasks run on the pool's threads and on the
 * waiting thread. If the queue is full, the submitter runs the task itself. */
#ifndef BASE_POOL_H
#define BASE_POOL_H

#include <stdint.h>
#include <tally/err.h>

struct pool;

/* A set of tasks that are awaited together. A zeroed struct is an empty group. The submitter
 * owns it, and the pool's lock guards it. */
struct pool_group {
    uint32_t open; /* tasks that are submitted and not finished */
};

/* Starts a pool of 1..POOL_THREADS_MAX threads. Errors: TALLY_E_NO_MEMORY (also if no thread
 * could be started). */
enum { POOL_THREADS_MAX = 256 };
TALLY_NODISCARD enum tally_err pool_open(uint32_t threads, struct pool **ret_pool);
/* Runs the remaining tasks, joins the threads and frees the pool. Accepts NULL. */
void pool_close(struct pool *pool);
void pool_submit(struct pool *pool, struct pool_group *group, void (*run)(void *argument),
                 void *argument);
/* Waits until all tasks of the group have finished, and runs queued tasks meanwhile. */
void pool_wait(struct pool *pool, struct pool_group *group);

#endif
