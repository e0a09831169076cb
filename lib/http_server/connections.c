/* A fixed table of connections, each of which goes from READING through HANDLING and
 * WRITING, and then back or to LINGERING.
 *
 * A connection has one request at a time, and one timer for the deadline of its state. Input
 * that follows a request stays in the buffer until the response is sent. The listener pauses
 * while the table is full or the process has no free descriptor, so waiting clients stay in
 * the kernel's queue and cost nothing. make_room() closes idle connections for them. */
#include "http_server/connections.h"

#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/bufferevent_ssl.h>
#include <event2/event.h>
#include <event2/listener.h>
#include <event2/util.h>
#include <linux/filter.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/queue.h>
#include <sys/socket.h>

#include "base/assert.h"
#include "base/count.h"
#include "base/os/clock.h"
#include "base/text/moment.h"
#include "http_server/message.h"
#include "program/allocated.h"
#include "wire/http/substitute.h"

/* ---- the listener ---------------------------------------------------------------------- */

enum { HANDSHAKE_MS = 50, TCP_FLAGS_OFFSET = 13, TCP_SYN = 0x02 };

/* The socket stays readable while the process is out of file descriptors. */
static void on_accept_error(struct evconnlistener *socket, void *argument)
{
    (void)argument;
    (void)evconnlistener_disable(socket);
}

/* Ignore new clients, but still accept those that have begun to connect.
 *
 * Closing the socket resets the connections in its queue, and a proxy does not repeat a POST
 * that it has sent on one. A filter therefore drops SYN packets while the queue empties. Their
 * clients try again after a second and are refused, which a proxy can act on. */
static void ignore_new_clients(struct evconnlistener *listener)
{
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, TCP_FLAGS_OFFSET),
        BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, TCP_SYN, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, 0),
        BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
    };
    const struct sock_fprog filter = {COUNT(code), code};

    (void)setsockopt(evconnlistener_get_fd(listener), SOL_SOCKET, SO_ATTACH_FILTER, &filter,
                     sizeof filter);
}

/* ---- writing a response ---------------------------------------------------------------- */

#define HTTP_RESPONSE_START "HTTP/1.1 "

/* Only the server's own files may run or load, and other sites may not embed or read its
 * responses. */
static const char security_headers[] =
    "Content-Security-Policy: "
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
    "img-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'\r\n"
    "Cross-Origin-Resource-Policy: same-origin\r\n"
    "Cross-Origin-Opener-Policy: same-origin\r\n"
    "X-Content-Type-Options: nosniff\r\n"
    "Referrer-Policy: no-referrer\r\n";

/* Clients act on the number, so a rare status gets only the name of its class. */
static const char *reason_of(unsigned status)
{
    static const struct {
        unsigned status;
        const char *text;
    } reasons[] = {{200, "OK"},
                   {304, "Not Modified"},
                   {400, "Bad Request"},
                   {401, "Unauthorized"},
                   {403, "Forbidden"},
                   {404, "Not Found"},
                   {405, "Method Not Allowed"},
                   {409, "Conflict"},
                   {410, "Gone"},
                   {413, "Request Entity Too Large"},
                   {415, "Unsupported Media Type"},
                   {500, "Internal Server Error"},
                   {502, "Bad Gateway"},
                   {503, "Service Unavailable"}};

    for (size_t i = 0; i < COUNT(reasons); i++)
        if (reasons[i].status == status) return reasons[i].text;
    if (status < 400) return status < 300 ? "Success" : "Redirection";
    return status < 500 ? "Client Error" : "Server Error";
}

static void free_body(const void *data, size_t size, void *body)
{
    (void)data;
    (void)size;
    free(body);
}

/* Moves the body or the file to `to`. Returns false if the response has neither. */
static bool move_body(struct evbuffer *to, struct http_response *response)
{
    if (response->size == 0) return response->has_file || response->body != NULL;
    if (!response->has_file) {
        if (response->body == NULL || evbuffer_add_reference(to, response->body, response->size,
                                                             free_body, response->body) != 0)
            return false;
        response->body = NULL;
        return true;
    }
    struct evbuffer_file_segment *segment =
        evbuffer_file_segment_new(response->file, 0, (ev_off_t)response->size,
                                  EVBUF_FS_CLOSE_ON_FREE | EVBUF_FS_DISABLE_SENDFILE);
    if (segment == NULL) return false;
    response->has_file = false;
    /* A failed call releases the segment itself. */
    if (evbuffer_add_file_segment(to, segment, 0, -1) != 0) return false;
    evbuffer_file_segment_free(segment);
    return true;
}

