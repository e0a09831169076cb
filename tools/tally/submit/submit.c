/* Takes one event from its draft to the node: the dry run, the signatures, OUT.pending and the
 * append. submit_receipt.c continues with the response.
 *
 * The order makes every interruption safe. Nothing is signed or stored before the dry run has
 * passed the preconditions; the documents are stored before the event can be recorded; and
 * OUT.pending holds the event before it is sent, so a rerun sends the same bytes. Creating that
 * file also reserves OUT among concurrent commands. */
#include "submit/submit.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "auditor/status/denial.h"
#include "auditor/status/effects.h"
#include "auditor/status/identity.h"
#include "base/fail.h"
#include "base/limits.h"
#include "base/os/clock.h"
#include "base/text/text.h"
#include "client/job/signer_client.h"
#include "client/stops.h"
#include "client/workflow/workflow_documents.h"
#include "crypto/hash.h"
#include "formats/event/draft.h"
#include "formats/event/event_leaks.h"
#include "formats/note/trust.h"
#include "governance/rule_table/rules.h"
#include "output/out.h"
#include "submit/absent_signers.h"
#include "submit/companion_stops.h"
#include "submit/confirm.h"
#include "submit/data_users.h"
#include "submit/declaration.h"
#include "submit/leftover.h"
#include "submit/preview.h"
#include "submit/quicker_stop.h"
#include "submit/still_running.h"
#include "submit/submit_receipt.h"
#include "submit/summary.h"

enum { ARENA_SIZE_MAX = 64 * 1024 * 1024 };

/* ---- the dry run before signing ---- */

/* A resumed event keeps the request and the head that its first attempt looked up. */
static bool resumed_fails(const struct submit *submit, const struct tally_outcome *outcome,
                          uint16_t rule)
{
    for (size_t i = 0; submit->resumed && i < outcome->failed_rules_count; i++)
        if (outcome->failed_rules[i] == rule) return true;
    return false;
}

/* Returns what qualifies the advice to abandon the event by deleting its file. */
static const char *unless_it_waits(const struct submit *submit)
{
    return submit->pending.event.signers_count > 1 ? ", unless it waits on the server" : "";
}

static enum tally_err refuse_precondition(struct submit *submit,
                                          const struct tally_outcome *outcome)
{
    struct output *output = submit->output;
    struct denial denial = {
        .event = &submit->pending.event, .outcome = outcome, .why = submit->causes_parts};
    enum tally_err err = TALLY_OK;

    if (output->json && !submit->options.is_step)
        err = out_json(output,
                       companion_stops_json(
                           submit, json_pack("{s:b, s:s, s:s*, s:O*, s:o}", "sent", 0,
                                             "verdict", "deny", "why", submit->causes,
                                             "warnings", submit->warnings, "failed_rules",
                                             denial_json(submit->client, submit->arena,
                                                         &submit->pending.event, outcome))));
    if (err != TALLY_OK) return err;
    if (resumed_fails(submit, outcome, RULE_REQUEST_OVER) ||
        resumed_fails(submit, outcome, RULE_QUARANTINE_OTHER) ||
        resumed_fails(submit, outcome, RULE_SUSPENSION_ABSENT) ||
        resumed_fails(submit, outcome, RULE_HEAD_MISMATCH))
        denial.remedy = arena_printf(submit->arena,
                                     "the event in %s is out of date; delete that file, review "
                                     "what has changed, and create the event again",
                                     submit->pending_path);
    denial_tell(output, submit->client, &denial);
    if (submit->has_pending)
        output_note(output, "the event is kept in %s; delete that file to abandon the event%s",
                    submit->pending_path, unless_it_waits(submit));
    output_note(output, "the event was not recorded%s",
                denial.remedy == NULL && !submit->options.lacks_record_denial
                    ? "; --record-denial records the denied attempt"
                    : "");
    quicker_stop_tell(submit, outcome);
    return TALLY_E_DENIED;
}

static void summarise_dry_run(struct submit *submit, const struct tally_outcome *outcome)
{
    struct region *region = region_open();

    out_line(submit->output, NULL, "%s",
             summary_of_dry_run(cluster_of(submit->client), &submit->pending.event, outcome,
                                region));
    region_close(region);
}

static enum tally_err tell_dry_run(struct submit *submit, const struct tally_ask_result *result)
{
    struct output *output = submit->output;
    const struct event *event = &submit->pending.event;
    const struct preview preview = {submit->client, submit->arena, event, result};
    const char *type = event_type_name(event->type);
    enum tally_err err = TALLY_E_NO_MEMORY;

    if (!result->outcome.allowed) {
        preview_explain(output, &preview);
        quicker_stop_tell(submit, &result->outcome);
    }
    if (output->json) {
        json_t *object =
            json_pack("{s:b, s:b, s:s, s:s, s:O*}", "sent", 0, "dry_run", 1, "event", type,
                      "subject", event->subject, "warnings", submit->warnings);

        object = companion_stops_json(submit, object);
        if (result->outcome.allowed) declaration_add_json(object, submit->client, event);
        if (result->outcome.allowed) still_running_add_json(object, submit, result);
        if (result->outcome.allowed) data_users_add_json(object, submit);
        if (json_object_update_new(object, preview_json(&preview)) == 0 &&
            (submit->extra == NULL || json_object_update_missing(object, submit->extra) == 0))
            err = out_json(output, json_incref(object));
        json_decref(object);
    } else {
        if (result->outcome.allowed) summarise_dry_run(submit, &result->outcome);
        out_detail(output, "event", "%s of %s by %s", type, event->subject,
                   out_actor(event->actor));
        err = preview_print(output, &preview);
        if (result->outcome.allowed) declaration_print(output, submit->client, event);
        if (result->outcome.allowed) still_running_print(submit, result);
        if (result->outcome.allowed) data_users_print(submit);
    }
    return err == TALLY_OK ? preview_status(output, &preview) : output_fail(output, err, NULL);
}

