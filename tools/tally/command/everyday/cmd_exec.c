/* `tally exec` runs a server for as long as its artifact may run.
 *
 * The server runs only while the gate does not block, and each start resolves the paths and
 * reads the files again. gate/supervisor also stops it if this process is killed or
 * suspended. */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/text/duration.h"
#include "base/text/text.h"
#include "cli/cli.h"
#include "command/everyday/exec.h"
#include "command/everyday/exec_paths.h"
#include "command/everyday/follow.h"
#include "wire/http/server_address.h"

/* ---- the cache's variables ---- */

/* The defaults of --cache and --max-age. They must outlive the use of the command line. */
struct cache_variables {
    char cache[PATH_MAX], max_age[DURATION_TEXT_SIZE];
};

/* Also accepts what the Python gates do, such as 3600 and 1.5h, because a server with such a
 * gate shares the variable with `tally exec`. */
static bool parse_max_age(const char *text, uint64_t *ret_ms)
{
    char *end = NULL, unit[DURATION_TEXT_SIZE + 1];
    uint64_t unit_ms = 0;

    if (duration_parse(text, ret_ms)) return *ret_ms > 0;
    const double number = strtod(text, &end);

    (void)snprintf(unit, sizeof unit, "1%s", *end == '\0' ? "s" : end);
    if (strlen(end) > 1 || !duration_parse(unit, &unit_ms)) return false;
    const double ms = number * (double)unit_ms;

    if (!(ms >= 1 && ms <= (double)DURATION_MAX_MS)) return false;
    *ret_ms = (uint64_t)ms;
    return true;
}

/* The options do not name these variables, because `tally check` has the same options and must
 * not answer from a cache unasked. Errors, which it reports: TALLY_E_INVALID. */
static enum tally_err take_cache_variables(struct cli *cli, struct cache_variables *to)
{
    const char *cache = text_variable("TALLY_CACHE", to->cache, sizeof to->cache),
               *max_age = text_variable("TALLY_MAX_AGE", to->max_age, sizeof to->max_age);
    uint64_t ms = 0;

    if (max_age != NULL && !cli_flag(cli, "max-age")) {
        if (!parse_max_age(max_age, &ms))
            return cli_invalid(
                cli, "TALLY_MAX_AGE is '%s'; set it to a duration above zero, such as 12h",
                max_age);
        cli_default(cli, "max-age", duration_format(ms, to->max_age));
    }
    if (cache == NULL || cli_flag(cli, "cache")) return TALLY_OK;
    /* A gate of 0.8.0 starts with such settings, and must still start after its upgrade. */
    if (cli_flag(cli, "max-age") && cli_flag(cli, "trust"))
        cli_default(cli, "cache", cache);
    else
        cli_note(cli, "warning: TALLY_CACHE is ignored; to use the cache, also set %s",
                 cli_flag(cli, "trust") ? "TALLY_MAX_AGE" : "TALLY_TRUST and TALLY_MAX_AGE");
    return TALLY_OK;
}

/* ---- running ---- */

struct exec {
    struct cli *cli;
    struct checked_path artifact, base;
    struct exec_server server;
    struct follow follow;
    bool blocked; /* the gate has prevented or ended the last run */
};

static void observe(const struct exec *exec)
{
    follow_observe(&exec->follow, exec->server.observer, exec->server.observes_tolerated);
}

static enum tally_err stop_server(struct exec *exec)
{
    exec_stop(&exec->server);
    observer_set_mode(exec->server.observer, exec->follow.mode);
    const enum tally_err err = follow_report(&exec->follow);

    cli_note(exec->cli, "stopping '%s': %s", exec->cli->program[0], tally_err_text(err));
    while (!exec_has_stopped(&exec->server)) continue;
    observer_stop(exec->server.observer);
    return err;
}

