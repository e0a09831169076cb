/* pthread - Threads for a module that has only one. No other can be created, so Tally's code
 * does their work itself, and a lock is always free. */
#ifndef PLATFORM_PTHREAD_H
#define PLATFORM_PTHREAD_H

#include <errno.h>
#include <sys/types.h>
#include <time.h>

#define PTHREAD_MUTEX_INITIALIZER {0}
#define PTHREAD_COND_INITIALIZER  {0}

static inline int pthread_nothing(const void *object, ...)
{
    (void)object;
    return 0;
}

#define pthread_create(thread, ...) (*(thread) = 0, EAGAIN)
#define pthread_join                pthread_nothing
#define pthread_mutex_init          pthread_nothing
#define pthread_mutex_destroy       pthread_nothing
#define pthread_mutex_lock          pthread_nothing
#define pthread_mutex_unlock        pthread_nothing
#define pthread_cond_init           pthread_nothing
#define pthread_cond_destroy        pthread_nothing
#define pthread_cond_signal         pthread_nothing
#define pthread_cond_broadcast      pthread_nothing
#define pthread_cond_wait           pthread_nothing
#define pthread_condattr_init       pthread_nothing
#define pthread_condattr_setclock   pthread_nothing
#define pthread_condattr_destroy    pthread_nothing

#endif
