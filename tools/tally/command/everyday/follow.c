#include "command/everyday/follow.h"

#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "auditor/log/cluster.h"
#include "auditor/status/answer.h"
#include "base/assert.h"
#include "base/os/clock.h"
#include "command/everyday/gate_metrics.h"
#include "command/everyday/recheck.h"
#include "gate/enforcement/assessment.h"
#include "gate/watch/watch.h"
#include "output/relay.h"

/* ---- output ---- */

/* Without `terminals`, a terminal stays as it is, so that it shows the progress of hashing. */
static enum tally_err open_relays(struct follow *follow, struct output *output, bool terminals)
{
    const bool shared = output->out == output->err;
    enum tally_err err = TALLY_OK;

    if (follow->err == NULL && (terminals || isatty(fileno(output->err)) == 0))
        err = relay_open(&output->err, &follow->err);
    if (shared)
        output->out = output->err;
    else if (err == TALLY_OK && follow->out == NULL &&
             (terminals || isatty(fileno(output->out)) == 0))
        err = relay_open(&output->out, &follow->out);
    if (err == TALLY_OK) return err;
    return output_failf(output, err,
                        "cannot create a pipe and a thread for the output; check the process "
                        "limits");
}

static void print_answer(const struct follow *follow, const struct tally_gate_result *result)
{
    struct cli *cli = follow->check.cli;
    const struct answer_extras extras = {.has_cache = follow->check.gate.cache != NULL,
                                         .verbose = cli_flag(cli, "verbose")};

    if (answer_print(cli->output, result, &extras) != TALLY_OK)
        cli_note(cli, "the answer is: %s", tally_err_text(result->answer->check.answer));
}

/* Prints the no or the error that has not been printed yet. Returns its code, or TALLY_OK. */
static enum tally_err print_end(struct follow *follow)
{
    const enum tally_err end = follow->end;

    if (end == TALLY_OK) return end;
    check_replace_proof(follow->check.cli, follow->no);
    if (follow->no == NULL)
        (void)cli_fail(follow->check.cli, end, &follow->diag);
    else
        print_answer(follow, follow->no);
    tally_gate_result_free(follow->no);
    follow->no = NULL;
    follow->end = TALLY_OK;
    return end;
}

enum tally_err follow_report(struct follow *follow)
{
    const enum tally_err end = print_end(follow);

    ASSERT(follow->known.code != TALLY_OK);
    if (end != TALLY_OK) return end;
    cli_note(follow->check.cli, "blocked: %s", follow->known.why.text);
    return follow->known.code;
}

/* The message of an outage names a node and an age, so it differs although the cause does
 * not. */
static void log_tolerated(struct follow *follow, enum tally_enforcement mode)
{
    const struct tally_assessment *known = &follow->known;
    struct tally_diag cause = {""};

    if (follow->action == TALLY_ACTION_TOLERATE) {
        (void)print_end(follow);
        tally_diag_set(&cause, "%d %d %d %d %s", mode, known->outcome, known->code,
                       known->lost_stop, known->reason);
        if (strcmp(cause.text, follow->told.text) != 0)
            check_print_tolerated(follow->check.cli, mode, known);
    }
    follow->told = cause;
}

/* ---- what the gate knows ---- */

static uint64_t max_age_ms(const struct follow *follow)
{
    const uint64_t given_ms = follow->check.gate.max_age_ms;

    return given_ms == 0 ? TALLY_WATCH_MAX_AGE_MS : given_ms;
}

static void learn(struct follow *follow, struct tally_assessment latest)
{
    tally_assessment_update(&follow->known, &latest, max_age_ms(follow));
}

static void learn_root(struct follow *follow, const struct tally_question *question)
{
    if (question->check.manifest_root != NULL)
        memcpy(follow->root.bytes, question->check.manifest_root, sizeof follow->root.bytes);
}

static void keep_no(struct follow *follow, struct tally_gate_result *no)
{
    follow->end = no->answer->check.answer;
    follow->no = no;
}