static void put_header(struct evbuffer *to, const char *name, const char *value)
{
    ALLOCATED(evbuffer_add_printf(to, "%s: %s\r\n", name, value) > 0);
}

/* Append the response to `to`, and take ownership of its body or file. Afterwards its `status`
 * and `size` describe what was written. `started` and `last` are those of the connection. */
static void write_response(struct evbuffer *to, struct http_response *response, size_t started,
                           bool last, bool head_only)
{
    struct evbuffer *body = allocated(evbuffer_new());
    char date[sizeof "Thu, 01 Jan 1970 00:00:00 GMT"];
    bool cached = false;

    if (!move_body(body, response)) {
        http_response_free(response);
        *response = (struct http_response){.status = 500};
    }
    http_response_free(response);
    const bool empty = response->status == 204 || response->status == 304;
    ALLOCATED(evbuffer_add_printf(to, "%s%u %s\r\n" HTTP_OWN_HEADER ": 1\r\n%s",
                                  &HTTP_RESPONSE_START[started], response->status,
                                  reason_of(response->status), security_headers) > 0);
    for (const char *name = response->extra; name < response->extra + response->extra_size;) {
        const char *value = name + strlen(name) + 1;

        put_header(to, name, value);
        cached = cached || strcasecmp(name, "Cache-Control") == 0;
        name = value + strlen(value) + 1;
    }
    if (!cached) put_header(to, "Cache-Control", "no-store");
    put_header(to, "Content-Type", response->type == NULL ? "text/plain" : response->type);
    if (!empty)
        ALLOCATED(evbuffer_add_printf(to, "Content-Length: %zu\r\n", response->size) > 0);
    struct tm now = {0};

    (void)moment_split(clock_wall_ms() / 1000, &now);
    (void)evutil_date_rfc1123(date, sizeof date, &now);
    put_header(to, "Date", date);
    put_header(to, "Connection", last ? "close" : "keep-alive");
    if (empty || head_only) response->size = 0;
    ALLOCATED(evbuffer_add(to, "\r\n", 2) == 0 &&
              (response->size == 0 || evbuffer_add_buffer(to, body) == 0));
    evbuffer_free(body);
}

/* ---- one connection -------------------------------------------------------------------- */

enum {
    LINGER_MS = 2000,
    LAST_REQUEST_MS = 1000, /* how long an idle connection stays open after a stop */
    PROBE_MS_FIRST = 10,    /* see probe_client() */
    PROBE_MS_MAX = 1000,
    ROOM_CHECK_MS = 20, /* how often a full table looks for a waiting client */
    WRITE_SIZE = 256 * 1024,
    PEER_SIZE = 64,
};

enum state {
    FREE,
    READING,   /* a request, or waiting for one */
    HANDLING,  /* the server owes a response; the client may have left */
    WRITING,   /* the response */
    LINGERING, /* the last response has been sent, and further input is discarded */
};

struct http_connection {
    struct http_connections *all;
    enum state state;
    struct bufferevent *stream; /* NULL after the client has left */
    struct event *timer;
    char peer[PEER_SIZE];
    bool ended; /* the client will send nothing more */
    bool last;  /* it closes after this response */

    /* These describe the present request. */
    struct http_reader *reader; /* NULL until its first byte */
    void *job;                  /* see http_connection_accept() */
    uint64_t begun_ms; /* when its first byte arrived, or else when the wait for it began */
    size_t received;   /* the bytes of its body that were read or discarded */
    size_t reserved;   /* of HTTP_BODIES_SIZE */
    bool waiting;      /* it is in the list `waiting` */
    bool complete;     /* its body has been read */
    size_t started;    /* the bytes of HTTP_RESPONSE_START that were sent already */
    TAILQ_ENTRY(http_connection) link;
};

TAILQ_HEAD(connection_list, http_connection);