/* Will the event be left for others to sign, so that this command reports no decision? */
static bool awaits_signers(const struct submit *submit)
{
    const struct pending *pending = &submit->pending;
    uint32_t count = submit->has_key ? 1 : 0;

    for (uint32_t i = 0; i < submit->signers_count; i++)
        if (submit->signers[i].signs_now) count++;
    return pending->signers_count + count < pending->event.signers_count;
}

static enum tally_err take_dry_run(struct submit *submit, const struct tally_ask_result *result)
{
    if (submit_lost_race(submit, &result->outcome)) return TALLY_E_CONFLICT;
    submit->expects_repeat = result->outcome.repeated;
    if (text_or_null(result->why) != NULL) {
        if (result->outcome.allowed && !out_is(submit->extra, "why", result->why))
            output_note(submit->output, "%s", result->why);
        submit->causes = arena_strdup(submit->arena, result->why);
        submit->causes_parts = denial_why_copy(result, submit->arena);
    }
    json_decref(submit->notes);
    submit->notes = preview_notes(result);
    /* 'tally sign' has printed some before it signed. Any event but a stop can still be
     * declined, and its effects come too late for that. */
    const bool has_effects = event_is_stop(&submit->pending.event) && !submit->options.is_step;

    JSON_EACH (submit->notes, note)
        if (!out_has(json_object_get(submit->extra, "notes"), note) &&
            !(has_effects && preview_effects_say(submit->output, result, note_at)))
            output_note(submit->output, "%s", json_string_value(note));
    if (result->slip && !submit->options.record_denial)
        return refuse_precondition(submit, &result->outcome);
    if (submit->expects_denial && awaits_signers(submit))
        preview_explain(submit->output, &(struct preview){submit->client, submit->arena,
                                                          &submit->pending.event, result});
    if (!submit->has_key || submit->resumed) return TALLY_OK;
    if (result->changes_approved) cluster_scope_renew(cluster_of(submit->client));
    return confirm_changes(submit->output, result);
}

/* Gives way to a concurrent attempt. An event whose id is taken can never be recorded, so its
 * file is removed. */
static enum tally_err yield(struct submit *submit)
{
    if (submit->has_pending) (void)!disk_remove(submit->pending_path, NULL);
    submit->yielded = true;
    return TALLY_E_CONFLICT;
}

/* The reason of a denial precedes the warnings only if nothing will be signed. An event that is
 * sent may be allowed although its dry run was denied. */
static bool warns_last(const struct submit *submit, const struct tally_ask_result *result)
{
    return submit->expects_denial &&
           (submit->options.dry_run || (result->slip && !submit->options.record_denial));
}

/* Asks the cluster to evaluate submit->pending. Prints and returns TALLY_E_DENIED if only a
 * precondition would fail and --record-denial is not given. Every other outcome returns
 * TALLY_OK, because a stop must not depend on its dry run, and the append itself reports
 * other problems. It also fails if a person declines the event (confirm.h).
 *
 * With options.dry_run, it prints the result and returns that of preview_status(), or the
 * reported error of the request. */
static enum tally_err run_dry(struct submit *submit)
{
    const struct bytes event = submit->pending.event.bytes;
    const struct tally_ask_result *result = NULL;
    struct tally_diag diag = {""};
    const enum tally_err asked =
        submit->options.dry_run
            ? cluster_calls->effects(submit->client, event.data, event.size, &result, &diag)
            : cluster_foresee(cluster_of(submit->client), event, true, &result, &diag);
    enum tally_err err =
        asked == TALLY_OK ? leftover_check(submit, &result->outcome) : TALLY_OK;

    if (err != TALLY_OK) {
        cluster_calls->free_result(result);
        return err;
    }
    if (asked == TALLY_E_CONFLICT && submit->may_yield) return yield(submit);
    if (asked == TALLY_E_WRONG_LEDGER && submit->resumed && !submit->has_trust &&
        leftover_yields_to(submit, &submit->pending.event))
        return leftover_pass_over(submit, "an event for another ledger",
                                  "keep the file for that ledger");
    /* An append would probably time out too, but a stop must be tried. */
    submit->unheard = asked == TALLY_E_TIMEOUT && !event_is_stop(&submit->pending.event);
    submit->why = diag;
    json_decref(submit->warnings);
    submit->warnings = preview_warnings(
        submit->client, &submit->pending.event, asked == TALLY_OK ? result : NULL,
        submit->options.documents, submit->options.workflow->documents,
        asked == TALLY_E_TIMEOUT ? diag.text : NULL);
    submit->expects_denial = asked == TALLY_OK && result->outcome.failed_rules_count > 0;
    const bool is_last = asked == TALLY_OK && warns_last(submit, result);
    /* 'tally sign' has printed them before it signed. */
    const bool is_told =
        json_equal(submit->warnings, json_object_get(submit->extra, "warnings"));

