#include "client/forks.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>

#include "base/fail.h"

static atomic_bool used, forked;

static void after_fork(void)
{
    atomic_store(&forked, atomic_load(&used));
}

static void watch_forks(void)
{
    (void)pthread_atfork(NULL, NULL, after_fork);
}

enum tally_err forks_check(struct tally_diag *diag)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, watch_forks);
    atomic_store(&used, true);
    if (!atomic_load(&forked)) return TALLY_OK;
    return fail(diag, TALLY_E_INVALID,
                "cannot use the Tally client in a process that was forked after its parent "
                "opened one; open clients only after the fork, or start the child with exec");
}
