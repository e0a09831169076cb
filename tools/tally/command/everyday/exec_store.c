/* `tally exec --store` runs one server on a checked copy of many models (gate/models).
 *
 * Invariant: a process of the command never outlives a removal by more than the grace period,
 * unless it is Ollama, which reads a model's manifest for each request. */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <tally/replica.h>
#include <unistd.h>

#include "artifact/ollama.h"
#include "artifact/weights/reuse.h"
#include "base/os/clock.h"
#include "base/os/file.h"
#include "base/text/text.h"
#include "command/everyday/check.h"
#include "command/everyday/exec.h"
#include "command/everyday/gate_metrics.h"
#include "gate/models/models.h"
#include "output/relay.h"
#include "wire/trust_holder.h"

enum {
    QUIET_MS = 300,    /* one record can change many models, which then share a restart */
    NOTE_MS = 1000,    /* before a wait is logged */
    PENDING_MS = 5000, /* how long a restart for an addition waits for further ones */
};

struct store_gate {
    struct cli *cli;
    struct check check; /* only its options, its question and its switch */
    struct models_options options;
    struct exec_server server;
    struct model_store *store;
    struct models_view view;
    struct relay *relay;
    struct buffer *trust; /* for the observer */
    bool restarts;        /* the command keeps a removed model loaded */
    bool running;
    bool awaits_models;  /* an addition restarts the command */
    bool removed;        /* a model, since the command started */
    uint64_t started_ms; /* of the command */
    uint64_t added_ms;   /* the first addition since then, or 0 */
    uint64_t changed_ms; /* the last change of the copy */
    char source[PATH_MAX];
    char passed_base[PATH_MAX];  /* without --base, the one that the command has got, or "" */
    enum tally_enforcement mode; /* of the last turn */
};

/* ---- preparing ---- */

static enum tally_err check_options(struct cli *cli)
{
    const char *single = cli_first_given(cli, "version", "root", "hosted", "any-prompt", "out");

    if (cli->arguments[0] != NULL)
        return cli_invalid(cli, "give either DIR or --store, but not both");
    if (single != NULL)
        return cli_invalid(cli, "--%s concerns one artifact, so it cannot be used with --store",
                           single);
    if (!cli_flag(cli, "copy"))
        return cli_invalid(
            cli,
            "--store requires --copy=TO, the folder from which the command loads its models");
    if (cli_flag(cli, "copy-base") && !cli_flag(cli, "base"))
        return cli_invalid(cli, "--copy-base with --store requires --base=DIR");
    return check_shared_options(cli);
}

static enum tally_err find_source(struct store_gate *gate)
{
    const char *given = cli_text(gate->cli, "store");
    struct model_source *source = &gate->options.source;
    struct tally_diag diag = {""};
    struct source_list list;
    struct stat status;

    /* A link stays, so that it can be moved to another release of the store. */
    if (stat(given, &status) != 0 || !S_ISDIR(status.st_mode) ||
        !file_resolve(given, true, gate->source))
        return cli_failf(gate->cli, TALLY_E_NOT_FOUND,
                         "--store=%s is not an accessible folder; give a folder of models, or "
                         "Ollama's store, such as $HOME/.ollama/models",
                         given);
    gate->restarts = strcmp(text_last_segment(gate->cli->program[0]), "ollama") != 0;
    *source = (struct model_source){gate->source,
                                    !gate->restarts || model_source_has_ollama_layout(given)};
    /* The answer for another model's version would hide a stop of that identity. */
    if (source->is_ollama && cli_flag(gate->cli, "model"))
        return cli_invalid(gate->cli, "--model cannot be used with Ollama's store");
    if (source->is_ollama && setenv("OLLAMA_MODELS", source->path, 1) != 0)
        return cli_fail(gate->cli, TALLY_E_NO_MEMORY, NULL);
    struct region *region = region_open();
    const enum tally_err err = model_source_list(source, region, &list, &diag);

