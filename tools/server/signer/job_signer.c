/* A token is checked twice: before the body is read, so that strangers cannot occupy workers or
 * memory, and again by the worker, so that a slow upload cannot outlast the token.
 *
 * The key signs only a message that this file computes from events that passed every check. A
 * signature is logged before it is sent. The log never has a token or a salt. */
#include "server/signer/job_signer.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/os/clock.h"
#include "base/text/base64.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/keys/public_file.h"
#include "server/api/call.h"
#include "server/runtime/metrics.h"
#include "server/signer/batch_checks.h"
#include "server/signer/job_limits.h"

#define JOB_PATH  "/v1/job"
#define SIGN_PATH "/v1/sign"

enum {
    BODY_MAX = 2 * LIMIT_BLOCK_SIZE, /* a whole block in base64, with its salts */
    CONNECTIONS = 512,
};

struct job_signer {
    struct output *output;
    const struct signer_config *config;
    struct key_cache *caches[SIGN_IN_ISSUERS_MAX];
    struct job_limits *limits;
    struct monitored monitored;
    _Atomic uint64_t signatures, refusals, key_failures;
};

/* One pass over a request. */
struct exchange {
    struct job_signer *signer;
    const struct http_request *request;
    struct region *region;
    struct job job;
    struct refusal refusal;
};

/* ---- responses ------------------------------------------------------------------------- */

static const char *caller_of(const struct exchange *exchange)
{
    const struct job *job = &exchange->job;
    const char *peer = exchange->request->peer;

    if (job->label == NULL) return region_printf(exchange->region, "peer=%s", peer);
    if (job->rule == NULL)
        return region_printf(exchange->region, "peer=%s %s", peer, job->label);
    return region_printf(exchange->region, "peer=%s service=%s rule=%u %s", peer,
                         job->rule->service, job->rule->line, job->label);
}

static struct http_response refuse(const struct exchange *exchange)
{
    const struct refusal *refusal = &exchange->refusal;
    enum tally_err err = refusal->status >= 429 ? TALLY_E_BUSY : TALLY_E_MALFORMED;

    if (refusal->status == 401 || refusal->status == 403) err = TALLY_E_ACCESS;
    if (refusal->status == 413) err = TALLY_E_TOO_LARGE;
    exchange->signer->refusals++;
    output_note(exchange->signer->output, "refused check=%s %s: %s%s%s", refusal->check,
                caller_of(exchange), refusal->detail, refusal->report == NULL ? "" : "; ",
                refusal->report == NULL ? "" : refusal->report);
    struct http_response response = problem_response(
        refusal->status, err, refusal->detail, json_pack("{s:s}", "check", refusal->check));

    if (refusal->retry_after_s != 0)
        http_response_header(&response, "Retry-After",
                             region_printf(exchange->region, "%u", refusal->retry_after_s));
    return response;
}

/* Releases the object. */
static struct http_response answer(json_t *object)
{
    char *text = allocated(json_dumps(object, JSON_COMPACT));

    json_decref(object);
    return (struct http_response){
        .status = 200, .type = "application/json", .body = text, .size = strlen(text)};
}

/* ---- routes ---------------------------------------------------------------------------- */

static struct http_response describe_job(const struct job *job)
{
    const struct user_key *key = &job->rule->key->key;
    char public_key[PUBLIC_FILE_TEXT_MAX];
    json_t *authors = json_array();

    (void)public_file_format(key->name, pubkey_unwrap(key->signer.public_key), public_key);
    for (uint32_t i = 0; i < job->authors.count; i++)
        (void)json_array_append_new(authors, json_string(job->authors.items[i]));
    return answer(json_pack("{s:s, s:s, s:o, s:s, s:s}", "service", job->rule->service,
                            "public_key", public_key, "authors", authors, "authors_problem",
                            job->authors_problem == NULL ? "" : job->authors_problem, "job",
                            job->document));
}

/* Only the log has the cause of a failure, because it may describe the key service. */
static bool use_key(struct exchange *exchange, const struct job_batch *checked,
                    struct batch_signer *ret_signed)
{
    struct job_signer *signer = exchange->signer;
    const struct job_rule *rule = exchange->job.rule;
    uint8_t message[BATCH_MESSAGE_BYTES];
    struct tally_diag diag = {""};
    struct tally_hash root;

