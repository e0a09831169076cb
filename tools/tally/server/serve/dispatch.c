/* Each request is screened by its head, and only then read and handled by a worker. Screening
 * does not block. It serves the console's files, and refuses a body before it is read if its
 * caller lacks access. The API's dispatcher checks the access level of every route itself.
 *
 * The first of these that a request has decides who its caller is: a bearer token, a listed
 * client certificate, the proxy's secret. An invalid token therefore gets no access, whatever
 * else it has of these. The console also accepts the cookie of an access link. */
#include "server/serve/dispatch.h"

#include <string.h>
#include <strings.h>

#include "base/text/text.h"
#include "bucket/bucket.h"
#include "server/api/key_callers.h"
#include "server/api/routes.h"
#include "server/console/pages.h"
#include "server/console/readers.h"
#include "server/tiles/read.h"

/* ---- callers --------------------------------------------------------------------------- */

enum tally_err callers_open(const struct access_settings *settings, struct output *output,
                            struct callers *callers, struct tally_diag *diag)
{
    enum tally_err err = TALLY_OK;

    callers->settings = settings;
    if (settings->tokens != NULL)
        err = tokens_open(settings->tokens, output, &callers->tokens, diag);
    if (err == TALLY_OK && settings->token_file != NULL)
        err = http_secrets_open(settings->token_file, "token", runtime_log, NULL,
                                &callers->plain_tokens, diag);
    return err;
}

void callers_close(struct callers *callers)
{
    tokens_close(callers->tokens);
    http_secrets_close(callers->plain_tokens);
}

static bool is_listed(const char *list, const char *name)
{
    while (list != NULL && *list != '\0') {
        const size_t size = strcspn(list, ",");

        if (size > 0 && size == strlen(name) && memcmp(list, name, size) == 0) return true;
        list += size + (list[size] == ',');
    }
    return false;
}

static struct caller caller_of(enum access access, const char *kind, const char *name)
{
    struct caller caller = {.access = access};

    (void)snprintf(caller.name, sizeof caller.name, "%s%s", kind, name);
    return caller;
}

/* Returns the token, or NULL. A proxy may pass on its own credentials in the same header. */
static const char *token_in(const struct http_request *request)
{
    const char *text = http_bearer(request);

    if (text == NULL) return NULL;
    return request->proxied && !text_begins(text, TOKEN_PREFIX) ? NULL : text;
}

/* A proxy that appends its header to the user's own must not let the user choose. */
static struct caller proxied_caller(enum access access, const struct http_request *request)
{
    struct caller caller = request->user == NULL ? caller_of(access, "the proxy", "")
                                                 : caller_of(access, "user ", request->user);

    for (size_t i = 0; i < request->headers.count; i++) {
        const struct http_field *field = &request->headers.items[i];

        if (strcasecmp(field->name, SCOPE_HEADER) == 0)
            (void)!scope_read(caller.scope[0] == '\0' ? field->value : SCOPE_NONE, caller.scope,
                              NULL);
    }
    return caller;
}

static struct caller caller_by_credentials(const struct callers *callers,
                                           const struct http_request *request)
{
    struct caller caller = caller_of(ACCESS_NONE, "an anonymous caller", "");
    const struct access_settings *settings = callers->settings;
    const char *token = settings->ignores_tokens ? NULL : token_in(request);

    if (callers->plain_tokens != NULL && http_secrets_have(callers->plain_tokens, token))
        return caller_of(ACCESS_FULL, "a reader with the token", "");
    if (token != NULL) {
        if (callers->tokens != NULL) (void)tokens_find(callers->tokens, token, &caller);
        return caller;
    }
    for (size_t i = 0; i < request->names_count; i++)
        if (is_listed(settings->full_clients, request->names[i]))
            return caller_of(ACCESS_FULL, "certificate ", request->names[i]);
    for (size_t i = 0; i < request->names_count; i++)
        if (is_listed(settings->gate_clients, request->names[i]))
            return caller_of(ACCESS_GATE, "certificate ", request->names[i]);
    if (request->proxied && settings->proxy != ACCESS_NONE)
        return proxied_caller(settings->proxy, request);
    caller.access = settings->anonymous;
    caller.anonymous = true;
    return caller;
}

/* Browsers send the header Origin with every POST. */
static struct caller identify(const struct server *server, const struct http_request *request)
{
    struct caller caller = caller_by_credentials(&server->callers, request);

    if (server->settings->console && caller.access < ACCESS_FULL && server->readers != NULL)
        console_readers_identify(server->readers, request, &caller);
    if (server->settings->console &&
        (!server->settings->gateway || http_header(request, "Origin") != NULL))
        caller.browser = true;
    if (caller.scope[0] == '\0')
        memcpy(caller.scope, server->settings->access.default_scope, SCOPE_SIZE);
    if (caller.access > ACCESS_NONE && !caller.anonymous)
        http_note_caller(request, caller.name);
    return caller;
}

/* ---- the parts ------------------------------------------------------------------------- */

enum {
    GATEWAY_WORKERS = 64,
    TILES_BODY_MAX = 64 * 1024, /* no path takes a body, but a POST should get status 405 */
};

enum part { PART_API, PART_TILES, PART_CONSOLE };

static bool is_read(const struct http_request *request)
{
    return strcmp(request->method, "GET") == 0 || strcmp(request->method, "HEAD") == 0;
}

static enum part part_of(const struct server *server, const char *path)
{
    if (server->tiles != NULL && (server->api == NULL || tile_server_owns(path)))
        return PART_TILES;
    return server->settings->console && !routes_own(path) ? PART_CONSOLE : PART_API;
}