    region_close(region);
    if (err == TALLY_E_TOO_LARGE || (err != TALLY_OK && list.count == 0))
        return cli_fail(gate->cli, err, &diag);
    if (list.count == 0 && source->is_ollama && model_source_has_blobs(source->path))
        cli_note(gate->cli,
                 "warning: %s has blobs, but no names that the gate understands; it needs the "
                 "folders manifests and manifests-v2 as Ollama " OLLAMA_RELEASES " writes them",
                 given);
    else if (list.count == 0)
        cli_note(gate->cli, "%s has no models yet; %s", given,
                 source->is_ollama ? "--store must be the folder that contains Ollama's "
                                     "folders blobs and manifests, usually .ollama/models"
                                   : "--store must be the folder above the models, each of "
                                     "which is a folder or a .gguf file");
    return TALLY_OK;
}

/* The gate empties the copy, and takes each folder of the store for a model. */
static enum tally_err require_apart(struct cli *cli, const char *inner, const char *outer)
{
    const char *path = cli_text(cli, inner), *top = cli_text(cli, outer);

    if (path == NULL || top == NULL ||
        tally_manifest_check_apart(&(struct tally_manifest){0}, top, path, NULL) == TALLY_OK)
        return TALLY_OK;
    return cli_invalid(cli, "--%s=%s is the folder of --%s or inside it; choose another path",
                       inner, path, outer);
}

static enum tally_err make_folder(struct cli *cli, const char *option)
{
    const char *path = cli_text(cli, option);
    struct stat status;
    enum tally_err err = require_apart(cli, option, "store");

    if (err == TALLY_OK) err = require_apart(cli, option, "base");
    if (err != TALLY_OK || path == NULL || mkdir(path, 0755) == 0) return err;
    if (errno == EEXIST && stat(path, &status) == 0)
        return S_ISDIR(status.st_mode)
                   ? TALLY_OK
                   : cli_invalid(cli, "--%s=%s is not a folder; choose another path", option,
                                 path);
    return cli_failf(cli, TALLY_E_IO, "cannot create --%s=%s: %s%s", option, path,
                     strerror(errno), file_remedy(errno));
}

static enum tally_err make_copies(struct cli *cli)
{
    static const char *const outside[] = {"store", "base", "copy-base",       "cache",
                                          "trust", "key",  "enforcement-file"};
    enum tally_err err = make_folder(cli, "copy");

    for (size_t i = 0; i < COUNT(outside) && err == TALLY_OK; i++)
        err = require_apart(cli, outside[i], "copy");
    if (err == TALLY_OK) err = require_apart(cli, "cache", "store");
    if (err == TALLY_OK) err = make_folder(cli, "copy-base");
    if (err == TALLY_OK) err = require_apart(cli, "copy", "copy-base");
    return err;
}

/* The base has no answer of its own. It is copied at once, but served only with a model. */
static enum tally_err read_base(struct store_gate *gate)
{
    struct cli *cli = gate->cli;
    struct question *question = &gate->check.question;
    const char *to = cli_text(cli, "copy-base");
    struct tally_stage *stage = tally_stage_open(to);
    struct tally_diag diag = {""};
    enum tally_err err =
        question_read(cli, NULL, false, (struct question_stages){.base = stage}, question);

    if (err == TALLY_OK && to != NULL)
        err = cli_status(cli,
                         tally_stage_copy(stage, &question->base.manifest,
                                          question->base.directory, to, NULL, NULL, &diag),
                         &diag);
    tally_stage_close(stage);
    gate->options.question = question->asked;
    gate->options.waives_base = cli_flag(cli, "any-base");
    gate->options.base = question_files(&question->base, to != NULL);
    if (to != NULL) gate->options.base.directory = to;
    if (err != TALLY_OK || !gate->options.source.is_ollama || !cli_flag(cli, "base") ||
        question->base.directory != NULL)
        return err;
    return cli_invalid(cli, "with Ollama's store, --base must give files, whose weights are "
                            "compared with the models'");
}

/* Settings that no check could use end the command, as they do for one artifact. */
static enum tally_err try_settings(struct store_gate *gate)
{
    const struct gate_withheld *withheld = check_withheld(&gate->check);
    enum tally_err err = withheld == NULL ? check_read_trust(&gate->check)
                                          : cli_fail(gate->cli, withheld->err, &withheld->why);

    gate->options.withheld = withheld;
    if (err == TALLY_OK) err = options_connect(gate->cli, true);
    if (err == TALLY_OK) options_disconnect(gate->cli);
    return check_read_mode(&gate->check).mode == TALLY_REPORT ? TALLY_OK : err;
}

