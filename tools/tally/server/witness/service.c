#include "server/witness/service.h"

#include <jansson.h>
#include <string.h>

#include "base/os/clock.h"
#include "crypto/hash.h"
#include "formats/note/add_checkpoint.h"
#include "http_server/bearer.h"
#include "output/out.h"
#include "server/runtime/metrics.h"
#include "server/tiles/read.h"
#include "server/witness/cosign.h"
#include "server/witness/follow.h"

enum { SECOND_MS = 1000 };

/* The HTTP server lives until the process exits, and so does what it reads. */
static struct service {
    struct witness *witness;
    struct witness_follower follower;
    struct tiles_site site;
    char prefix[OUT_HEX_SIZE + 2];
    struct http_secrets *tokens; /* or NULL */
    struct monitored monitored;
    uint64_t wait_ms;
} the_service;

/* ---- requests ---- */

static const char *unready(void *context)
{
    const struct service *service = context;

    return service->witness->halted
               ? "the witness has stopped signing; run 'tally witness status'"
               : NULL;
}

static void put_metrics(void *context, FILE *out)
{
    const struct service *service = context;
    struct witness *witness = service->witness;

    witness_lock(witness);
    const uint64_t audited = witness->audited.size, cosigned = witness->cosigned.size;

    witness_unlock(witness);
    const uint64_t copied = tile_folder_size(witness->copy, TILE_LATEST);
    const uint64_t seen = witness->latest_size, latest = seen > copied ? seen : copied;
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
                "Time since the audited tree was the log's newest.",
                (double)(clock_monotonic_ms() - current_ms) / SECOND_MS);
    metrics_put(out, "tally_witness_cosignatures_total",
                "Cosignatures since the process started.", (double)witness->cosignatures);
    metrics_put(out, "tally_witness_stopped", "1 if the witness has stopped signing.",
                witness->halted);
    metrics_put_free_space(out, witness->folder);
    witness_alerts_metrics(service->follower.alerts, out);
}

static bool is_submission(const struct http_request *request)
{
    return strcmp(request->path, "/" ADD_CHECKPOINT_PATH) == 0;
}

static struct http_response handle(void *context, const struct http_request *request)
{
    struct service *service = context;
    const char *method = request->method;

    if (is_submission(request) && strcmp(method, "POST") == 0)
        return witness_cosign(service->witness, request, (uint32_t)service->wait_ms);
    if (is_submission(request)) {
        struct http_response response = tiles_refuse(NULL, 405, "use POST");

        http_response_header(&response, "Allow", "POST");
        return response;
    }
    if (strcmp(request->path, "/metrics") == 0 &&
        (strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0))
        return monitoring_metrics(&service->monitored, TILES_TEXT);
    return tiles_read(&service->site, request);
}

/* The members' signatures authenticate a submission, and tlog-witness has no other
 * credential. */
static bool screen(void *context, struct http_request *request,
                   struct http_response *ret_response)
{
    const struct service *service = context;

    if (service->tokens == NULL || is_submission(request) ||
        http_secrets_have(service->tokens, http_bearer(request)))
        return false;
    *ret_response = tiles_refuse(
        NULL, 401, "this witness requires the header 'Authorization: Bearer TOKEN'");
    http_response_header(ret_response, "WWW-Authenticate", "Bearer");
    return true;
}

/* ---- starting ---- */

static enum tally_err open_follower(struct service *service,
                                    const struct witness_settings *settings,
                                    struct tally_diag *diag)
{
    struct witness_follower *follower = &service->follower;
    const char *token = settings->token_file, *url = settings->log_url;
    enum tally_err err = token == NULL ? TALLY_OK
                                       : http_secrets_open(token, "token", runtime_log, NULL,
                                                           &service->tokens, diag);

    if (err != TALLY_OK) return err;
    if (url == NULL) url = trust_chain_now(service->witness->chain)->log_url;
    if (url[0] == '\0') {
        tally_diag_set(diag, "the trust file has no URL for the log; give it with --from-log");
        return TALLY_E_INVALID;
    }
    err = remote_log_open(url, settings->timeout_ms, &follower->log, diag);
    if (err != TALLY_OK) return err;
    return witness_alerts_open(service->witness, settings->watch, settings->program,
                               settings->alerts_from, &follower->alerts, diag);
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
    char hex[OUT_HEX_SIZE];

    hash_sha256(witness->origin, strlen(witness->origin), &digest);
    (void)snprintf(service->prefix, sizeof service->prefix, "/%s/", out_hex(digest.bytes, hex));
    service->site =
        (struct tiles_site){witness->copy, service->prefix, service->tokens != NULL};
    return runtime_listen(&options, &witness->server, diag);
}

static void announce(const struct service *service)
{
    struct output *output = service->witness->output;
    const char *url = http_server_url(service->witness->server);

    output_note(output, "accepting checkpoints at %s, and serving the copy at %s%s", url, url,
                service->prefix + 1);
    if (!output->json) return;
    json_t *line = json_pack("{s:s, s:s, s:s+}", "type", "listening", "url", url, "copy_url",
                             url, service->prefix + 1);

    (void)json_dumpf(line, output->out, JSON_COMPACT);
    (void)fputc('\n', output->out);
    (void)fflush(output->out);
    json_decref(line);
}

static enum tally_err follow(void *context)
{
    struct witness_follower *follower = context;
    struct tally_diag diag = {""};

    return output_fail(follower->witness->output, witness_follow(follower, &diag), &diag);
}

enum tally_err witness_serve(struct witness *witness, const struct witness_settings *settings,
                             struct tally_diag *diag)
{
    struct service *service = &the_service;

    *service =
        (struct service){.witness = witness,
                         .follower = {.witness = witness,
                                      .interval_ms = settings->interval_ms,
                                      .patience_ms = settings->alert_after_ms},
                         .monitored = {unready,
                                       put_metrics,
                                       service,
                                       {.files[EXPIRY_HTTPS] = settings->listen.certificate}},
                         .wait_ms = settings->wait_ms};
    witness->threads = settings->threads;
    enum tally_err err = open_follower(service, settings, diag);

    if (err == TALLY_OK)
        err = runtime_open(witness->output, &settings->runtime, &service->monitored, diag);
    if (err == TALLY_OK) err = listen_on(service, &settings->listen, diag);
    if (err != TALLY_OK) {
        witness_alerts_close(service->follower.alerts);
        remote_log_close(service->follower.log);
        http_secrets_close(service->tokens);
        return err;
    }
    announce(service);
    runtime_start(follow, &service->follower);
    runtime_exit(runtime_run());
}
