/* The witness's HTTP server: the `add-checkpoint` call of C2SP tlog-witness, the copy as tiles,
 * and the metrics (docs/reference/witness.md).
 *
 * A submission is judged under the mutex. The witness cosigns only a prefix of the audited tree
 * that extends the last cosigned one, and answers only after the note is durable. A request for
 * a larger tree is parked until the audit has reached it. */
#include "server/witness/service.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/text/out_values.h"
#include "crypto/hash.h"
#include "crypto/x509/key_authority.h"
#include "formats/note/add_checkpoint.h"
#include "http_server/bearer.h"
#include "http_server/message.h"
#include "server/runtime/metrics.h"
#include "server/tiles/read.h"
#include "server/witness/witness_internal.h"
#include "wire/http/url.h"

/* ---- add-checkpoint ---- */

enum { LINE_SIZE = LIMIT_KEY_NAME_SIZE + 128 }; /* of a signature line */

struct call {
    struct witness *witness;
    struct add_checkpoint request;
    struct export_checkpoint note;
    struct tally_diag diag;
};

/* The cause may name a path, so only the witness's operator gets it. */
static struct http_response refuse_broken(const struct call *call)
{
    output_note(call->witness->output, "cannot cosign: %s", call->diag.text);
    return tiles_refuse(NULL, 500, "the witness cannot read or write its folder");
}

static struct http_response refuse_stopped(const struct witness *witness)
{
    char line[sizeof(struct tally_diag) + 64];

    (void)snprintf(line, sizeof line, "the witness has stopped signing: %s",
                   witness->stopped == NULL ? "the members signed two different histories"
                                            : out_text_in(witness->stopped, "text"));
    return tiles_refuse(NULL, 503, line);
}

static struct http_response wait_for_audit(struct call *call, bool expired, uint32_t wait_ms)
{
    struct witness *witness = call->witness;
    bool in_office = false;

    if (expired)
        return tiles_refuse(NULL, 503, "the witness has not audited this many records yet");
    if (witness_check_note(witness, &call->note, &in_office, NULL) == TALLY_OK && in_office) {
        witness_conflict_submitted(witness, &call->request, &call->note);
        if (witness->stopped != NULL) return refuse_stopped(witness);
        witness_expect(witness, &call->note);
    }
    /* New members may have signed it, so any note is a reason to ask the log. */
    witness->wanted = true;
    (void)pthread_cond_broadcast(&witness->wake);
    return http_park(wait_ms);
}

static struct http_response other_size(uint64_t size)
{
    uint8_t text[ADD_CHECKPOINT_SIZE_TEXT_MAX];
    struct bytes_writer writer = bytes_writer(text, sizeof text);

    add_checkpoint_size_put(&writer, size);
    return http_response_copy(409, ADD_CHECKPOINT_SIZE_TYPE, bytes_of(text, writer.at));
}

/* The thread that follows the log turns the note into evidence. */
static struct http_response other_root(struct call *call, bool in_office)
{
    struct witness *witness = call->witness;

    if (in_office) {
        witness_keep_conflict(witness, &call->note);
        witness->wanted = true;
        (void)pthread_cond_broadcast(&witness->wake);
    }
    return tiles_refuse(NULL, 422,
                        "the witness's copy of the log has another root hash at this size");
}

static bool proves(const struct call *call)
{
    const struct add_checkpoint *request = &call->request;
    const struct checkpoint *checkpoint = &call->note.checkpoint;

    if (request->old_size == 0) return request->hashes_count == 0;
    return tally_verify_consistency(request->old_size, &call->witness->cosigned.root,
                                    checkpoint->size, &checkpoint->root, request->hashes,
                                    request->hashes_count) == TALLY_OK;
}

static bool is_vouched(const struct witness *witness, const struct trust *trust,
                       const struct note_line *line)
{
    for (uint32_t i = 0; i < trust->witnesses_count; i++)
        if (note_line_by(line, &trust->witnesses[i].key)) return true;
    /* Other readers may know a log key that the witness's trust file lacks. */
    return bytes_equal(line->name, text_bytes(witness->origin));
}

/* Chooses the lines to store and serve. Anyone may submit a note, and one false line by a key
 * that a reader knows would make that reader reject it. */
static enum tally_err choose_lines(struct call *call, struct note *ret_note)
{
    struct witness *witness = call->witness;
    const bool newest = call->note.checkpoint.size == witness->audited.size;
    const struct bytes text = newest ? buffer_bytes(witness->audited.note) : call->note.note;
    const enum tally_err err = note_parse(text.data, text.size, ret_note, &call->diag);
    struct trust_signed by;
    uint32_t kept = 0;

