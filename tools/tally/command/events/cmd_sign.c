#include <jansson.h>
#include <stdlib.h>

#include "auditor/report/rows/event_details.h"
#include "auditor/status/denial.h"
#include "auditor/status/effects.h"
#include "base/fail.h"
#include "base/scoped.h"
#include "base/text/duration.h"
#include "base/text/inert.h"
#include "client/read/history.h"
#include "client/read/undoing.h"
#include "client/workflow/workflow_documents.h"
#include "command/events/sign_drop.h"
#include "command/options.h"
#include "command/people/admin_batch.h"
#include "command/shell_word.h"
#include "crypto/hash.h"
#include "governance/policy/policy_text.h"
#include "pending/pending.h"
#include "pending/waiting.h"
#include "submit/confirm.h"
#include "submit/declaration.h"
#include "submit/key_codes.h"
#include "submit/members.h"
#include "submit/preview.h"
#include "submit/recovery_build.h"

enum { ARENA_SIZE_MAX = 8 * 1024 * 1024, TIMEOUT_S = 10 };

/* ---- the dry run ---- */

/* Errors, not reported: those of opening the client. */
static enum tally_err connect_briefly(struct cli *cli, struct tally_client **ret_client,
                                      struct tally_diag *diag)
{
    if (!cli_flag(cli, "cluster"))
        return fail(diag, TALLY_E_INVALID,
                    "no node was asked; pass --cluster or set TALLY_CLUSTER");
    struct cluster_options options = options_cluster(cli);

    options.timeout_ms = options_timeout_ms(cli, TIMEOUT_S);
    return cluster_connect(&options, true, ret_client, diag);
}

/* Errors, not reported: those of opening the client and of the request. */
static enum tally_err ask(struct cli *cli, struct preview *preview, struct tally_diag *diag)
{
    const struct bytes event = preview->event->bytes;
    const enum tally_err err = connect_briefly(cli, &preview->client, diag);

    return err == TALLY_OK ? cluster_calls->effects(preview->client, event.data, event.size,
                                                    &preview->result, diag)
                           : err;
}

/* Prints the result, or with --json adds it to `object`. */
static enum tally_err show(struct cli *cli, const struct preview *preview, json_t *object)
{
    const struct denial denial = {.event = preview->event,
                                  .outcome = &preview->result->outcome,
                                  .why = denial_why_of(preview->result)};
    enum tally_err err = TALLY_OK;

    if (!denial.outcome->allowed) denial_tell(cli->output, preview->client, &denial);
    if (!cli->output->json)
        err = preview_print(cli->output, preview);
    else if (json_object_update_new(object, preview_json(preview)) != 0)
        err = TALLY_E_NO_MEMORY;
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

/* A signer may be offline, so a failed request ends only a command with --dry-run. */
static enum tally_err dry_run(struct cli *cli, const struct event *event, json_t *object)
{
    struct preview preview = {.arena = cli->arena, .event = event};
    struct tally_diag diag = {""};
    enum tally_err err = ask(cli, &preview, &diag);