static enum tally_err supervise(struct exec *exec)
{
    exec->blocked = !follow_next(&exec->follow, 0);
    if (exec->blocked) return follow_report(&exec->follow);
    const bool started = exec_rest(&exec->server) && exec_start(&exec->server);

    if (started) observe(exec);
    while (started && !supervisor_wait(&exec->server.supervisor, 0)) {
        exec->blocked = !follow_next(&exec->follow, EXEC_TURN_MS);
        if (exec->blocked) return stop_server(exec);
        observe(exec);
    }
    return exec_result(&exec->server);
}

static enum tally_err check_and_run(struct exec *exec)
{
    const char *named_base = exec->follow.check.named_base;

    exec_paths_resolve(exec->cli, &exec->artifact, &exec->base);
    enum tally_err err = follow_check(&exec->follow);

    exec_set_paths(&exec->server, exec->artifact.served,
                   exec->base.served != NULL ? exec->base.served : named_base);
    exec->blocked = exec->follow.check.blocked;
    if (exec->blocked) follow_catch_up(&exec->follow, exec->server.observer);
    if (err == TALLY_OK) err = exec_paths_confirm(exec->cli, &exec->artifact);
    if (err == TALLY_OK) err = exec_paths_confirm(exec->cli, &exec->base);
    return err == TALLY_OK ? supervise(exec) : err;
}

/* Returns true once the gate no longer blocks, and false if the command is to end instead. */
static bool await_restart(struct exec *exec)
{
    struct follow *follow = &exec->follow;

    if (!exec->blocked) return false;
    if (follow_allows_new_files(follow)) {
        cli_note(exec->cli, "starting '%s' again, because only its earlier files must stop",
                 exec->cli->program[0]);
        return exec_rest(&exec->server);
    }
    if (!cli_flag(exec->cli, "wait") || !follow->check.can_repeat || !exec_rest(&exec->server))
        return false;
    cli_note(exec->cli, "waiting until '%s' may run", exec->cli->program[0]);
    while (!follow_has_new_files(follow) && !follow_next(follow, EXEC_TURN_MS))
        if (!exec_rest(&exec->server)) return false;
    return exec_rest(&exec->server);
}

static enum tally_err run_exec(struct cli *cli)
{
    struct exec exec = {.cli = cli, .follow.check.cli = cli};
    struct cache_variables variables;

    cli->output->out = cli->output->err; /* standard output belongs to the command */
    enum tally_err err = take_cache_variables(cli, &variables);

    if (err != TALLY_OK) return err;
    exec.artifact.given = cli->arguments[0];
    exec.base.given = cli_text(cli, "base");
    exec_paths_resolve(cli, &exec.artifact, &exec.base);
    if (cli_flag(cli, "store") && server_is_address(cli_text(cli, "cluster")))
        return cli_usage(cli, "--store " SERVER_NEEDS_NODES);
    if (cli_flag(cli, "store")) return exec_store(cli, exec.base.served, exec.base.given);
    if (cli_flag(cli, "restart-on-add"))
        return cli_invalid(cli, "--restart-on-add requires --store");
    err = exec_open(cli, &(struct exec_paths){}, &exec.server);
    if (err != TALLY_OK) return err;
    if (strcmp(text_last_segment(cli->program[0]), "ollama") == 0)
        cli_note(cli, "warning: Ollama serves every model of its store, and only one is "
                      "checked; use --store to check them all");
    err = follow_open(cli, true, &exec.follow);
    exec.follow.artifact_name = exec.artifact.given;
    exec.follow.base_name = exec.base.given;
    if (err == TALLY_OK) err = check_and_run(&exec);
    while (await_restart(&exec)) err = check_and_run(&exec);
    const bool server_closed = exec_close(&exec.server);
    const bool closed = follow_close(&exec.follow) && server_closed;

    supervisor_obey_deferred();
    if (err == TALLY_OK) supervisor_pass_on_interrupt(&exec.server.supervisor);
    if (!closed) _exit(err != TALLY_OK ? (int)err : cli->program_status);
    return err;
}