/* ---- the console ----------------------------------------------------------------------- */

static bool screen_console(const struct server *server, const struct http_request *request,
                           struct http_response *ret_response)
{
    const char *path = request->path;
    const bool start = strcmp(path, "/") == 0;

    if (!is_read(request)) {
        *ret_response =
            http_response_text(405, "the console accepts only GET and HEAD requests\n");
        http_response_header(ret_response, "Allow", "GET, HEAD");
        return true;
    }
    if (start && server->readers != NULL && http_query(request, "link") != NULL) {
        *ret_response = console_readers_enter(server->readers, request);
        return true;
    }
    /* The files are public. A browser that comes from another site sends its cookie only with
     * the requests that follow the start page. */
    if (((start && !request->cross_site) || text_begins(path, "/api/")) &&
        identify(server, request).access < ACCESS_FULL) {
        *ret_response = console_readers_refuse(server->readers, request);
        return true;
    }
    if (text_begins(path, "/api/")) return false;
    const struct page *page = page_named(start ? "index.html" : path + 1);

    *ret_response = page != NULL ? page_response(page, request)
                                 : http_response_text(404, "the console has no such page\n");
    return true;
}

/* ---- the API --------------------------------------------------------------------------- */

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
    if (!settings->console)
        *ret_response = problem_response(404, TALLY_E_NOT_FOUND,
                                         "the API of this server is switched off", NULL);
    else if (identify(server, request).access < ACCESS_FULL)
        *ret_response = problem_refuse(
            NULL, 403, "the request has no valid access link; open one in this browser first");
    else
        return false;
    return true;
}

static void limit_body(struct http_request *request)
{
    if (request->body_max > HTTP_SMALL_BODY) request->body_max = HTTP_SMALL_BODY;
}

static bool screen_body(const struct server *server, struct http_request *request,
                        struct http_response *ret_response)
{
    if (!request->has_body) return false;
    const struct caller caller = identify(server, request);

    if (routes_screen(server->api, &caller, request, ret_response)) return true;
    if (caller.access != ACCESS_FULL && !key_callers_known(server->api, request))
        limit_body(request);
    return false;
}

/* ---- tiles ----------------------------------------------------------------------------- */

/* A gate may read proofs and hashes, but no records. */
static bool screen_tiles(const struct server *server, const struct http_request *request,
                         struct http_response *ret_response)
{
    if (!server->settings->tiles->is_private) return false;
    const struct caller caller = identify(server, request);

    if (caller.access == ACCESS_FULL ||
        (caller.access == ACCESS_GATE && !text_begins(request->path, "/tile/entries")))
        return false;
    if (caller.access == ACCESS_GATE && !caller.anonymous) {
        *ret_response = tiles_refuse(NULL, 403, "reading records requires full access");
        return true;
    }
    *ret_response =
        tiles_refuse(NULL, 401, "this log requires the header 'Authorization: Bearer TOKEN'");
    http_response_header(ret_response, "WWW-Authenticate", "Bearer");
    return true;
}

/* ---- the listener ---------------------------------------------------------------------- */

/* A balancer probes by IP address and without credentials, even while every worker is busy. */
static bool probe(void *context, const struct http_request *request,
                  struct http_response *ret_response)
{
    const struct server *server = context;

    if (server->api == NULL || strcmp(request->path, route_health.path) != 0) return false;
    *ret_response = routes_serve(server->api, &(struct caller){.access = ACCESS_NONE}, request);
    return true;
}

static bool screen(void *context, struct http_request *request,
                   struct http_response *ret_response)
{
    const struct server *server = context;

    if (probe(context, request, ret_response)) return true; /* below the public URL's path */
    const enum part part = part_of(server, request->path);

    if (part == PART_API)
        return screen_api(server, request, ret_response) ||
               screen_body(server, request, ret_response);
    limit_body(request);
    return (part == PART_TILES ? screen_tiles : screen_console)(server, request, ret_response);
}

static struct http_response handle(void *context, const struct http_request *request)
{
    const struct server *server = context;

    if (part_of(server, request->path) == PART_TILES)
        return is_read(request) && strcmp(request->path, "/metrics") == 0
                   ? monitoring_metrics(&server->monitored, TILES_TEXT)
                   : tile_server_handle(server->tiles, request);
    const struct caller caller = identify(server, request);

    return routes_serve(server->api, &caller, request);
}

static size_t body_max(const struct server_settings *settings)
{
    if (settings->upload_quota > 0 && settings->upload_size > ROUTE_BODY_MAX)
        return settings->upload_size;
    if (settings->gateway || settings->console || settings->upload_quota > 0)
        return ROUTE_BODY_MAX;
    return TILES_BODY_MAX;
}

struct http_server_options dispatch_options(struct server *server)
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
        .any_site = tiles_alone && settings->access.client_ca == NULL &&
                    settings->access.proxy_secret_file == NULL,
        .body_max = body_max(settings),
        /* A slow bucket can hold only the workers that are added for it. */
        .workers = (settings->gateway ? GATEWAY_WORKERS : HTTP_WORKERS) +
                   (settings->api.bucket == NULL ? 0U : BUCKET_REQUESTS_MAX),
        .connections = settings->connections,
        .idle_ms = settings->idle_ms,
        .probe = probe,
        .screen = screen,
        .handle = handle,
        .refuse = tiles_alone         ? tiles_refuse
                  : settings->gateway ? problem_refuse
                                      : NULL,
        .context = server,
    };
}