struct http_connections {
    struct event_base *base;
    struct evconnlistener *listener; /* NULL once it has been closed */
    struct event *room_timer;        /* calls make_room() */
    const struct http_server_options *options;
    const struct http_tls *tls;
    struct http_connection_calls calls;
    bool stopping;
    uint64_t stopped_ms; /* when the stop began */
    size_t open, reserved;
    struct connection_list waiting; /* for a reservation, the oldest first */
    struct http_connection table[];
};

static void set_timer(struct http_connection *connection, uint64_t ms)
{
    const struct timeval time = {(time_t)(ms / 1000), (suseconds_t)(ms % 1000 * 1000)};

    (void)evtimer_add(connection->timer, &time);
}

static size_t input_size(const struct http_connection *connection)
{
    return evbuffer_get_length(bufferevent_get_input(connection->stream));
}

/* Continue with the input that is buffered and with new input, in a later callback. */
static void resume(struct http_connection *connection)
{
    if (!connection->ended) (void)bufferevent_enable(connection->stream, EV_READ);
    if (connection->ended || input_size(connection) > 0)
        bufferevent_trigger(connection->stream, EV_READ, BEV_TRIG_DEFER_CALLBACKS);
}

/* ---- memory ---------------------------------------------------------------------------- */

static bool reserve_body(struct http_connection *connection)
{
    struct http_connections *all = connection->all;
    const size_t size = http_reader_state(connection->reader)->body_bound;

    if (all->reserved > 0 && all->reserved + size > HTTP_BODIES_SIZE) return false;
    connection->reserved = size;
    all->reserved += size;
    return true;
}

/* Returns false if the connection must wait before it reads more of its body. */
static bool has_room(struct http_connection *connection)
{
    if (connection->waiting) return false;
    if (connection->received <= HTTP_SMALL_BODY || connection->reserved > 0 ||
        reserve_body(connection))
        return true;
    connection->waiting = true;
    TAILQ_INSERT_TAIL(&connection->all->waiting, connection, link);
    (void)bufferevent_disable(connection->stream, EV_READ);
    return false;
}

static void stop_waiting(struct http_connection *connection)
{
    if (connection->waiting) TAILQ_REMOVE(&connection->all->waiting, connection, link);
    connection->waiting = false;
}

/* Frees the request, and passes its reservation to those that wait. */
static void end_request(struct http_connection *connection)
{
    struct http_connections *all = connection->all;
    struct http_connection *next;

    http_reader_close(connection->reader);
    connection->reader = NULL;
    connection->job = NULL;
    if (connection->reserved == 0) return;
    all->reserved -= connection->reserved;
    connection->reserved = 0;
    for (struct http_connection *other = TAILQ_FIRST(&all->waiting); other != NULL;
         other = next) {
        next = TAILQ_NEXT(other, link);
        if (!reserve_body(other)) continue;
        stop_waiting(other);
        resume(other);
    }
}

/* ---- closing --------------------------------------------------------------------------- */

static void free_place(struct http_connection *connection)
{
    end_request(connection);
    connection->state = FREE;
    connection->all->open--;
    http_connections_retry(connection->all);
}

/* An unanswered request keeps its place until its owner has finished with it. */
static void disconnect(struct http_connection *connection)
{
    bufferevent_free(connection->stream);
    ERR_clear_error();
    connection->stream = NULL;
    (void)evtimer_del(connection->timer);
    stop_waiting(connection);
    if (connection->job == NULL)
        free_place(connection);
    else
        connection->all->calls.on_left(connection->job);
}

static uint64_t request_end_ms(const struct http_connection *connection)
{
    const struct http_server_options *options = connection->all->options;
    const size_t size = min_u64(connection->received, options->body_max);

    return connection->begun_ms + options->request_ms + size / HTTP_UPLOAD_RATE;
}

/* Closing a socket with unread input resets it, and the client could lose a refusal. */
static void linger(struct http_connection *connection)
{
    SSL *ssl = bufferevent_openssl_get_ssl(connection->stream);

    if (ssl != NULL) (void)SSL_shutdown(ssl);
    ERR_clear_error();
    (void)shutdown(bufferevent_getfd(connection->stream), SHUT_WR);
    connection->state = LINGERING;
    set_timer(connection, LINGER_MS);
    resume(connection);
}

/* Many clients send their whole body before they read, so they get the time that it needs. */
static void discard(struct http_connection *connection)
{
    const size_t size = input_size(connection);

    (void)evbuffer_drain(bufferevent_get_input(connection->stream), size);
    connection->received += size;
    if (connection->ended)
        disconnect(connection);
    else if (clock_monotonic_ms() < request_end_ms(connection))
        set_timer(connection, LINGER_MS);
}