    if (err != TALLY_OK || newest) return err;
    if (trust_chain_check(witness->chain, text, &by, &call->diag) != TALLY_OK)
        return TALLY_E_SIGNATURE;
    for (uint32_t i = 0; i < ret_note->lines_count; i++)
        if (is_vouched(witness, by.trust, &ret_note->lines[i]))
            ret_note->lines[kept++] = ret_note->lines[i];
    ret_note->lines_count = kept;
    return TALLY_OK;
}

/* Stores the note with our line, and then returns the line. */
static struct http_response cosign(struct call *call)
{
    struct witness *witness = call->witness;
    uint8_t cosignature[COSIGNATURE_BYTES], line[LINE_SIZE];
    uint8_t *space = malloc(LIMIT_NOTE_SIZE);
    struct export_checkpoint cosigned = call->note;
    struct bytes_writer writer = bytes_writer(space, space == NULL ? 0 : LIMIT_NOTE_SIZE);
    struct note note;
    enum tally_err err = choose_lines(call, &note);

    if (err == TALLY_OK) {
        cosignature_sign(&witness->key, note.text, clock_wall_ms() / 1000, cosignature);
        note_put_cosigned(&writer, &note, &witness->vkey, cosignature, sizeof cosignature);
        err = export_checkpoint_parse(bytes_of(space, writer.bad ? 0 : writer.at), &cosigned,
                                      NULL);
    }
    if (err != TALLY_OK) {
        free(space);
        return tiles_refuse(NULL, 400, "the note has no space for another signature");
    }
    err = witness_store(witness, "cosigned", &cosigned, &witness->cosigned, &call->diag);
    if (err == TALLY_OK) err = tile_folder_publish(witness->copy, cosigned.note, &call->diag);
    free(space);
    if (err != TALLY_OK) return refuse_broken(call);
    witness->cosignatures++;
    writer = bytes_writer(line, sizeof line);
    note_put_line(&writer, &witness->vkey, cosignature, sizeof cosignature);
    return http_response_copy(200, TILES_TEXT, bytes_of(line, writer.at));
}

static struct http_response judge_call(struct call *call, bool expired, uint32_t wait_ms)
{
    struct witness *witness = call->witness;
    const struct checkpoint *checkpoint = &call->note.checkpoint;
    const struct checkpoint audited = {.size = witness->audited.size,
                                       .root = witness->audited.root};
    struct tally_hash root;
    bool in_office = false;

    if (witness->stopped != NULL || witness->conflict.note != NULL)
        return refuse_stopped(witness);
    /* The copy is smaller than the audited tree while it is downloaded again. */
    if (checkpoint->size > audited.size ||
        tile_folder_size(witness->copy, TILE_LATEST) < audited.size)
        return wait_for_audit(call, expired, wait_ms);
    if (witness_check_note(witness, &call->note, &in_office, &call->diag) != TALLY_OK)
        return tiles_refuse(NULL, 403, call->diag.text);
    if (checkpoint->size == 0) return tiles_refuse(NULL, 400, "a ledger is never empty");
    if (call->request.old_size > checkpoint->size)
        return tiles_refuse(NULL, 400,
                            "the old size is larger than the size of the checkpoint");
    if (witness_prefix(witness, NULL, &audited, checkpoint->size, &root, &call->diag) !=
        TALLY_OK)
        return refuse_broken(call);
    if (!hash_equal(&root, &checkpoint->root)) return other_root(call, in_office);
    if (call->request.old_size != witness->cosigned.size)
        return other_size(witness->cosigned.size);
    return proves(call) ? cosign(call)
                        : tiles_refuse(NULL, 422, "the consistency proof does not verify");
}

/* A request for a tree that has not been audited yet is parked for up to `wait_ms`. */
static struct http_response handle_submission(struct witness *witness,
                                              const struct http_request *request,
                                              uint32_t wait_ms)
{
    struct call call = {.witness = witness};

    if (add_checkpoint_parse(request->body, &call.request, &call.diag) != TALLY_OK ||
        export_checkpoint_parse(call.request.note, &call.note, &call.diag) != TALLY_OK)
        return tiles_refuse(NULL, 400, call.diag.text);
    if (!bytes_equal(call.note.checkpoint.origin, text_bytes(witness->origin)))
        return tiles_refuse(NULL, 404, "the witness does not follow the log with this origin");
    witness_lock(witness);
    const struct http_response response = judge_call(&call, request->expired, wait_ms);

    witness_unlock(witness);
    return response;
}

/* ---- requests ---- */

constexpr int SECOND_MS = 1000;

/* The HTTP server lives until the process exits, and so does what it reads. */
static struct service {
    struct witness *witness;
    struct witness_follower follower;
    struct tiles_site site;
    char prefix[OUT_HEX_SIZE + 2];
    struct http_secrets *tokens; /* or NULL */
    struct monitored monitored;
    char address[HTTP_AUTHORITY_SIZE + 8];
    struct pem_memory_file certificate; /* with its key, if the witness has made one */
} the_service;

