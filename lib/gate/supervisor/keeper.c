/* The keeper starts the command, forwards signals to it, and ends it with all its descendants.
 *
 * It is one loop around poll(), and every wait is a time in struct keeper. A stop begins when
 * the command exits, the lease ends, or the supervisor asks or has gone. It can only be brought
 * forward, and SIGTERM always precedes SIGKILL. The loop ends when waitpid() reports no child,
 * which for a subreaper means that no descendant is left. */
#include "gate/supervisor/keeper.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/count.h"
#include "base/os/clock.h"
#include "base/text/decimal.h"
#include "gate/supervisor/group_probe.h"

/* ---- starting the command ---- */

/* SIGHUP keeps its disposition, so that nohup works. */
static void reset_signals(void)
{
    sigset_t none;

    for (int number = 1; number < NSIG; number++)
        if (number != SIGHUP) (void)signal(number, SIG_DFL);
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
}

/* systemd names the process that may use its sockets and its watchdog. */
static bool take_over(const char *variable, pid_t supervisor)
{
    const char *value = getenv(variable);
    char pid[16];

    (void)snprintf(pid, sizeof pid, "%d", (int)supervisor);
    if (value == NULL || strcmp(value, pid) != 0) return true;
    (void)snprintf(pid, sizeof pid, "%d", (int)getpid());
    return setenv(variable, pid, 1) == 0;
}

static bool set_variables(const struct keeper_setup *setup)
{
    for (size_t i = 0; i < setup->options->variables_count; i++) {
        const struct supervisor_variable *variable = &setup->options->variables[i];

        if (variable->value == NULL || variable->value[0] == '\0'
                ? unsetenv(variable->name) != 0
                : setenv(variable->name, variable->value, 1) != 0)
            return false;
    }
    /* LISTEN_PIDFDID is a second, optional name of the process in LISTEN_PID. */
    return take_over("LISTEN_PID", setup->supervisor) && unsetenv("LISTEN_PIDFDID") == 0 &&
           take_over("WATCHDOG_PID", setup->supervisor);
}

/* Returns only after an error, with errno set. */
static void become_command(const struct keeper_setup *setup, pid_t keeper)
{
    /* This comes first, because a change of credentials can clear PR_SET_PDEATHSIG. */
    if (!read_only_enter(&setup->read_only)) {
        errno = EPERM; /* ENOENT would mean that the program is missing */
        return;
    }
    /* This covers the case in which the keeper and the supervisor are killed together. */
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != keeper) _exit(SUPERVISOR_CANNOT_RUN);
    if (!setup->terminal && setpgid(0, 0) != 0) return;
    /* The keeper has left the terminal's group after an earlier start. */
    if (setup->terminal && getpgid(0) == keeper) (void)setpgid(0, getpgid(setup->supervisor));
    if (!set_variables(setup)) return;
    reset_signals();
    (void)execvp(setup->options->argv[0], (char *const *)setup->options->argv);
}

/* Returns 0 once the program runs, or an errno value. The caller must have only one thread.
 *
 * With a terminal, the command stays in the caller's process group, so that job control works.
 * Otherwise it leads a new group, so that a signal to the old one reaches it only once. */
static int launch_command(const struct keeper_setup *setup, pid_t *ret_pid)
{
    const pid_t keeper = getpid();
    int report[2], error = 0;

    if (pipe2(report, O_CLOEXEC) != 0) return errno;
    const pid_t pid = fork();
    if (pid == 0) {
        become_command(setup, keeper);
        error = errno;
        _exit(write(report[1], &error, sizeof error) < 0 ? SUPERVISOR_CANNOT_RUN : 0);
    }
    if (pid < 0) error = errno;
    close(report[1]);
    /* A successful exec closes the pipe. */
    if (pid > 0 && read(report[0], &error, sizeof error) > 0) (void)waitpid(pid, NULL, 0);
    close(report[0]);
    if (error == 0) *ret_pid = pid;
    return error;
}

