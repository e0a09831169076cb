/* Runs the parts of a server, and routes each request to a part that its caller may use.
 *
 * /v1/ belongs to the API, which includes documents. The tile server has the paths of
 * tile_server_owns(), /join/ has the invitations, and the console has all others.
 *
 * If only one part is switched on, it also answers the paths of the others.
 *
 * Each request is screened by its head, and only then read and handled by a worker. Screening
 * does not block. It serves the console's files, and refuses a body before it is read if its
 * caller lacks access. The API's dispatcher checks the access level of every route itself. */
#include "server/serve/server.h"

#include <stdlib.h>
#include <string.h>

#include "auditor/log/cluster.h"
#include "auditor/log/mirror/follow.h"
#include "base/count.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "bucket/diagnosis.h"
#include "client/documents/inventory.h"
#include "crypto/keys/key_source.h"
#include "crypto/keys/keyfile.h"
#include "http_server/bearer.h"
#include "program/allocated.h"
#include "server/api/api_mirror.h"
#include "server/api/caller_workers.h"
#include "server/api/key_callers.h"
#include "server/api/key_readers.h"
#include "server/api/routes.h"
#include "server/api/signature_sweep.h"
#include "server/api/writer.h"
#include "server/console/download_content.h"
#include "server/console/pages.h"
#include "server/console/queries.h"
#include "server/console/readers.h"
#include "server/serve/access_watch.h"
#include "server/serve/anonymous.h"
#include "server/serve/callers.h"
#include "server/serve/invitation.h"
#include "server/serve/log_readers.h"
#include "server/serve/readiness.h"
#include "server/sign_in/rule_warnings.h"
#include "server/sign_in/sign_in.h"
#include "server/signatures/signature_requests.h"
#include "server/tiles/read.h"
#include "wire/http/key_credential.h"

/* ---- the parts ------------------------------------------------------------------------- */

enum {
    GATEWAY_WORKERS = CALLER_WORKERS_SHARED + 16,
    TILES_BODY_MAX = 64 * 1024, /* no path takes a body, but a POST should get status 405 */
};

enum part { PART_INVITATIONS, PART_API, PART_TILES, PART_CONSOLE };

static enum part part_of(const struct server *server, const char *path)
{
    if (server->settings->gateway && text_begins(path, INVITATION_PATH))
        return PART_INVITATIONS;
    if (server->tiles != NULL && (server->api == NULL || tile_server_owns(path)))
        return PART_TILES;
    return server->settings->console && !routes_own(path) ? PART_CONSOLE : PART_API;
}

/* ---- the console ----------------------------------------------------------------------- */

/* The start page's script begins the sign-in, because only it sees the address after #. */
static struct http_response ask_to_sign_in(const struct caller *caller, bool start)
{
    const struct page *page = page_named("index.html");
    const unsigned status = caller_refusal_status(caller);

    if (start) return http_response_copy(status, page->type, page->text);
    return problem_refuse(NULL, status,
                          caller->refusal != NULL
                              ? caller->refusal
                              : "the request has no session; sign in first");
}

static bool screen_console(const struct server *server, const struct http_request *request,
                           struct http_response *ret_response)
{
    const char *path = request->path;
    const bool start = strcmp(path, "/") == 0;

    if (!http_is_read(request)) {
        *ret_response =
            http_response_text(405, "the console accepts only GET and HEAD requests\n");
        http_response_header(ret_response, "Allow", "GET, HEAD");
        return true;
    }
    if (strcmp(path, SIGN_IN_STATUS_PATH) == 0) {
        const struct caller caller = callers_presume(server, request);

        *ret_response = sign_in_status(server->sign_in, request, &caller);
        return true;
    }
    const bool enters = start && server->readers != NULL && http_query(request, "link") != NULL;

    /* The files are public. A browser that comes from another site sends its cookie only with
     * the requests that follow the start page. */
    if (enters || (start && !request->cross_site) || text_begins(path, "/api/")) {
        const struct caller caller = callers_presume(server, request);

        if (!enters && caller.access < ACCESS_FULL && sign_in_has_console(server->sign_in)) {
            *ret_response = ask_to_sign_in(&caller, start);
            return true;
        }
        if (enters || caller.access < ACCESS_FULL) {
            *ret_response = caller.refusal != NULL ? console_refuse_caller(&caller, request)
                            : enters ? console_readers_enter(server->readers, request)
                                     : console_readers_refuse(server->readers, request);
            return true;
        }
    }
    if (text_begins(path, "/api/")) return false;
    const struct page *page = page_named(start ? "index.html" : path + 1);

