#include "http_server/workers.h"

#include <pthread.h>
#include <stdlib.h>

TAILQ_HEAD(task_list, http_task);

struct http_workers {
    http_run_task *run;
    _Atomic unsigned started;
    unsigned count;

    pthread_mutex_t lock; /* protects `tasks`, their fields and `closed` */
    pthread_cond_t changed;
    struct task_list tasks;
    bool closed;
    pthread_t threads[];
};

/* Returns NULL when the worker must end. */
static struct http_task *take(struct http_workers *workers)
{
    (void)pthread_mutex_lock(&workers->lock);
    while (TAILQ_EMPTY(&workers->tasks) && !workers->closed)
        (void)pthread_cond_wait(&workers->changed, &workers->lock);
    struct http_task *task = TAILQ_FIRST(&workers->tasks);
    if (task != NULL) {
        TAILQ_REMOVE(&workers->tasks, task, link);
        task->queued = false;
    }
    (void)pthread_mutex_unlock(&workers->lock);
    return task;
}

static void *work(void *argument)
{
    struct http_workers *workers = argument;
    const unsigned number = workers->started++;
    struct http_task *task;

    while ((task = take(workers)) != NULL) workers->run(task, number);
    return NULL;
}

enum tally_err http_workers_open(unsigned count, http_run_task *run,
                                 struct http_workers **ret_workers)
{
    struct http_workers *workers = malloc(sizeof *workers + count * sizeof workers->threads[0]);

    if (workers == NULL) return TALLY_E_NO_MEMORY;
    *workers = (struct http_workers){
        .run = run, .lock = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER};
    TAILQ_INIT(&workers->tasks);
    for (; workers->count < count; workers->count++)
        if (pthread_create(&workers->threads[workers->count], NULL, work, workers) != 0) {
            http_workers_close(workers);
            return TALLY_E_NO_MEMORY;
        }
    *ret_workers = workers;
    return TALLY_OK;
}

void http_workers_close(struct http_workers *workers)
{
    if (workers == NULL) return;
    (void)pthread_mutex_lock(&workers->lock);
    workers->closed = true;
    (void)pthread_mutex_unlock(&workers->lock);
    (void)pthread_cond_broadcast(&workers->changed);
    for (unsigned i = 0; i < workers->count; i++) (void)pthread_join(workers->threads[i], NULL);
    free(workers);
}

void http_workers_add(struct http_workers *workers, struct http_task *task)
{
    (void)pthread_mutex_lock(&workers->lock);
    TAILQ_INSERT_TAIL(&workers->tasks, task, link);
    task->queued = true;
    (void)pthread_mutex_unlock(&workers->lock);
    (void)pthread_cond_signal(&workers->changed);
}

bool http_workers_withdraw(struct http_workers *workers, struct http_task *task)
{
    (void)pthread_mutex_lock(&workers->lock);
    const bool queued = task->queued;
    if (queued) TAILQ_REMOVE(&workers->tasks, task, link);
    task->queued = false;
    (void)pthread_mutex_unlock(&workers->lock);
    return queued;
}