    if (!is_last && !is_told) preview_print_warnings(submit->output, submit->warnings);
    preview_warn_of_documents(submit->output, &submit->pending.event,
                              submit->options.workflow->documents);
    json_decref(submit->effects);
    submit->effects = asked == TALLY_OK ? preview_effects(result) : effects_json(NULL);
    companion_stops_before(submit, asked == TALLY_OK ? &result->outcome : NULL);
    if (submit->effects == NULL)
        err = output_fail(submit->output, TALLY_E_NO_MEMORY, NULL);
    else if (submit->options.dry_run)
        err = asked == TALLY_OK ? tell_dry_run(submit, result)
                                : cluster_fail(submit->output, asked, &diag);
    else if (asked == TALLY_OK)
        err = take_dry_run(submit, result);
    if (asked == TALLY_OK) cluster_calls->free_result(result);
    if (is_last) preview_print_warnings(submit->output, submit->warnings);
    submit->unasked = asked != TALLY_OK;
    return err;
}

/* Prints the effects of an event that is expected to be allowed, unless there are none. */
static void print_effects(struct submit *submit)
{
    if (submit->output->json || submit->effects_told || submit->unasked ||
        submit->expects_denial || submit->expects_repeat)
        return;
    submit->effects_told = true;
    if (effects_none(submit->effects)) return;
    if (submit->index == 0) /* they follow an error, and must not look like a result */
        out_line(submit->output, "expected",
                 submit->companions.count > 0 && submit->companions.items[0].index > 0
                     ? "these are the revocation's effects, which its quarantine may have now"
                     : "these effects occur only if the event is recorded and allowed");
    effects_print(submit->output, submit->effects);
}

void submit_print_details(struct submit *submit)
{
    if (submit->options.is_step) return;
    if (submit->print_details != NULL && !submit->output->json)
        submit->print_details(submit->output, submit->details);
    submit->print_details = NULL;
    print_effects(submit);
    (void)fflush(submit->output->out);
}

/* ---- opening ---- */

static enum tally_err open_trust(struct submit *submit, const char *path)
{
    struct tally_diag diag = {""};
    enum tally_err err =
        disk_read_trust(path, LIMIT_TRUST_FILE_SIZE, submit->arena, &submit->trust, &diag);

    if (err != TALLY_OK)
        return output_failf(submit->output, err,
                            "nothing was sent, because the trust file cannot be read: %s; "
                            "correct --trust or TALLY_TRUST",
                            diag.text);
    struct trust *trust = arena_alloc(submit->arena, sizeof *trust);
    if (trust == NULL) return output_fail(submit->output, TALLY_E_NO_MEMORY, NULL);
    err = trust_parse(submit->trust.data, submit->trust.size, trust, &diag);
    if (err != TALLY_OK) return output_failf(submit->output, err, "%s: %s", path, diag.text);
    if (!trust->has_ledger)
        return output_failf(
            submit->output, TALLY_E_MALFORMED,
            "trust file '%s' has no '# tally ledger <id>' line; use the file that "
            "'tally genesis seal' wrote",
            path);
    submit->has_trust = true;
    submit->ledger_id = trust->ledger_id;
    submit->has_ledger_id = true;
    return TALLY_OK;
}

static enum tally_err refuse_existing(struct submit *submit)
{
    return output_failf(submit->output, TALLY_E_INVALID,
                        "'%s' already exists and a receipt is never overwritten, so nothing "
                        "was sent; choose another --out",
                        submit->out);
}

static enum tally_err refuse_unreadable(struct submit *submit)
{
    if (submit->unreadable == TALLY_E_IO)
        return output_failf(submit->output, TALLY_E_IO, "%s", submit->why.text);
    return output_failf(submit->output, submit->unreadable,
                        "cannot resume the event in '%s': %s; delete that file, or choose "
                        "another --out",
                        submit->pending_path, submit->why.text);
}

/* Validates --out against --ack, and loads OUT.pending if it exists. */
static enum tally_err open_output(struct submit *submit)
{
    struct output *output = submit->output;
    const bool needs_receipt = submit->ack != TALLY_ACK_COMMITTED && !submit->options.dry_run;

    if (submit->out == NULL && !needs_receipt) return TALLY_OK;
    if (submit->ack == TALLY_ACK_COMMITTED)
        return output_failf(
            output, TALLY_E_INVALID,
            "--out cannot be used with --ack=committed, which produces no receipt");
    if (submit->out == NULL)
        return output_failf(output, TALLY_E_INVALID,
                            "--out=FILE is required unless --ack=committed is given");
    const int size =
        snprintf(submit->pending_path, sizeof submit->pending_path, "%s.pending", submit->out);
    if (size < 0 || (size_t)size + 8 > sizeof submit->pending_path)
        return output_failf(output, TALLY_E_INVALID, "the path given with --out is too long");
    if (submit->options.ignores_pending)
        return disk_exists(submit->out) ? refuse_existing(submit) : TALLY_OK;
    const enum tally_err err =
        disk_exists(submit->pending_path)
            ? pending_read(submit->pending_path, submit->arena, &submit->pending, &submit->why)
            : TALLY_E_NOT_FOUND;
    if (err == TALLY_E_NOT_FOUND) /* with --once, OUT may hold the receipt of the same event */
        return !submit->options.once && disk_exists(submit->out) ? refuse_existing(submit)
                                                                 : TALLY_OK;
    if (err != TALLY_OK) {
        submit->unreadable = err;
        if (submit->options.restarts && !disk_exists(submit->out)) return TALLY_OK;
        return refuse_unreadable(submit);
    }
    submit->has_pending = submit->resumed = true;
    return TALLY_OK;
}

