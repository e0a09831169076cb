/* Holds SIGTERM for a program that embeds a gate, until the gate has recorded its stop.
 *
 * Programs stop a revoked model with this signal, so nothing may keep it from ending the
 * process. A handler in Python would wait for the interpreter, which native code can occupy for
 * ever. This one only wakes a thread, and that thread first sets a timer for a second SIGTERM,
 * which has the default action again. */
#include <errno.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <tally/replica.h>
#include <time.h>
#include <unistd.h>

enum { HOLD_S = 1 };

static sem_t arrived;
static atomic_int holder; /* the process that has installed the handler, or 0 */

static void wake_holder(int number)
{
    const int saved = errno;

    if (getpid() == holder)
        (void)sem_post(&arrived);
    else
        (void)raise(number); /* a forked process has no thread that waits */
    errno = saved;
}

bool tally_replica_hold_sigterm(void)
{
    const struct sigaction held = {.sa_handler = wake_holder,
                                   .sa_flags = (int)(SA_RESETHAND | SA_RESTART)};
    struct sigaction present;
    int nobody = 0;

    return getpid() != 1 && sigaction(SIGTERM, nullptr, &present) == 0 &&
           present.sa_handler == SIG_DFL &&
           atomic_compare_exchange_strong(&holder, &nobody, getpid()) &&
           sem_init(&arrived, 0, 0) == 0 && sigaction(SIGTERM, &held, nullptr) == 0;
}

void tally_replica_await_sigterm(void)
{
    struct sigevent again = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGTERM};
    timer_t timer = {};

    while (sem_wait(&arrived) != 0) continue;
    if (timer_create(CLOCK_MONOTONIC, &again, &timer) != 0 ||
        timer_settime(timer, 0, &(struct itimerspec){.it_value.tv_sec = HOLD_S}, nullptr) != 0)
        (void)kill(getpid(), SIGTERM);
}