    *ret_response = page != NULL ? page_response(page, request)
                                 : http_response_text(404, "the console has no such page\n");
    return true;
}

/* ---- the API --------------------------------------------------------------------------- */

#define API_IS_OFF "the API of this server is switched off"

/* Without the gateway, the API exists for the console's pages and for documents. */
static bool screen_api(const struct server *server, const struct http_request *request,
                       struct http_response *ret_response)
{
    const struct server_settings *settings = server->settings;

    if (settings->gateway ||
        ((text_begins(request->path, "/v1/documents") ||
          text_begins(request->path, "/v1/purges/")) &&
         (!settings->console || settings->upload_quota > 0 || settings->key_access)))
        return false;
    if (settings->console && text_begins(request->path, route_signature_requests.path) &&
        key_callers_offered(server->api, request))
        return false;
    const struct caller caller = callers_presume(server, request);
    const bool may_be_stop = caller.may_stop && strcmp(request->path, route_batch.path) == 0;

    if (!settings->console)
        *ret_response = problem_response(404, TALLY_E_NOT_FOUND, API_IS_OFF, NULL);
    else if (caller.access < ACCESS_FULL && !may_be_stop &&
             !(caller.access == ACCESS_NONE && caller.refusal != NULL))
        *ret_response = sign_in_has_console(server->sign_in)
                            ? ask_to_sign_in(&caller, false)
                            : problem_refuse(NULL, 403,
                                             caller.refusal != NULL
                                                 ? caller.refusal
                                                 : "the request has no valid access link; open "
                                                   "one in this browser first");
    else if (caller.access == ACCESS_FULL && strcmp(request->path, route_rpc.path) == 0)
        *ret_response = problem_response(404, TALLY_E_NOT_FOUND, API_IS_OFF, NULL);
    else
        return false;
    return true;
}

static bool screen_body(const struct server *server, struct http_request *request,
                        struct http_response *ret_response)
{
    if (!request->has_body) return false;
    const struct caller caller = callers_presume(server, request);

    if (routes_screen(server->api, &caller, request, ret_response)) return true;
    if (caller.access != ACCESS_FULL && !key_callers_known(server->api, request))
        request->body_max = min_u64(request->body_max, HTTP_SMALL_BODY);
    return false;
}

/* ---- tiles ----------------------------------------------------------------------------- */

/* Returns false and a refusal unless the request's key reads. */
static bool identify_key(const struct server *server, const struct http_request *request,
                         bool final, struct caller *caller, struct http_response *ret_response)
{
    struct call call;
    enum tally_err err = call_begin(&call, server->api, &(struct caller){}, request);

    if (err == TALLY_OK) err = key_callers_admit(&call);
    if (err == TALLY_OK && final) err = key_readers_confirm(&call);
    *caller = call.caller;
    struct http_response problem = call_end(&call, err == TALLY_OK ? TALLY_E_ACCESS : err);

    if (err != TALLY_OK) *ret_response = tiles_refuse(NULL, problem.status, call.diag.text);
    http_response_free(&problem);
    return err == TALLY_OK;
}

/* A gate may read proofs and hashes, but no records. */
static bool refuse_tiles(const struct server *server, const struct http_request *request,
                         bool final, struct http_response *ret_response)
{
    if (!server->settings->tiles->is_private) return false;
    struct caller caller;

    if (!key_callers_reads(server->api, request))
        caller = (final ? callers_identify : callers_presume)(server, request);
    else if (!identify_key(server, request, final, &caller, ret_response))
        return true;
    if (caller.access == ACCESS_FULL ||
        (caller.access == ACCESS_GATE && !text_begins(request->path, "/tile/entries")))
        return false;
    if (caller.refusal != NULL)
        *ret_response = tiles_refuse(NULL, caller_refusal_status(&caller), caller.refusal);
    else if (caller.access == ACCESS_GATE && !caller.anonymous)
        *ret_response = tiles_refuse(NULL, 403, "reading records requires full access");
    else
        *ret_response = tiles_refuse(
            NULL, 401, "this log requires the header 'Authorization: Bearer TOKEN'");
    return true;
}