/* A client that has closed its socket looks like one that has only finished sending, until it
 * is sent something: then it resets the connection. Every response has the same first bytes, so
 * these are sent early, one at a time and at growing intervals. */
static void probe_client(struct http_connection *connection)
{
    struct pollfd socket = {.fd = bufferevent_getfd(connection->stream)};

    if (poll(&socket, 1, 0) > 0) { /* POLLERR or POLLHUP */
        disconnect(connection);
        return;
    }
    if (connection->started < strlen(HTTP_RESPONSE_START)) {
        ALLOCATED(bufferevent_write(connection->stream,
                                    &HTTP_RESPONSE_START[connection->started++], 1) == 0);
        (void)bufferevent_enable(connection->stream, EV_WRITE);
    }
    set_timer(connection,
              min_u64((uint64_t)PROBE_MS_FIRST << connection->started, PROBE_MS_MAX));
}

static bool is_readable(int fd)
{
    return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 0) > 0;
}

/* While the table is full and a client waits, closes the connection that has been idle for the
 * longest time. Unread input may be a whole request, so its connection is not idle. */
static void make_room(evutil_socket_t fd, short what, void *argument)
{
    const struct timeval pause = {.tv_usec = (suseconds_t)ROOM_CHECK_MS * 1000};
    struct http_connections *all = argument;
    struct http_connection *oldest = NULL;

    (void)fd;
    (void)what;
    if (all->listener == NULL || all->open < all->options->connections) return;
    (void)evtimer_add(all->room_timer, &pause);
    if (!is_readable(evconnlistener_get_fd(all->listener))) return;
    for (size_t i = 0; i < all->options->connections; i++) {
        struct http_connection *next = &all->table[i];

        if (next->job != NULL || (oldest != NULL && oldest->begun_ms <= next->begun_ms))
            continue;
        if (next->state == LINGERING ||
            (next->state == READING && !is_readable(bufferevent_getfd(next->stream))))
            oldest = next;
    }
    if (oldest != NULL && oldest->begun_ms + HTTP_GRACE_MS <= clock_monotonic_ms())
        disconnect(oldest);
}

/* ---- requests -------------------------------------------------------------------------- */

static void begin_reading(struct http_connection *connection, uint32_t wait_ms)
{
    connection->state = READING;
    connection->begun_ms = clock_monotonic_ms();
    connection->received = connection->started = 0;
    connection->complete = false;
    set_timer(connection, connection->all->stopping ? LAST_REQUEST_MS : wait_ms);
    resume(connection);
}

static void pass_request(struct http_connection *connection)
{
    const struct http_reading *reading = http_reader_state(connection->reader);

    connection->state = HANDLING;
    connection->complete = reading->refusal.status == 0;
    if (connection->ended)
        set_timer(connection, PROBE_MS_FIRST);
    else
        (void)evtimer_del(connection->timer);
    connection->all->calls.on_request(connection->job, reading);
}

static void pass_head(struct http_connection *connection)
{
    const struct http_connections *all = connection->all;
    struct http_reading *reading = http_reader_state(connection->reader);

    connection->complete = reading->refusal.status == 0 && !reading->request.has_body;
    reading->request.peer = connection->peer;
    if (all->tls != NULL)
        http_tls_client_names(all->tls, bufferevent_openssl_get_ssl(connection->stream),
                              region_arena(reading->region), &reading->request);
    all->calls.on_head(all->calls.context, connection, reading);
}

void http_connection_accept(struct http_connection *connection, void *job, size_t limit)
{
    static const char proceed[] = HTTP_RESPONSE_START "100 Continue\r\n\r\n";

    connection->job = job;
    if (connection->complete || !http_reader_allow(connection->reader, limit))
        pass_request(connection);
    else if (http_reader_state(connection->reader)->expects_continue)
        ALLOCATED(bufferevent_write(connection->stream, proceed, strlen(proceed)) == 0);
}

