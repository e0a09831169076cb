/* While the thread of http_session_prepare() runs, it owns its server's connection and result.
 * Every function gets a server from server_of(), which first joins that thread. */
#include "wire/http/session.h"

#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "wire/http/url.h"

enum { SILENT_MS = 30 * 1000 }; /* after which a silent server is tried again */

struct server {
    struct http_url url;
    struct http_client_connection *connection;
    bool silent;
    uint64_t called_ms;    /* when the last call that was sent to it ended (monotonic) */
    struct tally_diag why; /* it is silent */

    bool preparing;
    pthread_t thread;
    char *health_url, *ca_file;
    _Atomic bool cancelled;
};

/* A command knows at most the servers of --documents, of the trust file, and of the log. */
struct http_session {
    struct server servers[3];
    size_t count;
};

struct http_session *http_session_open(void)
{
    return calloc(1, sizeof(struct http_session));
}

static struct server *joined(struct server *server)
{
    if (server->preparing) (void)pthread_join(server->thread, NULL);
    server->preparing = false;
    if (clock_monotonic_ms() >= server->called_ms + SILENT_MS) server->silent = false;
    return server;
}

void http_session_close(struct http_session *session)
{
    for (size_t i = 0; session != NULL && i < session->count; i++) {
        struct server *server = &session->servers[i];

        server->cancelled = true;
        http_connection_close(joined(server)->connection);
        free(server->health_url);
        free(server->ca_file);
    }
    free(session);
}

static struct server *find_server(struct http_session *session, const struct http_url *url)
{
    for (size_t i = 0; i < session->count; i++)
        if (http_url_same_origin(&session->servers[i].url, url)) return &session->servers[i];
    return NULL;
}

/* Returns NULL for an invalid URL, and if the session is full. */
static struct server *server_of(struct http_session *session, const char *text)
{
    struct http_url url;

    if (!http_url_parse(text, &url)) return NULL;
    struct server *server = find_server(session, &url);

    if (server != NULL) return joined(server);
    if (session->count == COUNT(session->servers)) return NULL;
    session->servers[session->count].url = url;
    return &session->servers[session->count++];
}

static enum tally_err call_server(struct server *server, struct http_call call,
                                  struct http_reply *ret_reply, struct tally_diag *diag)
{
    enum tally_err err = TALLY_E_TIMEOUT;

    call.kept = &server->connection;
    call.liveness.ret_silent = &server->silent;
    if (!server->silent) {
        err = http_call(&call, ret_reply, &server->why);
        server->called_ms = clock_monotonic_ms();
    } else if (call.ret_unreachable != NULL) {
        *call.ret_unreachable = true;
    }
    if (err == TALLY_OK || err == TALLY_E_NO_MEMORY) return err;
    return fail(diag, err, "%s", server->why.text);
}

enum tally_err http_session_call(struct http_session *session, const struct http_call *call,
                                 struct http_reply *ret_reply, struct tally_diag *diag)
{
    struct server *server = server_of(session, call->url);

    return server == NULL ? http_call(call, ret_reply, diag)
                          : call_server(server, *call, ret_reply, diag);
}

static void *prepare(void *context)
{
    struct server *server = context;
    const struct http_call call = {.method = "HEAD",
                                   .url = server->health_url,
                                   .ca_file = server->ca_file,
                                   .liveness.health_url = server->health_url,
                                   .cancelled = &server->cancelled};
    struct http_reply reply;

    if (call_server(server, call, &reply, NULL) == TALLY_OK) free(reply.body);
    return NULL;
}

/* The thread blocks all signals, which belong to the program's own threads. */
void http_session_prepare(struct http_session *session, const char *health_url,
                          const char *ca_file)
{
    struct http_url url;
    sigset_t all, before;

    if (!http_url_parse(health_url, &url) || find_server(session, &url) != NULL) return;
    struct server *server = server_of(session, health_url);

    if (server == NULL || (server->health_url = strdup(health_url)) == NULL ||
        (ca_file != NULL && (server->ca_file = strdup(ca_file)) == NULL))
        return;
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    server->preparing = pthread_create(&server->thread, NULL, prepare, server) == 0;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
}

void http_session_give_up(struct http_session *session, const char *url,
                          const struct tally_diag *why)
{
    struct server *server = server_of(session, url);

    if (server == NULL || server->silent) return;
    server->silent = true;
    server->called_ms = clock_monotonic_ms();
    server->why = *why;
}

bool http_session_gave_up(struct http_session *session, const char *url)
{
    const struct server *server = server_of(session, url);

    return server != NULL && server->silent;
}
