/* Each request is a job. The server's thread reads it, a worker handles it, and the server's
 * thread sends the response.
 *
 * A job has one owner at a time, as its stage says, and returns from other threads only
 * through the queue `done`. A connection has at most one job, and keeps its place until that
 * job is finished, even if the client has left. `done` therefore never overflows. A wake
 * that arrives while a handler runs is not lost, because a job remembers the count of wakes. */
#include "http_server/server.h"

#include <errno.h>
#include <event2/event.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/queue.h>
#include <sys/resource.h>
#include <tally/err.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/queue.h"
#include "base/text/address.h"
#include "base/text/text.h"
#include "http_server/bearer.h"
#include "http_server/connections.h"
#include "http_server/tls.h"
#include "program/allocated.h"
#include "wire/http/url.h"

/* ---- the site --------------------------------------------------------------------------- */

/* Decides which requests are meant for this server, directly or through a proxy.
 *
 * Against DNS rebinding, the Host header must name the public URL's host, or else a host in the
 * certificate or, without a certificate, a loopback host. The port may differ, as it does
 * behind `ssh -L`. An Origin header must match the Host header or the public URL. A proxy may
 * remove the public URL's path from a request or leave it. With a proxy secret, each request
 * must have that secret in the header X-Tally-Proxy-Secret.
 *
 * Only the server's thread uses a site. */

struct http_site {
    struct http_tls *tls;                 /* NULL: HTTP */
    struct http_url public;               /* without a public URL: no host, and the path "/" */
    char origin[HTTP_AUTHORITY_SIZE + 8]; /* of the public URL, or "" */
    struct http_secrets *secrets;         /* of the proxy, or NULL */
    const char *entry_path;               /* or NULL */
    bool any;                             /* Host and Origin are not checked */
    char url[HTTP_AUTHORITY_SIZE + 8 + HTTP_URL_SIZE]; /* see http_server_url() */
};

static const char *scheme_of(bool tls)
{
    return tls ? "https://" : "http://";
}

static void set_url(struct http_site *site, const char *address)
{
    char name[HTTP_HOST_SIZE] = "";

    if (site->tls != NULL) http_tls_first_name(site->tls, name, sizeof name);
    if (site->origin[0] != '\0')
        (void)snprintf(site->url, sizeof site->url, "%s%s", site->origin, site->public.target);
    else
        (void)snprintf(site->url, sizeof site->url, "%s%s%s/", scheme_of(site->tls != NULL),
                       name, name[0] == '\0' ? address : strrchr(address, ':'));
}

/* Fill a zeroed site. Close it even after an error. Errors: as http_server_open(). */
static enum tally_err http_site_open(const struct http_server_options *options,
                                     struct http_site *site, struct tally_diag *diag)
{
    enum tally_err err = TALLY_OK;

    if ((options->certificate == NULL) != (options->key == NULL))
        return fail(diag, TALLY_E_INVALID, "a certificate and its key must be given together");
    if (options->certificate == NULL && options->client_ca != NULL)
        return fail(diag, TALLY_E_INVALID,
                    "client certificates require HTTPS; add a certificate and its key");
    if (options->certificate == NULL && !options->plain_anywhere &&
        !http_address_is_loopback(options->address))
        return fail(diag, TALLY_E_INVALID,
                    "%.80s is reachable from other machines, whose browsers require HTTPS; "
                    "add --tls-cert=FILE --tls-key=FILE",
                    options->address);
    site->public.target[0] = '/';
    site->entry_path = options->entry_path;
    site->any = options->any_site && !http_address_is_loopback(options->address);
    if (options->public_url != NULL && !http_url_parse_base(options->public_url, &site->public))
        return fail(diag, TALLY_E_INVALID,
                    "--public-url is not valid; use the form https://HOST[:PORT]/PATH/, "
                    "with only letters, digits and - . _ ~ in the path");
    if (options->public_url != NULL)
        (void)snprintf(site->origin, sizeof site->origin, "%s%s", scheme_of(site->public.tls),
                       site->public.authority);
    if (options->proxy_secret_file != NULL)
        err = http_secrets_open(options->proxy_secret_file, "proxy secret", options->log,
                                options->context, &site->secrets, diag);
    if (err == TALLY_OK && options->certificate != NULL)
        err = http_tls_open(options->certificate, options->key, options->client_ca, &site->tls,
                            diag);
    if (err == TALLY_OK) set_url(site, options->address);
    return err;
}