/* ---- descendants ---- */

struct list {
    pid_t *pids;
    size_t count, capacity;
};

void descendants_signal_one(struct descendants *descendants, pid_t pid, bool force)
{
    ASSERT(pid != 0); /* kill() would signal the caller's own process group */
    if (force) {
        (void)kill(pid, SIGKILL);
        return;
    }
    if (pid > 0 && pid < DESCENDANTS_PID_LIMIT) {
        uint8_t *byte = &descendants->terminated[pid / 8];
        const uint8_t bit = (uint8_t)(1U << (unsigned)(pid % 8));

        if ((*byte & bit) != 0) return;
        *byte |= bit;
    }
    (void)kill(pid, SIGTERM);
    (void)kill(pid, SIGCONT); /* a stopped process cannot handle SIGTERM */
}

/* Does /proc list children, and does it belong to the caller's PID namespace? */
static bool descendants_visible(void)
{
    char path[64], text[4096], line[32];

    (void)snprintf(path, sizeof path, "/proc/self/task/%d/children", (int)getpid());
    if (access(path, R_OK) != 0) return false;
    const int fd = open("/proc/self/status", O_RDONLY | O_CLOEXEC);
    if (fd < 0) return false;
    const ssize_t got = read(fd, text, sizeof text - 1);

    close(fd);
    text[got < 0 ? 0 : got] = '\0';
    /* The line has one id for each namespace from that of /proc to the caller's. */
    (void)snprintf(line, sizeof line, "\nNSpid:\t%d\n", (int)getpid());
    return strstr(text, "\nNSpid:") == NULL || strstr(text, line) != NULL;
}

/* Appends the process ids in a file, each of which a space follows. */
static void append_file(struct list *list, const char *path)
{
    FILE *file = fopen(path, "re");
    char *word = NULL;
    size_t capacity = 0;
    ssize_t size = 0;
    uint64_t pid = 0;

    if (file == NULL) return;
    /* Without memory, a process is left to a later search. */
    while ((size = getdelim(&word, &capacity, ' ', file)) > 0)
        if (decimal_parse(word, (size_t)size - 1, DESCENDANTS_PID_LIMIT - 1, &pid) &&
            pid != 0 && ARRAY_RESERVE(list->pids, list->capacity, list->count + 1))
            list->pids[list->count++] = (pid_t)pid;
    free(word);
    (void)fclose(file);
}

/* Each thread of a process has its own children. */
static void append_children(struct list *list, pid_t parent)
{
    char path[PATH_MAX];
    const struct dirent *entry = NULL;

    (void)snprintf(path, sizeof path, "/proc/%d/task", (int)parent);
    DIR *threads = opendir(path);
    if (threads == NULL) return;
    while ((entry = readdir(threads)) != NULL) {
        if (entry->d_name[0] == '.') continue;
        (void)snprintf(path, sizeof path, "/proc/%d/task/%s/children", (int)parent,
                       entry->d_name);
        append_file(list, path);
    }
    closedir(threads);
}

static bool has_child(idtype_t type, pid_t pid)
{
    siginfo_t info;

    return waitid(type, (id_t)pid, &info, WEXITED | WNOHANG | WNOWAIT) == 0;
}

/* Asks the kernel about every process id, beginning with the most likely ones. */
static void signal_children(struct descendants *descendants, bool force)
{
    const pid_t self = getpid();

    if (!has_child(P_ALL, 0)) return;
    for (pid_t step = 1; step < DESCENDANTS_PID_LIMIT; step++) {
        const pid_t pid = (self + step) % DESCENDANTS_PID_LIMIT;

        if (pid != 0 && has_child(P_PID, pid)) descendants_signal_one(descendants, pid, force);
    }
}