static bool has_stopped(struct witness *witness)
{
    witness_lock(witness);
    const bool stopped = witness->stopped != NULL || witness->conflict.note != NULL;

    witness_unlock(witness);
    return stopped;
}

static const char *unready(void *context)
{
    struct witness *witness = ((const struct service *)context)->witness;

    if (has_stopped(witness))
        return "the witness has stopped signing; run 'tally witness status'";
    if (witness->clock_differs)
        return "the witness's clock differs from that of the log's server by more than 5 "
               "minutes, so its cosignatures are refused; check the time on both machines";
    return NULL;
}

static void put_metrics(void *context, FILE *out)
{
    const struct service *service = context;
    struct witness *witness = service->witness;

    witness_lock(witness);
    const uint64_t audited = witness->audited.size, cosigned = witness->cosigned.size;

    witness_unlock(witness);
    const uint64_t copied = tile_folder_size(witness->copy, TILE_LATEST);
    const uint64_t latest = max_u64(witness->latest_size, copied);
    const uint64_t current_ms = witness->current_ms;

    metrics_put(out, "tally_witness_copied_records", "Records in the copy.", (double)copied);
    metrics_put(out, "tally_witness_audited_records", "Records that have been verified.",
                (double)audited);
    metrics_put(out, "tally_witness_cosigned_records", "Size of the last cosigned tree.",
                (double)cosigned);
    metrics_put(out, "tally_witness_lag_records",
                "Records that the members signed but that are not audited.",
                (double)(latest > audited ? latest - audited : 0));
    metrics_put(out, "tally_witness_lag_seconds",
                "Time since the audited tree was the log's newest; with a target, the age of "
                "the oldest undelivered alert.",
                (double)(clock_monotonic_ms() - current_ms) / SECOND_MS);
    witness_alerts_metrics(service->follower.alerts, out); /* continues that metric */
    metrics_put(out, "tally_witness_cosignatures_total",
                "Cosignatures since the process started.", (double)witness->cosignatures);
    metrics_put(out, "tally_witness_stopped", "1 if the witness has stopped signing.",
                has_stopped(witness));
    metrics_put_free_space(out, witness->folder);
}

static bool is_submission(const struct http_request *request)
{
    return strcmp(request->path, "/" ADD_CHECKPOINT_PATH) == 0;
}

static struct http_response handle(void *context, const struct http_request *request)
{
    struct service *service = context;

    if (is_submission(request) && strcmp(request->method, "POST") == 0)
        return handle_submission(service->witness, request,
                                 (uint32_t)service->follower.settings.wait_ms);
    if (is_submission(request)) {
        struct http_response response = tiles_refuse(NULL, 405, "use POST");

        http_response_header(&response, "Allow", "POST");
        return response;
    }
    if (strcmp(request->path, "/metrics") == 0 && http_is_read(request))
        return monitoring_metrics(&service->monitored, TILES_TEXT);
    return tiles_read(&service->site, request);
}

/* The members' signatures authenticate a submission, and tlog-witness has no other
 * credential. */
static bool screen(void *context, struct http_request *request,
                   struct http_response *ret_response)
{
    const struct service *service = context;

    if (!service->site.is_private || is_submission(request) ||
        (service->tokens != NULL && http_secrets_have(service->tokens, http_bearer(request))))
        return false;
    *ret_response =
        tiles_refuse(NULL, 401,
                     service->tokens == NULL
                         ? "this witness serves its copy only if it runs with --token-file"
                         : "this witness requires the header 'Authorization: Bearer TOKEN'");
    return true;
}

/* ---- starting ---- */

static enum tally_err open_follower(struct service *service,
                                    const struct witness_settings *settings,
                                    struct tally_diag *diag)
{
    struct witness_follower *follower = &service->follower;
    const char *token = settings->token_file, *url = settings->log_urls;
    enum tally_err err = token == NULL ? TALLY_OK
                                       : http_secrets_open(token, "token", runtime_log, NULL,
                                                           &service->tokens, diag);

    if (err != TALLY_OK) return err;
    if (url == NULL) url = trust_chain_now(service->witness->chain)->log_url;
    if (url[0] == '\0') url = service->witness->documents_url;
    if (url[0] == '\0')
        return fail(diag, TALLY_E_INVALID,
                    "the trust file has no URL for the log; give it with --from-log");
    err = remote_urls_parse(url, settings->log_urls != NULL ? "--from-log" : "the trust file",
                            &follower->urls, diag);
    for (size_t i = 0; i < follower->urls.count && err == TALLY_OK; i++)
        err = remote_log_open(follower->urls.list[i], &settings->certificate,
                              settings->timeout_ms, &follower->servers[i].log, diag);
    if (err != TALLY_OK) return err;
    follower->log = follower->servers[0].log;
    return witness_alerts_open(service->witness, settings, &follower->alerts, diag);
}