/* The key authenticates to the document store's server too. It may have come from a pipe, so it
 * is not loaded twice. */
static void lend_key(const struct submit *submit, const struct tally_signer *signer)
{
    const struct command_context *context = submit->options.workflow;

    if (context != NULL && context->documents != NULL) context->documents->signer = signer;
}

/* Makes submit->key the key for which events are built. */
static void take_actor(struct submit *submit)
{
    const struct command_context *context = submit->options.workflow;

    submit->has_key = true;
    submit->actor = submit->key.signer;
    submit->actor.name = submit->key.name;
    if (context != NULL && context->documents != NULL)
        signer_client_use_store(&submit->actor, submit->options.documents, context->documents);
}

enum tally_err submit_open(struct output *output, const struct submit_options *options,
                           struct submit *ret_submit)
{
    const char *ack = options->ack, *key = options->key_file, *trust = options->trust_file;
    struct tally_diag diag = {""};

    memset(ret_submit, 0, sizeof *ret_submit);
    ret_submit->output = output;
    ret_submit->actor.name = ret_submit->key.name;
    ret_submit->options = *options;
    ret_submit->out = options->receipt_file;
    ret_submit->ack = text_same(ack, "committed") ? TALLY_ACK_COMMITTED : TALLY_ACK_PROOF;
    if (ack != NULL && !text_same(ack, "committed") && !text_same(ack, "proof"))
        return output_failf(output, TALLY_E_INVALID,
                            "--ack=%s is invalid; use 'proof' or 'committed'", ack);

    enum tally_err err = arena_open(ARENA_SIZE_MAX, &ret_submit->arena);
    if (err == TALLY_OK) err = sign_init();
    if (err != TALLY_OK) return output_fail(output, err, NULL);
    if (key != NULL) {
        err = signers_load_own(key, &ret_submit->key, &diag);
        if (err != TALLY_OK) return signers_fail(output, err, &diag);
        take_actor(ret_submit);
        if (!options->as_root) lend_key(ret_submit, &ret_submit->key.signer);
    }
    if (trust != NULL) err = open_trust(ret_submit, trust);
    if (err == TALLY_OK) err = open_output(ret_submit);
    return err == TALLY_OK ? cluster_open(output, &options->cluster, true, &ret_submit->client)
                           : err;
}

static void wipe_signers(struct submit *submit)
{
    if (submit->borrows_keys) submit->signers_count = 0;
    while (submit->signers_count > 0)
        keyfile_user_wipe(&submit->signers[--submit->signers_count].key);
}

void submit_close(struct submit *submit)
{
    struct tally_diag warning = {""};

    companion_stops_tell(submit); /* last, and however the command ends */
    if (!signer_client_finish(&submit->key.signer, &warning))
        output_note(submit->output, "warning: %s", warning.text);
    wipe_signers(submit);
    lend_key(submit, NULL);
    if (!submit->borrows_keys) keyfile_user_wipe(&submit->key);
    json_decref(submit->notes);
    json_decref(submit->warnings);
    json_decref(submit->effects);
    if (submit->client != NULL) cluster_calls->close(submit->client);
    arena_close(submit->arena);
}

enum tally_err submit_ledger(struct submit *submit)
{
    struct tally_diag diag = {""};

    if (submit->has_ledger_id) return TALLY_OK;
    const enum tally_err err =
        cluster_ledger_id(cluster_of(submit->client), &submit->ledger_id, &diag);
    submit->has_ledger_id = err == TALLY_OK;
    return err == TALLY_OK ? err : cluster_fail(submit->output, err, &diag);
}

/* ---- the event ---- */

/* The command's event must be identical to the one in OUT.pending. */
static enum tally_err require_same_event(struct submit *submit, struct bytes event)
{
    struct event wanted;

    if (bytes_equal(event, submit->pending.event.bytes)) return TALLY_OK;
    if (event_decode(event, submit->arena, &wanted, NULL) == TALLY_OK &&
        leftover_yields_to(submit, &wanted))
        return leftover_pass_over(
            submit, "a different event",
            "delete the file, unless another command must still complete that event");
    if (leftover_drop_completed(submit)) return TALLY_E_CONFLICT;
    return output_failf(
        submit->output, TALLY_E_CONFLICT,
        "'%s' contains a different event, which may already have been recorded; "
        "rerun the command that created it, choose another --out, or delete the "
        "file to abandon that event, unless it waits on the server",
        submit->pending_path);
}

/* Is the event sent although reserving OUT failed with `err`? A stop is, unless another command
 * holds the name that the user chose. `obstructed`: an earlier file could not be renamed. */
static bool goes_without_receipt(const struct submit *submit, enum tally_err err,
                                 bool obstructed)
{
    const bool is_taken = err == TALLY_E_CONFLICT && !obstructed;

    if (is_taken && submit->options.names_out) return false;
    return event_is_stop(&submit->pending.event);
}