static void http_site_close(struct http_site *site)
{
    http_tls_close(site->tls);
    http_secrets_close(site->secrets);
}

static bool is_our_host(const struct http_site *site, const char *host)
{
    /* OpenSSL would match a name with a leading dot against every name below it. */
    if (host[0] == '\0' || host[0] == '.') return false;
    if (strcmp(host, site->public.host) == 0) return true;
    return site->tls == NULL ? http_host_is_loopback(host) : http_tls_has_name(site->tls, host);
}

static bool is_our_origin(const struct http_site *site, const struct http_request *request)
{
    const char *origin = http_header(request, "Origin"), *scheme = scheme_of(site->tls != NULL);

    if (origin == NULL) return true;
    /* The Host header does not tell which scheme the browser used to reach a proxy. */
    if (site->origin[0] != '\0' && strcmp(origin, site->origin) == 0) return true;
    if (site->public.tls && site->tls == NULL && !http_host_is_loopback(request->host))
        return false;
    return text_begins(origin, scheme) &&
           strcmp(origin + strlen(scheme), http_header(request, "Host")) == 0;
}

/* Set the request's `base` and remove it from the path, which leaves "" if the last slash is
 * missing. */
static void http_site_locate(const struct http_site *site, struct http_request *request)
{
    const size_t prefix = strlen(site->public.target) - 1;

    request->base = site->public.target;
    if (strncmp(request->path, request->base, prefix) == 0 &&
        (request->path[prefix] == '/' || request->path[prefix] == '\0'))
        request->path += prefix;
}

/* Then set its `proxied`, `user` and `cross_site`. Returns NULL, or the reason to refuse. */
static const char *http_site_admit(const struct http_site *site, struct http_request *request)
{
    const char *from = http_header(request, "Sec-Fetch-Site");

    if (site->secrets != NULL) {
        if (!http_secrets_have(site->secrets, http_header(request, "X-Tally-Proxy-Secret")))
            return "this server accepts requests only through its proxy; use its public URL";
        request->proxied = true;
        request->user = http_header(request, "X-Forwarded-User");
    }
    if (!site->any && !is_our_host(site, request->host))
        return "the Host header does not name this server; behind a proxy, start the server "
               "with --public-url";
    request->cross_site =
        from != NULL && strcmp(from, "same-origin") != 0 && strcmp(from, "none") != 0;
    if (site->any) return NULL;
    const bool entry =
        strlen(request->path) <= 1 ||
        (site->entry_path != NULL && text_is_below(request->path, site->entry_path));

    if (!is_our_origin(site, request) || (request->cross_site && !entry))
        return "the request comes from a page of another site; behind a proxy, start the "
               "server with --public-url";
    return NULL;
}

/* ---- jobs ------------------------------------------------------------------------------- */

enum { LINE_SIZE = 512, STATUS_LEFT = 499, STOP_CHECK_MS = 20, HANDLER_GRACE_MS = 2000 };

enum stage {
    ARRIVING, /* its body is being read */
    WORKING,  /* the workers, another thread or `done` have it */
    ASLEEP,   /* it is in `asleep` */
};

