#include "submit/absent_signers.h"

#include <jansson.h>
#include <stdlib.h>

#include "auditor/status/identity.h"
#include "base/os/setting.h"
#include "base/text/text.h"
#include "command/shell_word.h"
#include "output/out.h"
#include "pending/waiting.h"
#include "submit/companion_stops.h"
#include "wire/http/server_address.h"

/* ---- the server ---- */

/* A stop that waits has stopped nothing, so its actor must soon get to the other ways. */
enum { STOP_TIMEOUT_MS = 2000 };

/* The actor's key authenticates the request. A root key cannot, so it is not offered. */
static enum tally_err send_as_actor(struct submit *submit, struct batch_file *file,
                                    struct tally_diag *diag)
{
    const struct command_context *context = submit->options.workflow;
    struct documents_client *credentials = context->documents;
    const struct tally_signer *signer = credentials->signer;
    const char *key_file = credentials->key_file;
    const uint32_t timeout_ms = credentials->timeout_ms;
    const struct waiting_source source = {.credentials = credentials,
                                          .documents = submit->options.documents,
                                          .client = submit->client,
                                          .ledger_id = file->events[0].ledger_id};

    if (file->events[0].actor[0] == '\0') {
        credentials->signer = NULL;
        credentials->key_file = "";
    } else if (submit->has_key) {
        credentials->signer = &submit->key.signer;
    }
    if (event_is_stop(&file->events[0]) && (timeout_ms == 0 || timeout_ms > STOP_TIMEOUT_MS))
        credentials->timeout_ms = STOP_TIMEOUT_MS;
    const enum tally_err err = waiting_send(&source, file, &submit->comment, diag);

    credentials->timeout_ms = timeout_ms;
    credentials->signer = signer;
    credentials->key_file = key_file;
    return err;
}

void absent_signers_offer(struct submit *submit, struct batch_file *file)
{
    const struct command_context *context = submit->options.workflow;
    struct tally_diag diag = {""};

    /* The server would refuse the event, or could not ask the nodes either. */
    if (context->documents == NULL || submit->expects_denial || submit->unheard) return;
    const enum tally_err err = send_as_actor(submit, file, &diag);

    submit->on_server = err == TALLY_OK;
    if (err == TALLY_OK && diag.text[0] != '\0')
        output_note(submit->output,
                    "warning: this asks for the signatures again; the server had dropped the "
                    "request, because %s",
                    diag.text);
    if (err == TALLY_E_ACCESS && file->events[0].actor[0] == '\0')
        tally_diag_set(&diag, "it admits no root key, so it needs a token in TALLY_TOKEN that "
                              "may write");
    if (err != TALLY_OK && err != TALLY_E_NOT_FOUND)
        output_note(submit->output, "warning: the server has not taken the request: %s",
                    diag.text);
}

/* ---- the next step ---- */

/* Returns " from carol, dan", or "" unless a node knows every missing signer. */
static const char *missing_people(const struct submit *submit, const struct batch_file *file)
{
    struct event_signer missing[LIMIT_EVENT_SIGNERS];
    const uint32_t count = submit->unasked ? 0 : pending_missing(&file->signing, missing);
    const char *text = "";

    for (uint32_t i = 0; i < count; i++) {
        const char *owner = NULL;

        if (identity_owner(cluster_of(submit->client), &missing[i].key_id, file->region, &owner,
                           NULL) != TALLY_OK ||
            owner == NULL)
            return "";
        text = region_printf(file->region, "%s%s%s", text, i == 0 ? " from " : ", ",
                             text_last_segment(owner));
    }
    return text;
}

/* The signer works elsewhere, so the command repeats only the addresses that were options. */
static const char *command_for_hash(const struct submit *submit, const struct batch_file *file)
{
    const char *cluster = submit->options.cluster.urls;
    const char *store = submit->options.documents;
    struct region *region = file->region;
    const char *command =
        region_printf(region, "tally sign %s", OUT_HEX(file->events[0].hash.bytes));

    if (cluster != NULL && !text_same(cluster, setting("TALLY_CLUSTER")) &&
        !text_begins(cluster, SERVER_FROM_TRUST))
        command =
            region_printf(region, "%s --cluster=%s", command, shell_word(region, cluster));
    if (store != NULL && documents_is_url(store) &&
        !text_same(store, getenv("TALLY_DOCUMENTS")))
        command =
            region_printf(region, "%s --documents=%s", command, shell_word(region, store));
    return command;
}

static void tell_place(struct submit *submit, const struct batch_file *file, const char *path)
{
    struct output *output = submit->output;

    if (submit->on_server)
        output_note(output,
                    "the request waits on the server until %s, and 'tally pending' lists it; "
                    "the last signature records it, even if you delete its .pending file; "
                    "'tally sign HASH --withdraw' takes it off the server",
                    OUT_TIME_MS(file->events[0].claimed_time_ms + SIGNATURE_REQUEST_LIFE_MS));
    else if (file->count > 1)
        output_note(
            output,
            "this command leaves only a file, which 'tally pending' does not list; give "
            "it to each missing signer, put the signed file back at %s, and then run "
            "this command again",
            shell_word(file->region, path));
    else
        output_note(output, "this command leaves only a file, which 'tally pending' does not "
                            "list; give that file to each missing signer");
}

void absent_signers_tell(struct submit *submit, const struct batch_file *file, const char *path)
{
    struct output *output = submit->output;
    /* Only a token shows the holder of a root key what waits on the server. */
    const bool by_hash =
        submit->on_server && (file->events[0].actor[0] != '\0' || path == NULL);

    output_note(output, "the %s not sent because signatures are missing%s",
                file->count > 1 ? "events were" : "event was", missing_people(submit, file));
    if (path == NULL && !submit->on_server) return;
    const char *command =
        by_hash ? command_for_hash(submit, file)
                : region_printf(file->region, "tally sign %s", shell_word(file->region, path));

    tell_place(submit, file, path);
    output_note(output, "each missing signer runs the next command with their own key%s",
                file->count > 1 ? ""
                : by_hash       ? "; a passkey signs on the console's overview"
                          : "; a passkey signs that file on the console's co-signing page");
    output_note(output, "next: %s", command);
    submit->sign_command = arena_strdup(submit->arena, command);
}

void submit_print_missing(struct output *output, const struct pending *pending)
{
    json_t *missing = submit_json_missing(pending);

    JSON_EACH (missing, each)
        out_line(output, "missing", "'%s' signature by the key with id %s",
                 out_text_in(each, "meaning"), out_text_in(each, "key_id"));
    json_decref(missing);
}

struct json_t *submit_json_missing(const struct pending *pending)
{
    struct event_signer missing[LIMIT_EVENT_SIGNERS];
    const uint32_t count = pending_missing(pending, missing);
    json_t *list = json_array();

    for (uint32_t i = 0; i < count; i++)
        out_push_pack(list, "{s:o, s:s}", "key_id", out_json_hash(missing[i].key_id.bytes),
                      "meaning", event_meaning_name(missing[i].meaning));
    return list;
}

json_t *absent_signers_json(const struct submit *submit, json_t *object)
{
    return out_extended(
        companion_stops_json(submit, object),
        json_pack("{s:b, s:s*}", "on_server", submit->on_server, "next", submit->sign_command));
}
