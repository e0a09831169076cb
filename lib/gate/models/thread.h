/* thread - Starts a thread that nobody waits for. */
#ifndef MODELS_THREAD_H
#define MODELS_THREAD_H

#include <pthread.h>
#include <signal.h>

#include "program/allocated.h"

/* The thread receives no signals. The process stops if it cannot be started. */
static inline void thread_start(void *(*run)(void *), void *context)
{
    sigset_t all, before;
    pthread_t thread;

    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    ALLOCATED(pthread_create(&thread, NULL, run, context) == 0);
    (void)pthread_detach(thread);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
}

#endif