static struct http_response handle_tiles(const struct server *server,
                                         const struct http_request *request)
{
    struct http_response refusal;

    if (refuse_tiles(server, request, true, &refusal)) return refusal;
    return http_is_read(request) && strcmp(request->path, "/metrics") == 0
               ? monitoring_metrics(&server->monitored, TILES_TEXT)
               : tile_server_handle(server->tiles, request);
}

/* ---- the listener ---------------------------------------------------------------------- */

/* A balancer probes by IP address and without credentials, even while every worker is busy. */
static bool answer_health(void *context, const struct http_request *request,
                          struct http_response *ret_response)
{
    const struct server *server = context;

    if (server->api == NULL || strcmp(request->path, route_health.path) != 0) return false;
    *ret_response = routes_serve(server->api, &(struct caller){.access = ACCESS_NONE}, request);
    return true;
}

static bool screen_part(const struct server *server, struct http_request *request,
                        struct http_response *ret_response)
{
    anonymous_take_secret(server->anonymous, request);
    const enum part part = part_of(server, request->path);

    if (sign_in_hold(server->sign_in, request, ret_response)) return true;
    if (part == PART_API)
        return screen_api(server, request, ret_response) ||
               screen_body(server, request, ret_response);
    request->body_max = min_u64(request->body_max, HTTP_SMALL_BODY);
    if (part == PART_INVITATIONS || sign_in_owns(server->sign_in, request->path)) return false;
    return part == PART_TILES ? refuse_tiles(server, request, false, ret_response)
                              : screen_console(server, request, ret_response);
}

static struct http_response handle_part(const struct server *server,
                                        const struct http_request *request)
{
    const enum part part = part_of(server, request->path);

    if (part == PART_INVITATIONS) return invitation_handle(server, request);
    if (sign_in_owns(server->sign_in, request->path))
        return sign_in_handle(server->sign_in, request);
    if (part == PART_TILES) return handle_tiles(server, request);
    const struct caller caller = callers_identify(server, request);

    return routes_serve(server->api, &caller, request);
}

/* Tells a client whether to sign with its key. */
static void offer_keys(const struct server *server, const struct http_request *request,
                       struct http_response *response)
{
    if (server->settings->access.enrolled_keys &&
        (response->status == 401 ||
         (response->status == 200 && text_begins(request->path, INVITATION_PATH))))
        http_response_header(response, READ_CREDENTIAL_OFFER,
                             OUT_HEX(server->api->keys_ledger.bytes));
}

static bool screen(void *context, struct http_request *request,
                   struct http_response *ret_response)
{
    const bool answered = screen_part(context, request, ret_response);

    if (answered) offer_keys(context, request, ret_response);
    return answered;
}

static struct http_response handle(void *context, const struct http_request *request)
{
    struct http_response response = handle_part(context, request);

    offer_keys(context, request, &response);
    return response;
}

static size_t body_max(const struct server_settings *settings)
{
    if (settings->sidecar_key != NULL) return max_u64(settings->upload_size, ROUTE_COMMAND_MAX);
    if (settings->upload_quota > 0 && settings->upload_size > ROUTE_BODY_MAX)
        return settings->upload_size;
    if (settings->gateway || settings->console || settings->upload_quota > 0)
        return ROUTE_BODY_MAX;
    return TILES_BODY_MAX;
}

/* Returns the options of the main listener. */
static struct http_server_options dispatch_options(struct server *server)
{
    const struct server_settings *settings = server->settings;
    const bool tiles_alone =
        !settings->console && !settings->gateway && settings->api.documents == NULL;

    return (struct http_server_options){
        .address = settings->listen.address,
        .certificate = settings->listen.certificate,
        .key = settings->listen.key,
        .client_ca = settings->access.client_ca,
        .public_url = settings->listen.public_url,
        .proxy_secret_file = settings->access.proxy_secret_file,
        .any_site = tiles_alone && !settings->access.log_readers &&
                    settings->access.client_ca == NULL &&
                    settings->access.proxy_secret_file == NULL,
        .entry_path = sign_in_has_console(server->sign_in) ? SIGN_IN_PATH : NULL,
        .body_max = body_max(settings),
        /* A slow bucket can hold only the workers that are added for it. */
        .workers = (settings->gateway ? GATEWAY_WORKERS : HTTP_WORKERS) +
                   (settings->api.bucket == NULL ? 0U : BUCKET_REQUESTS_MAX),
        .connections = settings->connections,
        .idle_ms = settings->idle_ms,
        .probe = answer_health,
        .screen = screen,
        .handle = handle,
        .refuse = tiles_alone         ? tiles_refuse
                  : settings->gateway ? problem_refuse
                                      : NULL,
        .context = server,
    };
}

