/* The command 'tally sign'. It shows the signer a summary of the events (signed_summary.h) and
 * a node's opinion of them, and then signs exactly the bytes that it has shown. */
#include <jansson.h>
#include <string.h>

#include "auditor/report/rows/event_details.h"
#include "auditor/review/concerns.h"
#include "auditor/status/denial.h"
#include "auditor/status/effects.h"
#include "base/fail.h"
#include "base/scoped.h"
#include "base/text/inert.h"
#include "base/text/text.h"
#include "client/read/history.h"
#include "client/read/undoing.h"
#include "client/workflow/workflow_documents.h"
#include "command/events/sign_choice.h"
#include "command/events/sign_drop.h"
#include "command/everyday/pending_signatures.h"
#include "command/options.h"
#include "command/people/admin_batch.h"
#include "command/shell_word.h"
#include "crypto/hash.h"
#include "pending/pending.h"
#include "pending/waiting.h"
#include "submit/absent_signers.h"
#include "submit/confirm.h"
#include "submit/declaration.h"
#include "submit/key_codes.h"
#include "submit/members.h"
#include "submit/preview.h"
#include "submit/recovery_build.h"
#include "submit/signing/signed_summary.h"

enum { ARENA_SIZE_MAX = 8 * 1024 * 1024, TIMEOUT_S = 10, PROBE_MS = 1500 };

/* The events that the signer reads, and the node that judges them. */
struct reading {
    struct cli *cli;
    struct signed_events signing;
    const struct document *comment; /* that came with the event; or NULL */
    struct tally_client *client;    /* NULL: no node responds */
    enum tally_err failure;         /* the cause of that, or of a failed dry run */
    struct tally_diag why;
    json_t *result; /* for --json */
};

/* ---- the dry run ---- */

/* The signer of a file may be offline, and should not wait for several timeouts. The settings
 * may also name another ledger, whose policy and people say nothing about the events. */
static enum tally_err probe(struct reading *reading, struct tally_client *client)
{
    const struct cluster cluster = cluster_of(client);
    const struct client_terms terms = cluster_terms(cluster);
    struct tally_hash id;

    if (!cli_any(reading->cli, "dry-run", "timeout"))
        cluster_set_terms(cluster,
                          (struct client_terms){.timeout_ms = PROBE_MS, .fresh = true});
    const enum tally_err err = cluster_ledger_id(cluster, &id, &reading->why);

    cluster_set_terms(cluster, terms);
    if (err == TALLY_OK && !hash_equal(&id, &reading->signing.events->ledger_id))
        return fail(&reading->why, TALLY_E_WRONG_LEDGER,
                    "the event is for another ledger than the one that your settings name");
    return err;
}

/* Sets the `client` of a reading, or its `failure`. */
static void connect_briefly(struct reading *reading)
{
    struct cli *cli = reading->cli;
    struct cluster_options options = options_cluster(cli);
    struct tally_client *client = NULL;

    if (!cli_flag(cli, "cluster")) {
        reading->failure = fail(&reading->why, TALLY_E_INVALID,
                                "no node was asked; pass --cluster or set TALLY_CLUSTER");
        return;
    }
    options.timeout_ms = options_timeout_ms(cli, TIMEOUT_S);
    reading->failure = cluster_connect(&options, true, &client, &reading->why);
    if (reading->failure != TALLY_OK) return;
    reading->failure = probe(reading, client);
    if (reading->failure == TALLY_OK) {
        reading->client = client;
        return;
    }
    cluster_calls->close(client);
    cli->context.documents->timeout_ms = PROBE_MS;
}

/* A signer may be offline, so a failed request ends only a command with --dry-run. */
static enum tally_err tell_unjudged(const struct reading *reading)
{
    struct cli *cli = reading->cli;

    if (cli_flag(cli, "dry-run"))
        return cluster_fail(cli->output, reading->failure, &reading->why);
    if (!cli->output->json) cli_line(cli, "effects", "unknown: %s", reading->why.text);
    return TALLY_OK;
}

/* That an event would be allowed, and has no effects, is news only in a dry run. */
static enum tally_err print_preview(struct cli *cli, const struct preview *preview)
{
    const struct tally_ask_result *result = preview->result;