    out_put(object, "warnings",
            submit_warn(cli->output, preview.client, event, cli_text(cli, "documents"),
                        cli->context.documents, err == TALLY_OK ? NULL : diag.text));
    if (err == TALLY_OK) {
        err = show(cli, &preview, object);
        cluster_calls->free_result(preview.result);
    } else if (cli_flag(cli, "dry-run")) {
        err = cluster_fail(cli->output, err, &diag);
    } else {
        if (!cli->output->json) cli_line(cli, "effects", "unknown: %s", diag.text);
        err = TALLY_OK;
    }
    if (preview.client != NULL) cluster_calls->close(preview.client);
    return err;
}

/* ---- a policy ---- */

/* Prints the names whose bits are set, on one line. */
static void print_set(FILE *out, const char *key, const char *const *names, uint32_t count,
                      const uint64_t *bits)
{
    uint32_t printed = 0;

    for (uint32_t i = 0; i < count; i++) {
        if ((bits[i / 64] >> (i % 64) & 1) == 0) continue;
        if (printed++ == 0) (void)fprintf(out, "  %-8s", key);
        (void)fprintf(out, "%s %s", printed == 1 ? "" : ",", names[i]);
    }
    if (printed > 0) (void)fputc('\n', out);
}

static void print_words(FILE *out, const char *key, enum policy_word kind, uint64_t bits)
{
    const char *names[32];

    for (uint32_t i = 0; i < COUNT(names); i++) names[i] = policy_word_text(kind, i);
    print_set(out, key, names, COUNT(names), &bits);
}

static void print_rule(struct cli *cli, const struct policy *policy,
                       const struct policy_rule *rule)
{
    const struct policy_match *match = &rule->match;
    const char *events[POLICY_EVENTS_COUNT];
    char text[POLICY_TEXT_SIZE];
    FILE *out = cli->output->out;

    for (uint32_t i = 0; i < COUNT(events); i++) events[i] = policy_event(i)->name;
    cli_line(cli, "rule", "%u %s: %s", rule->id,
             policy_word_text(POLICY_WORD_EFFECT, rule->effect), rule->name);
    print_set(out, "events", events, COUNT(events), match->events);
    print_set(out, "subjects", match->subjects, match->subjects_count, &(uint64_t){UINT64_MAX});
    print_set(out, "environments", policy->environments, policy->environments_count,
              &match->environments);
    if (match->tier_max != 0)
        cli_line(cli, "  tiers", "%s to %s",
                 policy_word_text(POLICY_WORD_TIER, match->tier_min),
                 policy_word_text(POLICY_WORD_TIER, match->tier_max));
    print_words(out, "kinds", POLICY_WORD_KIND, match->kinds);
    print_words(out, "data_classes", POLICY_WORD_CLASS, match->classes);
    print_words(out, "actors", POLICY_WORD_ACTOR, match->actors);
    for (uint32_t i = 0; i < rule->clauses_count; i++) {
        const size_t size =
            strlen(policy_text_clause_exact(policy, &rule->clauses[i], text, sizeof text));

        cli_line(cli, "  clause", "%s%s", text,
                 size + 1 == sizeof text ? "... (truncated)" : "");
    }
}

/* Returns false, and prints nothing, if the policy cannot be decoded. */
static bool print_policy(struct cli *cli, struct bytes encoded)
{
    struct tally_hash digest;
    struct policy policy;

    if (policy_decode(encoded, cli->arena, &policy, NULL) != TALLY_OK) return false;
    policy_digest(encoded, &digest);
    for (uint32_t i = 0; i < policy.rules_count; i++)
        print_rule(cli, &policy, &policy.rules[i]);
    if (policy.keep_withdrawn_ms != 0)
        cli_line(cli, "policy", "keep_withdrawn: %s", DURATION_TEXT(policy.keep_withdrawn_ms));
    cli_line(cli, "policy", "%s, digest %s", policy.name, OUT_HEX(digest.bytes));
    return true;
}

/* ---- signing ---- */

/* The fields do not go through cli_line(), which truncates a long value. */
static void print_event(struct cli *cli, const struct event *event, json_t *details)
{
    const char *key;
    json_t *value;

    if (event->type == EVENT_LEDGER_RECOVERED) recovery_print(cli->output, event, cli->arena);
    cli_line(cli, "event", "%s, %s by %s", event_type_name(event->type), event->subject,
             out_actor(event->actor));
    json_object_foreach(details, key, value)
    {
        if (event->type == EVENT_POLICY_PUBLISHED && strcmp(key, "policy") == 0 &&
            print_policy(cli, event->policy_published.policy))
            continue;
        char *text = json_dumps(value, JSON_ENCODE_ANY);

        cli_printf(cli, "%-10s %s: ", "field", key);
        out_json_text(cli->output->out, text != NULL ? text : "(out of memory)");
        (void)fputc('\n', cli->output->out);
        free(text);
    }
    if (event->type == EVENT_KEY_ENROLLED) {
        struct tally_hash id;

        pubkey_id(event->key_enrolled.public_key, &id);
        cli_line(cli, "key id", "%s", OUT_HEX(id.bytes));
    }
}

/* A signer without a connection can only return the file. */
static void tell_complete(struct cli *cli, const struct event *event)
{
    const char *path = shell_word(cli->region, cli->arguments[0]);

    if (event->type == EVENT_LEDGER_RECOVERED || !cli_flag(cli, "cluster")) {
        cli_line(cli, "missing",
                 "none; return the file, and have the original command repeated");
        return;
    }
    cli_line(
        cli, "missing",
        "none; the file is not sent yet, so repeat the original command, or run the next one");
    cli_printf(
        cli, "%-10s %s\n", "next",
        options_repeat_connection(cli, region_printf(cli->region, "tally append %s", path)));
}

/* The file is read again, because another signer may have changed it during the dry run. */
static enum tally_err sign(struct cli *cli, const struct event *shown, json_t *dry_run)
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
    cli_line(cli, "signed", "%s", added ? "yes" : "this key had already signed");
    if (pending.signers_count == shown->signers_count) tell_complete(cli, shown);
    submit_print_missing(cli->output, &pending);
    return TALLY_OK;
}

