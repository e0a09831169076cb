#include "gate/supervisor/supervisor.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "gate/supervisor/keeper.h"

enum { RENEW_MS = 500, SEARCH_MS = 20 };

static atomic_int signal_socket = -1; /* for the signal handler */
static atomic_bool asked_to_end;
static atomic_bool is_resting;     /* from supervisor_rest() to the next start */
static atomic_int deferred_signal; /* that arrived meanwhile, or 0 */

static const int ending_signals[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM};
static struct sigaction resting_actions[COUNT(ending_signals)];

/* ---- signals ---- */

static void exit_for_signal(int number)
{
    _exit(128 + number);
}

void supervisor_default_signals(void)
{
    if (getpid() != 1) return;
    for (size_t i = 0; i < COUNT(ending_signals); i++)
        if (signal(ending_signals[i], exit_for_signal) == SIG_IGN)
            (void)signal(ending_signals[i], SIG_IGN);
}

static void forward_signal(int number, siginfo_t *info, void *context)
{
    const int saved = errno;
    const struct keeper_message message = {
        KEEPER_SIGNAL, number, info->si_code == SI_KERNEL ? KEEPER_FROM_KERNEL : info->si_pid};

    (void)context;
    if (number == SIGINT || number == SIGQUIT || number == SIGTERM) {
        if (is_resting) deferred_signal = number;
        asked_to_end = true;
    }
    (void)send(signal_socket, &message, sizeof message, MSG_NOSIGNAL | MSG_DONTWAIT);
    errno = saved;
}

static bool is_forwarded(int number, bool terminal)
{
    switch (number) {
    case SIGHUP:
    case SIGINT:
    case SIGQUIT:
    case SIGTERM:
    case SIGUSR1:
    case SIGUSR2:
    case SIGALRM:
    case SIGCONT:
    case SIGWINCH:
    case SIGPWR:
    case SIGURG:
    case SIGIO:
        return true;
    /* A shell takes its terminal back only after its own child has stopped. */
    case SIGTSTP:
    case SIGTTIN:
    case SIGTTOU:
        return !terminal;
    default:
        return number >= SIGRTMIN && number <= SIGRTMAX;
    }
}

static void forward_signals(const struct supervisor *supervisor)
{
    const struct sigaction action = {.sa_sigaction = forward_signal,
                                     .sa_flags = SA_SIGINFO | SA_RESTART};
    sigset_t none;

    signal_socket = supervisor->socket;
    for (int number = 1; number < NSIG; number++)
        if (is_forwarded(number, supervisor->terminal)) (void)sigaction(number, &action, NULL);
    (void)sigemptyset(&none);
    (void)pthread_sigmask(SIG_SETMASK, &none, NULL);
}

/* ---- the keeper ---- */

static bool has_terminal(void)
{
    const int terminal = open("/dev/tty", O_RDONLY | O_CLOEXEC | O_NONBLOCK);

    if (terminal >= 0) close(terminal);
    return terminal >= 0 || tcgetpgrp(STDIN_FILENO) >= 0; /* an empty root has no /dev */
}

/* Opens the sockets above the standard descriptors, which may be closed. */
static bool open_sockets(int ends[2])
{
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) return false;
    for (int i = 0; i < 2; i++) {
        if (ends[i] > STDERR_FILENO) continue;
        const int moved = fcntl(ends[i], F_DUPFD_CLOEXEC, STDERR_FILENO + 1);

        close(ends[i]);
        ends[i] = moved;
    }
    return ends[0] >= 0 && ends[1] >= 0;
}

enum tally_err supervisor_open(const struct supervisor_options *options,
                               struct supervisor *ret_supervisor, struct tally_diag *diag)
{
    struct keeper_setup setup = {
        .options = options,
        .read_only = {.folders = options->read_only, .count = options->read_only_count},
        .supervisor = getpid(),
        .manager = getppid(),
        .terminal = has_terminal()};
    int ends[2] = {-1, -1};
    sigset_t all, before;

    (void)signal(SIGCHLD, SIG_DFL); /* an exit status is lost if it is ignored */
    const enum tally_err err = read_only_choose(&setup.read_only, diag);
    if (err != TALLY_OK) return err;
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    const pid_t keeper =
        prctl(PR_SET_CHILD_SUBREAPER, 1) == 0 && open_sockets(ends) ? fork() : -1;
    const int error = errno;

    if (keeper == 0) {
        close(ends[0]);
        setup.socket = ends[1];
        keeper_run(&setup);
    }
    supervisor_default_signals();
    for (size_t i = 0; i < COUNT(ending_signals); i++)
        (void)sigaction(ending_signals[i], NULL, &resting_actions[i]);
    (void)signal(SIGPIPE, SIG_IGN);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (ends[1] >= 0) close(ends[1]);
    if (keeper < 0) {
        if (ends[0] >= 0) close(ends[0]);
        return fail(diag, TALLY_E_IO,
                    "cannot create the process that supervises the command: %s",
                    strerror(error));
    }
    *ret_supervisor =
        (struct supervisor){.socket = ends[0],
                            .keeper = keeper,
                            .terminal = setup.terminal,
                            .ancestors_fixed = setup.read_only.method == READ_ONLY_LANDLOCK};
    return TALLY_OK;
}