    if (cli_flag(cli, "dry-run") || cli->output->verbose || !result->outcome.allowed ||
        result->outcome.repeated)
        return preview_print(cli->output, preview);
    const json_t *effects = cli_keep(cli, allocated(preview_effects(result)));

    if (text_or_null(result->why) != NULL) cli_note(cli, "%s", result->why);
    for (size_t i = 0; i < result->remarks_count; i++)
        if (!preview_effects_say(cli->output, result, i))
            cli_note(cli, "%s", result->remarks[i]);
    if (!effects_none(effects)) effects_print(cli->output, effects);
    return TALLY_OK;
}

/* Prints the result, and adds it to `object`. */
static enum tally_err tell_preview(struct cli *cli, const struct preview *preview,
                                   json_t *object)
{
    const struct denial denial = {.event = preview->event,
                                  .outcome = &preview->result->outcome,
                                  .why = denial_why_of(preview->result)};
    enum tally_err err = TALLY_OK;

    if (!denial.outcome->allowed) denial_tell(cli->output, preview->client, &denial);
    if (!cli->output->json) err = print_preview(cli, preview);
    if (json_object_update_new(object, preview_json(preview)) != 0) err = TALLY_E_NO_MEMORY;
    if (err != TALLY_OK) return cli_fail(cli, err, NULL);
    (void)fflush(cli->output->out);
    if (!cli_flag(cli, "dry-run")) return confirm_changes(cli->output, preview->result);
    if (cli->output->json) {
        out_put(object, "dry_run", json_true());
        if (denial.outcome->allowed)
            declaration_add_json(object, preview->client, preview->event);
        err = out_json(cli->output, json_incref(object));
    } else if (denial.outcome->allowed) {
        declaration_print(cli->output, preview->client, preview->event);
    }
    return err == TALLY_OK ? preview_status(cli->output, preview) : err;
}

static enum tally_err judge_one(struct reading *reading)
{
    struct cli *cli = reading->cli;
    const struct event *event = reading->signing.events;
    struct preview preview = {.client = reading->client, .arena = cli->arena, .event = event};

    if (reading->client != NULL)
        reading->failure =
            cluster_calls->effects(reading->client, event->bytes.data, event->bytes.size,
                                   &preview.result, &reading->why);
    const bool is_judged = reading->failure == TALLY_OK && preview.result != NULL;

    out_put(reading->result, "warnings",
            submit_warn(cli->output, reading->client, event, cli_text(cli, "documents"),
                        cli->context.documents, is_judged ? NULL : reading->why.text));
    if (!is_judged) return tell_unjudged(reading);
    const enum tally_err err = tell_preview(cli, &preview, reading->result);

    cluster_calls->free_result(preview.result);
    return err;
}

static enum tally_err judge_several(struct reading *reading)
{
    struct cli *cli = reading->cli;
    const struct signed_events *signing = &reading->signing;
    json_t *object = reading->result;

    if (reading->client != NULL)
        reading->failure = admin_batch_foresee(cli, reading->client, signing->events,
                                               signing->count, &reading->why);
    const bool is_denied = reading->failure == TALLY_E_DENIED;

    if (reading->failure != TALLY_OK && !is_denied) return tell_unjudged(reading);
    out_put(
        object, "warnings",
        json_incref(admin_batch_warn(cli, reading->client, signing->events, signing->count)));
    out_put(object, "verdict", json_string(is_denied ? "deny" : "allow"));
    if (!cli->output->json && (is_denied || cli_flag(cli, "dry-run") || cli->output->verbose))
        cli_line(cli, "decision", "%s",
                 is_denied ? "an event would be denied"
                           : "a node finds no reason to deny these events");
    if (!cli_flag(cli, "dry-run")) return TALLY_OK;
    out_put(object, "dry_run", json_true());
    if (cli->output->json) TRY(out_json(cli->output, json_incref(object)));
    return is_denied ? TALLY_E_DENIED : (enum tally_err)OUTPUT_DONE;
}

/* ---- what the signer reads ---- */