/* ---- opening --------------------------------------------------------------------------- */

static enum tally_err printed(const struct server *server, enum tally_err err,
                              const struct tally_diag *diag)
{
    return err == TALLY_OK ? err : output_fail(server->output, err, diag);
}

static enum tally_err open_access(struct server *server)
{
    const struct server_settings *settings = server->settings;
    struct tally_diag diag = {""};
    enum tally_err err = sign_init();

    if (err == TALLY_OK) err = cluster_check_ca(&settings->api.cluster, &diag);
    if (err == TALLY_OK) err = sign_in_open(settings->access.oidc, &server->sign_in, &diag);
    if (err == TALLY_OK && settings->access.tokens != NULL)
        err = tokens_open(settings->access.tokens, server->output, &server->tokens, &diag);
    if (err == TALLY_OK && settings->access.token_file != NULL)
        err = http_secrets_open(settings->access.token_file, "token", runtime_log, NULL,
                                &server->plain_tokens, &diag);
    if (err == TALLY_OK && settings->access.links_by != NULL)
        err = console_readers_open(settings->access.links_by, server->output, &server->readers,
                                   &diag);
    return printed(server, err, &diag);
}

/* A console alone can show the ledger without a writer, so it tolerates an unusable trust
 * file. */
static bool is_console_alone(const struct server_settings *settings)
{
    return settings->console && !settings->gateway && settings->tiles == NULL;
}

static enum tally_err open_writer(struct server *server)
{
    const struct server_settings *settings = server->settings;
    const char *key = settings->sidecar_key;
    struct tally_diag diag = {""};
    enum tally_err err = key == NULL ? TALLY_OK : keyfile_user_load(key, &server->key, &diag);

    if (err == TALLY_OK && key != NULL) /* a passphrase is needed now, not during a request */
        err = key_source_unlock(&server->key.signer, bytes_of(NULL, 0), &diag);
    if (err == TALLY_OK)
        err = writer_open(server->api, key == NULL ? NULL : &server->key.signer,
                          settings->sidecar_state, &diag);
    if (err == TALLY_OK || !is_console_alone(settings)) return printed(server, err, &diag);
    output_note(server->output, "the console is read-only: %s", diag.text);
    return TALLY_OK;
}

static enum tally_err let_keys_read(struct server *server)
{
    struct source source = {.directory = NULL};
    const enum tally_err err =
        source_load_trust(server->output, server->settings->api.cluster.trust_file, &source);

    if (err == TALLY_OK) server->api->keys_ledger = source.trust->ledger_id;
    source_close(&source);
    return err;
}

static enum tally_err open_api(struct server *server)
{
    const struct server_settings *settings = server->settings;
    struct api *api = server->api = api_open(server->output, &settings->api);
    enum tally_err err = is_console_alone(settings) ? TALLY_OK : api_check(api);

    if (err == TALLY_OK) err = api_open_documents(api);
    api->console_queries = settings->console ? console_queries : NULL;
    api->signature_requests = server->signature_requests;
    api->upload_quota = settings->upload_quota;
    api->upload_size = settings->upload_size;
    api->key_access = api->documents != NULL && settings->key_access;
    api->keys_read_all = settings->keys_read_all;
    if (err == TALLY_OK && settings->access.enrolled_keys) err = let_keys_read(server);
    if (err == TALLY_OK && !settings->read_only && settings->api.cluster.trust_file != NULL)
        err = open_writer(server);
    api->read_only = settings->read_only || (settings->console && api->writer == NULL);
    return err;
}

/* Several `tally notify` with different targets may share a state folder. All but the first
 * then keep a temporary copy. */
static enum tally_err open_mirror(struct server *server, struct tally_diag *diag)
{
    const struct notifier_options *notifier = server->settings->notifier;
    struct mirror_options folder = server->settings->copy.folder;

    folder.output = server->output;
    const enum tally_err err = mirror_open(&folder, &server->mirror, diag);

    if (err != TALLY_E_BUSY || notifier == NULL || notifier->shared) return err;
    folder.directory = NULL;
    return mirror_open(&folder, &server->mirror, diag);
}

/* An unusable trust file is reported before the folder is created. */
static enum tally_err open_copy(struct server *server)
{
    const struct server_settings *settings = server->settings;
    struct source source = {.directory = NULL};
    struct tally_diag diag = {""};
    enum tally_err err =
        source_load_trust(server->output, settings->copy.follower.log.trust_file, &source);