/* Creates OUT.pending, which reserves OUT for this event among concurrent commands. */
static enum tally_err reserve_output(struct submit *submit)
{
    struct tally_diag diag = {"another command has taken its name"};
    const bool displaces = submit->options.ignores_pending || submit->unreadable != TALLY_OK;
    const bool obstructed = displaces && !leftover_rename(submit);
    enum tally_err err =
        disk_exists(submit->out)
            ? TALLY_E_CONFLICT
            : pending_create(submit->pending_path, &submit->pending, submit->arena, &diag);

    /* A process writes its receipt before it removes its pending file, so one of them shows. */
    if (err == TALLY_OK && disk_exists(submit->out)) {
        (void)!disk_remove(submit->pending_path, NULL);
        err = TALLY_E_CONFLICT;
    }
    submit->has_pending = err == TALLY_OK;
    if (err == TALLY_OK) return TALLY_OK;
    if (goes_without_receipt(submit, err, obstructed)) {
        output_note(
            submit->output,
            "warning: the command goes on without a receipt, which cannot be saved: %s; "
            "get it later with 'tally prove', or give --out=FILE if a signer is absent",
            diag.text);
        submit->out = NULL;
        submit->ack = TALLY_ACK_COMMITTED;
        return TALLY_OK;
    }
    if (err == TALLY_E_CONFLICT && submit->may_yield) return yield(submit);
    if (disk_exists(submit->out)) return refuse_existing(submit);
    if (err == TALLY_E_CONFLICT)
        return output_failf(
            submit->output, err,
            "another process is submitting an event with the receipt '%s', so this one sent "
            "nothing; run the command in one process only, or choose another --out",
            submit->out);
    return output_failf(submit->output, err,
                        "nothing was recorded, because the receipt cannot be saved: %s; "
                        "--out=FILE names the receipt, and --ack=committed records the "
                        "event without one",
                        diag.text);
}

/* Signs with `key` unless it is NULL, and writes OUT.pending if anything changed. */
static enum tally_err sign_pending(struct submit *submit, const struct tally_signer *key,
                                   bool changed)
{
    struct output *output = submit->output;
    struct tally_diag diag = {""};
    bool added = false;
    enum tally_err err =
        key == NULL ? TALLY_OK : pending_sign(&submit->pending, key, &added, &diag);

    if (err != TALLY_OK) return signers_fail(output, err, &diag);
    if (submit->out == NULL || (!added && !changed)) return TALLY_OK;
    if (!submit->has_pending) return reserve_output(submit);
    err = pending_write(submit->pending_path, &submit->pending, submit->arena, &diag);
    if (err == TALLY_OK) return TALLY_OK;
    if (!event_is_stop(&submit->pending.event)) return output_fail(output, err, &diag);
    output_note(output, "warning: the new signature is not saved: %s", diag.text);
    return TALLY_OK;
}

/* An absent signer must be able to read the comment, which the store may not show yet. */
static void keep_comment(struct submit *submit)
{
    for (const struct workflow_staged *at = submit->run->staged; at != NULL; at = at->next) {
        const struct document *document = &at->document;

        if (!text_same(at->name, "comment") || at->need != NEED_ONLY_COPY ||
            document->data == NULL)
            continue;
        submit->comment = *document;
        submit->comment.data = arena_alloc(submit->arena, (size_t)document->size + 1);
        if (submit->comment.data != NULL)
            memcpy(submit->comment.data, document->data, (size_t)document->size + 1);
    }
}

static enum tally_err store_documents(struct submit *submit)
{
    struct workflow_run *run = submit->run;

    if (run == NULL) return TALLY_OK;
    if (submit->pending.event.signers_count > 1) keep_comment(submit);
    submit->run = NULL;
    run->ledger_id = &submit->pending.event.ledger_id;
    return workflow_store_staged(run, event_is_stop(&submit->pending.event));
}

/* Runs the precondition check, stores the documents, and signs with each secret key. The
 * documents of a denied event could not be erased through the ledger, so they are held back if
 * a denial is expected. An event with several signers may be sent later, and may then pass. */
static enum tally_err ask_and_sign(struct submit *submit, bool changed)
{
    if (submit->unreadable != TALLY_OK && !leftover_yields_to(submit, &submit->pending.event))
        return refuse_unreadable(submit);
    enum tally_err err = run_dry(submit);
    const bool may_pass = !submit->expects_denial || submit->pending.event.signers_count > 1;

    if (err == TALLY_OK && may_pass) err = store_documents(submit);
    if (err != TALLY_OK) return err;
    err = sign_pending(submit, submit->has_key ? &submit->key.signer : NULL, changed);
    for (uint32_t i = 0; i < submit->signers_count && err == TALLY_OK; i++)
        if (submit->signers[i].signs_now)
            err = sign_pending(submit, &submit->signers[i].key.signer, false);
    if (!companions_are_possible(&submit->pending.event)) wipe_signers(submit);
    return err;
}

enum tally_err submit_foresee(struct submit *submit, const struct json_t *draft,
                              bool with_effects, struct event *ret_event,
                              const struct tally_ask_result **ret_result,
                              struct tally_diag *diag)
{
    const struct draft_fill fill = {.signers = &submit->actor,
                                    .signers_count = submit->has_key ? 1 : 0,
                                    .ledger_id = &submit->ledger_id,
                                    .time_ms = clock_wall_ms()};
    json_t *copy = json_deep_copy(draft); /* encoding completes the draft */
    struct bytes encoded = {0};
    enum tally_err err = copy == NULL
                             ? TALLY_E_NO_MEMORY
                             : draft_encode(copy, &fill, submit->arena, &encoded, diag);