static void describe_as_json(struct reading *reading)
{
    const struct signed_events *signing = &reading->signing;
    json_t *object = reading->result;

    if (signing->count == 1) {
        out_put(object, "details", event_details_of(signing->events));
        out_put(object, "effects", effects_json(NULL));
    }
    for (uint32_t i = 0; i < signing->count; i++) {
        const struct event *event = &signing->events[i];

        key_codes_tell(reading->cli->output, event, object);
        if (signing->count > 1)
            out_append(object, "events",
                       json_pack("{s:s, s:s, s:s, s:o}", "event", event_type_name(event->type),
                                 "subject", event->subject, "actor", event->actor, "details",
                                 event_details_of(event)));
    }
}

static void describe(struct reading *reading)
{
    struct cli *cli = reading->cli;
    const struct event *first = reading->signing.events;
    const struct signed_sources sources = {
        .client = reading->client,
        .why_unconnected = reading->failure == TALLY_E_WRONG_LEDGER ? reading->why.text : NULL,
        .trust_file = cli_text(cli, "trust"),
        .store = {.credentials = cli->context.documents,
                  .location = cli_text(cli, "documents"),
                  .comment = reading->comment,
                  .whole_comment = cli->output->verbose},
        .verbose = cli->output->verbose};
    json_t *summary = cli_keep(cli, signed_summary(reading->signing, &sources, cli->region));

    /* The summary has reported a failed store. A vote's warnings add the consequence. */
    if (documents_client_failure(cli->context.documents, NULL) != TALLY_OK &&
        !concerns_apply(first))
        cli->context.documents->warned = true;
    if (cli->output->json) {
        out_put(reading->result, "summary", json_incref(summary));
        describe_as_json(reading);
        return;
    }
    signed_summary_print(cli->output, NULL, summary);
    if (first->type == EVENT_LEDGER_RECOVERED) recovery_print(cli->output, first, cli->arena);
    (void)fflush(cli->output->out);
}

/* Prints the summary and the dry run, and adds them to the result. It ends a command with
 * --dry-run, with OUTPUT_DONE if the events would be allowed. */
static enum tally_err show(struct reading *reading)
{
    describe(reading);
    if (reading->signing.count > 1) return judge_several(reading);
    if (reading->signing.events->type != EVENT_LEDGER_RECOVERED) return judge_one(reading);
    if (!cli_flag(reading->cli, "dry-run")) return TALLY_OK;
    return cli_invalid(reading->cli,
                       "a recovery has no dry run, because no node decides it; omit --dry-run");
}

/* ---- a file ---- */

static const char *signed_sentence(bool added)
{
    return added ? "Signed." : "This key had already signed.";
}

/* A signer without a connection can only return the file. */
static void tell_signed_file(struct cli *cli, const struct pending *pending, bool added)
{
    const char *path = shell_word(cli->region, cli->arguments[0]);

    if (pending->signers_count < pending->event.signers_count) {
        cli_line(cli, NULL, "%s The event is not in force; pass the file to the next signer.",
                 signed_sentence(added));
        submit_print_missing(cli->output, pending);
        return;
    }
    cli_line(cli, NULL, "%s The file has all its signatures, but is not sent yet.",
             signed_sentence(added));
    if (pending->event.type == EVENT_LEDGER_RECOVERED || !cli_flag(cli, "cluster"))
        cli_next(cli, "return the file, and have the original command repeated");
    else
        cli_next(cli, "%s",
                 options_repeat_connection(
                     cli, region_printf(cli->region, "tally append %s", path)));
}

/* The file is read again, because another signer may have changed it during the dry run. */
static enum tally_err add_to_one(struct cli *cli, const struct event *shown, json_t *dry_run)
{
    const char *path = cli->arguments[0];
    struct tally_diag diag = {""};
    struct pending pending;
    bool added = false;
    enum tally_err err = options_load_key(cli);