static enum tally_err open_store(struct store_gate *gate)
{
    struct cli *cli = gate->cli;
    struct models_options *options = &gate->options;
    const uint64_t max_age_ms = gate->check.gate.max_age_ms;
    struct tally_diag diag = {""};
    enum tally_err err =
        cli_status(cli,
                   checked_copy_open(cli_text(cli, "copy"), options->source.is_ollama,
                                     &options->copy, &diag),
                   &diag);

    if (err == TALLY_OK) err = check_open_switch(cli, &gate->check.use.mode_switch);
    if (err == TALLY_OK) err = try_settings(gate);
    if (err == TALLY_OK && cli_flag(cli, "monitoring")) err = gate_metrics_open(cli);
    if (err == TALLY_OK) err = read_base(gate);
    if (err != TALLY_OK) return err;
    if (relay_open(&cli->output->err, &gate->relay) != TALLY_OK)
        return cli_failf(
            cli, TALLY_E_IO,
            "cannot create a pipe and a thread for the output; check the process limits");
    cli->output->out = cli->output->err;
    cli->output->json_lines = true;
    options->copy.keeps_names = !gate->restarts;
    options->tracker =
        (struct tracker_options){cli->output, options_cluster(cli), gate->check.gate.cache,
                                 max_age_ms == 0 ? TALLY_WATCH_MAX_AGE_MS : max_age_ms};
    weights_reuse_files();
    gate->store = models_open(options);
    return TALLY_OK;
}

/* ---- turns ---- */

static size_t count_in_copy(const struct models_view *view)
{
    size_t count = 0;

    for (size_t i = 0; i < view->count; i++)
        count += view->models[i].action != TALLY_ACTION_BLOCK;
    return count;
}

/* A server of adapters also serves their base, for which only an adapter's yes vouches. */
static bool may_start(const struct store_gate *gate)
{
    const bool has_base = cli_flag(gate->cli, "base") || gate->view.has_bases;

    return gate->options.source.is_ollama || !has_base || count_in_copy(&gate->view) > 0;
}

static enum tally_err take_turn(struct store_gate *gate)
{
    const struct tally_switch_state mode = check_read_mode(&gate->check);
    const struct models_view *view = &gate->view;
    struct tally_diag diag = {""};
    const enum tally_err err = models_turn(gate->store, mode.mode, &gate->view, &diag);

    if (err != TALLY_OK) return cli_fail(gate->cli, err, &diag);
    observer_set_mode(gate->server.observer, mode.mode);
    gate->mode = mode.mode;
    gate->removed |= view->removed;
    if (view->added || view->removed) gate->changed_ms = clock_monotonic_ms();
    if (view->added && gate->added_ms == 0) gate->added_ms = gate->changed_ms;
    gate_metrics_publish(
        &(struct gate_metrics){.mode = mode,
                               .max_age_ms = gate->options.tracker.max_age_ms,
                               .models = view->models,
                               .count = view->count,
                               .is_ready = gate->running && count_in_copy(view) > 0});
    cli_expiry_warn(gate->cli);
    return TALLY_OK;
}

/* States what is in the copy. A model that loses its yes stays observed while it is there. */
static void observe(struct store_gate *gate)
{
    const char *trust_file = cli_text(gate->cli, "trust");
    struct tally_hash roots[TALLY_REPLICA_ROOTS_MAX];
    const struct tally_hash *unobserved = NULL;
    size_t count = 0, tolerated = 0;
    bool in_outage = false;

    if (gate->server.observer == NULL) return;
    /* Only the trust file keeps the key from signing for another ledger. */
    if (trust_file != NULL && gate->trust == NULL) {
        (void)trust_holder_read(trust_file, &gate->trust, NULL);
        if (gate->trust == NULL) return;
    }
    for (size_t i = 0; i < gate->view.count && count < COUNT(roots); i++) {
        const struct store_model *model = &gate->view.models[i];
        const bool is_tolerated =
            model->action == TALLY_ACTION_TOLERATE && gate->server.observes_tolerated;

        if (model->had_yes || is_tolerated) {
            roots[count++] = model->root;
        } else if (model->action == TALLY_ACTION_TOLERATE && !hash_is_zero(&model->root)) {
            unobserved = &model->root;
            in_outage |= model->assessment.outcome == TALLY_OUTCOME_OUTAGE;
        }
        if (!is_tolerated) continue;
        roots[count - 1] = roots[tolerated]; /* the tolerated ones come first */
        roots[tolerated++] = model->root;
    }
    observer_begin(gate->server.observer,
                   gate->trust == NULL ? (struct bytes){0} : buffer_bytes(gate->trust),
                   gate->options.tracker.cache);
    observer_serve(gate->server.observer, roots, count, tolerated);
    observer_tolerate(gate->server.observer, unobserved, in_outage);
    if (count == 0) observer_catch_up(gate->server.observer);
}