    json_decref(copy);
    if (err == TALLY_OK) err = event_decode(encoded, submit->arena, ret_event, diag);
    if (err != TALLY_OK) return err;
    return cluster_foresee(cluster_of(submit->client), encoded, with_effects, ret_result, diag);
}

void submit_waive_receipt(struct submit *submit)
{
    if (submit->resumed) return;
    submit->out = NULL;
    submit->ack = TALLY_ACK_COMMITTED;
}

enum tally_err submit_draft(struct submit *submit, struct json_t *draft)
{
    struct tally_diag diag = {""};
    struct bytes event = {0};
    const struct draft_fill fill = {
        .signers = &submit->actor,
        .signers_count = submit->has_key ? 1 : 0,
        .ledger_id = &submit->ledger_id,
        .earlier = submit->has_pending ? &submit->pending.event : NULL,
        .time_ms = clock_wall_ms(),
    };
    enum tally_err err = TALLY_OK;

    submit->has_own_id = !submit->options.once && json_object_get(draft, "event_id") != NULL;
    if (submit->has_pending && !submit->has_ledger_id) {
        submit->ledger_id = submit->pending.event.ledger_id;
        submit->has_ledger_id = true;
    }
    if (json_object_get(draft, "ledger_id") == NULL) err = submit_ledger(submit);
    if (err != TALLY_OK) return err;
    err = draft_encode(draft, &fill, submit->arena, &event, &diag);
    /* An earlier release may have recorded the pending event with its credential. */
    if (err == TALLY_OK && !bytes_equal(event, submit->pending.event.bytes))
        err = event_screen(&event, submit->arena, &diag);
    if (err != TALLY_OK) return signers_fail(submit->output, err, &diag);
    if (diag.text[0] != '\0') output_note(submit->output, "%s", diag.text);
    if (submit->has_pending) {
        err = require_same_event(submit, event);
        return err == TALLY_OK ? ask_and_sign(submit, false) : err;
    }
    err = pending_new(event, submit->arena, &submit->pending, &diag);
    if (err != TALLY_OK) return output_fail(submit->output, err, &diag);
    if (submit->has_trust && !hash_equal(&submit->ledger_id, &submit->pending.event.ledger_id))
        return output_failf(
            submit->output, TALLY_E_WRONG_LEDGER,
            "the event's ledger_id does not match the ledger in the trust file (--trust)");
    return ask_and_sign(submit, true);
}

enum tally_err submit_file(struct submit *submit, struct bytes file)
{
    struct tally_diag diag = {""};
    struct pending pending;
    enum tally_err err = pending_parse(file, submit->arena, &pending, &diag);

    if (err != TALLY_OK) return output_fail(submit->output, err, &diag);
    if (submit->has_pending) err = require_same_event(submit, pending.event.bytes);
    if (err != TALLY_OK) return err;
    if (submit->has_trust && !hash_equal(&submit->ledger_id, &pending.event.ledger_id))
        return output_failf(submit->output, TALLY_E_WRONG_LEDGER,
                            "the event was created for a different ledger than the one in the "
                            "trust file (--trust)");
    submit->pending = pending;
    submit->has_own_id = true;
    return ask_and_sign(submit, true);
}

const char *submit_file_to_sign(const struct submit *submit, enum tally_err err)
{
    const bool lacks_signatures =
        err == TALLY_E_SIGNERS &&
        submit->pending.signers_count < submit->pending.event.signers_count;
    const bool is_allowed = !submit->unasked && !submit->expects_denial;

    return submit->has_pending && lacks_signatures && is_allowed ? submit->pending_path : NULL;
}

/* ---- sending ---- */

/* After a node has refused one of the signers as unknown, finds out whether the user's own key
 * is such a signer. Returns false if no node can tell. */
static bool own_key_is_unknown(const struct submit *submit)
{
    const struct event *event = &submit->pending.event;
    struct tally_hash own;
    const char *owner = NULL;

    if (!submit->has_key) return false;
    pubkey_id(pubkey_unwrap(submit->actor.public_key), &own);
    if (event->signers_count == 1) return hash_equal(&event->signers[0].key_id, &own);
    struct region *region = region_open();
    const bool unknown =
        identity_owner(cluster_of(submit->client), &own, region, &owner, NULL) == TALLY_OK &&
        owner == NULL;

    region_close(region);
    return unknown;
}

/* A node names an unknown key by its id, whereas the user knows it by its option. */
static void tell_unknown_key(const struct submit *submit, const struct tally_diag *diag)
{
    if (own_key_is_unknown(submit))
        output_note(submit->output,
                    "the key in '%s' is not enrolled in this ledger, so nothing was recorded",
                    submit->options.key_file);
    else
        output_note(submit->output, "nothing was recorded, because a signer is unknown: %s",
                    diag->text);
    output_note(submit->output, "next: sign with another key, or ask an admin for 'tally key "
                                "enrol'; 'tally whoami --key=FILE' shows whom a key signs as");
}