    batch_root(&checked->batch, &root);
    batch_message(&signer->config->ledger_id, checked->meaning, checked->batch.events_count,
                  &root, message);
    const enum tally_err err = batch_sign_message(message, checked->meaning,
                                                  &rule->key->key.signer, ret_signed, &diag);

    if (err == TALLY_OK) return true;
    signer->key_failures++;
    output_note(signer->output, "cannot use the key of %s (%s): %s", rule->service,
                tally_err_name(err), diag.text);
    return refusal_set(&exchange->refusal, 503, "key",
                       "the signer cannot use the key of %s now; its log has the cause",
                       rule->service);
}

static bool sign_within_limits(struct exchange *exchange, const struct job_batch *checked,
                               struct batch_signer *ret_signed)
{
    struct job_limits *limits = exchange->signer->limits;

    if (checked->has_stop) return use_key(exchange, checked, ret_signed);
    if (!job_limits_enter(limits, &exchange->job, clock_monotonic_ms(), &exchange->refusal))
        return false;
    const bool done = use_key(exchange, checked, ret_signed);

    job_limits_leave(limits, &exchange->job);
    return done;
}

static struct http_response sign_events(struct exchange *exchange)
{
    struct job_signer *signer = exchange->signer;
    char signature[BASE64_TEXT_SIZE(SIGN_SIGNATURE_BYTES) + 1] = "";
    struct job_batch checked;
    struct batch_signer result;

    if (!job_batch_check(exchange->region, &signer->config->ledger_id, &exchange->job,
                         exchange->request->body, &checked, &exchange->refusal) ||
        !sign_within_limits(exchange, &checked, &result))
        return refuse(exchange);
    const char *caller = caller_of(exchange);

    signer->signatures++;
    for (uint32_t i = 0; i < checked.batch.events_count; i++) {
        const struct event *event = &checked.batch.events[i];

        output_note(signer->output, "signed event=%s type=%s subject=%s %s",
                    OUT_HEX(event->hash.bytes), event_type_name(event->type), event->subject,
                    caller);
    }
    base64_encode(result.signature, sizeof result.signature, signature);
    return answer(json_pack("{s:s}", "signature", signature));
}

/* ---- the listener ---------------------------------------------------------------------- */

static enum job_verdict begin(struct job_signer *signer, const struct http_request *request,
                              struct exchange *ret_exchange)
{
    *ret_exchange =
        (struct exchange){.signer = signer, .request = request, .region = region_open()};
    const enum job_verdict verdict =
        job_check(ret_exchange->region, signer->config, signer->caches, request,
                  &ret_exchange->job, &ret_exchange->refusal);

    if (ret_exchange->job.rule != NULL)
        http_note_caller(request, ret_exchange->job.rule->service);
    return verdict;
}

static bool screen_route(const struct http_request *request, struct http_response *ret_response)
{
    const bool signs = strcmp(request->path, SIGN_PATH) == 0;

    if (!signs && strcmp(request->path, JOB_PATH) != 0) {
        *ret_response = problem_refuse(
            NULL, 404, "this is a signer, whose paths are " JOB_PATH " and " SIGN_PATH);
        return true;
    }
    if (signs ? strcmp(request->method, "POST") == 0 : http_is_read(request)) return false;
    *ret_response = problem_refuse(NULL, 405, "this path does not accept the request's method");
    http_response_header(ret_response, "Allow", signs ? "POST" : "GET, HEAD");
    return true;
}

static bool screen(void *context, struct http_request *request,
                   struct http_response *ret_response)
{
    struct exchange exchange;
    bool answered = true;

    if (screen_route(request, ret_response)) return true;
    const enum job_verdict verdict = begin(context, request, &exchange);

    if (verdict == JOB_UNDECIDED && !request->expired)
        *ret_response = http_park(KEY_CACHE_WAIT_MS + KEY_CACHE_PAUSE_MS);
    else if (verdict != JOB_ACCEPTED)
        *ret_response = refuse(&exchange);
    else if (http_is_read(request))
        *ret_response = describe_job(&exchange.job);
    else
        answered = false;
    region_close(exchange.region);
    return answered;
}