/* With a public URL, the witness is behind a proxy, and its own URL is that of the proxy. */
static enum tally_err complete_listen(struct service *service, struct http_listen *listen,
                                      struct tally_diag *diag)
{
    const struct witness *witness = service->witness;
    struct http_url url;

    if (listen->public_url != NULL || !http_url_parse_base(witness->url, &url)) {
        if (listen->address == NULL) listen->address = WITNESS_ADDRESS;
        return TALLY_OK;
    }
    const bool six = strchr(url.host, ':') != NULL;
    const char *host = six ? "::" : "0.0.0.0";

    if (http_host_is_loopback(url.host))
        host = strcmp(url.host, "localhost") == 0 ? "127.0.0.1" : url.host;
    (void)snprintf(service->address, sizeof service->address, six ? "[%s]:%u" : "%s:%u", host,
                   url.port);
    if (listen->address == NULL) listen->address = service->address;
    listen->public_url = witness->url;
    if (!url.tls || listen->certificate != NULL || listen->key != NULL) return TALLY_OK;
    if (!key_authority_issue(&witness->key, url.host, &service->certificate))
        return fail(
            diag, TALLY_E_IO,
            "cannot create an HTTPS certificate; give one with --tls-cert and --tls-key");
    listen->certificate = listen->key = service->certificate.path;
    return TALLY_OK;
}

static enum tally_err listen_on(struct service *service, const struct http_listen *listen,
                                struct tally_diag *diag)
{
    struct witness *witness = service->witness;
    const struct http_server_options options = {
        .address = listen->address,
        .certificate = listen->certificate,
        .key = listen->key,
        .public_url = listen->public_url,
        .any_site = true,
        .body_max = ADD_CHECKPOINT_BODY_MAX,
        .connections = TILES_CONNECTIONS,
        .screen = screen,
        .handle = handle,
        .refuse = tiles_refuse,
        .context = service,
    };
    struct tally_hash digest;

    hash_sha256(witness->origin, strlen(witness->origin), &digest);
    (void)snprintf(service->prefix, sizeof service->prefix, "/%s/", OUT_HEX(digest.bytes));
    service->site =
        (struct tiles_site){witness->copy, service->prefix,
                            service->tokens != NULL || witness->url[0] != '\0' ||
                                service->follower.settings.certificate.cert_file != NULL};
    return runtime_listen(&options, &witness->server, diag);
}

static void announce(const struct service *service)
{
    struct output *output = service->witness->output;
    const char *url = http_server_url(service->witness->server);

    if (service->site.is_private && service->tokens == NULL)
        output_note(output, "accepting checkpoints at %s", url);
    else
        output_note(output, "accepting checkpoints at %s, and serving the copy at %s%s", url,
                    url, service->prefix + 1);
    if (!output->json) return;
    json_t *line = json_pack("{s:s, s:s, s:s+}", "type", "listening", "url", url, "copy_url",
                             url, service->prefix + 1);

    (void)json_dumpf(line, output->out, JSON_COMPACT);
    (void)fputc('\n', output->out);
    (void)fflush(output->out);
    json_decref(line);
}

static enum tally_err follow_log(void *context)
{
    struct witness_follower *follower = context;
    struct tally_diag diag = {""};

    return output_fail(follower->witness->output, witness_follow(follower, &diag), &diag);
}

enum tally_err witness_serve(struct witness *witness, const struct witness_settings *settings,
                             struct tally_diag *diag)
{
    struct service *service = &the_service;
    struct http_listen listen = settings->listen;

    *service = (struct service){
        .witness = witness,
        .follower = {.witness = witness, .settings = *settings},
        .monitored = {.unready = unready,
                      .metrics = put_metrics,
                      .context = service,
                      .expiring.files[EXPIRY_READER] = settings->certificate.cert_file,
                      .expiring.files[EXPIRY_HTTPS] = settings->listen.certificate}};
    enum tally_err err = open_follower(service, settings, diag);

    if (err == TALLY_OK)
        err = runtime_open(witness->output, &settings->runtime, &service->monitored, diag);
    if (err == TALLY_OK) err = complete_listen(service, &listen, diag);
    if (err == TALLY_OK) err = listen_on(service, &listen, diag);
    if (err != TALLY_OK) {
        witness_alerts_close(service->follower.alerts);
        for (size_t i = 0; i < REMOTE_URLS_MAX; i++)
            remote_log_close(service->follower.servers[i].log);
        http_secrets_close(service->tokens);
        return err;
    }
    announce(service);
    runtime_start(follow_log, &service->follower);
    runtime_exit(runtime_run());
}
