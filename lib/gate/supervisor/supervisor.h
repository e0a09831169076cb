/* supervisor - Runs a command, and stops it together with all its descendants.
 *
 * The caller forks a small process, the keeper (keeper.h), which starts the command and adopts
 * its orphans. If the caller or the keeper is killed, the other one kills all that remain. The
 * module needs no privileges, and also works as PID 1 and without /proc.
 * docs/reference/check.md specifies the behaviour.
 *
 * It changes the signal handlers of the process and reaps the children of the main thread, so a
 * process has one supervisor, which only its main thread uses. Times are in milliseconds. */
#ifndef SUPERVISOR_SUPERVISOR_H
#define SUPERVISOR_SUPERVISOR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>
#include <tally/err.h>

/* The exit statuses of a command that cannot be started, as in a shell. */
enum { SUPERVISOR_CANNOT_RUN = 126, SUPERVISOR_NOT_FOUND = 127 };

struct supervisor_variable {
    const char *name;
    /* NULL or "" removes the variable. Each start reads it, so it may be in shared memory. */
    const char *value;
};

struct supervisor_options {
    const char *const *argv; /* ends with NULL; the program is searched in $PATH */
    const struct supervisor_variable *variables; /* changes to the command's environment */
    size_t variables_count;
    uint64_t grace_ms; /* from SIGTERM to SIGKILL */
    /* The command is stopped if the caller does not call supervisor_wait() for this long, for
     * example because it is suspended. */
    uint64_t lease_ms;
    /* Existing folders that the command and its descendants cannot change: absolute, resolved
     * paths. The caller may change their contents, but must not remove or rename them. */
    const char *const *read_only;
    size_t read_only_count;
};

enum supervisor_end {
    SUPERVISOR_RUNNING,
    SUPERVISOR_ENDED,       /* by itself, or after supervisor_stop() */
    SUPERVISOR_EXPIRED,     /* it was stopped because the lease ended */
    SUPERVISOR_KEEPER_LOST, /* it was killed because the keeper was */
};

struct supervisor {
    enum supervisor_end end;
    int status; /* after the end: the command's exit status, or 128 plus a signal's number */
    int signal; /* the signal that ended the command, or 0 */
    bool left_orphans; /* the command exited by itself, and its descendants had to be stopped */
    /* The command cannot add or remove entries directly in the ancestors of `read_only`. */
    bool ancestors_fixed;

    /* The other fields are private. */
    int socket;
    pid_t keeper;
    bool terminal;
    uint64_t renewed_ms;
};

/* Forks the keeper. Call it before the process starts a thread or opens a file, because the
 * command inherits the descriptors and the environment of this moment. Errors: TALLY_E_IO,
 * also if `read_only` cannot be enforced. */
TALLY_NODISCARD enum tally_err supervisor_open(const struct supervisor_options *options,
                                               struct supervisor *ret_supervisor,
                                               struct tally_diag *diag);

/* Starts the command, and from then on forwards signals to it. Returns 0 or an errno value.
 * After an error, the supervisor has ended. */
int supervisor_start(struct supervisor *supervisor);

/* Renews the lease, and waits at most `wait_ms`. Returns true once the command and all its
 * descendants are gone. */
bool supervisor_wait(struct supervisor *supervisor, int wait_ms);

/* Has SIGTERM sent to the command and its descendants, and SIGKILL after the grace period. It
 * does not wait. */
void supervisor_stop(struct supervisor *supervisor);

/* Prepares another start after the command has gone. Until then, the signals that end a process
 * act as they did before the first start. Returns false if SIGINT, SIGQUIT or SIGTERM has asked
 * this process to end, or if the keeper is lost. With `defers`, those three only ask, so the
 * caller must repeat the call regularly, and before the start. */
bool supervisor_rest(struct supervisor *supervisor, bool defers);
/* Lets a signal that was deferred act now. Call it after the last output is written. */
void supervisor_obey_deferred(void);

/* Kills whatever still runs, and waits for it. Signals that were forwarded are then ignored. */
void supervisor_close(struct supervisor *supervisor);

/* If SIGINT ended the command, ends this process by the same signal, because a shell continues
 * its script after a child that merely exits with 130. It returns in PID 1. */
void supervisor_pass_on_interrupt(const struct supervisor *supervisor);

/* The kernel takes no default action for a signal to PID 1. In that process, this function
 * makes the usual termination signals exit with 128 plus their number. */
void supervisor_default_signals(void);

#endif
