#include "explorer/jobs.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/assert.h"
#include "explorer/report.h"
#include "program/allocated.h"

enum { NONE = -1, PROGRESS_HISTORIES = 500000 };

struct pool {
    const struct plan *plan;
    pthread_mutex_t lock; /* guards `taken`, and each exploration that is not taken */
    bool *taken;
};

static int final_depth(const struct plan *plan, const struct exploration *exploration)
{
    if (plan->depth != 0) return plan->depth;
    return exploration->options->deadline_ms != 0 ? DEPTH_MAX
                                                  : exploration->scenario.search->depth;
}

/* Assume that the next pass grows by the same factor as the last. */
static double expected_histories(const struct exploration *exploration)
{
    if (exploration->passes < 2) return 0;
    const double last = (double)exploration->at[exploration->passes - 1].histories;
    const double before = (double)exploration->at[exploration->passes - 2].histories;

    return last * last / (before + 1);
}

static int take_next(struct pool *pool, int finished)
{
    const struct exploration *all = pool->plan->explorations;
    int next = NONE;

    ASSERT(pthread_mutex_lock(&pool->lock) == 0);
    if (finished != NONE) pool->taken[finished] = false;
    for (int i = 0; i < pool->plan->count; i++) {
        if (pool->taken[i] || all[i].options->stopped ||
            all[i].passes > final_depth(pool->plan, &all[i]))
            continue;
        if (next == NONE || expected_histories(&all[i]) < expected_histories(&all[next]))
            next = i;
    }
    if (next != NONE) pool->taken[next] = true;
    ASSERT(pthread_mutex_unlock(&pool->lock) == 0);
    return next;
}

static void *work(void *context)
{
    struct pool *pool = context;

    for (int i = take_next(pool, NONE); i != NONE; i = take_next(pool, i)) {
        struct exploration *exploration = &pool->plan->explorations[i];
        const bool timed = exploration->options->deadline_ms != 0;
        const int depth = timed ? exploration->passes : final_depth(pool->plan, exploration);

        search_deepen(exploration, depth);
        if (exploration->passes > depth &&
            exploration->at[depth].histories >= PROGRESS_HISTORIES)
            report_progress(exploration);
    }
    return NULL;
}

void jobs_run(const struct plan *plan)
{
    struct pool pool = {.plan = plan,
                        .lock = PTHREAD_MUTEX_INITIALIZER,
                        .taken = calloc((size_t)plan->count, sizeof *pool.taken)};
    pthread_t threads[JOBS_MAX];
    const int others = plan->jobs - 1;

    ALLOCATED(pool.taken != NULL);
    for (int i = 0; i < others; i++)
        ASSERT(pthread_create(&threads[i], NULL, work, &pool) == 0);
    (void)work(&pool);
    for (int i = 0; i < others; i++) ASSERT(pthread_join(threads[i], NULL) == 0);
    free(pool.taken);
}