static void forget_trust(struct follow *follow)
{
    buffer_release(follow->trust);
    follow->trust = NULL;
}

/* ---- with a yes ---- */

/* A yes that nothing watches must not count. */
static void open_watch(struct follow *follow)
{
    struct check *check = &follow->check;
    const struct cluster_options cluster = options_cluster(check->cli);
    struct tally_watch_options options = {.nodes = cluster_client(&cluster, true),
                                          .gate = check->gate,
                                          .trust_file = cli_text(check->cli, "trust")};
    struct tally_diag why = {""};

    if (follow->trust != NULL) {
        options.gate.trust = follow->trust->data;
        options.gate.trust_size = follow->trust->size;
    }
    const enum tally_err err = watch_open_held(&options, check->result, &follow->watch, &why);

    if (err != TALLY_OK) learn(follow, assessment_of_error(err, why.text));
}

static void close_watch(struct follow *follow)
{
    tally_watch_close(follow->watch);
    follow->watch = NULL;
    follow->watch_ended = false;
}

static void take_from_watch(struct follow *follow, uint32_t wait_ms)
{
    struct tally_gate_result *result = NULL;
    struct tally_assessment latest;

    follow->end = tally_watch_next(follow->watch, wait_ms, &result, &follow->diag);
    tally_watch_assess(follow->watch, &latest);
    learn(follow, latest);
    if (result != NULL && result->answer->check.answer != TALLY_OK) keep_no(follow, result);
    follow->watch_ended = follow->end != TALLY_OK;
    if (follow->watch_ended) return;
    if (follow->diag.text[0] != '\0') cli_note(follow->check.cli, "%s", follow->diag.text);
    if (result == NULL) return;
    check_replace_proof(follow->check.cli, result);
    print_answer(follow, result);
    tally_gate_result_free(result);
}

/* ---- without a yes ---- */

/* The question of a yes has all that the files contribute. Before the first yes, the gate still
 * has to compare them with their registration. */
static void open_recheck(struct follow *follow)
{
    const struct check *check = &follow->check;
    const struct tally_gate_result *last = check->result;
    struct recheck_options options = {
        .cluster = options_cluster(check->cli),
        .gate = check_gate_with_files(check),
        .trust = &follow->trust,
        .question = &check->question.asked,
        .source = check->question.artifact.directory,
        .base_source = check->question.base.directory,
        .other_root = check->question.other_root,
        .had_yes = last != NULL && last->answer->check.answer == TALLY_OK,
        .first_ms = follow->watch_ended ? 0 : TALLY_ASSESS_REPEAT_MS};

    if (options.had_yes) {
        options.gate = check->gate;
        options.gate.artifact.behaviour = last->behaviour;
        options.question = last->question;
        options.other_root = last->other_root;
    }
    close_watch(follow);
    follow->recheck = recheck_open(&options);
}

static void close_recheck(struct follow *follow)
{
    (void)recheck_close(follow->recheck, true);
    follow->recheck = NULL;
}

static void adopt_yes(struct follow *follow, struct tally_gate_result *yes)
{
    close_recheck(follow);
    tally_gate_result_free(follow->check.result);
    follow->check.result = yes;
    /* A file that was missing at the start is there now, and the observer needs it. */
    if (follow->check.gate.trust == NULL) (void)!check_read_trust(&follow->check);
    open_watch(follow);
    if (follow->action == TALLY_ACTION_BLOCK) return; /* the next follow_check() prints it */
    check_replace_proof(follow->check.cli, yes);
    print_answer(follow, yes);
}

/* A watch counts its first yes as confirmed now. One that waited while the process was busy or
 * suspended is therefore asked for again. */
static bool is_late_yes(const struct tally_assessment *latest)
{
    return latest->outcome == TALLY_OUTCOME_YES &&
           clock_boot_ms() - latest->assessed_ms > TALLY_ASSESS_REPEAT_MS;
}

