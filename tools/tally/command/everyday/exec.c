#include "command/everyday/exec.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <tally/watch.h>

#include "base/os/clock.h"
#include "base/scoped.h"
#include "base/text/duration.h"
#include "gate/replica/replica.h"

enum {
    GRACE_S = 10,
    LEASE_MS_MIN = 5000,
    STUCK_MS = 5000, /* after SIGKILL, before a note says that a process is left */
    VARIABLES_MAX = 8,
};

/* The keeper is forked before the first check, so it reads these from shared memory. */
struct shared_paths {
    char artifact[PATH_MAX], base[PATH_MAX];
};

/* ---- preparing ---- */

void exec_set_paths(struct exec_server *server, const char *artifact, const char *base)
{
    (void)snprintf(server->paths->artifact, PATH_MAX, "%s", artifact != NULL ? artifact : "");
    (void)snprintf(server->paths->base, PATH_MAX, "%s", base != NULL ? base : "");
}

/* A suspended process confirms nothing, so it gets as long as an outage does. check_run()
 * reports an invalid --max-age. */
static uint64_t lease_ms(const struct cli *cli)
{
    const char *text = cli_text(cli, "max-age");
    uint64_t ms = 0;

    if (text == NULL || !duration_parse(text, &ms)) return TALLY_WATCH_MAX_AGE_MS;
    return ms < LEASE_MS_MIN ? LEASE_MS_MIN : ms;
}

/* The command can have a gate of its own under the same context. That gate records only further
 * artifacts, such as adapters, and must not take over the name of this replica. */
static size_t list_variables(const struct exec_server *server, const struct exec_paths *paths,
                             struct supervisor_variable to[VARIABLES_MAX])
{
    const struct observer_options *records = &server->recording.options;
    struct cli *cli = server->cli;
    size_t count = 0;

    to[count++] = (struct supervisor_variable){"TALLY_CHECKED_DIR", server->paths->artifact};
    to[count++] = (struct supervisor_variable){"TALLY_CHECKED_BASE_DIR", server->paths->base};
    if (cli_flag(cli, "key"))
        to[count++] = (struct supervisor_variable){"TALLY_PASSPHRASE_FILE", NULL};
    if (records->key_file != NULL)
        to[count++] =
            (struct supervisor_variable){REPLICA_OBSERVED_DIR, server->paths->artifact};
    if (records->by_context && records->replica != NULL)
        to[count++] = (struct supervisor_variable){
            "TALLY_REPLICA", region_printf(cli->region, "%s_2", records->replica)};
    if (!paths->is_ollama_store) return count;
    to[count++] = (struct supervisor_variable){"OLLAMA_MODELS", paths->artifact};
    to[count++] = (struct supervisor_variable){"OLLAMA_NOPRUNE", "1"};
    to[count++] = (struct supervisor_variable){"OLLAMA_NO_CLOUD", "1"};
    return count;
}

static enum tally_err open_supervisor(struct exec_server *server,
                                      const struct exec_paths *paths)
{
    struct cli *cli = server->cli;
    struct supervisor_variable variables[VARIABLES_MAX];
    const char **argv = arena_zalloc(cli->arena, cli->program_count + 1, sizeof *argv);
    const struct supervisor_options options = {
        .argv = argv,
        .variables = variables,
        .variables_count = list_variables(server, paths, variables),
        .read_only = paths->read_only,
        .read_only_count =
            (size_t)(paths->read_only[0] != NULL) + (paths->read_only[1] != NULL),
        .grace_ms = cli_duration_ms(cli, "grace", GRACE_S),
        .lease_ms = lease_ms(cli)};
    struct tally_diag diag = {""};

    if (argv == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    memcpy(argv, cli->program, cli->program_count * sizeof *argv);
    return cli_status(cli, supervisor_open(&options, &server->supervisor, &diag), &diag);
}

enum tally_err exec_open(struct cli *cli, const struct exec_paths *paths,
                         struct exec_server *ret_server)
{
    *ret_server = (struct exec_server){.cli = cli};
    TRY(recording_read(cli, &ret_server->recording));
    ret_server->observes_tolerated = ret_server->recording.observes_tolerated;
    const int rights = PROT_READ | PROT_WRITE, sharing = MAP_SHARED | MAP_ANONYMOUS;

    /* cppcheck-suppress invalidFunctionArg ; an anonymous mapping has the descriptor -1 */
    ret_server->paths = mmap(NULL, sizeof *ret_server->paths, rights, sharing, -1, 0);
    if (ret_server->paths == MAP_FAILED) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    exec_set_paths(ret_server, paths->artifact, paths->base);
    TRY(open_supervisor(ret_server, paths));
    if (ret_server->supervisor.ancestors_fixed)
        cli_note(cli,
                 "no mount namespace is available, so Landlock protects the copy; '%s' then "
                 "cannot create files directly in the folders above %s",
                 cli->program[0], paths->artifact);
    const enum tally_err err =
        recording_open(cli, &ret_server->recording, &ret_server->observer);

    if (err != TALLY_OK) supervisor_close(&ret_server->supervisor);
    return err;
}

/* ---- running ---- */

bool exec_start(struct exec_server *server)
{
    recording_tell(server->cli, &server->recording);
    const int error = supervisor_start(&server->supervisor);

    if (error != 0)
        cli_note(server->cli, "cannot run '%s': %s", server->cli->program[0], strerror(error));
    return error == 0;
}

void exec_stop(struct exec_server *server)
{
    server->stuck_ms =
        clock_monotonic_ms() + cli_duration_ms(server->cli, "grace", GRACE_S) + STUCK_MS;
    supervisor_stop(&server->supervisor);
}

bool exec_has_stopped(struct exec_server *server)
{
    if (supervisor_wait(&server->supervisor, EXEC_TURN_MS)) return true;
    if (clock_monotonic_ms() < server->stuck_ms) return false;
    server->stuck_ms = UINT64_MAX;
    cli_note(server->cli, "warning: a process of the command has survived SIGKILL; it may "
                          "belong to another user, or wait for a device");
    return false;
}

enum tally_err exec_result(struct exec_server *server)
{
    struct cli *cli = server->cli;

    if (server->supervisor.end == SUPERVISOR_EXPIRED)
        return cli_failf(cli, TALLY_E_TIMEOUT,
                         "'%s' was stopped, because this process was suspended for longer "
                         "than --max-age and could not watch the answer",
                         cli->program[0]);
    if (server->supervisor.end == SUPERVISOR_KEEPER_LOST)
        return cli_failf(cli, TALLY_E_IO,
                         "'%s' was killed, because its supervising process exec-keeper was",
                         cli->program[0]);
    if (server->supervisor.left_orphans)
        cli_note(cli,
                 "'%s' exited with status %d, so the processes that it left in the background "
                 "were stopped; a server under 'tally exec' must run in the foreground",
                 cli->program[0], server->supervisor.status);
    cli->program_status = server->supervisor.status;
    return TALLY_OK;
}

bool exec_rest(struct exec_server *server)
{
    return supervisor_rest(&server->supervisor, observer_owes_stop(server->observer));
}

bool exec_close(struct exec_server *server)
{
    supervisor_close(&server->supervisor);
    (void)munmap(server->paths, sizeof *server->paths);
    return observer_close(server->observer, OBSERVER_CLOSE_MS);
}
