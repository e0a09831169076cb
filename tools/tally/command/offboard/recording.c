/* Records the events of `tally principal offboard`.
 *
 * An event waits for an absent signer only if the ledger requires that signature. No event
 * states an expected head, so the pending files stay valid in any order. */
#include <jansson.h>
#include <string.h>

#include "auditor/status/denial.h"
#include "auditor/status/effects.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "client/read/search.h"
#include "command/offboard/offboard.h"
#include "formats/event/json/event_json.h"
#include "governance/rule_table/rules.h"

/* The sets of signers, in the order in which they are tried. The actor alone can go on if the
 * leaver is a cosigner, whose signature the suspension makes invalid. */
enum signers { SIGNERS_PRESENT, SIGNERS_ACTOR, SIGNERS_ALL };

/* ---- signers ---- */

enum tally_err offboard_load_keys(struct offboard *offboard)
{
    struct cli *cli = offboard->cli;
    const char *with = cli_text(cli, "with");
    char text[DISK_PATH_MAX];
    enum tally_err err = options_load_key(cli);

    while (err == TALLY_OK && text_part(&with, text, sizeof text)) {
        if (offboard->with_count == COUNT(offboard->with))
            return cli_invalid(
                cli,
                "--with lists too many keys; an event can have at most %zu additional signers",
                COUNT(offboard->with));
        err = signers_load(cli->output, cli->cluster.client, "with", text,
                           &offboard->with[offboard->with_count++]);
    }
    return err;
}

void offboard_wipe_keys(struct offboard *offboard)
{
    while (offboard->with_count > 0)
        keyfile_user_wipe(&offboard->with[--offboard->with_count].key);
}

/* Lends the keys to `submit`, and lists them in the draft. */
static enum tally_err set_signers(struct offboard *offboard, const struct offboard_step *step,
                                  enum signers which, struct submit *submit)
{
    struct lent_signers lent = {.key = &offboard->cli->key,
                                .key_file = cli_text(offboard->cli, "key")};

    for (uint32_t i = 0; i < offboard->with_count && which != SIGNERS_ACTOR; i++)
        if (offboard->with[i].signs_now || which == SIGNERS_ALL)
            REGION_APPEND(offboard->region, lent.with, lent.with_count, offboard->with[i]);
    return signers_lend(submit, lent, step->type, step->draft);
}

/* ---- the ledger's prediction ---- */

struct prediction {
    enum tally_err err; /* TALLY_E_DENIED, or why there is no prediction */
    enum signers signers;
    bool already;       /* the principal is suspended */
    const char *why;    /* of `err` */
    const char *remedy; /* the command after a denial */
    json_t *effects;
};

static bool fails(const struct tally_outcome *outcome, uint16_t rule)
{
    for (size_t i = 0; i < outcome->failed_rules_count; i++)
        if (outcome->failed_rules[i] == rule) return true;
    return false;
}

static const char *remedy_of(struct offboard *offboard, const struct tally_outcome *denial)
{
    if (fails(denial, RULE_PRINCIPAL_ABSENT)) return "tally report access";
    if (fails(denial, RULE_LOCK_OUT))
        return "tally role grant --principal=NAME --role=admin --with=ADMIN2";
    return OFFBOARD_TEXT(offboard,
                         "tally principal offboard --principal=%s --key=ADMIN --with=ADMIN2",
                         offboard->name);
}

/* Accepts a reinstatement, or a suspension with the actor and the payload of `context`. */
static bool decides_repeat(void *context, const struct history_event *item)
{
    const struct event *wanted = context;
    SCOPED(scoped_arena_close) struct arena *arena = arena_or_stop();

    if (item->event.type == EVENT_PRINCIPAL_REINSTATED) return true;
    json_auto_t *earlier = event_json_payload(&item->event, arena);
    json_auto_t *payload = event_json_payload(wanted, arena);

    return strcmp(item->event.actor, wanted->actor) == 0 && out_same(earlier, payload, "cause");
}