void descendants_signal(struct descendants *descendants, bool force)
{
    struct list list = {0};

    if (descendants_visible()) append_children(&list, getpid());
    if (list.count == 0) signal_children(descendants, force);
    for (size_t i = 0; i < list.count; i++) {
        const pid_t pid = list.pids[i];

        /* A process that ends passes its children on, so they are listed first. */
        append_children(&list, pid);
        descendants_signal_one(descendants, pid, force);
    }
    free(list.pids);
}

/* ---- the keeper's state ---- */

enum {
    SEARCH_MS = 100, /* between two searches for descendants during a stop */
    IDLE_MS = 60 * 1000,
    /* How far apart the signals of a service manager to two processes may arrive. */
    BROADCAST_MS = 250,
};

struct keeper {
    const struct keeper_setup *setup;
    struct descendants *descendants;
    int socket;           /* -1 after the supervisor has gone */
    int signals;          /* a signalfd */
    pid_t command;        /* 0 after it was reaped */
    int status;           /* from waitpid() */
    enum keeper_kind end; /* of the last message */
    bool asked_to_end;    /* the supervisor received SIGINT, SIGQUIT or SIGTERM */
    bool terminated; /* SIGTERM was sent, which precedes SIGKILL even without a grace period */
    bool group_terminated; /* a process group or the namespace has received SIGTERM */
    /* Times of the monotonic clock, or 0 for an event that has not occurred or is not due. */
    uint64_t lease_end_ms;
    uint64_t kill_ms;      /* SIGKILL is due; set when the stop begins */
    uint64_t search_ms;    /* the next search is due */
    uint64_t held_ms;      /* the manager sent SIGTERM to the supervisor */
    uint64_t broadcast_ms; /* the manager sent SIGTERM to the keeper */

    struct group_probe probe; /* it runs while the command does, if there is a terminal */
    pid_t senders[NSIG];      /* of the last signals to the keeper itself */
};

static void report(const struct keeper *keeper, enum keeper_kind kind, int value)
{
    const struct keeper_message message = {.kind = kind, .value = value};

    (void)send(keeper->socket, &message, sizeof message, MSG_NOSIGNAL);
}

/* ---- stopping ---- */

static void begin_stop(struct keeper *keeper, uint64_t grace_ms)
{
    const uint64_t now_ms = clock_monotonic_ms();

    if (keeper->kill_ms != 0 && keeper->kill_ms <= now_ms + grace_ms) return;
    keeper->kill_ms = now_ms + grace_ms;
    keeper->search_ms = now_ms;
    keeper->lease_end_ms = keeper->held_ms = 0;
}

static void signal_all(struct keeper *keeper, bool force)
{
    struct descendants *descendants = keeper->descendants;
    const bool own_group = keeper->command != 0 && !keeper->setup->terminal;
    const bool visible = descendants_visible();

    /* Below PID 1, the id -1 means every other process of the namespace. */
    if (keeper->setup->supervisor == 1 && (force || !visible)) {
        if (force || !keeper->group_terminated) descendants_signal_one(descendants, -1, force);
        keeper->group_terminated = true;
        return;
    }
    /* A signal to a group is atomic, so no member escapes it by forking. */
    if (own_group && force) descendants_signal_one(descendants, -keeper->command, true);
    if (own_group && !force && !visible) {
        if (!keeper->group_terminated)
            descendants_signal_one(descendants, -keeper->command, false);
        keeper->group_terminated = true;
    } else if (keeper->command != 0) {
        descendants_signal_one(descendants, keeper->command, force);
    }
    /* The search without /proc is slow, and often needless after the command has ended. */
    if (visible || keeper->command == 0) descendants_signal(descendants, force);
}

