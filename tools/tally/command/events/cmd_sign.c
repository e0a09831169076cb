#include <jansson.h>
#include <stdlib.h>

#include "base/fail.h"
#include "command/options.h"
#include "crypto/keys/keyfile.h"
#include "output/out.h"
#include "report/report.h"
#include "status/effects.h"
#include "submit/pending.h"
#include "submit/recovery_build.h"
#include "submit/signers.h"
#include "submit/submit.h"

enum { ARENA_SIZE_MAX = 8 * 1024 * 1024, TIMEOUT_S = 10 };

/* ---- the dry run ---- */

/* Errors, not reported: those of opening the client and of the request. */
static enum tally_err ask(struct cli *cli, struct preview *preview, struct tally_diag *diag)
{
    const struct bytes event = preview->event->bytes;

    if (cli_text(cli, "cluster") == NULL)
        return fail(diag, TALLY_E_INVALID,
                    "no node was asked; pass --cluster or set TALLY_CLUSTER");
    struct cluster_options options = options_cluster(cli);

    options.timeout_ms = options_timeout_ms(cli, TIMEOUT_S);
    const enum tally_err err = cluster_connect(&options, true, &preview->client, diag);

    return err == TALLY_OK ? cluster_calls->effects(preview->client, event.data, event.size,
                                                    &preview->result, diag)
                           : err;
}

/* Prints the result, or with --json adds it to `object`. */
static enum tally_err show(struct cli *cli, const struct preview *preview, json_t *object)
{
    enum tally_err err = TALLY_OK;

    if (!cli->output->json)
        err = preview_print(cli->output, preview);
    else if (json_object_update_new(object, preview_json(preview)) != 0)
        err = TALLY_E_NO_MEMORY;
    if (err != TALLY_OK) return cli_fail(cli, err, NULL);
    (void)fflush(cli->output->out);
    if (!cli_flag(cli, "dry-run")) return TALLY_OK;
    if (cli->output->json) {
        out_put(object, "dry_run", json_true());
        err = out_json(cli->output, json_incref(object));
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
            submit_warn(cli->output, preview.client, event, NULL, cli->context.documents,
                        err == TALLY_OK ? NULL : diag.text));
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

/* ---- signing ---- */

static enum tally_err print_json(struct cli *cli, const struct pending *pending, bool added,
                                 json_t *dry_run)
{
    json_t *object = json_pack("{s:b, s:o, s:o}", "added", added, "event_hash",
                               out_json_hash(pending->event.hash.bytes), "missing",
                               submit_json_missing(pending));

    (void)json_object_update(object, dry_run);
    return out_json(cli->output, object);
}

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
        char *text = json_dumps(value, JSON_ENCODE_ANY);

        (void)fprintf(cli->output->out, "%-10s %s: ", "field", key);
        out_json_text(cli->output->out, text != NULL ? text : "(out of memory)");
        (void)fputc('\n', cli->output->out);
        free(text);
    }
}

static void print_text(struct cli *cli, const struct pending *pending, bool added)
{
    const struct event *event = &pending->event;

    cli_line(cli, "signed", "%s", added ? "yes" : "this key had already signed");
    if (pending->signers_count == event->signers_count)
        cli_line(cli, "missing", "none; repeat the original command%s",
                 event->type == EVENT_LEDGER_RECOVERED
                     ? ""
                     : ", or send the event with 'tally append'");
    submit_print_missing(cli->output, pending);
}

/* The file is read again, because another signer may have changed it during the dry run. */
static enum tally_err sign(struct cli *cli, const struct event *shown, json_t *dry_run)
{
    const char *path = cli->arguments[0];
    struct tally_diag diag = {""};
    struct pending pending;
    struct user_key key;
    bool added = false;
    enum tally_err err = signers_load_own(cli_text(cli, "key"), &key, &diag);

    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    err = pending_read(path, cli->arena, &pending, &diag);
    if (err == TALLY_OK && !bytes_equal(pending.event.bytes, shown->bytes))
        err = fail(&diag, TALLY_E_CONFLICT,
                   "'%s' now contains a different event; run the command again", path);
    if (err == TALLY_OK) err = pending_sign(&pending, &key.signer, &added, &diag);
    keyfile_user_wipe(&key);
    if (err == TALLY_OK && added) err = pending_write(path, &pending, cli->arena, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    if (cli_flag(cli, "json")) return print_json(cli, &pending, added, dry_run);
    print_text(cli, &pending, added);
    return TALLY_OK;
}

static enum tally_err run(struct cli *cli)
{
    struct tally_diag diag = {""};
    struct pending pending;
    enum tally_err err = pending_read(cli->arguments[0], cli->arena, &pending, &diag);

    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    json_t *details = report_details(&(struct replay_item){
        .record.event.event = pending.event.bytes, .event = pending.event});
    json_t *object = json_pack("{s:o, s:o}", "details", details, "effects", effects_json(NULL));

    if (object == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    if (!cli_flag(cli, "json")) print_event(cli, &pending.event, details);
    /* No node decides a recovery. */
    if (pending.event.type != EVENT_LEDGER_RECOVERED)
        err = dry_run(cli, &pending.event, object);
    else if (cli_flag(cli, "dry-run"))
        err = cli_invalid(
            cli, "a recovery has no dry run, because no node decides it; omit --dry-run");
    if (err == TALLY_OK) err = sign(cli, &pending.event, object);
    json_decref(object);
    return err;
}

static const char *const without_key[] = {"dry-run", NULL};
static const struct cli_option options[] = {
    OPTION_TEXT("key", "FILE", "secret key to sign with; required unless --dry-run is given",
                .unless = without_key, .variable = "TALLY_KEY"),
    OPTION_FLAG("dry-run",
                "print the decision and the effects on what is serving, and sign nothing"),
    OPTION_URLS("cluster", "URL[,URL]",
                "client URLs of nodes, which report the decision and the effects",
                .variable = "TALLY_CLUSTER"),
    CLI_CA,
    OPTION_DURATION("timeout", "DURATION", 1, 3600,
                    "time limit for the nodes' response (default 10s)"),
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_MALFORMED, "the file is not a .pending file, or is damaged"},
    {TALLY_E_SIGNATURE, "a signature in the file does not verify"},
    {TALLY_E_NOT_FOUND, "a file does not exist"},
    {TALLY_E_DENIED, "with --dry-run: the event would be denied"},
    {TALLY_E_SIGNERS, "the key is not one of the event's required signers"},
};
const struct cli_command command_sign = {
    .name = "sign",
    .arguments = "EVENT.pending",
    CLI_OPTIONS(options),
    .summary = "add a signature to an event that several keys must sign",
    .description = "'tally append' creates a .pending file for an event that lists several "
                   "required_signers. Each signer runs this command on that file, on their own "
                   "machine. The command adds the signature and lists the signers that are "
                   "still missing. Signing again with the same key has no effect.\n\n"
                   "The command first prints the event's fields. "
                   "If it can reach a node, it also prints the decision that the "
                   "event would get and its effects on what is serving. It does not ask for "
                   "confirmation, so run it with --dry-run first.",
    .examples = "tally sign --key=bob approval.tlog-proof.pending",
    CLI_EXITS(exits),
    .arena_size_max = ARENA_SIZE_MAX,
    .run = run,
};