/* The ledger can record a further suspension, so only the actor's own, for the same cause,
 * makes the step needless. After a failed search, the stop is tried. */
static bool own_suspension_stands(struct submit *submit, struct event *wanted)
{
    const struct history_search search = {
        .subject = wanted->subject,
        .types = SEARCH_TYPES(EVENT_PRINCIPAL_SUSPENDED, EVENT_PRINCIPAL_REINSTATED),
        .accept = decides_repeat,
        .context = wanted};
    const struct history_event *last = NULL;

    return wanted->type == EVENT_PRINCIPAL_SUSPENDED &&
           search_first(cluster_of(submit->client), &search, submit->arena, &last, NULL) ==
               TALLY_OK &&
           last != NULL && last->event.type == EVENT_PRINCIPAL_SUSPENDED;
}

static struct prediction predict(struct offboard *offboard, const struct offboard_step *step,
                                 enum signers which, struct submit *submit)
{
    const struct tally_ask_result *result = NULL;
    struct tally_diag diag = {""};
    char decision[OUTPUT_MESSAGE_SIZE];
    struct event event;
    enum tally_err err = set_signers(offboard, step, which, submit);

    if (err == TALLY_OK)
        err = submit_foresee(submit, step->draft, offboard->dry_run, &event, &result, &diag);
    struct prediction prediction = {err, which,
                                    .why = region_strdup(offboard->region, diag.text)};

    if (err != TALLY_OK) return prediction;
    prediction.already = fails(&result->outcome, RULE_SUSPENDED_ALREADY) ||
                         own_suspension_stands(submit, &event);
    if (result->outcome.allowed) {
        prediction.effects = cli_keep(offboard->cli, effects_json(result->effects));
    } else {
        prediction.err = TALLY_E_DENIED;
        prediction.remedy = remedy_of(offboard, &result->outcome);
        prediction.why = region_strdup(
            offboard->region, denial_decision(submit->client, submit->arena, &event,
                                              &result->outcome, decision, sizeof decision));
    }
    cluster_calls->free_result(result);
    return prediction;
}

/* Leaves the first set of signers that suffices in `submit`, or else all of them. */
static struct prediction choose_signers(struct offboard *offboard,
                                        const struct offboard_step *step, struct submit *submit)
{
    static const enum signers fewer[] = {SIGNERS_PRESENT, SIGNERS_ACTOR};

    for (size_t i = 0; i < COUNT(fewer) && offboard->with_count > 0; i++) {
        const struct prediction prediction = predict(offboard, step, fewer[i], submit);

        if (prediction.err == TALLY_OK || prediction.already) return prediction;
        if (prediction.err == TALLY_E_TIMEOUT) break;
    }
    return predict(offboard, step, SIGNERS_ALL, submit);
}

/* ---- one event ---- */

static enum tally_err open_submit(struct offboard *offboard, const struct offboard_step *step,
                                  uint32_t skip, struct submit *ret_submit)
{
    struct cli *cli = offboard->cli;
    const struct submit_options options = {
        .cluster = options_cluster(cli),
        .as_root = cli_flag(cli, "as-root"),
        .trust_file = cli_text(cli, "trust"),
        .receipt_file = offboard->dry_run ? NULL : cli->receipt,
        .restarts = true,
        .lacks_record_denial = true,
        .dry_run = offboard->dry_run,
        .is_step = true,
        .workflow = &cli->context,
    };

    if (!offboard->dry_run)
        options_name_receipt(cli,
                             step->name == NULL ? offboard->subject
                                                : OFFBOARD_TEXT(offboard, "%s.%s",
                                                                offboard->subject, step->name),
                             step->type, skip);
    const enum tally_err err = submit_open(cli->output, &options, ret_submit);

    return err == TALLY_OK ? submit_ledger(ret_submit) : err;
}