/* A request and its response. The server's thread owns it, except while it is WORKING. */
struct job {
    struct http_server *server;
    struct http_connection *connection;
    struct http_request request;
    struct http_response response;
    char caller_name[HTTP_CALLER_SIZE];
    enum stage stage;
    uint64_t wakes;      /* the server's count when the job was last queued */
    struct event *timer; /* ends the wait; NULL until the job is first parked */
    bool late;           /* its wait has ended */
    bool unscreened;     /* `screen` has parked it */
    bool deferred;       /* http_answer() supplies the response */
    _Atomic int holders; /* of a deferred job: its worker and the thread that answers */
    _Atomic bool abandoned;
    bool queued;           /* it is in `waiting`; guarded by the server's lock */
    TAILQ_ENTRY(job) link; /* of `waiting` or `asleep` */
};

TAILQ_HEAD(job_list, job);

struct http_server {
    struct http_server_options options;
    struct http_site site;
    struct event_base *base;
    struct http_connections *connections;
    struct queue *done;     /* has room for a job from every connection */
    int signal;             /* an eventfd: `done` or `wakes` has changed */
    _Atomic bool announced; /* on_signal() will look at `done` without a further signal */
    _Atomic uint64_t wakes;
    struct event *signalled, *dispatched, *tick;
    _Atomic bool stop_wanted;
    uint64_t stop_end_ms; /* 0 until the stop begins */
    size_t jobs;
    size_t parked; /* the jobs that have a timer */
    struct job_list asleep;

    pthread_t *workers;
    unsigned workers_count;
    pthread_mutex_t lock; /* guards the rest */
    pthread_cond_t changed;
    struct job_list waiting; /* for a worker, the oldest first */
    unsigned idle;           /* the workers that wait for `changed` */
    bool waking;             /* one of them has been signalled, and has not run yet */
    bool closed;
};

/* ---- workers, and jobs that wait ------------------------------------------------------- */

static void hand_back(struct job *job)
{
    struct http_server *server = job->server;
    const bool queued = queue_push(server->done, job);

    ASSERT(queued);
    if (!atomic_exchange(&server->announced, true)) (void)eventfd_write(server->signal, 1);
}

static struct job *job_of(const struct http_request *request)
{
    return (struct job *)((uintptr_t)request - offsetof(struct job, request));
}

void http_defer(const struct http_request *request)
{
    job_of(request)->deferred = true;
    job_of(request)->holders = 2;
}

void http_answer(const struct http_request *request, struct http_response response)
{
    struct job *job = job_of(request);

    job->response = response;
    if (--job->holders == 0) hand_back(job);
}

/* Workers are woken one at a time, each by the previous one before it handles its job. No job
 * therefore waits for a slow handler, and a running worker can take many short jobs without a
 * context switch for each. */
static void unlock_and_wake(struct http_server *server)
{
    const bool needed = !TAILQ_EMPTY(&server->waiting) && server->idle > 0 && !server->waking;

    server->waking |= needed;
    (void)pthread_mutex_unlock(&server->lock);
    if (needed) (void)pthread_cond_signal(&server->changed);
}

/* Runs after the requests that were ready have been read, so that no worker preempts that. */
static void on_dispatched(evutil_socket_t fd, short what, void *argument)
{
    struct http_server *server = argument;

    (void)fd;
    (void)what;
    (void)pthread_mutex_lock(&server->lock);
    server->waking = false; /* so that new work never depends on one earlier signal */
    unlock_and_wake(server);
}

/* Wait for the next job. Returns NULL when the worker must end. */
static struct job *next_job(struct http_server *server)
{
    (void)pthread_mutex_lock(&server->lock);
    while (TAILQ_EMPTY(&server->waiting) && !server->closed) {
        server->idle++;
        (void)pthread_cond_wait(&server->changed, &server->lock);
        server->idle--;
        server->waking = false;
    }
    struct job *job = TAILQ_FIRST(&server->waiting);
    if (job != NULL) {
        TAILQ_REMOVE(&server->waiting, job, link);
        job->queued = false;
    }
    unlock_and_wake(server);
    return job;
}

static void *worker_main(void *argument)
{
    struct http_server *server = argument;
    struct job *job;

    while ((job = next_job(server)) != NULL) {
        struct http_response response =
            server->options.handle(server->options.context, &job->request);

        if (job->deferred)
            http_response_free(&response);
        else
            job->response = response;
        if (!job->deferred || --job->holders == 0) hand_back(job);
    }
    return NULL;
}