/* Returns true if no child is left. */
static bool reap(struct keeper *keeper)
{
    int status = 0;
    pid_t pid = 0;
    bool exited = false;

    while ((pid = waitpid(-1, &status, WNOHANG | __WALL)) > 0) {
        if (pid == keeper->probe.pid) keeper->probe.pid = 0;
        if (pid != keeper->command) continue;
        group_probe_close(&keeper->probe);
        keeper->command = 0;
        keeper->status = status;
        exited = WIFEXITED(status) && keeper->kill_ms == 0 && !keeper->asked_to_end;
        begin_stop(keeper, keeper->setup->options->grace_ms);
    }
    if (exited && pid == 0) keeper->end = KEEPER_ORPHANED;
    return pid < 0;
}

/* ---- forwarding ---- */

static bool is_manager(const struct keeper *keeper, pid_t sender)
{
    return sender == keeper->setup->manager || sender == 1;
}

static void read_signals(struct keeper *keeper)
{
    struct signalfd_siginfo info;

    while (read(keeper->signals, &info, sizeof info) == sizeof info) {
        const pid_t sender = (pid_t)info.ssi_pid;

        if (info.ssi_signo < NSIG) keeper->senders[info.ssi_signo] = sender;
        if (info.ssi_signo == SIGTERM && is_manager(keeper, sender))
            keeper->broadcast_ms = clock_monotonic_ms();
    }
}

/* Was the supervisor's signal sent to its whole process group? The keeper is outside that
 * group. A sender that has signalled it too has therefore chosen processes in another way, for
 * example by their command line, and may have left out the command. */
static bool was_sent_to_group(struct keeper *keeper, int number, pid_t sender)
{
    const bool probed = group_probe_take(&keeper->probe, number, sender);

    if (sender == KEEPER_FROM_KERNEL)
        return probed || number == SIGINT || number == SIGQUIT || number == SIGWINCH;
    if (!probed) return false;
    read_signals(keeper);
    return keeper->senders[number] != sender;
}

/* Many servers abort when a second signal interrupts their shutdown, so a signal that has
 * reached the command directly is not forwarded. */
static void forward_signal(struct keeper *keeper, int number, pid_t sender)
{
    const bool to_group = was_sent_to_group(keeper, number, sender);

    keeper->asked_to_end |= number == SIGINT || number == SIGQUIT || number == SIGTERM;
    if (keeper->command == 0 || (number == SIGTERM && keeper->kill_ms != 0)) return;
    if (to_group && getpgid(keeper->command) == getpgid(keeper->setup->supervisor)) return;
    if (number == SIGTERM && keeper->held_ms == 0 && is_manager(keeper, sender))
        keeper->held_ms = clock_monotonic_ms();
    else
        (void)kill(keeper->command, number);
}

/* By default, systemd sends SIGTERM to every process of a service. A manager that has also
 * signalled the keeper has therefore probably reached the command. In case it has not, the
 * signal is forwarded after the grace period. Returns 0 if no signal is held. */
static uint64_t release_ms(const struct keeper *keeper)
{
    if (keeper->held_ms == 0) return 0;
    const bool broadcast =
        keeper->broadcast_ms != 0 && keeper->broadcast_ms + BROADCAST_MS >= keeper->held_ms;
    return keeper->held_ms + BROADCAST_MS + (broadcast ? keeper->setup->options->grace_ms : 0);
}

/* ---- the loop ---- */

static void read_messages(struct keeper *keeper)
{
    struct keeper_message message;
    ssize_t got = 0;

    if (keeper->socket < 0) return;
    while ((got = recv(keeper->socket, &message, sizeof message, MSG_DONTWAIT)) > 0) {
        if (keeper->kill_ms == 0)
            keeper->lease_end_ms = clock_monotonic_ms() + keeper->setup->options->lease_ms;
        if (message.kind == KEEPER_STOP) begin_stop(keeper, keeper->setup->options->grace_ms);
        if (message.kind == KEEPER_SIGNAL)
            forward_signal(keeper, message.value, message.sender);
    }
    if (got < 0 && errno == EAGAIN) return;
    keeper->socket = -1;
    keeper->terminated = true;
    begin_stop(keeper, 0);
}