/* ---- the command ---- */

/* Returns the error of a check if no model has an answer or may run, and otherwise NULL. The
 * settings are then wrong, or the ledger is down. */
static const struct tally_assessment *find_total_failure(const struct models_view *view)
{
    const struct tally_assessment *failure = NULL;

    for (size_t i = 0; i < view->count; i++) {
        const struct store_model *model = &view->models[i];

        if (model->action != TALLY_ACTION_BLOCK ||
            model->assessment.outcome == TALLY_OUTCOME_NO)
            return NULL;
        if (!model->is_faulty) failure = &model->assessment;
    }
    return failure;
}

static bool lacks_an_answer(const struct models_view *view)
{
    for (size_t i = 0; i < view->count; i++) {
        const struct store_model *model = &view->models[i];

        if (model->action == TALLY_ACTION_BLOCK && !model->is_faulty && !model->lacks_base &&
            model->assessment.outcome != TALLY_OUTCOME_NO)
            return true;
    }
    return false;
}

static bool has_settled(const struct store_gate *gate)
{
    return gate->view.started;
}

static bool has_answers(const struct store_gate *gate)
{
    return gate->view.started && find_total_failure(&gate->view) == NULL;
}

/* Logs `note` unless the wait is short. */
static enum tally_err take_turns_until(struct store_gate *gate,
                                       bool (*is_done)(const struct store_gate *),
                                       const char *note)
{
    for (uint64_t turns = 0;; turns++) {
        const enum tally_err err = take_turn(gate);

        if (err != TALLY_OK || is_done(gate) || !exec_rest(&gate->server)) return err;
        if (turns == NOTE_MS / EXEC_TURN_MS) cli_note(gate->cli, "%s", note);
        (void)poll(NULL, 0, EXEC_TURN_MS);
    }
}

static enum tally_err await_first_start(struct store_gate *gate)
{
    const enum tally_err err = take_turns_until(
        gate, has_settled,
        "checking and copying the models; if no node answers, this takes as long as --timeout");
    const struct tally_assessment *failure = find_total_failure(&gate->view);

    if (err != TALLY_OK || failure == NULL) return err;
    if (!cli_flag(gate->cli, "wait"))
        return cluster_fail(gate->cli->output, failure->code, &failure->why);
    return take_turns_until(gate, has_answers, "waiting for an answer");
}

static bool are_additions_complete(const struct store_gate *gate)
{
    const uint64_t now_ms = clock_monotonic_ms();

    if (gate->added_ms == 0) return false;
    return now_ms >= gate->added_ms + PENDING_MS ||
           (!gate->view.busy && now_ms >= gate->changed_ms + QUIET_MS);
}

/* Gives the command the base that the adapters in the copy name, if they agree. */
static void pass_base(struct store_gate *gate)
{
    const char *base = gate->view.base;

    if (cli_flag(gate->cli, "base")) return;
    (void)snprintf(gate->passed_base, sizeof gate->passed_base, "%s", base == NULL ? "" : base);
    exec_set_paths(&gate->server, cli_text(gate->cli, "copy"), base);
}

/* Could the command load an adapter on a base for which it was not checked? */
static bool has_wrong_base(const struct store_gate *gate)
{
    const char *base = gate->view.base;

    if (gate->view.base_changed_ms > gate->started_ms) return true;
    return gate->passed_base[0] != '\0' && base != NULL && strcmp(base, gate->passed_base) != 0;
}

/* Returns why the command must start again, or NULL. */
static const char *cause_of_restart(const struct store_gate *gate)
{
    if (gate->removed && gate->restarts) return "it may have a removed model loaded";
    if (gate->mode != TALLY_REPORT && has_wrong_base(gate))
        return "it may have loaded another base model than an added adapter needs";
    return gate->awaits_models && are_additions_complete(gate) ? "a model was added" : NULL;
}