static void read_request(struct http_connection *connection)
{
    struct evbuffer *input = bufferevent_get_input(connection->stream);

    while (connection->state == READING && has_room(connection)) {
        const size_t size = input_size(connection);

        if (size > 0 && connection->reader == NULL) {
            connection->reader = http_reader_open(connection->all->options->head_max);
            http_reader_exempt(connection->reader, connection->all->options->entry_path);
            connection->begun_ms = clock_monotonic_ms();
            set_timer(connection, connection->all->options->request_ms);
        }
        const enum http_progress progress =
            size == 0 ? HTTP_READ_MORE : http_reader_feed(connection->reader, input);
        if (size > 0)
            connection->received = http_reader_state(connection->reader)->request.body.size;
        if (progress == HTTP_READ_ENDLESS) {
            disconnect(connection);
        } else if (progress != HTTP_READ_MORE) {
            (connection->job == NULL ? pass_head : pass_request)(connection);
        } else if (input_size(connection) == size) {
            if (connection->ended) disconnect(connection);
            return;
        }
    }
}

/* A socket nearly always has room for a response, and waiting for libevent to confirm that
 * costs three system calls. The stream sends what remains, and reports any error. */
static void send_output(struct http_connection *connection, struct evbuffer *output)
{
    struct bufferevent *stream = connection->stream;

    if (connection->all->tls == NULL &&
        evbuffer_get_length(bufferevent_get_output(stream)) == 0)
        (void)evbuffer_write_atmost(output, bufferevent_getfd(stream), WRITE_SIZE);
    if (evbuffer_get_length(output) == 0) {
        bufferevent_trigger(stream, EV_WRITE, BEV_TRIG_DEFER_CALLBACKS);
        return;
    }
    ALLOCATED(bufferevent_write_buffer(stream, output) == 0);
    (void)bufferevent_enable(stream, EV_WRITE);
}

void http_connection_respond(struct http_connection *connection, struct http_response *response)
{
    const struct http_connections *all = connection->all;
    const struct http_reading *reading = http_reader_state(connection->reader);

    if (connection->stream == NULL) {
        http_response_free(response);
        return;
    }
    connection->state = WRITING;
    connection->last = !connection->complete || !reading->keep_alive || all->stopping ||
                       all->options->embedded;
    struct evbuffer *output = allocated(evbuffer_new());

    write_response(output, response, connection->started, connection->last,
                   strcmp(reading->request.method, "HEAD") == 0);
    send_output(connection, output);
    evbuffer_free(output);
    set_timer(connection, all->options->response_ms + response->size / HTTP_DOWNLOAD_RATE);
}

void http_connection_release(struct http_connection *connection)
{
    (connection->stream == NULL ? free_place : end_request)(connection);
}

/* ---- libevent's callbacks -------------------------------------------------------------- */

/* Reading continues during a request, to notice when the client leaves. A high watermark cannot
 * limit it: libevent 2.1.12 spins while a buffer is at that mark. */
static void on_input(struct bufferevent *stream, void *argument)
{
    struct http_connection *connection = argument;

    if (connection->state == READING)
        read_request(connection);
    else if (connection->state == LINGERING)
        discard(connection);
    else if (input_size(connection) > HTTP_HEAD_SIZE)
        (void)bufferevent_disable(stream, EV_READ);
}

static void on_sent(struct bufferevent *stream, void *argument)
{
    struct http_connection *connection = argument;

    if (connection->state != WRITING || evbuffer_get_length(bufferevent_get_output(stream)) > 0)
        return;
    if (connection->last)
        linger(connection);
    else
        begin_reading(connection, connection->all->options->idle_ms);
}

static void on_event(struct bufferevent *stream, short what, void *argument)
{
    struct http_connection *connection = argument;

    if ((what & (BEV_EVENT_EOF | BEV_EVENT_ERROR)) == 0) return;
    if ((what & (BEV_EVENT_ERROR | BEV_EVENT_WRITING)) != 0) {
        disconnect(connection);
        return;
    }
    connection->ended = true;
    (void)bufferevent_disable(stream, EV_READ);
    (void)bufferevent_enable(stream, EV_WRITE); /* a TLS stream has stopped writing too */
    if (connection->state == HANDLING) set_timer(connection, PROBE_MS_FIRST);
    on_input(stream, connection);
}