static void leave(struct offboard *offboard, struct finding *finding, enum tally_err err,
                  const char *why)
{
    finding->state = FINDING_LEFT;
    finding->err = err;
    finding->text = OFFBOARD_TEXT(offboard, "%s: %s", finding->text, why);
    finding->command = offboard->again;
    if (err == TALLY_E_TIMEOUT) offboard->unreachable = true;
}

static void send_step(struct offboard *offboard, const struct offboard_step *step,
                      struct submit *submit, struct finding *finding)
{
    enum tally_err err =
        submit_draft(submit, cli_keep(offboard->cli, json_deep_copy(step->draft)));

    if (err == TALLY_OK) err = submit_send(submit);
    const char *to_sign = submit_file_to_sign(submit, err);

    if (submit->unwitnessed) offboard->unwitnessed = true;
    if (err == TALLY_OK) {
        finding->index = submit->index;
        finding->text = OFFBOARD_TEXT(offboard, "%s (record %llu)", step->action,
                                      (unsigned long long)submit->index);
        finding->effects = cli_keep(offboard->cli, json_incref(submit->effects));
    } else if (to_sign != NULL) {
        leave(offboard, finding, err,
              submit->on_server
                  ? "signatures are missing; the event waits on the server"
                  : "signatures are missing; have the file signed, and run this command again");
        finding->pending = region_strdup(offboard->region, to_sign);
        finding->command = region_strdup(offboard->region, submit->sign_command);
    } else {
        leave(offboard, finding, submit->expects_denial ? TALLY_E_DENIED : err,
              submit->expects_denial ? "the ledger denies it"
                                     : "it is not confirmed; correct the error above");
    }
}

/* A denied suspension is submitted like any other, which explains the denial and may record it.
 * An event without a prediction is submitted because a stop must be tried. */
static void run_step(struct offboard *offboard, const struct offboard_step *step,
                     struct submit *submit, struct finding *finding)
{
    const struct prediction prediction = choose_signers(offboard, step, submit);
    const bool is_futile =
        prediction.err == TALLY_E_DENIED && step->type != EVENT_PRINCIPAL_SUSPENDED;

    if (prediction.already) {
        finding->state = FINDING_ALREADY;
        finding->text = OFFBOARD_TEXT(offboard, "%s is suspended", offboard->subject);
    } else if (offboard->dry_run && prediction.err == TALLY_OK) {
        finding->state = FINDING_PLANNED;
        finding->effects = prediction.effects;
    } else if (offboard->dry_run || is_futile) {
        leave(offboard, finding, prediction.err, prediction.why);
    } else {
        /* An absent signer needs the pending file, which exists only with a receipt. */
        const bool all_present = prediction.signers != SIGNERS_ALL || offboard->with_count == 0;

        /* Each further receipt would wait for the same witnesses, and delay the next stop. */
        if (offboard->unwitnessed && all_present) submit_waive_receipt(submit);
        send_step(offboard, step, submit, finding);
    }
    if (finding->err != TALLY_E_DENIED || prediction.err != TALLY_E_DENIED) return;
    finding->text = OFFBOARD_TEXT(offboard, "%s: %s", step->action, prediction.why);
    finding->command = prediction.remedy;
}

struct finding offboard_record(struct offboard *offboard, struct offboard_step step)
{
    const struct finding start = {FINDING_DONE, step.what, step.name, .text = step.action};
    struct finding finding = start;

    if (offboard->unreachable)
        leave(offboard, &finding, TALLY_E_TIMEOUT,
              "not tried, because an earlier step timed out");
    for (uint32_t skip = 0; !offboard->unreachable; skip++) {
        struct submit submit;
        const enum tally_err err = open_submit(offboard, &step, skip, &submit);

        finding = start;
        if (err == TALLY_OK)
            run_step(offboard, &step, &submit, &finding);
        else
            leave(offboard, &finding, err, "nothing was sent; correct the error above");
        submit_close(&submit);
        if (!submit.passed_over) break;
    }
    json_decref(step.draft);
    offboard_add(offboard, finding);
    return finding;
}