/* The copy follows the answers during the grace period too. `err` is that of the last turn. */
static enum tally_err stop_command(struct store_gate *gate, enum tally_err err)
{
    const uint64_t quiet_ms = gate->changed_ms + QUIET_MS;

    exec_stop(&gate->server);
    gate->running = false;
    while (!exec_has_stopped(&gate->server))
        if (err == TALLY_OK) err = take_turn(gate);
    (void)poll(NULL, 0, (int)(quiet_ms - min_u64(clock_monotonic_ms(), quiet_ms)));
    return err == TALLY_OK ? take_turn(gate) : err;
}

/* Runs the command until it ends, or until it has been stopped and may start again. */
static enum tally_err run_command(struct store_gate *gate, bool *ret_again)
{
    struct cli *cli = gate->cli;

    *ret_again = false;
    if (!exec_rest(&gate->server)) return exec_result(&gate->server);
    if (!cli_flag(cli, "quiet"))
        cli_note(cli, "starting '%s' with %zu of %zu models", cli->program[0],
                 count_in_copy(&gate->view), gate->view.count);
    pass_base(gate);
    gate->started_ms = clock_monotonic_ms();
    gate->removed = false;
    gate->added_ms = 0;
    /* Otherwise a server that lists its models once would stay incomplete after an outage. */
    gate->awaits_models =
        cli_flag(cli, "restart-on-add") || (gate->restarts && lacks_an_answer(&gate->view));
    gate->running = exec_start(&gate->server);
    while (gate->running) {
        observe(gate);
        if (supervisor_wait(&gate->server.supervisor, EXEC_TURN_MS)) break;
        enum tally_err err = take_turn(gate);
        const char *cause =
            err == TALLY_OK ? cause_of_restart(gate) : "a model could not be removed";

        if (cause == NULL) continue;
        cli_note(cli, "stopping '%s', because %s", cli->program[0], cause);
        err = stop_command(gate, err);
        *ret_again = err == TALLY_OK && exec_rest(&gate->server);
        if (err != TALLY_OK || *ret_again) return err;
    }
    return exec_result(&gate->server);
}

static enum tally_err serve(struct store_gate *gate)
{
    enum tally_err err = await_first_start(gate);

    for (bool again = true; again && err == TALLY_OK;) {
        if (!may_start(gate)) {
            observer_stop(gate->server.observer);
            err =
                take_turns_until(gate, may_start, "waiting until a model may run on its base");
        }
        if (err == TALLY_OK) err = run_command(gate, &again);
    }
    models_close(gate->store);
    return err;
}

enum tally_err exec_store(struct cli *cli, const char *base, const char *base_name)
{
    char base_path[PATH_MAX];
    struct store_gate gate = {.cli = cli, .check.cli = cli};
    enum tally_err err = check_options(cli);

    if (err == TALLY_OK) err = check_read_cache_options(&gate.check, true);
    if (err == TALLY_OK) err = find_source(&gate);
    if (err == TALLY_OK) err = make_copies(cli);
    if (base_name != NULL && base != NULL && file_resolve(base, false, base_path)) {
        gate.options.base_name = base_name;
        gate.options.base_path = base_path;
    }
    const char *copy = cli_text(cli, "copy");
    const struct exec_paths paths = {
        copy, base, gate.options.source.is_ollama, {copy, cli_text(cli, "copy-base")}};

    if (err == TALLY_OK) err = exec_open(cli, &paths, &gate.server);
    if (err != TALLY_OK) return err;
    if (paths.is_ollama_store && gate.restarts)
        cli_note(cli,
                 "'%s' will be restarted after each removal; to avoid that, run 'ollama serve' "
                 "directly",
                 cli->program[0]);
    err = open_store(&gate);
    if (err == TALLY_OK) err = serve(&gate);
    (void)!exec_close(&gate.server);
    relay_finish(gate.relay);
    supervisor_obey_deferred();
    if (err == TALLY_OK) supervisor_pass_on_interrupt(&gate.server.supervisor);
    _exit(err != TALLY_OK ? (int)err : cli->program_status);
}