/* Prints the error and the remedy after a failed append. */
static enum tally_err send_failed(struct submit *submit, enum tally_err err,
                                  const struct tally_diag *diag)
{
    struct output *output = submit->output;

    if (err == TALLY_E_UNKNOWN_KEY)
        tell_unknown_key(submit, diag);
    else
        (void)cluster_fail(output, err, diag);
    if (err == TALLY_E_FAULT && event_is_stop(&submit->pending.event))
        output_note(output, "%s", stop_fault_remedy(submit->pending.event.type));
    /* The limit on denials has the same code, and its message already gives the remedy. */
    const bool wrong_signers =
        err == TALLY_E_SIGNERS &&
        cluster_error_cause(cluster_of(submit->client)) != RPC_ERROR_DENIAL_LIMIT;

    if (wrong_signers && submit->pending.event.actor[0] == '\0') {
        output_note(output, "give one root key with --key, and the others with "
                            "--with=FILE,...; use FILE.pub for a holder who signs later");
        /* The event lists its signers, so its file would only block the corrected command. */
        if (submit->has_pending && !submit->resumed &&
            disk_remove(submit->pending_path, NULL) == TALLY_OK) {
            submit->has_pending = false;
            return err;
        }
    } else if (wrong_signers && submit->has_key) {
        output_note(
            output,
            "the key is named '%s', so it signs as principal/%s and must be enrolled for "
            "that principal",
            submit->key.name, submit->key.name);
    }
    /* After a timeout, `diag` states whether the event may have been recorded. */
    if (submit->out == NULL) return err;
    if (err == TALLY_E_TIMEOUT && !submit->has_own_id &&
        stop_is_rebuilt(&submit->pending.event))
        output_note(output, "the stop is not confirmed, so run the same command again");
    else if (err == TALLY_E_TIMEOUT)
        output_note(output,
                    "run the same command again, which sends the identical event and cannot "
                    "record it twice");
    else
        output_note(output,
                    "the signed event is kept in %s; delete that file to abandon the event%s",
                    submit->pending_path, unless_it_waits(submit));
    return err;
}

/* Leaves the event on the server, and takes over the signatures that the server has. Unless
 * those complete it, this tells the user how to go on. */
static enum tally_err seek_signatures(struct submit *submit)
{
    if (submit->pending.signers_count == 0) {
        output_note(submit->output, "the event was not sent because signatures are missing; "
                                    "its first signer gives a key with --key");
        return TALLY_OK;
    }
    struct region *region = region_open();
    struct bytes text = pending_encode(&submit->pending, submit->arena);
    struct tally_diag diag = {""};
    struct batch_file file;
    enum tally_err err =
        text.data == NULL ? TALLY_E_NO_MEMORY : batch_file_parse(text, region, &file, &diag);

    if (err == TALLY_OK) {
        absent_signers_offer(submit, &file);
        if (!batch_file_is_signed(&file))
            absent_signers_tell(submit, &file,
                                submit->out == NULL ? NULL : submit->pending_path);
        text = arena_copy(submit->arena, batch_file_encode(&file));
        err = text.data == NULL ? TALLY_E_NO_MEMORY
                                : pending_parse(text, submit->arena, &submit->pending, &diag);
    }
    region_close(region);
    return err == TALLY_OK ? err : output_fail(submit->output, err, &diag);
}

static enum tally_err refuse_unsigned(struct submit *submit)
{
    struct output *output = submit->output;
    enum tally_err err = TALLY_OK;

    quicker_stop_tell(submit, NULL);
    if (submit->options.is_step) return TALLY_E_SIGNERS;
    submit_print_details(submit);
    if (!output->json && submit->sign_command == NULL)
        submit_print_missing(output, &submit->pending);
    if (output->json)
        err = out_json(
            output,
            absent_signers_json(
                submit,
                json_pack("{s:b, s:s*, s:o, s:o, s:O, s:O*, s:O*}", "sent", 0, "pending",
                          submit->out == NULL ? NULL : submit->pending_path, "event_hash",
                          out_json_hash(submit->pending.event.hash.bytes), "missing",
                          submit_json_missing(&submit->pending), "effects", submit->effects,
                          "notes", submit->notes, "warnings", submit->warnings)));
    return err == TALLY_OK ? TALLY_E_SIGNERS : err;
}

/* A quiet command has more to do, and calls submit_status() at its end. A command with steps
 * reads `unwitnessed` itself. */
static enum tally_err conclude(const struct submit *submit, enum tally_err err)
{
    if (err == TALLY_OK) err = submit->companions.err;
    return submit->quiet || submit->options.is_step ? err : submit_status(submit, err);
}

static enum tally_err send_pending(struct submit *submit)
{
    struct output *output = submit->output;
    const struct tally_append_result *result = NULL;
    struct tally_diag diag = {""};
    const uint64_t deadline_ms = clock_monotonic_ms() + submit->options.cluster.timeout_ms;

