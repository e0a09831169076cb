#include "submit/absent_signers.h"

#include <ctype.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "auditor/status/identity.h"
#include "base/os/setting.h"
#include "base/text/inert.h"
#include "base/text/text.h"
#include "command/shell_word.h"
#include "output/out.h"
#include "pending/waiting.h"
#include "submit/companion_stops.h"
#include "submit/key_codes.h"
#include "submit/signing/signed_summary.h"
#include "wire/http/server_address.h"

/* ---- the server ---- */

/* A stop that waits has stopped nothing, so its actor must soon get to the other ways. */
enum { STOP_TIMEOUT_MS = 2000 };

uint32_t absent_signers_timeout_ms(const struct event *event, uint32_t timeout_ms)
{
    const bool is_long = timeout_ms == 0 || timeout_ms > STOP_TIMEOUT_MS;

    return is_long && event_is_stop(event) ? STOP_TIMEOUT_MS : timeout_ms;
}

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
    credentials->timeout_ms = absent_signers_timeout_ms(&file->events[0], timeout_ms);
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

const char *absent_signers_names(struct tally_client *client, const struct batch_file *file)
{
    struct event_signer missing[LIMIT_EVENT_SIGNERS];
    const uint32_t count = pending_missing(&file->signing, missing);
    const char *text = NULL;

    for (uint32_t i = 0; i < count; i++) {
        const char *owner = NULL;

        if (identity_owner(cluster_of(client), &missing[i].key_id, file->region, &owner,
                           NULL) != TALLY_OK ||
            owner == NULL || text_same(owner, IDENTITY_ROOT))
            return NULL;
        text = i == 0
                   ? text_last_segment(owner)
                   : region_printf(file->region, "%s%s%s", text,
                                   i + 1 == count ? " and " : ", ", text_last_segment(owner));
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

/* JSON and the steps of a larger command keep the standard output for their own results. */
static bool prints_result(const struct submit *submit)
{
    return !submit->output->json && !submit->options.is_step;
}

/* The command fails, and a script that discards its results must still learn why. */
static void say(struct output *output, const char *sentence, struct region *region)
{
    char *text = region_strdup(region, sentence);

    (void)inert_copy(text_bytes(text), false, text);
    (void)fflush(output->out);
    (void)fprintf(output->err, "%s\n", text);
}

/* Returns the sentence about the file, or NULL if the server makes that needless. */
static const char *describe_file(const struct submit *submit, const struct batch_file *file,
                                 const char *path)
{
    if (submit->on_server) return NULL;
    if (path == NULL) return "Nothing keeps the event, so repeat the command without --ack.";
    return region_printf(
        file->region,
        "This command leaves only a file, which 'tally pending' does not list; give it to each "
        "signer%s.",
        file->count == 1
            ? ", who can use a passkey on the console's co-signing page"
            : region_printf(file->region,
                            ", put the signed file back at %s, and repeat the command",
                            shell_word(file->region, path)));
}

static void tell_details(const struct submit *submit, const struct batch_file *file,
                         bool by_hash)
{
    if (submit->on_server)
        output_routine(
            submit->output,
            "the request waits until %s, and 'tally pending' lists it; the last "
            "signature records it, even if you delete its .pending file; 'tally sign "
            "HASH --withdraw' takes it off the server",
            OUT_TIME_MS(file->events[0].claimed_time_ms + SIGNATURE_REQUEST_LIFE_MS));
    if (file->count == 1 && submit->on_server)
        output_routine(submit->output, "a passkey signs %s",
                       by_hash ? "on the console's overview"
                               : "the file on the console's co-signing page");
}

void absent_signers_tell(struct submit *submit, const struct batch_file *file, const char *path)
{
    struct output *output = submit->output;
    struct region *region = file->region;
    /* Only a token shows the holder of a root key what waits on the server. */
    const bool by_hash =
        submit->on_server && (file->events[0].actor[0] != '\0' || path == NULL);
    const char *people = submit->unasked ? NULL : absent_signers_names(submit->client, file);
    const char *action = signed_headline(file->events, file->count, region).gerund;
    const char *place = describe_file(submit, file, path);

    say(output,
        region_printf(region, "%c%s is not in force yet: it waits %sfor %s to sign.",
                      toupper((unsigned char)action[0]), action + 1,
                      submit->on_server ? "on the server " : "",
                      people != NULL ? people : "other keys"),
        region);
    if (place != NULL) say(output, place, region);
    if (path == NULL && !submit->on_server) return;
    const char *command =
        by_hash ? command_for_hash(submit, file)
                : region_printf(region, "tally sign %s", shell_word(region, path));

    submit->sign_command = arena_strdup(submit->arena, command);
    tell_details(submit, file, by_hash);
    const char *step =
        region_printf(region, "%s %s: %s", people != NULL ? people : "each signer",
                      people != NULL && strchr(people, ' ') != NULL ? "run" : "runs", command);

    if (!prints_result(submit)) {
        output_note(output, "next: %s", step);
        return;
    }
    for (uint32_t i = 0; i < file->count; i++) key_codes_tell(output, &file->events[i], NULL);
    if (submit->effects != NULL) submit_print_details(submit);
    if (people == NULL || output->verbose) submit_print_missing(output, &file->signing);
    out_next(output, "%s", step);
    (void)fflush(output->out);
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
