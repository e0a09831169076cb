#include "command/everyday/followed.h"

#include <poll.h>
#include <string.h>

#include "auditor/log/cluster.h"
#include "auditor/status/answer.h"
#include "base/os/clock.h"
#include "crypto/hash.h"
#include "gate/enforcement/assessment.h"

/* ---- output ---- */

static void print_answer(const struct followed *followed,
                         const struct tally_gate_result *result)
{
    struct cli *cli = followed->check->cli;
    const struct answer_extras extras = {.has_cache = followed->check->gate.cache != NULL};

    if (answer_print(cli->output, result, &extras) != TALLY_OK)
        cli_note(cli, "the answer is: %s", tally_err_text(result->answer->check.answer));
}

static void print_yes(const struct followed *followed, const struct tally_gate_result *yes)
{
    if (followed->is_current) check_replace_proof(followed->check->cli, yes);
    print_answer(followed, yes);
}

void followed_print_yes(const struct followed *followed)
{
    if (followed->known.outcome == TALLY_OUTCOME_YES) print_yes(followed, followed->result);
}

enum tally_err followed_print_end(struct followed *followed)
{
    const enum tally_err end = followed->end;

    if (end == TALLY_OK) return end;
    check_replace_proof(followed->check->cli, followed->no);
    if (followed->no == NULL)
        (void)cli_fail(followed->check->cli, end, &followed->diag);
    else
        print_answer(followed, followed->no);
    tally_gate_result_free(followed->no);
    followed->no = NULL;
    followed->end = TALLY_OK;
    return end;
}

/* The message of an outage names a node and an age, so it differs although the cause does
 * not. */
static void log_tolerated(struct followed *followed, enum tally_enforcement mode)
{
    const struct tally_assessment *known = &followed->known;
    struct tally_diag cause = {""};

    if (followed->action == TALLY_ACTION_TOLERATE) {
        (void)followed_print_end(followed);
        tally_diag_set(&cause, "%d %d %d %d %s", mode, known->outcome, known->code,
                       known->lost_stop, known->reason);
        if (strcmp(cause.text, followed->told.text) != 0)
            check_print_tolerated(followed->check->cli, mode, known);
    }
    followed->told = cause;
}

/* ---- what the gate knows ---- */

static void learn(struct followed *followed, struct tally_assessment latest)
{
    tally_assessment_update(&followed->known, &latest, followed_max_age_ms(followed->check));
}

static void learn_root(struct followed *followed, const struct tally_question *question)
{
    if (question->check.manifest_root != NULL)
        memcpy(followed->root.bytes, question->check.manifest_root,
               sizeof followed->root.bytes);
}

static void keep_no(struct followed *followed, struct tally_gate_result *no)
{
    followed->end = no->answer->check.answer;
    followed->no = no;
}

/* ---- with a yes ---- */

struct tally_watch_options followed_watch_options(const struct check *check)
{
    const struct cluster_options cluster = options_cluster(check->cli);

    return (struct tally_watch_options){.nodes = cluster_client(&cluster, true),
                                        .gate = check->gate,
                                        .trust_file = cli_text(check->cli, "trust")};
}

/* A yes that nothing watches must not count. */
static void open_watch(struct followed *followed)
{
    struct tally_watch_options options = followed_watch_options(followed->check);
    struct tally_diag why = {""};

    if (followed->trust != NULL) {
        options.gate.trust = followed->trust->data;
        options.gate.trust_size = followed->trust->size;
    }
    const enum tally_err err =
        watch_open(&options, followed->result, true, &followed->watch, &why);

    if (err != TALLY_OK) learn(followed, assessment_of_error(err, why.text));
}

static void close_watch(struct followed *followed)
{
    watch_close(followed->watch);
    followed->watch = NULL;
    followed->watch_ended = false;
}

static void take_from_watch(struct followed *followed, uint32_t wait_ms)
{
    struct tally_gate_result *result = NULL;
    struct tally_assessment latest;

    followed->end = watch_next(followed->watch, wait_ms, &result, &followed->diag);
    watch_assess(followed->watch, &latest);
    learn(followed, latest);
    if (result != NULL && result->answer->check.answer != TALLY_OK) keep_no(followed, result);
    followed->watch_ended = followed->end != TALLY_OK;
    if (followed->watch_ended) return;
    if (followed->diag.text[0] != '\0')
        cli_note(followed->check->cli, "%s", followed->diag.text);
    if (result == NULL) return;
    print_yes(followed, result);
    tally_gate_result_free(result);
}

/* ---- without a yes ---- */

/* The question of a yes has all that the files contribute. Before the first yes, the gate still
 * has to compare them with their registration. */
static void open_recheck(struct followed *followed)
{
    const struct check *check = followed->check;
    const struct tally_gate_result *last = followed->result;
    struct recheck_options options = followed->files;

    options.cluster = options_cluster(check->cli);
    options.trust = &followed->trust;
    options.withheld = check_withheld(check);
    options.had_yes = last != NULL && last->answer->check.answer == TALLY_OK;
    options.first_ms = followed->watch_ended ? 0 : TALLY_ASSESS_REPEAT_MS;
    if (options.had_yes) {
        options.gate = check->gate;
        options.gate.artifact.behaviour = last->behaviour;
        options.question = last->question;
        options.other_root = last->other_root;
    }
    close_watch(followed);
    followed->recheck = recheck_open(&options);
}