static void on_timer(evutil_socket_t fd, short what, void *argument)
{
    struct http_connection *connection = argument;
    const uint64_t now_ms = clock_monotonic_ms(), end_ms = request_end_ms(connection);

    (void)fd;
    (void)what;
    if (connection->state == HANDLING)
        probe_client(connection);
    else if (connection->state == READING && now_ms < end_ms &&
             (connection->reader != NULL || input_size(connection) > 0))
        set_timer(connection, end_ms - now_ms);
    else
        disconnect(connection);
}

static void on_accept(struct evconnlistener *listener, evutil_socket_t fd,
                      struct sockaddr *address, int size, void *context)
{
    const int yes = 1;
    const int flags = BEV_OPT_CLOSE_ON_FREE | BEV_OPT_DEFER_CALLBACKS;
    struct http_connections *all = context;
    struct http_connection *connection = all->table;

    ASSERT(all->open < all->options->connections);
    while (connection->state != FREE) connection++;
    if (++all->open == all->options->connections) {
        (void)evconnlistener_disable(listener);
        (void)evtimer_add(all->room_timer, &(struct timeval){0});
    }
    connection->peer[0] = '\0';
    (void)getnameinfo(address, (socklen_t)size, connection->peer, sizeof connection->peer, NULL,
                      0, NI_NUMERICHOST);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
    connection->ended = false;
    connection->stream =
        all->tls == NULL ? bufferevent_socket_new(all->base, fd, flags)
                         : bufferevent_openssl_socket_new(all->base, fd,
                                                          allocated(http_tls_accept(all->tls)),
                                                          BUFFEREVENT_SSL_ACCEPTING, flags);
    ALLOCATED(connection->stream != NULL);
    (void)bufferevent_set_max_single_write(connection->stream, WRITE_SIZE);
    bufferevent_setcb(connection->stream, on_input, on_sent, on_event, connection);
    begin_reading(connection, all->options->request_ms);
}

/* ---- the table ------------------------------------------------------------------------- */

struct http_connections *http_connections_open(struct event_base *base, int listener,
                                               const struct http_server_options *options,
                                               const struct http_tls *tls,
                                               struct http_connection_calls calls)
{
    struct http_connections *all =
        allocated(calloc(1, sizeof *all + options->connections * sizeof all->table[0]));

    all->base = base;
    all->options = options;
    all->tls = tls;
    all->calls = calls;
    all->room_timer = allocated(evtimer_new(base, make_room, all));
    TAILQ_INIT(&all->waiting);
    for (size_t i = 0; i < options->connections; i++) {
        all->table[i].all = all;
        all->table[i].timer = allocated(evtimer_new(base, on_timer, &all->table[i]));
    }
    all->listener = allocated(evconnlistener_new(
        base, on_accept, all, LEV_OPT_CLOSE_ON_EXEC | LEV_OPT_CLOSE_ON_FREE, 0, listener));
    evconnlistener_set_error_cb(all->listener, on_accept_error);
    return all;
}

void http_connections_retry(struct http_connections *all)
{
    if (all->listener != NULL && all->open < all->options->connections)
        (void)evconnlistener_enable(all->listener);
}

void http_connections_stop(struct http_connections *all)
{
    all->stopping = true;
    all->stopped_ms = clock_monotonic_ms();
    ignore_new_clients(all->listener);
    for (size_t i = 0; i < all->options->connections; i++)
        if (all->table[i].state == READING && all->table[i].reader == NULL)
            set_timer(&all->table[i], LAST_REQUEST_MS);
}

static void close_listener(struct http_connections *all)
{
    if (all->listener != NULL) evconnlistener_free(all->listener);
    all->listener = NULL;
}

bool http_connections_drained(struct http_connections *all)
{
    if (all->listener != NULL && clock_monotonic_ms() >= all->stopped_ms + HANDSHAKE_MS &&
        !is_readable(evconnlistener_get_fd(all->listener)))
        close_listener(all); /* it has accepted all its clients */
    return all->listener == NULL && all->open == 0;
}

void http_connections_cut(struct http_connections *all)
{
    close_listener(all);
    for (size_t i = 0; i < all->options->connections; i++)
        if (all->table[i].stream != NULL) disconnect(&all->table[i]);
}

void http_connections_close(struct http_connections *all)
{
    if (all == NULL) return;
    http_connections_cut(all);
    for (size_t i = 0; i < all->options->connections; i++) event_free(all->table[i].timer);
    event_free(all->room_timer);
    free(all);
}