/* Prints the event, and returns the beginning of the result of --json. NULL: out of memory. */
static json_t *describe(struct cli *cli, const struct event *event)
{
    json_t *details = event_details_json(
        &(struct replay_item){.record.event.event = event->bytes, .event = *event});
    json_t *object = json_pack("{s:o, s:o}", "details", details, "effects", effects_json(NULL));

    if (cli_keep(cli, object) == NULL) return NULL;
    if (!cli_flag(cli, "json")) print_event(cli, event, details);
    key_codes_tell(cli->output, event, object);
    return object;
}

/* ---- a file with several events ---- */

/* As with one event, only --dry-run needs a node's consent. Sets the `verdict` of `object`. */
static enum tally_err dry_run_several(struct cli *cli, const struct batch_file *file,
                                      json_t *object)
{
    struct tally_client *client = NULL;
    struct tally_diag diag = {""};
    enum tally_err err = connect_briefly(cli, &client, &diag);

    if (err == TALLY_OK)
        err = admin_batch_foresee(cli, client, file->events, file->count, &diag);
    if (err == TALLY_OK || err == TALLY_E_DENIED)
        out_put(object, "warnings",
                json_incref(admin_batch_warn(cli, client, file->events, file->count)));
    if (client != NULL) cluster_calls->close(client);
    if (err != TALLY_OK && err != TALLY_E_DENIED) {
        if (cli_flag(cli, "dry-run")) return cluster_fail(cli->output, err, &diag);
        if (!cli->output->json) cli_line(cli, "effects", "unknown: %s", diag.text);
        return TALLY_OK;
    }
    out_put(object, "verdict", json_string(err == TALLY_OK ? "allow" : "deny"));
    if (!cli->output->json)
        cli_line(cli, "decision", "%s",
                 err == TALLY_OK ? "a node finds no reason to deny these events"
                                 : "an event would be denied");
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
    cli_line(cli, "signed", "%s", added ? "yes" : "this key had already signed");
    if (batch_file_is_signed(file)) tell_complete(cli, &file->events[0]);
    submit_print_missing(cli->output, &file->signing);
    return TALLY_OK;
}

/* Prints the events and their dry run, and adds them to `object`. Like dry_run(), it ends a
 * command with --dry-run, with OUTPUT_DONE if the events would be allowed. */