    if (err == TALLY_OK) err = printed(server, open_mirror(server, &diag), &diag);
    if (err == TALLY_OK && settings->tiles != NULL)
        err = tile_server_open(server->output, settings->tiles, server->mirror,
                               &settings->copy.follower, source.trust, &server->tiles);
    source_close(&source);
    return err;
}

static void close_parts(struct server *server)
{
    notifier_close(server->notifier);
    tile_server_close(server->tiles);
    mirror_close(server->mirror);
    if (server->api != NULL) writer_close(server->api->writer);
    api_close(server->api);
    signature_requests_close(server->signature_requests);
    keyfile_user_wipe(&server->key);
    console_readers_close(server->readers);
    sign_in_close(server->sign_in);
    tokens_close(server->tokens);
    http_secrets_close(server->plain_tokens);
}

/* ---- the document store ---------------------------------------------------------------- */

enum { SAMPLED_RECORDS = 10 * 1000 };

static enum tally_err refuse_any(void *context, const struct document_id *id)
{
    (void)context;
    (void)id;
    return TALLY_E_CONFLICT;
}

/* Warns of retention, and of an empty store. It can be slow, and the process may exit during
 * it, so it uses nothing that server_run() closes. */
static enum tally_err check_store(void *context)
{
    struct api *api = context;
    struct inventory named = {0};
    struct tally_client *client = NULL;
    struct tally_diag diag = {""};
    bool lacks = false;

    if (api->settings.bucket != NULL)
        bucket_warn_of_retention(api->settings.bucket, api->output);
    if (documents_list(api->documents, refuse_any, NULL, &diag) == TALLY_OK &&
        api_take_client(api, &client, &diag) == TALLY_OK)
        (void)!inventory_read(&named, cluster_of(client), SAMPLED_RECORDS, &diag);
    api_return_client(api, client);
    for (uint32_t i = 0; i < named.count; i++) lacks |= !named.entries[i].erased;
    if (lacks)
        output_note(api->output,
                    "warning: the store %s has none of the documents that the log names; copy "
                    "them from the former store or a snapshot with 'tally documents restore'",
                    api->documents->path);
    inventory_close(&named);
    return TALLY_OK;
}

/* ---- running --------------------------------------------------------------------------- */

enum { URL_SIZE = 1024 };

/* Browsers refuse passkeys at an IP address, but allow them at localhost. */
static void announce(const struct server *server, const char *url, char to[URL_SIZE])
{
    static const char *const local[] = {"http://127.0.0.1:", "http://[::1]:"};
    const struct server_settings *settings = server->settings;
    FILE *out = server->output->out;
    const char *start = "";

    for (size_t i = 0; i < COUNT(local); i++)
        if (settings->console && settings->listen.public_url == NULL &&
            text_begins(url, local[i])) {
            start = "http://localhost:";
            url += strlen(local[i]);
        }
    (void)snprintf(to, URL_SIZE, "%s%s%s", start, url, anonymous_secret(server->anonymous));
    (void)fprintf(out, "%s\n", to);
    (void)fflush(out);
}

static void follow_nodes(struct server *server)
{
    struct follower_options options = server->settings->copy.follower;

    if (server->tiles != NULL)
        options.hooks = tile_server_hooks(server->tiles);
    else if (server->settings->copy.folder.shared)
        options.hooks = tiles_follow_unserved(mirror_folder(server->mirror));
    ALLOCATED(follower_start(server->mirror, &options, &server->follower) == TALLY_OK);
    if (server->tiles != NULL) tile_server_start(server->tiles, server->follower);
    api_mirror_share(server->mirror, server->follower);
}

enum tally_err server_run(struct output *output, const struct server_settings *settings)
{
    struct server server = {.output = output, .settings = settings};
    struct http_server *listener = NULL;
    char url[URL_SIZE] = "";
    struct tally_diag diag = {""};
    enum tally_err err = open_access(&server);