    if (submit->pending.signers_count < submit->pending.event.signers_count) {
        struct record record;

        if (submit->resumed && !submit->unheard && submit_find_record(submit, &record)) {
            const struct tally_outcome outcome = {.index = record.index,
                                                  .allowed = record.event.decision.allowed,
                                                  .repeated = true};
            const enum tally_err err =
                submit->expects_repeat ? TALLY_OK : leftover_check(submit, &outcome);

            if (err != TALLY_OK) return err;
            if (leftover_drop_undone(submit, &record)) return TALLY_E_CONFLICT;
            if (!submit->options.names_out && !submit->has_own_id &&
                !stop_must_stand(&submit->pending.event))
                output_note(output, "another signer has recorded this event, so this command "
                                    "only saves its receipt; if the event was undone since, "
                                    "run the command again");
            return conclude(submit, submit_receipt_of(submit, &record, deadline_ms));
        }
        const enum tally_err err = seek_signatures(submit);

        if (err != TALLY_OK) return err;
        if (submit->pending.signers_count < submit->pending.event.signers_count)
            return refuse_unsigned(submit);
    }
    if (submit->unheard) return send_failed(submit, TALLY_E_TIMEOUT, &submit->why);
    const struct bytes batch = pending_batch(&submit->pending, submit->arena);
    if (batch.data == NULL) return output_fail(output, TALLY_E_NO_MEMORY, NULL);
    enum tally_err err = cluster_calls->append(submit->client, batch.data, batch.size,
                                               submit->ack, &result, &diag);
    if (err == TALLY_E_CONFLICT && submit->may_yield) return yield(submit);
    if (err != TALLY_OK) return send_failed(submit, err, &diag);
    /* A repeat or a denial that the dry run predicted was checked there. */
    if (!submit->expects_repeat && result->outcomes_count == 1 && !submit->expects_denial)
        err = leftover_check(submit, &result->outcomes[0]);
    if (err == TALLY_OK) err = submit_receipt(submit, result, deadline_ms);
    if (err == TALLY_E_DENIED) quicker_stop_tell(submit, &result->outcomes[0]);
    cluster_calls->free_result(result);
    return conclude(submit, err == TALLY_OK ? store_documents(submit) : err);
}

enum tally_err submit_send(struct submit *submit)
{
    const enum tally_err err = send_pending(submit);

    /* An event may have been recorded, with its effects, although the command failed. */
    if (!submit->passed_over && !submit->yielded) submit_print_details(submit);
    return err;
}

/* ---- further signers --------------------------------------------------------------------- */

static enum tally_err open_all(struct submit *submit)
{
    const char *with = submit->options.with;
    enum tally_err err = TALLY_OK;
    char text[DISK_PATH_MAX];

    submit->signers = arena_zalloc(submit->arena, LIMIT_EVENT_SIGNERS, sizeof(struct signer));
    if (submit->signers == NULL) return output_fail(submit->output, TALLY_E_NO_MEMORY, NULL);
    while (err == TALLY_OK && text_part(&with, text, sizeof text)) {
        if (submit->signers_count + 1 == LIMIT_EVENT_SIGNERS)
            return output_failf(
                submit->output, TALLY_E_INVALID,
                "--with lists too many keys; an event can have at most %d additional signers",
                LIMIT_EVENT_SIGNERS - 1);
        err = signers_load(submit->output, submit->client, "with", text,
                           &submit->signers[submit->signers_count++]);
    }
    return err;
}

/* Lists the actor's key first, and then the further signers. */
static enum tally_err list_signers(const struct submit *submit, enum event_type type,
                                   json_t *event)
{
    struct tally_signer list[LIMIT_EVENT_SIGNERS] = {{.public_key = submit->actor.public_key}};

    for (uint32_t i = 0; i < submit->signers_count; i++) {
        list[i + 1].public_key = submit->signers[i].public_key.bytes;
        list[i + 1].meaning = submit->signers[i].meaning;
    }
    return draft_signers(event, type, list, submit->signers_count + 1);
}

enum tally_err signers_open(struct submit *submit, enum event_type type, struct json_t *event)
{
    enum tally_err err = open_all(submit);

    if (err != TALLY_OK) return err;
    if (submit->options.as_root) out_put(event, "actor", json_string(""));
    if (submit->signers_count == 0) return TALLY_OK; /* submit_draft() lists the key of --key */
    if (!submit->has_key)
        return output_failf(submit->output, TALLY_E_INVALID,
                            "--with requires --key, the key of the event's actor");
    err = list_signers(submit, type, event);
    return err == TALLY_OK ? err : output_fail(submit->output, err, NULL);
}

enum tally_err signers_open_listed(struct submit *submit)
{
    const enum tally_err err = open_all(submit);

    for (uint32_t i = 0; err == TALLY_OK && i < submit->signers_count; i++)
        if (!submit->signers[i].signs_now || submit->signers[i].meaning != NULL)
            return output_failf(
                submit->output, TALLY_E_INVALID,
                "the event already lists its required_signers, so --with accepts only their "
                "secret key files, without :MEANING; to add a signer, change that list");
    return err;
}

enum tally_err signers_lend(struct submit *submit, struct lent_signers lent,
                            enum event_type type, struct json_t *event)
{
    submit->borrows_keys = true;
    submit->key = *lent.key;
    take_actor(submit);
    submit->options.key_file = lent.key_file;
    submit->signers = lent.with;
    submit->signers_count = lent.with_count;
    if (submit->options.as_root) out_put(event, "actor", json_string(""));
    return list_signers(submit, type, event);
}

enum tally_err signers_draft(struct submit *submit, enum event_type type, struct json_t *event)
{
    enum tally_err err = event == NULL ? output_fail(submit->output, TALLY_E_NO_MEMORY, NULL)
                                       : signers_open(submit, type, event);

    if (err == TALLY_OK) err = submit_draft(submit, event);
    wipe_signers(submit);
    json_decref(event);
    return err;
}

enum tally_err signers_append(struct submit *submit, enum event_type type, struct json_t *event)
{
    const enum tally_err err = signers_draft(submit, type, event);

    return err == TALLY_OK ? submit_send(submit) : err;
}