/* Wait until the workers have handled all waiting jobs and have ended. */
static void join_workers(struct http_server *server)
{
    (void)pthread_mutex_lock(&server->lock);
    server->closed = true;
    (void)pthread_mutex_unlock(&server->lock);
    (void)pthread_cond_broadcast(&server->changed);
    while (server->workers_count > 0)
        (void)pthread_join(server->workers[--server->workers_count], NULL);
}

/* Return true if the job was waiting for a worker, and so will not run. */
static bool withdraw(struct job *job)
{
    struct http_server *server = job->server;

    (void)pthread_mutex_lock(&server->lock);
    const bool queued = job->queued;
    if (queued) TAILQ_REMOVE(&server->waiting, job, link);
    job->queued = false;
    (void)pthread_mutex_unlock(&server->lock);
    return queued;
}

static void dispatch(struct job *job)
{
    struct http_server *server = job->server;

    if (job->stage == ASLEEP) TAILQ_REMOVE(&server->asleep, job, link);
    job->stage = WORKING;
    job->wakes = server->wakes;
    job->request.expired = job->late;
    (void)pthread_mutex_lock(&server->lock);
    TAILQ_INSERT_TAIL(&server->waiting, job, link);
    job->queued = true;
    (void)pthread_mutex_unlock(&server->lock);
    event_active(server->dispatched, 0, 0);
}

static void end_wait(struct job *job)
{
    if (job->timer != NULL) {
        event_free(job->timer);
        job->server->parked--;
    }
    job->timer = NULL;
    job->late = job->request.crowded = false;
}

static void send_response(struct job *job)
{
    struct http_server *server = job->server;
    const struct http_server_options *options = &server->options;

    http_connection_respond(job->connection, &job->response);
    if (job->abandoned) job->response = (struct http_response){.status = STATUS_LEFT};
    if (options->access != NULL)
        options->access(options->context, &job->request, job->response.status,
                        job->response.size, clock_monotonic_ms() - job->request.arrived_ms);
    http_connection_release(job->connection);
    end_wait(job);
    server->jobs--;
    free(job);
}

static void on_left(void *argument)
{
    struct job *job = argument;
    struct http_server *server = job->server;

    job->abandoned = true;
    if (job->stage == ASLEEP) TAILQ_REMOVE(&server->asleep, job, link);
    if (job->stage != WORKING || withdraw(job)) send_response(job);
}

/* Continue a job that is asleep. It may be freed, or stay asleep. */
static void resume(struct job *job)
{
    struct http_server *server = job->server;

    if (job->unscreened) {
        job->wakes = server->wakes;
        job->request.expired = job->late;
        if (server->options.screen(server->options.context, &job->request, &job->response)) {
            if (job->response.park_ms > 0 && !job->late) return;
            TAILQ_REMOVE(&server->asleep, job, link);
            send_response(job);
            return;
        }
        job->response = (struct http_response){0};
        job->unscreened = false;
        end_wait(job);
    }
    dispatch(job);
}

static void on_wait_end(evutil_socket_t fd, short what, void *argument)
{
    struct job *job = argument;

    (void)fd;
    (void)what;
    job->late = true;
    if (job->stage == ASLEEP) resume(job);
}

static void park(struct job *job)
{
    struct http_server *server = job->server;
    const uint32_t ms = job->response.park_ms;
    const struct timeval wait = {ms / 1000, (suseconds_t)(ms % 1000) * 1000};

    if (server->stop_end_ms != 0) {
        job->late = true;
    } else if (job->timer == NULL && server->parked >= server->options.connections / 2) {
        job->late = job->request.crowded = true;
    } else if (job->timer == NULL) {
        job->timer = allocated(evtimer_new(server->base, on_wait_end, job));
        (void)evtimer_add(job->timer, &wait);
        server->parked++;
    }
    job->stage = ASLEEP;
    TAILQ_INSERT_TAIL(&server->asleep, job, link);
    if (job->late || job->unscreened) resume(job);
}