    server.monitored = readiness_monitored(&server);
    if (settings->api.bucket != NULL) settings->api.bucket->log = output;
    server.signature_requests = signature_requests_open(settings->signature_requests);
    if (err == TALLY_OK &&
        (settings->console || settings->gateway || settings->api.documents != NULL))
        err = open_api(&server);
    if (err == TALLY_OK && settings->notifier != NULL)
        err = notifier_open(output, settings->notifier, &server.notifier);
    /* `tally notify` keeps its copy in the folder that the notifier creates. */
    if (err == TALLY_OK && settings->copy.folder.directory != NULL) err = open_copy(&server);
    if (err == TALLY_OK)
        err = printed(
            &server, runtime_open(output, &settings->runtime, &server.monitored, &diag), &diag);
    if (err == TALLY_OK && settings->listen.address != NULL) {
        const struct http_server_options options = dispatch_options(&server);

        err = printed(&server, runtime_listen(&options, &listener, &diag), &diag);
    }
    if (err != TALLY_OK) {
        close_parts(&server);
        return err;
    }
    if (server.api != NULL) server.api->server = listener;
    if (listener != NULL) server.anonymous = anonymous_start(&server);
    if (server.mirror != NULL) follow_nodes(&server);
    if (listener != NULL && settings->access.log_readers)
        server.log_readers = log_readers_start(output, settings, http_server_url(listener));
    if (listener != NULL &&
        (callers_can_be_people(&settings->access) || settings->access.log_readers))
        server.watch = access_watch_start(&server);
    if (settings->api.documents != NULL) runtime_start(check_store, server.api);
    if (server.api != NULL && server.notifier != NULL)
        runtime_start(signature_sweep_repeatedly, server.api);
    if (listener != NULL) sign_in_start(server.sign_in, listener);
    mirror_sweep();
    if (listener != NULL) announce(&server, http_server_url(listener), url);
    /* Nobody could follow the links in notifications to such an address. */
    const bool any = strstr(url, "://0.0.0.0:") != NULL || strstr(url, "://[::]:") != NULL;

    if (server.notifier != NULL)
        notifier_start(server.notifier, server.mirror, server.follower,
                       server.signature_requests, settings->console && !any ? url : NULL);
    err = runtime_run();
    follower_stop(server.follower);
    notifier_stop(server.notifier);
    api_mirror_end();
    download_remove_mirror();
    runtime_exit(err);
}

/* The server stores nothing about links, so it cannot tell whether they have scopes. */
static void warn_unscoped(const struct server *server)
{
    const struct access_settings *access = &server->settings->access;
    const char *const callers[] = {
        access->links_by != NULL ? "access links without a scope" : NULL,
        access->proxy != ACCESS_NONE ? "the proxy's requests without " SCOPE_HEADER : NULL,
        sign_in_has_unscoped_rule(server->sign_in) ? "callers whose rule in 'oidc' has no scope"
                                                   : NULL,
        access->client_ca != NULL ? "callers with a certificate" : NULL,
        access->anonymous != ACCESS_NONE ? "anonymous callers" : NULL};

    if (server->settings->api.documents == NULL || access->default_scope[0] != '\0') return;
    if (server->tokens != NULL) tokens_warn_unscoped(server->tokens);
    for (size_t i = 0; i < COUNT(callers); i++)
        if (callers[i] != NULL)
            output_note(server->output,
                        "warning: %s read documents of every team; set 'default_scope' in "
                        "'access' to " SCOPE_NONE ", or to " SCOPE_ALL " if that is intended",
                        callers[i]);
}

enum tally_err server_check(struct output *output, const struct server_settings *settings,
                            bool with_probe)
{
    struct server server = {.output = output, .settings = settings};
    const struct http_server_options options = dispatch_options(&server);
    struct tally_diag diag = {""};
    enum tally_err err = open_access(&server);

    if (err == TALLY_OK) {
        server.api = api_open(output, &settings->api);
        err = api_check(server.api);
    }
    if (err == TALLY_OK && options.address != NULL)
        err = printed(&server, http_server_check(&options, &diag), &diag);
    if (err == TALLY_OK)
        err = printed(&server, sign_in_check_accounts(output, settings->access.oidc, &diag),
                      &diag);
    if (err == TALLY_OK) warn_unscoped(&server);
    if (err == TALLY_OK) rule_warnings_print(output, settings->access.oidc);
    if (err == TALLY_OK && settings->api.bucket != NULL) {
        err = api_open_documents(server.api);
        if (err == TALLY_OK) {
            /* The probe comes first, because its replies can reveal versioning. */
            if (with_probe) err = bucket_run_probe(settings->api.bucket, output);
            bucket_warn_of_retention(settings->api.bucket, output);
        }
    }
    close_parts(&server);
    return err;
}