static void close_recheck(struct followed *followed)
{
    (void)recheck_close(followed->recheck, true);
    followed->recheck = NULL;
}

static void adopt_yes(struct followed *followed, struct tally_gate_result *yes)
{
    close_recheck(followed);
    tally_gate_result_free(followed->result);
    followed->result = yes;
    /* A file that was missing at the start is there now, and the observer needs it. */
    if (followed->check->gate.trust == NULL) (void)!check_read_trust(followed->check);
    open_watch(followed);
    /* After a block, the next follow_check() prints it. */
    if (followed->action != TALLY_ACTION_BLOCK) print_yes(followed, yes);
}

/* A watch counts its first yes as confirmed now. One that waited while the process was busy or
 * suspended is therefore asked for again. */
static bool is_late_yes(const struct tally_assessment *latest)
{
    return latest->outcome == TALLY_OUTCOME_YES &&
           clock_boot_ms() - latest->assessed_ms > TALLY_ASSESS_REPEAT_MS;
}

static void take_from_recheck(struct followed *followed, uint32_t wait_ms)
{
    const struct tally_assessment before = followed->known;
    struct tally_gate_result *result = NULL;
    struct tally_assessment latest;

    if (followed->recheck == NULL) open_recheck(followed);
    if (!recheck_take(followed->recheck, wait_ms, &latest, &result)) return;
    if (!is_late_yes(&latest)) learn(followed, latest);
    if (result == NULL) return;
    learn_root(followed, result->question);
    if (followed->known.outcome == TALLY_OUTCOME_YES)
        adopt_yes(followed, result);
    else if (strcmp(followed->known.reason, before.reason) != 0 ||
             followed->known.lost_stop != before.lost_stop)
        keep_no(followed, result);
    else
        tally_gate_result_free(result);
}

/* ---- turns ---- */

void followed_listen(struct followed *followed, uint32_t wait_ms)
{
    if (followed->end != TALLY_OK) return; /* the end is printed first */
    if (followed->watch != NULL && !followed->watch_ended)
        take_from_watch(followed, wait_ms);
    else if (followed->can_repeat)
        take_from_recheck(followed, wait_ms);
    else
        (void)poll(NULL, 0, (int)wait_ms); /* only the mode can change */
}

void followed_decide(struct followed *followed, enum tally_enforcement mode)
{
    followed->action = tally_enforcement_decide(mode, &followed->known);
    /* The last yes can expire between two checks, and is then the cause of the block. */
    if (followed->known.outcome == TALLY_OUTCOME_OUTAGE) learn(followed, followed->known);
    log_tolerated(followed, mode);
}

/* ---- opening and closing ---- */

const struct tally_question *followed_question(const struct followed *followed)
{
    return followed->result != NULL ? followed->result->question : followed->files.question;
}

void followed_open(struct check *check, const struct tally_assessment *earlier,
                   const struct tally_hash *earlier_root, bool runs,
                   struct followed *ret_followed)
{
    struct followed *followed = ret_followed;

    *followed = (struct followed){.was_read = check->can_repeat,
                                  .is_current = true,
                                  .check = check,
                                  .files = {.gate = check_gate_with_files(check),
                                            .question = &check->question.asked,
                                            .source = check->question.artifact.directory,
                                            .base_source = check->question.base.directory,
                                            .other_root = check->question.other_root},
                                  .can_repeat = check->can_repeat,
                                  .result = check->result};
    check->result = NULL;
    if (check->can_repeat) learn_root(followed, followed_question(followed));
    if (hash_equal(&followed->root, earlier_root)) followed->known = *earlier;
    learn(followed, check->assessment);
    if (runs && followed->known.outcome == TALLY_OUTCOME_YES) open_watch(followed);
}

void followed_open_new(struct check *check, struct replacement *replacement,
                       struct followed *ret_followed)
{
    struct followed *followed = ret_followed;
    struct tally_gate_result *result = replacement->result;

    *followed = (struct followed){.was_read = replacement->was_read,
                                  .check = check,
                                  .replacement = replacement,
                                  .files = {.gate = check->gate,
                                            .question = &replacement->question,
                                            .source = replacement->artifact.directory,
                                            .base_source = replacement->base.directory},
                                  .can_repeat = replacement->can_repeat};
    followed->files.gate.artifact = replacement->artifact;
    followed->files.gate.base = replacement->base;
    learn_root(followed, result != NULL ? result->question : &replacement->question);
    learn(followed, replacement->assessment);
    if (result == NULL) return;
    replacement->result = NULL;
    if (replacement->watch == NULL) {
        keep_no(followed, result);
        return;
    }
    followed->result = result;
    followed->watch = replacement->watch;
    replacement->watch = NULL;
}

bool followed_close(struct followed *followed, bool waits)
{
    close_watch(followed);
    if (!recheck_close(followed->recheck, waits)) return false;
    buffer_release(followed->trust);
    tally_gate_result_free(followed->no);
    tally_gate_result_free(followed->result);
    replacement_free(followed->replacement);
    *followed = (struct followed){};
    return true;
}
