#include "wire/timer.h"

#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>

#include "base/os/clock.h"

struct timer {
    void (*fire)(void *context);
    void *context;
    struct timer *next; /* this field and those below are guarded by `timers.lock` */
    uint64_t at_ms;
    bool set, stopped;
};

static struct {
    pthread_mutex_t opening; /* guards the next two fields; taken before `lock` */
    size_t count;
    pthread_t thread;

    pthread_mutex_t lock; /* guards all fields below */
    pthread_cond_t changed, fired;
    struct timer *first; /* the timers that are set, earliest first */
    const struct timer *firing;
    bool ending;
} timers = {.opening = PTHREAD_MUTEX_INITIALIZER,
            .lock = PTHREAD_MUTEX_INITIALIZER,
            .fired = PTHREAD_COND_INITIALIZER};

/* Under the lock. */
static void unset(struct timer *timer)
{
    struct timer **at = &timers.first;

    while (*at != NULL && *at != timer) at = &(*at)->next;
    if (*at != NULL) *at = timer->next;
    timer->set = false;
}

static void *run(void *context)
{
    (void)context;
    (void)pthread_setname_np(pthread_self(), "timer");
    pthread_mutex_lock(&timers.lock);
    while (!timers.ending) {
        const uint64_t now_ms = clock_monotonic_ms();
        struct timer *timer = timers.first;

        if (timer == NULL) {
            pthread_cond_wait(&timers.changed, &timers.lock);
        } else if (timer->at_ms > now_ms) {
            const struct timespec until = clock_deadline(timer->at_ms - now_ms);

            (void)pthread_cond_timedwait(&timers.changed, &timers.lock, &until);
        } else {
            unset(timer);
            timers.firing = timer;
            pthread_mutex_unlock(&timers.lock);
            timer->fire(timer->context);
            pthread_mutex_lock(&timers.lock);
            timers.firing = NULL;
            pthread_cond_broadcast(&timers.fired);
        }
    }
    pthread_mutex_unlock(&timers.lock);
    return NULL;
}

/* The thread blocks all signals, because they belong to the application. */
static bool start_thread(void)
{
    sigset_t all, before;

    timers.ending = false;
    clock_condition_init(&timers.changed);
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    const bool started = pthread_create(&timers.thread, NULL, run, NULL) == 0;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (!started) (void)pthread_cond_destroy(&timers.changed);
    return started;
}

static void end_thread(void)
{
    pthread_mutex_lock(&timers.lock);
    timers.ending = true;
    pthread_cond_signal(&timers.changed);
    pthread_mutex_unlock(&timers.lock);
    (void)pthread_join(timers.thread, NULL);
    (void)pthread_cond_destroy(&timers.changed);
}

struct timer *timer_open(void (*fire)(void *context), void *context)
{
    struct timer *timer = malloc(sizeof *timer);

    if (timer == NULL) return NULL;
    *timer = (struct timer){.fire = fire, .context = context};
    pthread_mutex_lock(&timers.opening);
    const bool runs = timers.count > 0 || start_thread();
    if (runs) timers.count++;
    pthread_mutex_unlock(&timers.opening);
    if (runs) return timer;
    free(timer);
    return NULL;
}

void timer_set(struct timer *timer, uint64_t ms)
{
    const uint64_t at_ms = clock_monotonic_ms() + ms;

    pthread_mutex_lock(&timers.lock);
    if (!timer->stopped && (!timer->set || at_ms < timer->at_ms)) {
        struct timer **at = &timers.first;

        unset(timer);
        while (*at != NULL && (*at)->at_ms <= at_ms) at = &(*at)->next;
        timer->next = *at;
        timer->at_ms = at_ms;
        timer->set = true;
        *at = timer;
        if (timers.first == timer) pthread_cond_signal(&timers.changed);
    }
    pthread_mutex_unlock(&timers.lock);
}

void timer_stop(struct timer *timer)
{
    if (timer == NULL) return;
    pthread_mutex_lock(&timers.lock);
    timer->stopped = true;
    unset(timer);
    while (timers.firing == timer) pthread_cond_wait(&timers.fired, &timers.lock);
    pthread_mutex_unlock(&timers.lock);
}

void timer_close(struct timer *timer)
{
    if (timer == NULL) return;
    timer_stop(timer);
    free(timer);
    pthread_mutex_lock(&timers.opening);
    if (--timers.count == 0) end_thread();
    pthread_mutex_unlock(&timers.opening);
}