static const struct cli_option exec_options[] = {
    CHECK_OPTIONS,
    OPTION_TEXT("store", "DIR",
                "folder of models, or Ollama's store; the folder of --copy then has exactly "
                "those that may run"),
    OPTION_FLAG("restart-on-add",
                "with --store: also restart the command when a model is added"),
    OPTION_DURATION(
        "grace", "DURATION", 0, 86400,
        "time between SIGTERM and SIGKILL when the command is terminated (default 10s)"),
    OPTION_TEXT(
        "key", "FILE",
        "with --endpoint: secret key of a service, which records the start and the exit"),
    OPTION_TEXT("replica", "NAME",
                "name of this replica at its endpoint (default: from the host name)"),
    ENFORCEMENT_OPTIONS(""),
    OPTION_FLAG("observe-tolerated", "also record an artifact that runs without a "
                                     "yes; $TALLY_OBSERVE_TOLERATED=1 does the same"),
    OPTION_FLAG(
        "wait",
        "do not exit when the gate blocks, but start the command again when it may run"),
    MONITORING_OPTION(""),
};
static const struct cli_exit exec_exits[] = {
    CHECK_FIRST_EXITS,
    {TALLY_E_BUSY, "with --store: another gate uses the folder of --copy"},
    {TALLY_E_TIMEOUT, "no node answered at the start, or none confirmed the yes for --max-age"},
    CHECK_EXITS,
};
const struct cli_command command_exec = {
    .name = "exec",
    .runs_long = true,
    .arguments = "[DIR] -- COMMAND...",
    .takes_program = true,
    CLI_OPTIONS(exec_options),
    .summary = "run a model server for as long as its artifact may run",
    .description =
        "Checks the artifact in DIR as 'tally check' does, starts COMMAND if the answer is "
        "yes, and watches the answer. If it becomes a no, or no node confirms it for "
        "--max-age, the command and all its descendants get SIGTERM, and SIGKILL after "
        "--grace. When they are gone, 'tally exec' exits with the status of the answer.\n\n"
        "With --store, COMMAND serves many models from the folder of --copy, which it cannot "
        "change. A model appears there when it may run, and disappears after a no. COMMAND is "
        "then restarted, unless it is Ollama. docs/reference/model-stores.md has the rules.\n\n"
        "With --enforcement=report, the command runs whatever the answer is. With fail-open, "
        "it runs during an outage unless a no is known, which requires --cache. "
        "$TALLY_CACHE and $TALLY_MAX_AGE set the defaults of --cache and --max-age. "
        "docs/guides/enforcement.md shows how to introduce enforcement.\n\n"
        "COMMAND must load the files that were checked. The variable TALLY_CHECKED_DIR has "
        "the absolute path of --copy, or else of DIR, unless that is ollama:NAME. An adapter "
        "runs only on a checked base: that of --base, or else the one that its configuration "
        "names. TALLY_CHECKED_BASE_DIR has that path. Files that change are checked again. "
        "Standard output belongs to COMMAND, so the answer goes to standard error.\n\n"
        "COMMAND must run in the foreground. If it ends by itself, its exit status is passed "
        "on. The start and the exit are recorded under a gate's context ('tally help join'), "
        "or with --endpoint and --key; another key in $TALLY_KEY records nothing. To clear a "
        "replica that was killed, run 'tally observe --replica=NAME --stopped'. "
        "docs/reference/check.md describes signals and these records.",
    .examples = "tally exec --environment=production --copy=checked ./model -- llama-server "
                "--model checked/model.gguf\n"
                "tally exec --environment=production --store=/srv/ollama --copy=checked -- "
                "ollama serve\n"
                "tally exec --endpoint=chat --key=replica.key --grace=30s ./model -- ./serve",
    CLI_EXITS(exec_exits),
    .run = run_exec,
};
