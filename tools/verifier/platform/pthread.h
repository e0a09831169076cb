/* pthread - Threads for a module that has only one. No other can be created, so Tally's code
 * does their work itself, and a lock is always free. */
#ifndef PLATFORM_PTHREAD_H
#define PLATFORM_PTHREAD_H

#include <errno.h>
#include <sys/types.h>
#include <time.h>

#define PTHREAD_MUTEX_INITIALIZER {0}
#define PTHREAD_COND_INITIALIZER  {0}
#define PTHREAD_ONCE_INIT         0

static inline int pthread_nothing(void *object, ...)
{
    (void)object;
    return 0;
}

#define pthread_join                               pthread_nothing
#define pthread_mutex_init                         pthread_nothing
#define pthread_mutex_destroy                      pthread_nothing
#define pthread_mutex_lock                         pthread_nothing
#define pthread_mutex_unlock                       pthread_nothing
#define pthread_cond_init                          pthread_nothing
#define pthread_cond_destroy                       pthread_nothing
#define pthread_cond_signal                        pthread_nothing
#define pthread_cond_broadcast                     pthread_nothing
#define pthread_cond_wait                          pthread_nothing
#define pthread_condattr_init                      pthread_nothing
#define pthread_condattr_setclock                  pthread_nothing
#define pthread_condattr_destroy                   pthread_nothing
#define pthread_rwlock_init                        pthread_nothing
#define pthread_rwlock_destroy                     pthread_nothing
#define pthread_rwlock_rdlock                      pthread_nothing
#define pthread_rwlock_wrlock                      pthread_nothing
#define pthread_rwlock_unlock                      pthread_nothing
#define pthread_rwlockattr_init                    pthread_nothing
#define pthread_rwlockattr_destroy                 pthread_nothing

#define pthread_create(thread, how, run, argument) ((void)(run), *(thread) = 0, EAGAIN)
#define pthread_rwlockattr_setkind_np(how, kind)   pthread_nothing(how)
#define pthread_setname_np(thread, name)           pthread_nothing(name)
#define pthread_atfork(...)                        pthread_nothing(NULL, __VA_ARGS__)
#define pthread_once(once, run)                    ((*(once))++ == 0 ? ((run)(), 0) : 0)

#endif