static void tell(const struct supervisor *supervisor, enum keeper_kind kind, int flags)
{
    const struct keeper_message message = {.kind = kind};

    while (send(supervisor->socket, &message, sizeof message, MSG_NOSIGNAL | flags) < 0)
        if (errno != EINTR) break;
}

/* Reaps the keeper and adopted orphans. The children of other threads are left to them. */
static void reap(struct supervisor *supervisor)
{
    pid_t pid = 0;

    while ((pid = waitpid(-1, NULL, WNOHANG | __WNOTHREAD)) > 0)
        if (pid == supervisor->keeper) supervisor->keeper = 0;
}

/* The keeper's children now belong to this process. */
static void kill_orphans(struct supervisor *supervisor)
{
    static struct descendants descendants;
    siginfo_t info;

    supervisor->end = SUPERVISOR_KEEPER_LOST;
    supervisor->status = 128 + SIGKILL;
    while (waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT | __WNOTHREAD) == 0) {
        if (getpid() == 1)
            descendants_signal_one(&descendants, -1, true);
        else
            descendants_signal(&descendants, true);
        (void)poll(NULL, 0, SEARCH_MS);
        reap(supervisor);
    }
}

/* Returns false if the keeper has gone without a message. */
static bool receive(struct supervisor *supervisor, struct keeper_message *ret_message)
{
    ssize_t got = 0;

    /* A keeper that exits with unread messages causes one ECONNRESET before its last one. */
    do got = recv(supervisor->socket, ret_message, sizeof *ret_message, 0);
    while (got < 0 && (errno == EINTR || errno == ECONNRESET));
    if (got <= 0) kill_orphans(supervisor);
    return got > 0;
}

int supervisor_start(struct supervisor *supervisor)
{
    struct keeper_message message;

    /* Otherwise supervisor_wait() would report the end of a command that runs. */
    ASSERT(supervisor->end == SUPERVISOR_RUNNING);
    tell(supervisor, KEEPER_START, 0);
    is_resting = false;
    forward_signals(supervisor);
    if (!receive(supervisor, &message)) return ECHILD;
    ASSERT(message.kind == KEEPER_STARTED); /* the end of an earlier run has been read */
    if (message.value != 0) {
        supervisor->end = SUPERVISOR_ENDED;
        supervisor->status =
            message.value == ENOENT ? SUPERVISOR_NOT_FOUND : SUPERVISOR_CANNOT_RUN;
    }
    return message.value;
}

bool supervisor_wait(struct supervisor *supervisor, int wait_ms)
{
    struct pollfd readable = {.fd = supervisor->socket, .events = POLLIN};
    struct keeper_message message;

    if (supervisor->end != SUPERVISOR_RUNNING) return true;
    if (clock_monotonic_ms() >= supervisor->renewed_ms + RENEW_MS) {
        supervisor->renewed_ms = clock_monotonic_ms();
        tell(supervisor, KEEPER_RENEW, MSG_DONTWAIT);
    }
    reap(supervisor);
    if (poll(&readable, 1, wait_ms) <= 0) return false;
    if (receive(supervisor, &message)) {
        ASSERT(message.kind != KEEPER_STARTED); /* any other message means that all are gone */
        supervisor->end =
            message.kind == KEEPER_EXPIRED ? SUPERVISOR_EXPIRED : SUPERVISOR_ENDED;
        supervisor->signal = WIFSIGNALED(message.value) ? WTERMSIG(message.value) : 0;
        supervisor->status =
            supervisor->signal != 0 ? 128 + supervisor->signal : WEXITSTATUS(message.value);
        supervisor->left_orphans = message.kind == KEEPER_ORPHANED;
    }
    return true;
}

void supervisor_pass_on_interrupt(const struct supervisor *supervisor)
{
    if (supervisor->signal != SIGINT) return;
    (void)signal(SIGINT, SIG_DFL);
    (void)raise(SIGINT);
}

void supervisor_stop(struct supervisor *supervisor)
{
    /* Someone may have suspended the keeper. */
    if (supervisor->keeper != 0) (void)kill(supervisor->keeper, SIGCONT);
    tell(supervisor, KEEPER_STOP, 0);
}

bool supervisor_rest(struct supervisor *supervisor, bool defers)
{
    if (asked_to_end || supervisor->end == SUPERVISOR_KEEPER_LOST) return false;
    is_resting = true;
    for (size_t i = 0; i < COUNT(ending_signals); i++)
        if (!defers || ending_signals[i] == SIGHUP)
            (void)sigaction(ending_signals[i], &resting_actions[i], NULL);
    supervisor->end = SUPERVISOR_RUNNING;
    supervisor->signal = 0;
    return !asked_to_end;
}

void supervisor_obey_deferred(void)
{
    for (size_t i = 0; i < COUNT(ending_signals); i++) {
        if (ending_signals[i] != deferred_signal) continue;
        (void)sigaction(ending_signals[i], &resting_actions[i], NULL);
        (void)raise(ending_signals[i]);
    }
}

void supervisor_close(struct supervisor *supervisor)
{
    signal_socket = -1;
    close(supervisor->socket);
    while (supervisor->keeper != 0 && waitpid(supervisor->keeper, NULL, 0) < 0)
        if (errno != EINTR) break;
}