static void take_from_recheck(struct follow *follow, uint32_t wait_ms)
{
    const struct tally_assessment before = follow->known;
    struct tally_gate_result *result = NULL;
    struct tally_assessment latest;

    if (follow->recheck == NULL) open_recheck(follow);
    if (!recheck_take(follow->recheck, wait_ms, &latest, &result)) return;
    if (!is_late_yes(&latest)) learn(follow, latest);
    if (result == NULL) return;
    learn_root(follow, result->question);
    if (follow->known.outcome == TALLY_OUTCOME_YES)
        adopt_yes(follow, result);
    else if (strcmp(follow->known.reason, before.reason) != 0 ||
             follow->known.lost_stop != before.lost_stop)
        keep_no(follow, result);
    else
        tally_gate_result_free(result);
}

/* ---- turns ---- */

bool follow_next(struct follow *follow, uint32_t wait_ms)
{
    struct cli *cli = follow->check.cli;

    (void)print_end(follow);
    if (follow->watch != NULL && !follow->watch_ended)
        take_from_watch(follow, wait_ms);
    else if (follow->check.can_repeat)
        take_from_recheck(follow, wait_ms);
    else
        (void)poll(NULL, 0, (int)wait_ms); /* only the mode can change */
    const struct tally_switch_state mode = check_read_mode(&follow->check);

    follow->mode = mode.mode;
    follow->action = tally_enforcement_decide(mode.mode, &follow->known);
    /* The last yes can expire between two checks, and is then the cause of the block. */
    if (follow->known.outcome == TALLY_OUTCOME_OUTAGE) learn(follow, follow->known);
    const struct store_model artifact = {
        .root = follow->root, .assessment = follow->known, .action = follow->action};

    gate_metrics_publish(&(struct gate_metrics){mode, max_age_ms(follow), &artifact, 1,
                                                follow->action != TALLY_ACTION_BLOCK});
    log_tolerated(follow, mode.mode);
    if (follow->action == TALLY_ACTION_BLOCK) return false;
    cli_expiry_warn(cli);
    return true;
}

enum tally_err follow_check(struct follow *follow)
{
    struct check *check = &follow->check;
    struct cli *cli = check->cli;
    const struct check_use use = {.watches = true,
                                  .mode_switch = follow->mode_switch,
                                  .in_outage = follow->known.outcome == TALLY_OUTCOME_OUTAGE};

    close_recheck(follow);
    close_watch(follow);
    forget_trust(follow);
    check_close(check);
    const enum tally_err err = check_run(cli, cli->arguments[0], use, check);

    /* The threads have their own connections, and a node limits their number. */
    if (cli->cluster.client != NULL) options_disconnect(cli);
    if (err != TALLY_OK && !check->blocked) return err;
    learn(follow, check->assessment);
    follow->root = (struct tally_hash){{0}};
    if (check->can_repeat)
        learn_root(follow,
                   check->result != NULL ? check->result->question : &check->question.asked);
    if (err != TALLY_OK) return err;
    if (follow->known.outcome == TALLY_OUTCOME_YES) open_watch(follow);
    return open_relays(follow, cli->output, true);
}

enum tally_err follow_open(struct cli *cli, bool has_modes, struct follow *ret_follow)
{
    *ret_follow = (struct follow){.check.cli = cli};
    cli->output->json_lines = true;
    enum tally_err err = open_relays(ret_follow, cli->output, false);

    if (err == TALLY_OK && has_modes) err = check_open_switch(cli, &ret_follow->mode_switch);
    if (err != TALLY_OK || !cli_flag(cli, "monitoring")) return err;
    err = gate_metrics_open(cli);
    ret_follow->monitored = err == TALLY_OK;
    return err;
}

bool follow_close(struct follow *follow)
{
    struct output *output = follow->check.cli->output;
    const bool shared = output->out == output->err;

    relay_close(follow->out);
    relay_close(follow->err);
    if (shared) output->out = output->err;
    (void)fflush(output->out);
    close_watch(follow);
    if (!recheck_close(follow->recheck, false)) return false;
    forget_trust(follow);
    tally_switch_close(follow->mode_switch);
    tally_gate_result_free(follow->no);
    check_close(&follow->check);
    return !follow->monitored;
}