static struct http_response handle(void *context, const struct http_request *request)
{
    struct exchange exchange;
    const bool accepted = begin(context, request, &exchange) == JOB_ACCEPTED;
    const struct http_response response = accepted ? sign_events(&exchange) : refuse(&exchange);

    region_close(exchange.region);
    return response;
}

static struct http_server_options listener_options(struct job_signer *signer)
{
    const struct http_listen *listen = &signer->config->listen;

    return (struct http_server_options){.address = listen->address,
                                        .certificate = listen->certificate,
                                        .key = listen->key,
                                        .public_url = listen->public_url,
                                        .any_site = true,
                                        .body_max = BODY_MAX,
                                        .workers = JOB_LIMITS_WORKERS,
                                        .connections = CONNECTIONS,
                                        .screen = screen,
                                        .handle = handle,
                                        .refuse = problem_refuse,
                                        .context = signer};
}

/* ---- monitoring ------------------------------------------------------------------------ */

/* One issuer's outage must not take the signer away from the jobs of the others. */
static const char *unready(void *context)
{
    const struct job_signer *signer = context;

    for (uint32_t i = 0; i < signer->config->issuers_count; i++)
        if (key_cache_health(signer->caches[i]).keys > 0) return NULL;
    return "the signer has no keys of any issuer";
}

static void put_metrics(void *context, FILE *out)
{
    const struct job_signer *signer = context;

    metrics_put(out, "tally_signer_signatures_total", "Batches that were signed.",
                (double)signer->signatures);
    metrics_put(out, "tally_signer_refusals_total", "Requests that failed a check.",
                (double)signer->refusals);
    metrics_put(out, "tally_signer_key_failures_total", "Failed attempts to use a key.",
                (double)signer->key_failures);
    key_cache_metrics(signer->caches, signer->config->issuers_count, out);
}

/* ---- the process ----------------------------------------------------------------------- */

static enum tally_err open_caches(struct job_signer *signer, struct tally_diag *diag)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < signer->config->issuers_count && err == TALLY_OK; i++)
        err = key_cache_open(&signer->config->issuers[i].oidc, NULL, &signer->caches[i], diag);
    return err;
}

static void close_caches(struct job_signer *signer)
{
    for (uint32_t i = 0; i < signer->config->issuers_count; i++)
        key_cache_close(signer->caches[i]);
}

enum tally_err job_signer_check(struct output *output, const struct signer_config *config)
{
    struct job_signer signer = {.output = output, .config = config};
    const struct http_server_options options = listener_options(&signer);
    struct tally_diag diag = {""};
    enum tally_err err = open_caches(&signer, &diag);

    if (err == TALLY_OK) err = http_server_check(&options, &diag);
    close_caches(&signer);
    return err == TALLY_OK ? err : output_fail(output, err, &diag);
}

enum tally_err job_signer_run(struct output *output, const struct signer_config *config)
{
    struct job_signer signer = {
        .output = output,
        .config = config,
        .limits = job_limits_open(config),
        .monitored = {.unready = unready,
                      .metrics = put_metrics,
                      .context = &signer,
                      .expiring.files[EXPIRY_HTTPS] = config->listen.certificate}};
    const struct http_server_options options = listener_options(&signer);
    struct http_server *listener = NULL;
    struct tally_diag diag = {""};
    enum tally_err err = open_caches(&signer, &diag);

    if (err == TALLY_OK) err = runtime_open(output, &config->runtime, &signer.monitored, &diag);
    if (err == TALLY_OK) err = runtime_listen(&options, &listener, &diag);
    if (err != TALLY_OK) {
        close_caches(&signer);
        return output_fail(output, err, &diag);
    }
    for (uint32_t i = 0; i < config->issuers_count; i++)
        key_cache_start(signer.caches[i], listener);
    (void)fprintf(output->out, "%s\n", http_server_url(listener));
    (void)fflush(output->out);
    runtime_exit(runtime_run());
}