static enum tally_err show_several(struct cli *cli, const struct batch_file *file,
                                   json_t *object)
{
    for (const struct event *event = file->events; event < file->events + file->count;
         event++) {
        const json_t *described = describe(cli, event);

        if (described == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
        out_append(object, "events",
                   json_pack("{s:s, s:s, s:s, s:O}", "event", event_type_name(event->type),
                             "subject", event->subject, "actor", event->actor, "details",
                             json_object_get(described, "details")));
        JSON_EACH (json_object_get(described, "key_codes"), code)
            out_append(object, "key_codes", json_string(json_string_value(code)));
    }
    if (file->sequel != NULL && !cli->output->json) {
        cli_line(cli, "then",
                 "the last signer also records this event, which its actor has signed alone");
        if (describe(cli, &file->sequel->events[0]) == NULL)
            return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    }
    enum tally_err err = dry_run_several(cli, file, object);

    if (err != TALLY_OK || !cli_flag(cli, "dry-run")) return err;
    out_put(object, "dry_run", json_true());
    if (cli->output->json) err = out_json(cli->output, json_incref(object));
    if (err != TALLY_OK) return err;
    return out_is(object, "verdict", "deny") ? TALLY_E_DENIED : (enum tally_err)OUTPUT_DONE;
}

static enum tally_err sign_several(struct cli *cli)
{
    struct batch_file *file = region_zalloc(cli->region, 1, sizeof *file);
    json_t *object = cli_keep(cli, allocated(json_object()));
    struct tally_diag diag = {""};
    enum tally_err err = batch_file_read(cli->arguments[0], cli->region, file, &diag);

    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    err = show_several(cli, file, object);
    return err == TALLY_OK ? add_to_several(cli, file, object) : err;
}

/* ---- any file ---- */

static enum tally_err sign_file(struct cli *cli)
{
    struct tally_diag diag = {""};
    struct pending pending;

    if (cli_flag(cli, "out"))
        return cli_invalid(cli, "signing a file records nothing, so it gives no receipt; omit "
                                "--out, and send the file with 'tally append'");
    if (batch_file_has_several(cli->arguments[0], cli->region)) return sign_several(cli);
    enum tally_err err = pending_read(cli->arguments[0], cli->arena, &pending, &diag);

    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    json_t *object = describe(cli, &pending.event);

    if (object == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    /* No node decides a recovery. */
    if (pending.event.type != EVENT_LEDGER_RECOVERED)
        err = dry_run(cli, &pending.event, object);
    else if (cli_flag(cli, "dry-run"))
        err = cli_invalid(
            cli, "a recovery has no dry run, because no node decides it; omit --dry-run");
    if (err == TALLY_OK) err = sign(cli, &pending.event, object);
    return err;
}

/* ---- an event that waits on the server ---- */

struct cosigning {
    struct cli *cli;
    struct tally_hash hash;
    struct waiting_source source;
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
        cli_line(cli, "signed",
                 "no signature is needed: a node reports that the event is already record "
                 "%llu, and was allowed",
                 index);
    return err == TALLY_OK ? (enum tally_err)OUTPUT_DONE : err;
}

static enum tally_err find_waiting(struct cosigning *cosigning, struct tally_diag *diag)
{
    struct cli *cli = cosigning->cli;
    json_t *list = NULL;
    enum tally_err err = waiting_list(&cosigning->source, &list, diag);

    if (err != TALLY_OK) return err;
    const char *hex = cli->arguments[0];
    const json_t *item =
        out_find(json_object_get(cli_keep(cli, list), "items"), "event_hash", hex);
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

static void print_comment(struct cli *cli, const char *text)
{
    cli_printf(cli, "%-10s | ", "comment");
    for (const char *c = text; *c != '\0'; c++) {
        (void)fputc(*c, cli->output->out);
        if (*c == '\n') cli_printf(cli, "%-10s | ", "");
    }
    cli_printf(cli, "\n");
}

/* Shows the comment, and names the documents that the signer cannot read here. */
static enum tally_err describe_documents(struct cosigning *cosigning)
{
    struct cli *cli = cosigning->cli;
    const struct batch_file *file = &cosigning->waiting.file;
    const struct document *comment = &cosigning->comment;

    for (uint32_t at = 0; at < file->count; at++) {
        struct event_documents named;

        if (event_documents(&file->events[at], cli->arena, &named) != TALLY_OK)
            return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
        for (uint32_t i = 0; i < named.count; i++)
            if (comment->data == NULL ||
                !hash_equal(&named.items[i].id.hash, &comment->id.hash))
                cli_note(cli,
                         "the event's %s, %s, is not shown; ask its actor for that document",
                         named.items[i].role, OUT_HEX(named.items[i].id.hash.bytes));
    }
    if (comment->data == NULL) return TALLY_OK;
    char *text = region_alloc(cli->region, (size_t)comment->size + 1);

    (void)inert_copy(bytes_of(comment->data, (size_t)comment->size), true, text);
    out_set_text(cosigning->result, "comment", text);
    if (!cli->output->json) print_comment(cli, text);
    return TALLY_OK;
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
    cli_line(cli, "signed", "%s, but the event is not in force; it waits on the server",
             json_is_true(json_object_get(cosigning->result, "added"))
                 ? "yes"
                 : "this key had already signed");
    submit_print_missing(cli->output, pending);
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
    cosigning->result =
        file->count > 1 ? cli_keep(cli, json_object()) : describe(cli, &file->events[0]);
    if (cosigning->result == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    const enum tally_err err = describe_documents(cosigning);

    if (err != TALLY_OK) return err;
    return file->count > 1 ? show_several(cli, file, cosigning->result)
                           : dry_run(cli, &file->events[0], cosigning->result);
}

static enum tally_err open_source(struct cli *cli, struct waiting_source *ret_source)
{
    struct tally_diag diag = {""};

    if (!cli_flag(cli, "cluster"))
        return cli_usage(cli, "a hash needs a node; pass --cluster, or set TALLY_CLUSTER");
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
    enum tally_err err = open_source(cli, &cosigning->source);

    if (err != TALLY_OK) return err;
    const enum tally_err found = find_waiting(cosigning, &diag);

    if (found != TALLY_OK) {
        err = end_if_recorded(cli, &cosigning->hash);
        return err != TALLY_OK ? err
                               : cli_failf(cli, found, "nothing was signed: %s", diag.text);
    }
    err = show_waiting(cosigning);
    if (err == TALLY_OK) err = add_signature(cosigning);
    if (err == TALLY_OK && !batch_file_is_signed(file)) err = pass_on(cosigning);
    if (err != TALLY_OK) return err;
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
    if (!bytes_unhex(word, strlen(word), hash.bytes, TALLY_HASH_BYTES))
        return cli_usage(cli, "--withdraw and --decline need the event's hash, which 'tally "
                              "pending' prints");
    TRY(open_source(cli, &source));
    return sign_drop(cli, &source, hash);
}

static enum tally_err run(struct cli *cli)
{
    const char *word = cli->arguments[0];
    struct cosigning cosigning = {.cli = cli};

    if (cli_any(cli, "withdraw", "decline")) return drop(cli);
    if (disk_exists(word) ||
        !bytes_unhex(word, strlen(word), cosigning.hash.bytes, TALLY_HASH_BYTES))
        return sign_file(cli);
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
                    "time limit for the nodes' response (default 10s)"),
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_MALFORMED, "the file is not a .pending file, or is damaged"},
    {TALLY_E_SIGNATURE, "a signature in the file does not verify"},
    {TALLY_E_NOT_FOUND, "a file does not exist, or no event with this hash waits for you"},
    {TALLY_E_IO, "the server cannot be asked"},
    {TALLY_E_CONFLICT,
     "another signer changed the file, or signed at the same time; or the event is recorded, "
     "and cannot be dropped or is a stop that may have been undone"},
    {TALLY_E_MISMATCH, "the server sent another event or comment than the one that was signed"},
    {TALLY_E_DENIED, "with --dry-run or HASH: the event would be denied, or was denied"},
    {TALLY_E_SIGNERS, "the key is not one of the event's required signers"},
    {TALLY_E_ACCESS, "the server refuses you, or you may not withdraw or decline the event"},
};
const struct cli_command command_sign = {
    .name = "sign",
    .arguments = "EVENT.pending|HASH",
    CLI_OPTIONS(options),
    .summary = "add a signature to an event that several keys must sign",
    .description =
        "A command with --with=NAME leaves its event on the server, and in a .pending "
        "file. "
        "Each missing signer runs this command, on their own machine. Signing again with the "
        "same key has no effect. 'tally principal onboard' and 'tally signer add' leave a "
        "batch "
        "of events, and one signature covers them all.\n\n"
        "HASH selects an event or a batch that waits on the server, as 'tally pending' lists "
        "it. "
        "The command verifies the earlier signatures and the comment, and at a terminal asks "
        "before it signs. The last signature records the event; until then, the "
        "server keeps it. After --withdraw or --decline, the server no longer offers the "
        "event. The " DROP_LEAVES_FILES ".\n\n"
        "Signing a file records nothing. The command lists the signers that are still missing, "
        "or prints the 'tally append' command that sends the file.\n\n"
        "The command first prints the event's fields, and the code of any new key, which you "
        "compare with the key's owner by telephone. It warns if a grant restores a revoked "
        "role. For a policy, it prints the "
        "rules, with long clauses shortened, and the digest, which you can compare "
        "with that of 'tally policy compile'. "
        "If it can reach a node, it also prints the decision that the "
        "event would get and its effects on what is serving. For a file, it asks for "
        "confirmation only at a terminal, for a registration or a retraction that "
        "changes an approved version, so run it with --dry-run first.",
    .examples = "tally sign --key=bob approval.tlog-proof.pending",
    CLI_EXITS(exits),
    .arena_size_max = ARENA_SIZE_MAX,
    .run = run,
};