static void begin_stop(struct http_server *server)
{
    const struct timeval often = {.tv_usec = (suseconds_t)STOP_CHECK_MS * 1000};

    server->stop_end_ms = clock_monotonic_ms() + server->options.stop_ms;
    http_connections_stop(server->connections);
    (void)event_add(server->tick, &often);
    while (!TAILQ_EMPTY(&server->asleep)) on_wait_end(-1, 0, TAILQ_FIRST(&server->asleep));
}

static void on_signal(evutil_socket_t fd, short what, void *argument)
{
    struct http_server *server = argument;
    struct job *job, *next;
    eventfd_t count;

    (void)what;
    (void)eventfd_read(fd, &count);
    server->announced = false;
    if (server->stop_wanted && server->stop_end_ms == 0) begin_stop(server);
    while ((job = queue_pop(server->done, 0)) != NULL) {
        if (job->response.park_ms > 0 && !job->request.expired && !job->abandoned)
            park(job);
        else
            send_response(job);
    }
    for (job = TAILQ_FIRST(&server->asleep); job != NULL; job = next) {
        next = TAILQ_NEXT(job, link);
        if (job->wakes != server->wakes) resume(job);
    }
}

void http_server_wake(struct http_server *server)
{
    server->wakes++;
    (void)eventfd_write(server->signal, 1);
}

void http_server_stop(struct http_server *server)
{
    server->stop_wanted = true;
    (void)eventfd_write(server->signal, 1);
}

/* ---- new requests ---------------------------------------------------------------------- */

static struct http_response format_refusal(const struct http_server *server,
                                           struct http_refusal refusal)
{
    char line[LINE_SIZE];

    if (server->options.refuse != NULL)
        return server->options.refuse(server->options.context, refusal.status, refusal.text);
    (void)snprintf(line, sizeof line, "%s\n", refusal.text);
    return http_response_text(refusal.status, line);
}

/* The query is not logged, because it can contain an access link. */
static void log_user(const struct http_server *server, const struct http_request *request)
{
    char line[LINE_SIZE];

    if (request->user == NULL || server->options.log == NULL) return;
    (void)snprintf(line, sizeof line, "user %.200s: %s %.200s", request->user, request->method,
                   request->path);
    for (char *at = line; *at != '\0'; at++)
        if (*at < ' ' || *at > '~') *at = '?';
    server->options.log(server->options.context, line);
}

/* Returns true if `screen` has answered the request. */
static bool screen_head(struct job *job)
{
    const struct http_server_options *options = &job->server->options;
    struct http_request *request = &job->request;

    if (options->screen == NULL || !options->screen(options->context, request, &job->response))
        return false;
    if (job->response.park_ms == 0) return true;
    const char *length = http_header(request, "Content-Length");

    job->unscreened =
        !request->has_body || (length != NULL && strtoull(length, NULL, 10) <= HTTP_SMALL_BODY);
    if (job->unscreened) return false;
    request->expired = true;
    return options->screen(options->context, request, &job->response);
}

/* Returns true after setting the response to a request that needs no body and no worker. */
static bool answer_head(struct job *job, struct http_refusal refusal)
{
    const struct http_server *server = job->server;
    const struct http_server_options *options = &server->options;

    if (refusal.status == 0) {
        http_site_locate(&server->site, &job->request);
        if (options->probe != NULL &&
            options->probe(options->context, &job->request, &job->response))
            return true;
        refusal = (struct http_refusal){403, http_site_admit(&server->site, &job->request)};
    }
    if (refusal.text != NULL) {
        job->response = format_refusal(server, refusal);
        return true;
    }
    log_user(server, &job->request);
    if (job->request.path[0] == '\0') { /* relative URLs in pages need the final slash */
        job->response = http_response_text(308, "");
        http_response_header(&job->response, "Location", job->request.base);
        return true;
    }
    return screen_head(job);
}