static bool is_due(uint64_t time_ms)
{
    return time_ms != 0 && time_ms <= clock_monotonic_ms();
}

static void act_on_timers(struct keeper *keeper)
{
    if (is_due(keeper->lease_end_ms)) {
        keeper->end = KEEPER_EXPIRED;
        begin_stop(keeper, keeper->setup->options->grace_ms);
    }
    if (is_due(release_ms(keeper))) {
        keeper->held_ms = 0;
        ASSERT(keeper->command != 0); /* its end began a stop, which dropped the held signal */
        (void)kill(keeper->command, SIGTERM);
    }
    if (is_due(keeper->search_ms)) {
        signal_all(keeper, keeper->terminated && is_due(keeper->kill_ms));
        keeper->terminated = true;
        keeper->search_ms = clock_monotonic_ms() + SEARCH_MS;
    }
}

static void wait_for_event(const struct keeper *keeper)
{
    const uint64_t now_ms = clock_monotonic_ms();
    const uint64_t times_ms[] = {keeper->lease_end_ms, keeper->search_ms, release_ms(keeper)};
    struct pollfd fds[] = {{.fd = keeper->socket, .events = POLLIN},
                           {.fd = keeper->signals, .events = POLLIN}};
    uint64_t until_ms = now_ms + IDLE_MS;

    for (size_t i = 0; i < COUNT(times_ms); i++)
        if (times_ms[i] != 0 && times_ms[i] < until_ms) until_ms = times_ms[i];
    (void)poll(fds, 2, until_ms > now_ms ? (int)(until_ms - now_ms) : 0);
}

/* Returns 0 or an errno value. */
static int start_command(struct keeper *keeper)
{
    sigset_t signals;

    (void)sigfillset(&signals);
    keeper->signals = signalfd(-1, &signals, SFD_NONBLOCK | SFD_CLOEXEC);
    if (keeper->signals < 0 || prctl(PR_SET_CHILD_SUBREAPER, 1) != 0) return errno;
    if (keeper->descendants == NULL) return ENOMEM;
    const int error = launch_command(keeper->setup, &keeper->command);

    if (error == 0 && keeper->setup->terminal) group_probe_open(keeper->setup, &keeper->probe);
    /* The keeper must survive a SIGKILL to the supervisor's process group. */
    (void)setpgid(0, 0);
    keeper->lease_end_ms = clock_monotonic_ms() + keeper->setup->options->lease_ms;
    return error;
}

/* Runs the command once, until it and all its descendants are gone. */
static void keep_command(const struct keeper_setup *setup)
{
    struct keeper keeper = {.setup = setup,
                            .descendants = calloc(1, sizeof(struct descendants)),
                            .socket = setup->socket,
                            .end = KEEPER_ENDED,
                            .probe.socket = -1};
    const int error = start_command(&keeper);

    report(&keeper, KEEPER_STARTED, error);
    if (error != 0) _exit(0);
    while (!reap(&keeper)) {
        /* The command never runs without a deadline: it has a lease, or is being stopped. */
        ASSERT(keeper.lease_end_ms != 0 || keeper.search_ms != 0);
        act_on_timers(&keeper);
        wait_for_event(&keeper);
        read_signals(&keeper);
        read_messages(&keeper);
    }
    ASSERT(keeper.command == 0); /* the supervisor takes this message for its end */
    report(&keeper, keeper.end, keeper.status);
    close(keeper.signals);
    free(keeper.descendants);
}

_Noreturn void keeper_run(const struct keeper_setup *setup)
{
    struct keeper_message message;

    /* With another name, it also survives a SIGKILL to every process named tally. */
    (void)prctl(PR_SET_NAME, "exec-keeper");
    while (recv(setup->socket, &message, sizeof message, 0) > 0)
        if (message.kind == KEEPER_START) keep_command(setup);
    _exit(0);
}
