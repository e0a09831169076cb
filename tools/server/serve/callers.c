/* The first of these that a request has decides who its caller is: a bearer token, a listed
 * client certificate, the proxy's secret. An invalid token therefore gets no access, whatever
 * else it has of these. The console also accepts the cookie of a session or a link. */
#include "server/serve/callers.h"

#include <string.h>
#include <strings.h>

#include "base/os/clock.h"
#include "base/text/text.h"
#include "http_server/bearer.h"
#include "server/console/readers.h"
#include "server/serve/access_watch.h"
#include "server/serve/anonymous.h"
#include "server/serve/log_readers.h"
#include "server/serve/restored_tokens.h"
#include "server/sign_in/sign_in.h"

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

static struct caller certified_caller(enum access access, const struct http_request *request,
                                      const char *name)
{
    struct caller caller = caller_of(access, "certificate ", name);

    caller.issued_ms = request->certified_ms;
    return caller;
}

/* A proxy that appends its header to the user's own must not let the user choose. */
static struct caller proxied_caller(const struct server_settings *settings,
                                    const struct http_request *request)
{
    const enum access access = settings->access.proxy;
    struct caller caller = request->user == NULL ? caller_of(access, "the proxy", "")
                                                 : caller_of(access, "user ", request->user);

    caller.issued_ms = UINT64_MAX;
    /* A gateway that may have only gate access cannot insist on checking every user. */
    if (request->user != NULL && server_reads_log(settings))
        (void)snprintf(caller.person, sizeof caller.person, "%s", request->user);
    for (size_t i = 0; i < request->headers.count; i++) {
        const struct http_field *field = &request->headers.items[i];

        if (strcasecmp(field->name, SCOPE_HEADER) == 0)
            (void)!scope_read(caller.scope[0] == '\0' ? field->value : SCOPE_NONE, caller.scope,
                              NULL);
    }
    return caller;
}

static struct caller caller_by_credentials(const struct server *server,
                                           const struct http_request *request)
{
    struct caller caller = caller_of(ACCESS_NONE, "an anonymous caller", "");
    const struct access_settings *settings = &server->settings->access;
    const char *token = settings->ignores_tokens ? NULL : http_bearer(request);

    if (sign_in_by_token(server->sign_in, request, &caller)) return caller;
    /* A proxy may pass on its own credentials in the same header. */
    if (token != NULL && request->proxied && !text_begins(token, TOKEN_PREFIX)) token = NULL;

    if (server->plain_tokens != NULL && http_secrets_have(server->plain_tokens, token))
        return caller_of(ACCESS_FULL, "a reader with the token", "");
    if (token != NULL && log_readers_identify(server->log_readers, request, &caller))
        return caller;
    if (token != NULL) {
        if (server->tokens != NULL && tokens_find(server->tokens, token, &caller))
            restored_tokens_apply(server->settings->api.state, &caller);
        return caller;
    }
    for (size_t i = 0; i < request->names_count; i++)
        if (is_listed(settings->full_clients, request->names[i]))
            return certified_caller(ACCESS_FULL, request, request->names[i]);
    for (size_t i = 0; i < request->names_count; i++)
        if (is_listed(settings->gate_clients, request->names[i]))
            return certified_caller(ACCESS_GATE, request, request->names[i]);
    if (request->proxied && settings->proxy != ACCESS_NONE)
        return proxied_caller(server->settings, request);
    caller.access = settings->anonymous;
    caller.anonymous = true;
    return caller;
}

/* ---- what the ledger says ---- */

bool callers_can_be_people(const struct access_settings *access)
{
    return access->tokens != NULL || access->links_by != NULL || access->client_ca != NULL ||
           access->proxy_secret_file != NULL || access->oidc != NULL;
}

/* These credentials also belong to the principal that has their name. */
static struct caller judged(const struct server *server, struct caller caller, bool final)
{
    const bool named =
        text_begins(caller.name, "token ") || text_begins(caller.name, "reader ") ||
        text_begins(caller.name, "user ") || text_begins(caller.name, "certificate ");

    if (server->watch != NULL)
        access_watch_apply(server->watch, named ? strchr(caller.name, ' ') + 1 : "", final,
                           &caller);
    /* No gate runs on a cookie, and a suspended person could sign links without end. */
    if (caller.browser && caller.refusal != NULL) caller.access = ACCESS_NONE;
    return caller;
}

/* A cookie that no longer counts must not hide another credential, nor the reverse. */
static struct caller better_of(struct caller first, struct caller second)
{
    if (second.access > first.access) return second;
    first.may_stop |= second.may_stop;
    if (second.refusal == NULL || first.refusal != NULL) return first;
    if (first.access == ACCESS_NONE) return second;
    first.refusal = second.refusal; /* for the routes that need more than it has */
    first.undecided = second.undecided;
    return first;
}

/* Logs each caller once a minute. Names share a fixed number of slots, so that the holder of a
 * stolen key cannot fill the log. */
static void log_refusal(const struct server *server, const struct caller *caller,
                        const struct http_request *request)
{
    enum { PAUSE_MS = 60 * 1000 };
    static _Atomic uint64_t next_ms[UINT8_MAX + 1];
    const uint64_t now_ms = clock_monotonic_ms();
    struct tally_hash hash;

    hash_sha256(caller->name, strlen(caller->name), &hash);
    if (now_ms < next_ms[hash.bytes[0]]) return;
    next_ms[hash.bytes[0]] = now_ms + PAUSE_MS;
    output_note(server->output, "refused %s from %s: %s%s%s", caller->name, request->peer,
                caller->refusal, caller->detail[0] == '\0' ? "" : "; ", caller->detail);
}

/* Browsers send the header Origin with every POST. */
static struct caller identify(const struct server *server, const struct http_request *request,
                              bool final)
{
    struct caller caller = judged(server, caller_by_credentials(server, request), final);
    struct caller session;

    anonymous_limit(server->anonymous, request, final, &caller);
    if (caller.access < ACCESS_FULL && sign_in_by_session(server->sign_in, request, &session))
        caller = better_of(caller, judged(server, session, final));
    if (server->settings->console && caller.access < ACCESS_FULL && server->readers != NULL) {
        struct caller linked = {.access = ACCESS_NONE};

        console_readers_identify(server->readers, request, &linked);
        caller = better_of(caller, judged(server, linked, final));
    }
    if (server->settings->console &&
        (!server->settings->gateway || http_header(request, "Origin") != NULL))
        caller.browser = true;
    if (caller.scope[0] == '\0' && !caller.by_roles)
        memcpy(caller.scope, server->settings->access.default_scope, SCOPE_SIZE);
    if (caller.refusal != NULL || (caller.access > ACCESS_NONE && !caller.anonymous))
        http_note_caller(request, caller.name);
    if (caller.refusal != NULL && !caller.undecided) log_refusal(server, &caller, request);
    return caller;
}

struct caller callers_presume(const struct server *server, const struct http_request *request)
{
    return identify(server, request, false);
}

struct caller callers_identify(const struct server *server, const struct http_request *request)
{
    return identify(server, request, true);
}