static void on_head(void *context, struct http_connection *connection,
                    const struct http_reading *reading)
{
    struct http_server *server = context;
    struct job *job = allocated(malloc(sizeof *job));

    *job =
        (struct job){.server = server, .connection = connection, .request = reading->request};
    job->request.arrived_ms = clock_monotonic_ms();
    job->request.caller_name = job->caller_name;
    job->request.abandoned = &job->abandoned;
    job->request.body_max = server->options.body_max;
    server->jobs++;
    if (answer_head(job, reading->refusal)) {
        send_response(job);
        return;
    }
    if (!job->unscreened) job->response = (struct http_response){0};
    http_connection_accept(connection, job, job->request.body_max);
}

static void on_request(void *argument, const struct http_reading *reading)
{
    struct job *job = argument;

    if (reading->refusal.status != 0) {
        job->response = format_refusal(job->server, reading->refusal);
        send_response(job);
        return;
    }
    job->request.body = reading->request.body;
    if (job->unscreened)
        park(job);
    else
        dispatch(job);
}

/* ---- the server ------------------------------------------------------------------------ */

static void on_tick(evutil_socket_t fd, short what, void *argument)
{
    struct http_server *server = argument;
    struct tally_diag diag = {""};
    char line[LINE_SIZE + sizeof diag.text];

    (void)fd;
    (void)what;
    http_connections_retry(server->connections);
    if (server->stop_end_ms != 0) {
        const uint64_t now_ms = clock_monotonic_ms();

        if (now_ms >= server->stop_end_ms) http_connections_cut(server->connections);
        if (http_connections_drained(server->connections) ||
            now_ms >= server->stop_end_ms + HANDLER_GRACE_MS)
            (void)event_base_loopbreak(server->base);
        return;
    }
    if (server->site.tls == NULL || http_tls_renew(server->site.tls, &diag) == TALLY_OK) return;
    (void)snprintf(line, sizeof line,
                   "cannot reload the certificate, so the previous one stays in use: %s",
                   diag.text);
    if (server->options.log != NULL) server->options.log(server->options.context, line);
}

/* Each connection may need a socket and a file, and the usual soft limit is 1024. */
static void allow_files(unsigned connections)
{
    const rlim_t wanted = 2 * (rlim_t)connections + 1024;
    struct rlimit files;

    if (getrlimit(RLIMIT_NOFILE, &files) != 0 || files.rlim_cur >= wanted) return;
    files.rlim_cur = wanted < files.rlim_max ? wanted : files.rlim_max;
    (void)setrlimit(RLIMIT_NOFILE, &files);
}

/* Return whether `count` more files can be opened; otherwise errno has the reason. libevent
 * ends the process if it cannot open those of an event loop. */
static bool has_descriptors(int fd, unsigned count)
{
    const int copy = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    const bool enough = copy >= 0 && (count == 1 || has_descriptors(fd, count - 1));

    if (copy >= 0) (void)close(copy);
    return enough;
}

static enum tally_err start(struct http_server *server, const struct address *address,
                            struct tally_diag *diag)
{
    enum { OPEN_DESCRIPTORS = 8 }; /* the listener, the event loop's and a few to spare */
    const struct timeval second = {.tv_sec = 1};
    struct http_server_options *options = &server->options;

