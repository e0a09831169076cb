/* exec - What the two forms of 'tally exec' share: cmd_exec.c follows one artifact, and
 * exec_store.c a store of models. Errors are printed. Only the main thread may use it. */
#ifndef EVERYDAY_EXEC_H
#define EVERYDAY_EXEC_H

#include "cli/cli.h"
#include "command/everyday/recording.h"
#include "gate/supervisor/supervisor.h"

enum { EXEC_TURN_MS = 100 }; /* how soon the end of the command is noticed */

/* The command, and the record of what it serves. */
struct exec_server {
    struct cli *cli;
    struct supervisor supervisor;
    struct recording recording;
    struct observer *observer; /* NULL: nothing is recorded */
    bool observes_tolerated;
    uint64_t stuck_ms;          /* private */
    struct shared_paths *paths; /* private */
};

/* What the command loads. The paths are absolute, or NULL. */
struct exec_paths {
    const char *artifact, *base;
    bool is_ollama_store;
    const char *read_only[2]; /* folders that it must not change, without gaps */
};

/* Prepares the command of the command line. supervisor_open()'s rules apply. */
TALLY_NODISCARD enum tally_err exec_open(struct cli *cli, const struct exec_paths *paths,
                                         struct exec_server *ret_server);
/* Replaces the artifact and the base of struct exec_paths for the next start. */
void exec_set_paths(struct exec_server *server, const char *artifact, const char *base);
/* Returns false if the command could not be started. The supervisor has then ended. */
bool exec_start(struct exec_server *server);
/* Begins to stop the command. Call exec_has_stopped() until that returns true. */
void exec_stop(struct exec_server *server);
/* Waits at most EXEC_TURN_MS. */
bool exec_has_stopped(struct exec_server *server);
/* supervisor_rest(), which defers signals for as long as the replica's stop is not recorded. */
bool exec_rest(struct exec_server *server);
/* Returns the result of a command that has ended without a block, and passes on its status. */
enum tally_err exec_result(struct exec_server *server);
/* Returns false if a thread is left, so that the process must end with _exit(). */
TALLY_NODISCARD bool exec_close(struct exec_server *server);

/* Runs 'tally exec --store', with the resolved path that the command gets for its base, and the
 * name by which it may load that base too. Either may be NULL. It returns only after an error
 * that precedes the first check. */
TALLY_NODISCARD enum tally_err exec_store(struct cli *cli, const char *base,
                                          const char *base_name);

#endif