    if (err != TALLY_OK) return err;
    err = pending_read(path, cli->arena, &pending, &diag);
    if (err == TALLY_OK && !bytes_equal(pending.event.bytes, shown->bytes))
        err = fail(&diag, TALLY_E_CONFLICT,
                   "'%s' now contains a different event; run the command again", path);
    if (err == TALLY_OK) err = pending_sign(&pending, &cli->key.signer, &added, &diag);
    keyfile_user_wipe(&cli->key);
    if (err == TALLY_OK && added) err = pending_write(path, &pending, cli->arena, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    if (cli_flag(cli, "json")) {
        json_t *object = json_pack("{s:b, s:o, s:o}", "added", added, "event_hash",
                                   out_json_hash(shown->hash.bytes), "missing",
                                   submit_json_missing(&pending));

        return out_json(cli->output, out_extended(object, json_incref(dry_run)));
    }
    tell_signed_file(cli, &pending, added);
    return TALLY_OK;
}

/* The file is read again, because another signer may have changed it during the dry run. */
static enum tally_err add_to_several(struct cli *cli, const struct batch_file *shown,
                                     json_t *object)
{
    const char *path = cli->arguments[0];
    struct batch_file *file = region_zalloc(cli->region, 1, sizeof *file);
    struct tally_diag diag = {""};
    enum tally_err err = options_load_key(cli);

    if (err != TALLY_OK) return err;
    err = batch_file_read(path, cli->region, file, &diag);
    if (err == TALLY_OK && !batch_file_same(file, shown))
        err = fail(&diag, TALLY_E_CONFLICT,
                   "'%s' now contains different events; run the command again", path);
    const uint32_t before = file->signing.signers_count;

    if (err == TALLY_OK) err = batch_file_sign(file, &cli->key.signer, &diag);
    keyfile_user_wipe(&cli->key);
    const bool added = file->signing.signers_count > before;

    if (err == TALLY_OK && added) err = batch_file_write(path, file, true, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    out_put(object, "added", json_boolean(added));
    out_put(object, "missing", submit_json_missing(&file->signing));
    if (cli->output->json) return out_json(cli->output, json_incref(object));
    tell_signed_file(cli, &file->signing, added);
    return TALLY_OK;
}

static enum tally_err show_file(struct cli *cli, struct signed_events signing, json_t *result)
{
    struct reading reading = {.cli = cli, .signing = signing, .result = result};

    if (signing.events->type != EVENT_LEDGER_RECOVERED) connect_briefly(&reading);
    const enum tally_err err = show(&reading);

    if (reading.client != NULL) cluster_calls->close(reading.client);
    return err;
}

static enum tally_err sign_file(struct cli *cli)
{
    const char *path = cli->arguments[0];
    json_t *result = cli_keep(cli, allocated(json_object()));
    struct tally_diag diag = {""};

    if (cli_flag(cli, "out"))
        return cli_invalid(cli, "signing a file records nothing, so it gives no receipt; omit "
                                "--out, and send the file with 'tally append'");
    if (batch_file_has_several(path, cli->region)) {
        struct batch_file *file = region_zalloc(cli->region, 1, sizeof *file);

        TRY(cli_status(cli, batch_file_read(path, cli->region, file, &diag), &diag));
        TRY(show_file(cli, signed_events_of(file), result));
        return add_to_several(cli, file, result);
    }
    struct pending pending;

    TRY(cli_status(cli, pending_read(path, cli->arena, &pending, &diag), &diag));
    TRY(show_file(cli, (struct signed_events){&pending.event, .count = 1}, result));
    return add_to_one(cli, &pending.event, result);
}

/* ---- an event that waits on the server ---- */

struct cosigning {
    struct cli *cli;
    struct tally_hash hash;
    bool needs_answer; /* the user has not given the whole hash */
    struct waiting_source source;
    const json_t *list; /* of the server */
    struct waiting_event waiting;
    struct document comment; /* without `data` if the server has none */
    json_t *result;          /* for --json */
};

/* The record of a stop is no success once the stop may have ended. */
static enum tally_err check_standing(struct cli *cli, const struct tally_hash *hash)
{
    struct tally_diag diag = {""};
    struct history_event record;
    enum tally_err err = history_event(cli->cluster, hash, cli->arena, &record, &diag);

    if (err == TALLY_OK)
        err = stop_find_end(cli->cluster, &record.event, record.index, cli->arena, &diag);
    if (err == TALLY_E_CONFLICT)
        return cli_failf(cli, err, UNDOING_FORMAT, (unsigned long long)record.index);
    return err == TALLY_OK ? err : cluster_fail(cli->output, err, &diag);
}

/* Ends the command if the ledger has the event. Errors: OUTPUT_DONE if it was allowed. */
static enum tally_err end_if_recorded(struct cli *cli, const struct tally_hash *hash)
{
    const struct tally_get_result *found = NULL;
    struct tally_diag diag = {""};
    struct record record;
    enum tally_err err = cluster_calls->event(cli->cluster.client, hash->bytes, &found, &diag);

    if (err == TALLY_E_NOT_FOUND) return TALLY_OK;
    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    err = record_decode(bytes_of(found->record.data, found->record.size), cli->arena, &record,
                        &diag);
    cluster_calls->free_result(found);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    const unsigned long long index = record.index;

    if (record.kind != RECORD_EVENT || !record.event.decision.allowed)
        return cli_failf(cli, TALLY_E_DENIED,
                         "the event is already record %llu, and was denied; ask its actor to "
                         "start again",
                         index);
    TRY(check_standing(cli, hash));
    if (cli->output->json)
        err =
            cli_json(cli, "{s:b, s:b, s:o, s:o}", "added", false, "repeated", true,
                     "event_hash", out_json_hash(hash->bytes), "index", out_json_number(index));
    else
        cli_line(cli, NULL,
                 "A node reports that the event is already record %llu, and was allowed, so no "
                 "signature is needed.",
                 index);
    return err == TALLY_OK ? (enum tally_err)OUTPUT_DONE : err;
}

static enum tally_err find_waiting(struct cosigning *cosigning, struct tally_diag *diag)
{
    struct cli *cli = cosigning->cli;
    json_t *list = NULL;
    enum tally_err err = waiting_list(&cosigning->source, &list, diag);

    if (err != TALLY_OK) return err;
    cosigning->list = cli_keep(cli, list);
    const char *hex = OUT_HEX(cosigning->hash.bytes);
    const json_t *item = out_find(json_object_get(list, "items"), "event_hash", hex);
    const json_t *dropped = out_find(json_object_get(list, "dropped"), "event_hash", hex);

    if (item == NULL &&
        out_find(json_object_get(list, "out_of_scope"), "event_hash", hex) != NULL)
        return fail(diag, TALLY_E_ACCESS,
                    "the event's documents are outside your scope; ask its actor for the "
                    ".pending file");
    if (item == NULL && dropped != NULL)
        return fail(diag, TALLY_E_NOT_FOUND, "the server has dropped the event, because %s",
                    out_text_in(dropped, "reason"));
    if (item == NULL)
        return fail(
            diag, TALLY_E_NOT_FOUND,
            "the event is not recorded, and does not wait for you on the server: it names "
            "other signers, is older than %d days, or would now be denied; see 'tally "
            "pending', or ask its actor to start again",
            SIGNATURE_REQUEST_DAYS);
    err = waiting_verify(&cosigning->source, item, cli->region, &cosigning->waiting, diag);
    if (err != TALLY_OK) return err;
    return waiting_comment(item, &cosigning->waiting.file.signing.event, cli->arena,
                           &cosigning->comment, diag);
}

/* A release must not be signed in ignorance of a revocation that somebody has begun. */
static void warn_of_waiting_stops(const struct cosigning *cosigning)
{
    struct cli *cli = cosigning->cli;
    const struct event *event = cosigning->waiting.file.events;

    if (event_is_stop(event)) return;
    JSON_EACH (json_object_get(cosigning->list, "items"), item) {
        struct tally_diag ignored = {""};
        struct waiting_event other;

        if (!out_is(item, "subject", event->subject) ||
            out_is(item, "event_hash", OUT_HEX(event->hash.bytes)))
            continue;
        if (waiting_verify(&cosigning->source, item, cli->region, &other, &ignored) ==
                TALLY_OK &&
            event_is_stop(other.file.events))
            cli_note(cli, "warning: a stop also waits for a signature: %s, by %s",
                     signed_headline(other.file.events, 1, cli->region).gerund,
                     out_actor(other.file.events->actor));
        waiting_event_free(&other);
    }
}

/* Only the whole hash binds the bytes if nobody confirms the summary (sign_choice.h). */
static enum tally_err refuse_unconfirmed(const struct cosigning *cosigning)
{
    struct cli *cli = cosigning->cli;

    return cli_invalid(cli,
                       "nothing was signed, because a part of a hash needs your confirmation "
                       "at a terminal; to "
                       "sign this event, run: %s",
                       pending_signatures_command(cli, OUT_HEX(cosigning->hash.bytes)));
}

/* Unlike a file, the event may be recorded at once, so a person at a terminal is asked. */
static enum tally_err add_signature(struct cosigning *cosigning)
{
    struct cli *cli = cosigning->cli;
    struct batch_file *file = &cosigning->waiting.file;
    const uint32_t before = file->signing.signers_count;
    struct command_context asking = {0};
    struct tally_diag diag = {""};

    confirm_offer(cli->output, &asking);
    if (asking.ask == NULL && cosigning->needs_answer) return refuse_unconfirmed(cosigning);
    if (asking.ask != NULL &&
        !asking.ask(cli->output, file->count > 1
                                     ? "A signature cannot be withdrawn. Sign these events?"
                                     : "A signature cannot be withdrawn. Sign this event?"))
        return cli_failf(cli, TALLY_E_SIGNERS,
                         "nothing was signed, because the answer was not 'yes'");
    const enum tally_err err =
        file->count > 1 ? batch_file_sign(file, &cli->key.signer, &diag)
                        : pending_sign(&file->signing, &cli->key.signer, NULL, &diag);

    out_put(cosigning->result, "added", json_boolean(file->signing.signers_count > before));
    if (err != TALLY_E_SIGNERS) return cli_status(cli, err, &diag);
    if (!cli->output->json) submit_print_missing(cli->output, &file->signing);
    return cli_failf(cli, err,
                     "%s; only the keys that the event names can sign it, and a passkey signs "
                     "in the console",
                     diag.text);
}

/* Leaves the signature on the server, which may answer with the last one that was missing. */
static enum tally_err pass_on(struct cosigning *cosigning)
{
    struct tally_diag diag = {""};
    const enum tally_err err = waiting_send(&cosigning->source, &cosigning->waiting.file,
                                            &(struct document){0}, &diag);

    if (err == TALLY_OK) return err;
    return cli_failf(cosigning->cli, err,
                     "the server has not confirmed your signature: %s; run the command again",
                     diag.text);
}

static enum tally_err report_waiting(struct cosigning *cosigning)
{
    struct cli *cli = cosigning->cli;
    const struct pending *pending = &cosigning->waiting.file.signing;

    if (cli->output->json) {
        json_t *object = json_pack("{s:b, s:o, s:o}", "sent", false, "event_hash",
                                   out_json_hash(cosigning->hash.bytes), "missing",
                                   submit_json_missing(pending));

        return out_json(cli->output, out_extended(object, json_incref(cosigning->result)));
    }
    const char *people = absent_signers_names(cli->cluster.client, &cosigning->waiting.file);

    cli_line(cli, NULL, "%s The event is not in force; it waits on the server for %s.",
             signed_sentence(out_true_in(cosigning->result, "added")),
             people != NULL ? people : "further signatures");
    if (people == NULL || cli->output->verbose) submit_print_missing(cli->output, pending);
    return TALLY_OK;
}

/* The server forgets the comment once the event is recorded, so it goes into the store. */
static enum tally_err record_signed(struct cosigning *cosigning)
{
    struct cli *cli = cosigning->cli;
    const struct event *event = &cosigning->waiting.file.signing.event;
    const struct bytes file = pending_encode(&cosigning->waiting.file.signing, cli->arena);
    struct workflow_run run = {
        .context = &cli->context, .cluster = cli->cluster, .arena = cli->arena};
    struct submit submit;

    if (file.data == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    options_name_receipt_by_hash(cli, event);
    const struct submit_options options = {.cluster = options_cluster(cli),
                                           .trust_file = cli_text(cli, "trust"),
                                           .documents = cli_text(cli, "documents"),
                                           .receipt_file = cli_text(cli, "out"),
                                           .names_out = cli_text(cli, "out") != cli->receipt,
                                           .lacks_record_denial = true,
                                           .change_timeout_ms =
                                               options_timeout_ms(cli, MEMBERS_PATIENCE_S),
                                           .workflow = &cli->context};
    enum tally_err err = submit_open(cli->output, &options, &submit);

    if (err == TALLY_OK && cosigning->comment.data != NULL) {
        err = workflow_stage(&run, "comment", &cosigning->comment);
        cosigning->comment = (struct document){0};
        submit.run = &run;
    }
    submit.extra = cosigning->result;
    submit.effects_told = true;
    if (err == TALLY_OK) err = submit_file(&submit, file);
    if (err == TALLY_OK) err = submit_send(&submit);
    submit_close(&submit);
    workflow_drop_staged(&run);
    return err;
}

static enum tally_err show_waiting(struct cosigning *cosigning)
{
    struct cli *cli = cosigning->cli;
    const struct batch_file *file = &cosigning->waiting.file;

    if (file->count > 1 && cli_flag(cli, "out"))
        return cli_invalid(cli, "each of the %u events gets a receipt of its own; omit --out",
                           file->count);
    const struct document *comment = &cosigning->comment;
    struct reading reading = {.cli = cli,
                              .signing = signed_events_of(file),
                              .comment = comment,
                              .client = cli->cluster.client,
                              .result = cli_keep(cli, allocated(json_object()))};

    cosigning->result = reading.result;
    if (comment->data != NULL) {
        char *text = region_alloc(cli->region, (size_t)comment->size + 1);

        (void)inert_copy(workflow_text_of(comment), true, text);
        out_set_text(reading.result, "comment", text);
    }
    warn_of_waiting_stops(cosigning);
    return show(&reading);
}

static enum tally_err open_source(struct cli *cli, struct waiting_source *ret_source)
{
    struct tally_diag diag = {""};

    if (!cli_flag(cli, "cluster"))
        return cli_usage(cli, "without a .pending file, the command needs a node to find the "
                              "event by its hash; pass --cluster, or set TALLY_CLUSTER");
    TRY(options_use_key(cli));
    TRY(options_connect(cli, true));
    *ret_source = (struct waiting_source){.credentials = cli->context.documents,
                                          .documents = cli_text(cli, "documents"),
                                          .client = cli->cluster.client};
    const enum tally_err err = cluster_ledger_id(cli->cluster, &ret_source->ledger_id, &diag);

    return err == TALLY_OK ? err : cluster_fail(cli->output, err, &diag);
}

static enum tally_err sign_waiting(struct cosigning *cosigning)
{
    struct cli *cli = cosigning->cli;
    const struct batch_file *file = &cosigning->waiting.file;
    struct tally_diag diag = {""};
    const enum tally_err found = find_waiting(cosigning, &diag);

    if (found != TALLY_OK) {
        /* The server could complete a prefix to any recorded event, and so feign success. */
        if (!cosigning->needs_answer) TRY(end_if_recorded(cli, &cosigning->hash));
        return cli_failf(cli, found, "nothing was signed: %s", diag.text);
    }
    TRY(show_waiting(cosigning));
    TRY(add_signature(cosigning));
    if (!batch_file_is_signed(file)) TRY(pass_on(cosigning));
    if (!batch_file_is_signed(file)) return report_waiting(cosigning);
    return file->count > 1 ? admin_batch_submit(cli, file, NULL, cosigning->result)
                           : record_signed(cosigning);
}

/* ---- the command ---- */

static enum tally_err drop(struct cli *cli)
{
    const char *word = cli->arguments[0];
    struct waiting_source source = {};
    struct tally_hash hash;

    if (cli_any(cli, "dry-run", "out") ||
        (cli_flag(cli, "withdraw") && cli_flag(cli, "decline")))
        return cli_usage(cli, "give only one of --withdraw, --decline, --dry-run and --out");
    if (cli->arguments_count == 0 || !sign_choice_is_hash(word))
        return cli_usage(cli, "--withdraw and --decline need the event's hash, which 'tally "
                              "pending' prints");
    TRY(open_source(cli, &source));
    TRY(sign_choice_complete(cli, &source, word, &hash));
    return sign_drop(cli, &source, hash);
}

static enum tally_err run(struct cli *cli)
{
    const char *word = cli->arguments_count == 0 ? NULL : cli->arguments[0];
    struct cosigning cosigning = {.cli = cli,
                                  .needs_answer = word == NULL ||
                                                  strlen(word) < 2 * (size_t)TALLY_HASH_BYTES};

    if (cli_any(cli, "withdraw", "decline")) return drop(cli);
    if (word != NULL && (disk_exists(word) || !sign_choice_is_hash(word)))
        return sign_file(cli);
    TRY(open_source(cli, &cosigning.source));
    TRY(word == NULL ? sign_choice_offer(cli, &cosigning.hash)
                     : sign_choice_complete(cli, &cosigning.source, word, &cosigning.hash));
    const enum tally_err err = sign_waiting(&cosigning);

    waiting_event_free(&cosigning.waiting);
    document_free(&cosigning.comment);
    return err;
}

static const char *const without_key[] = {"dry-run", NULL};
static const struct cli_option options[] = {
    OPTION_TEXT("key", "FILE", "secret key to sign with; required unless --dry-run is given",
                .unless = without_key, .variable = "TALLY_KEY"),
    OPTION_FLAG("dry-run",
                "print the decision and the effects on what is serving, and sign nothing"),
    OPTION_FLAG("decline", "with HASH, refuse to sign; the server drops the event, and tells "
                           "its actor"),
    OPTION_FLAG("withdraw", "with HASH, take your own event off the server"),
    OPTION_URLS("cluster", "URL[,URL]",
                "client URLs of nodes, which report the decision and the effects",
                .variable = "TALLY_CLUSTER"),
    CLI_DOCUMENTS,
    OPTION_TEXT(
        "out", "FILE",
        "with HASH, the file to write the receipt to (default: a new .tlog-proof file in "
        "$TALLY_RECEIPTS or the working directory)"),
    SUBMIT_TRUST,
    CLI_CA,
    OPTION_DURATION("timeout", "DURATION", 1, 3600,
                    "time limit for the nodes' response (default 10s; a file is signed without "
                    "them if none responds at once)"),
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID,
     "an option is invalid, or a part of a hash is ambiguous or cannot be confirmed"},
    {TALLY_E_MALFORMED, "the file is not a .pending file, or is damaged"},
    {TALLY_E_SIGNATURE, "a signature in the file does not verify"},
    {TALLY_E_NOT_FOUND, "a file does not exist, or no event with this hash waits for you"},
    {TALLY_E_IO, "the server cannot be asked"},
    {TALLY_E_CONFLICT,
     "another signer changed the file, or signed at the same time; or the event is recorded, "
     "and cannot be dropped or is a stop that may have been undone"},
    {TALLY_E_MISMATCH, "the server sent another event or comment than the one that was signed"},
    {TALLY_E_DENIED, "with --dry-run or HASH: the event would be denied, or was denied"},
    {TALLY_E_SIGNERS, "the key is not one of the event's required signers, or you have chosen "
                      "or confirmed no event"},
    {TALLY_E_ACCESS, "the server refuses you, or you may not withdraw or decline the event"},
};
const struct cli_command command_sign = {
    .name = "sign",
    .arguments = "[EVENT.pending|HASH]",
    CLI_OPTIONS(options),
    .summary = "add a signature to an event that several keys must sign",
    .description =
        "Shows who does what to whom and why, and signs it. A command with --with=NAME leaves "
        "its event on the server, and in a .pending file. 'tally principal onboard' and 'tally "
        "signer add' leave a batch of events, and one signature covers them all. Signing again "
        "with the same key has no effect.\n\n"
        "Without an argument, the command offers the events that wait for you. HASH selects "
        "one, as 'tally pending' lists it. At a terminal, the command asks before it signs, "
        "and the first four or more digits suffice. Elsewhere it signs only by the whole hash, "
        "which alone binds the event's content. The last signature records the event; until "
        "then, the server keeps it. After --withdraw or --decline, the server no longer offers "
        "the event. The " DROP_LEAVES_FILES ".\n\n"
        "The summary is computed from the signed bytes, and prints a field that it cannot "
        "express as it is. It quotes the comment and the other documents that you may read, "
        "and gives the code of any new key, which you compare with the key's owner by "
        "telephone. For a policy, it gives the difference from the one in force, and the "
        "digest that 'tally policy compile' also prints. --verbose adds every field and every "
        "rule. If the command reaches a node, it also prints the warnings, any denial, and the "
        "effects on what is serving.\n\n"
        "Signing a file records nothing. The command lists the signers that are still missing, "
        "or prints the 'tally append' command that sends the file. For a file, it asks only at "
        "a terminal, about a registration or a retraction that changes an approved version, so "
        "run it with --dry-run first.",
    .examples = "tally sign\n"
                "tally sign 74efc3fb\n"
                "tally sign --key=bob approval.tlog-proof.pending",
    CLI_EXITS(exits),
    .arena_size_max = ARENA_SIZE_MAX,
    .run = run,
};
