#include "server/api/caller_workers.h"

#include <string.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards the list */
static LIST_HEAD(worker_list, caller_worker) workers;

static bool have_same_caller(const struct call *a, const struct call *b)
{
    if (a->api != b->api || strcmp(a->caller.name, b->caller.name) != 0) return false;
    return !a->caller.anonymous || strcmp(a->request->peer, b->request->peer) == 0;
}

bool caller_workers_enter(struct caller_worker *worker, const struct call *call)
{
    size_t count = 0, total = 0;

    (void)pthread_mutex_lock(&lock);
    for (const struct caller_worker *other = LIST_FIRST(&workers); other != NULL;
         other = LIST_NEXT(other, link), total++)
        count += have_same_caller(other->call, call);
    const bool enters = count < (total < CALLER_WORKERS_SHARED ? CALLER_WORKERS_MAX : 1);

    if (enters) {
        worker->call = call;
        LIST_INSERT_HEAD(&workers, worker, link);
    }
    (void)pthread_mutex_unlock(&lock);
    return enters;
}

void caller_workers_leave(struct caller_worker *worker)
{
    (void)pthread_mutex_lock(&lock);
    LIST_REMOVE(worker, link);
    (void)pthread_mutex_unlock(&lock);
}