    if (options->workers == 0 && options->handle != NULL) options->workers = HTTP_WORKERS;
    if (options->connections == 0) options->connections = HTTP_CONNECTIONS;
    if (options->idle_ms == 0) options->idle_ms = HTTP_IDLE_MS;
    if (options->request_ms == 0) options->request_ms = HTTP_REQUEST_MS;
    if (options->response_ms == 0) options->response_ms = HTTP_RESPONSE_MS;
    if (options->stop_ms == 0) options->stop_ms = HTTP_STOP_MS;
    if (!options->embedded) allow_files(options->connections);
    (void)signal(SIGPIPE, SIG_IGN); /* a disconnecting client must not end the process */
    server->signal = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    const int listener =
        server->signal >= 0 && has_descriptors(server->signal, OPEN_DESCRIPTORS)
            ? address_listen(address, SOMAXCONN)
            : -1;
    if (listener < 0)
        return fail(diag, TALLY_E_IO, "cannot listen on %s: %s", options->address,
                    strerror(errno));
    server->base = event_base_new();
    if (server->base == NULL || queue_open(options->connections, &server->done) != TALLY_OK) {
        (void)close(listener);
        return TALLY_E_NO_MEMORY;
    }
    server->signalled = allocated(
        event_new(server->base, server->signal, EV_READ | EV_PERSIST, on_signal, server));
    server->dispatched = allocated(event_new(server->base, -1, 0, on_dispatched, server));
    server->tick = allocated(event_new(server->base, -1, EV_PERSIST, on_tick, server));
    (void)event_add(server->signalled, NULL);
    (void)event_add(server->tick, &second);
    server->connections = http_connections_open(
        server->base, listener, options, server->site.tls,
        (struct http_connection_calls){on_head, on_request, on_left, server});
    server->workers = allocated(calloc(options->workers + 1, sizeof *server->workers));
    for (; server->workers_count < options->workers; server->workers_count++)
        if (pthread_create(&server->workers[server->workers_count], NULL, worker_main,
                           server) != 0)
            return TALLY_E_NO_MEMORY;
    return TALLY_OK;
}

enum tally_err http_server_open(const struct http_server_options *options,
                                struct http_server **ret_server, struct tally_diag *diag)
{
    struct address address;

    if (!address_parse(options->address, &address))
        return fail(diag, TALLY_E_INVALID,
                    "cannot listen on '%.80s': expected ADDRESS:PORT, such as 127.0.0.1:7700",
                    options->address);
    struct http_server *server = malloc(sizeof *server);
    if (server == NULL) return TALLY_E_NO_MEMORY;
    *server = (struct http_server){.options = *options,
                                   .signal = -1,
                                   .lock = PTHREAD_MUTEX_INITIALIZER,
                                   .changed = PTHREAD_COND_INITIALIZER};
    TAILQ_INIT(&server->waiting);
    TAILQ_INIT(&server->asleep);
    enum tally_err err = http_site_open(options, &server->site, diag);
    if (err == TALLY_OK) err = start(server, &address, diag);
    if (err == TALLY_OK)
        *ret_server = server;
    else
        http_server_close(server);
    return err;
}

enum tally_err http_server_check(const struct http_server_options *options,
                                 struct tally_diag *diag)
{
    struct http_site site = {.tls = NULL};
    const enum tally_err err = http_site_open(options, &site, diag);

    http_site_close(&site);
    return err;
}

const char *http_server_url(const struct http_server *server)
{
    return server->site.url;
}

enum tally_err http_server_run(struct http_server *server, struct tally_diag *diag)
{
    if (event_base_dispatch(server->base) != 0)
        return fail(diag, TALLY_E_IO, "the HTTP server cannot wait for connections: %s",
                    strerror(errno));
    if (server->jobs > 0)
        return fail(diag, TALLY_E_IO, "the HTTP server stopped with %zu unfinished requests",
                    server->jobs);
    join_workers(server);
    return TALLY_OK;
}

void http_server_close(struct http_server *server)
{
    if (server == NULL) return;
    join_workers(server);
    free(server->workers);
    http_connections_close(server->connections);
    if (server->signalled != NULL) event_free(server->signalled);
    if (server->dispatched != NULL) event_free(server->dispatched);
    if (server->tick != NULL) event_free(server->tick);
    if (server->base != NULL) {
        (void)event_base_loop(server->base, EVLOOP_NONBLOCK); /* frees the closed streams */
        event_base_free(server->base);
    }
    if (server->signal >= 0) (void)close(server->signal);
    queue_free(server->done);
    http_site_close(&server->site);
    free(server);
}
