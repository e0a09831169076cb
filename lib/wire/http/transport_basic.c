/* The transport for a static program or a system without libcurl, on libevent's evhttp. It
 * supports HTTP proxies, but neither HTTPS or SOCKS proxies nor interim replies.
 *
 * evhttp cannot repeat a TLS handshake, so it is never allowed to reconnect: a kept connection
 * is used only while its socket is open and quiet.
 *
 * Nor can evhttp begin TLS on an open connection. So one evhttp connection sends CONNECT to a
 * proxy, and a second one takes over its socket. */
#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/bufferevent_ssl.h>
#include <event2/event.h>
#include <event2/http.h>
#include <event2/keyvalq_struct.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/count.h"
#include "base/os/clock.h"
#include "wire/http/transport.h"

/* A connection to one address, and its current request. */
struct attempt {
    struct http_exchange *exchange; /* NULL between requests */
    struct event_base *base;
    struct event *timer;
    struct evhttp_connection *http;
    bool connected;    /* the server may have received the request */
    bool in_handshake; /* the server has sent bytes, and the TLS handshake is not done */
    bool alerted;      /* the server has sent a fatal TLS alert */
    bool expired;      /* http_exchange_goes_on() has ended the request */
    bool tunnelled;    /* the proxy has accepted CONNECT, and `tunnel` is the socket */
    int tunnel;
    size_t received; /* in bytes */
};

struct state {
    SSL_CTX *tls;           /* or NULL; it is kept because the authorities are slow to load */
    struct attempt attempt; /* zeros without a connection */
    struct http_url url;    /* of that connection */
    char *proxy;            /* the URL of its proxy, or NULL */
};

enum { EVHTTP_TIMEOUT_S = 24 * 60 * 60 }; /* run_until() ends a request earlier */

static const char exhausted[] = "the process is out of memory or has too many open files";

static void fail_attempt(const struct attempt *attempt, const char *failure)
{
    (void)http_exchange_fail(attempt->exchange, failure);
    if (attempt->base != NULL) (void)event_base_loopbreak(attempt->base);
}

/* Like fail_attempt(), for a connection that has ended or was never made. */
static void lose_connection(const struct attempt *attempt, const char *failure)
{
    if (attempt->exchange->failure[0] == '\0')
        attempt->exchange->unreachable =
            attempt->received == 0 && !attempt->in_handshake && !attempt->alerted;
    fail_attempt(attempt, failure);
}

/* ---- TLS ----------------------------------------------------------------------------- */

static int on_certificate(int valid, X509_STORE_CTX *store)
{
    const SSL *ssl = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx());
    const struct attempt *attempt = SSL_get_app_data(ssl);

    if (valid == 1) return valid;
    attempt->exchange->untrusted = true;
    fail_attempt(attempt, X509_verify_cert_error_string(X509_STORE_CTX_get_error(store)));
    return valid;
}

static void on_tls_state(const SSL *ssl, int where, int value)
{
    struct attempt *attempt = SSL_get_app_data(ssl);

    if ((where & SSL_CB_HANDSHAKE_DONE) != 0) attempt->connected = true;
    if (where == SSL_CB_READ_ALERT && value >> 8 == SSL3_AL_FATAL) attempt->alerted = true;
    attempt->in_handshake = !attempt->connected && BIO_number_read(SSL_get_rbio(ssl)) > 0;
}

static enum tally_err open_tls(const char *ca, SSL_CTX **ret_tls)
{
    SSL_CTX *tls = *ret_tls = SSL_CTX_new(TLS_client_method());

    if (tls == NULL || SSL_CTX_set_min_proto_version(tls, TLS1_2_VERSION) != 1)
        return TALLY_E_NO_MEMORY;
    SSL_CTX_set_verify(tls, SSL_VERIFY_PEER, on_certificate);
    SSL_CTX_set_info_callback(tls, on_tls_state);
    /* Some servers end a reply by closing the socket without a TLS alert. */
    (void)SSL_CTX_set_options(tls, SSL_OP_NO_RENEGOTIATION | SSL_OP_IGNORE_UNEXPECTED_EOF);
    const int loaded =
        ca == NULL ? SSL_CTX_set_default_verify_paths(tls) : SSL_CTX_load_verify_file(tls, ca);
    return loaded == 1 ? TALLY_OK : TALLY_E_INVALID;
}

/* `tls` is NULL for a plain connection. */
static struct bufferevent *open_stream(struct attempt *attempt, SSL_CTX *tls)
{
    const int flags = BEV_OPT_CLOSE_ON_FREE | BEV_OPT_DEFER_CALLBACKS;
    char *host = attempt->exchange->url.host;

    if (tls == NULL) return bufferevent_socket_new(attempt->base, -1, flags);
    SSL *ssl = SSL_new(tls);
    if (ssl == NULL) return NULL;
    SSL_set_hostflags(ssl, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
    if (SSL_set_app_data(ssl, attempt) != 1 ||
        (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), host) != 1 &&
         (SSL_set1_host(ssl, host) != 1 || SSL_set_tlsext_host_name(ssl, host) != 1))) {
        SSL_free(ssl);
        return NULL;
    }
    return bufferevent_openssl_socket_new(attempt->base, -1, ssl, BUFFEREVENT_SSL_CONNECTING,
                                          flags);
}

/* ---- the reply ----------------------------------------------------------------------- */

/* evhttp does not limit the framing of chunks. */
static void on_input(struct evbuffer *input, const struct evbuffer_cb_info *info,
                     void *argument)
{
    struct attempt *attempt = argument;

    (void)input;
    if (attempt->exchange == NULL) return;
    attempt->received += info->n_added;
    if (attempt->received / 2 > attempt->exchange->encoded_max + HTTP_HEAD_SIZE)
        fail_attempt(attempt, HTTP_TOO_LARGE);
}

static void on_error(enum evhttp_request_error error, void *argument)
{
    struct attempt *attempt = argument;

    if (!attempt->exchange->url.tls) attempt->connected = true;
    if (error == EVREQ_HTTP_DATA_TOO_LONG) fail_attempt(attempt, HTTP_TOO_LARGE);
    if (error == EVREQ_HTTP_INVALID_HEADER) fail_attempt(attempt, HTTP_MALFORMED);
}

static int on_head(struct evhttp_request *request, void *attempt)
{
    if (evhttp_request_get_response_code(request) >= 200) return 0;
    fail_attempt(attempt, "an interim reply needs libcurl; " HTTP_INSTALL_CURL);
    return -1;
}

static void on_reply(struct evhttp_request *request, void *argument)
{
    struct attempt *attempt = argument;
    struct http_exchange *exchange = attempt->exchange;
    const int status = request == NULL ? 0 : evhttp_request_get_response_code(request);

    if (status < 200) {
        lose_connection(attempt, attempt->connected  ? HTTP_TRUNCATED
                                 : exchange->url.tls ? HTTP_NO_CONNECTION
                                     ", or the TLS handshake failed"
                                                     : HTTP_NO_CONNECTION);
        return;
    }
    struct evbuffer *body = evhttp_request_get_input_buffer(request);
    attempt->connected = true;
    if (status == 407 && exchange->proxy.url != NULL)
        (void)http_exchange_fail_at_proxy(exchange, status);
    exchange->status = (unsigned)status;
    for (const struct evkeyval *at = evhttp_request_get_input_headers(request)->tqh_first;
         at != NULL; at = at->next.tqe_next)
        (void)http_exchange_add_header(exchange, bytes_of(at->key, strlen(at->key)),
                                       bytes_of(at->value, strlen(at->value)));
    for (size_t size;
         (size = evbuffer_get_contiguous_space(body)) > 0 &&
         http_exchange_add_body(exchange, evbuffer_pullup(body, (ev_ssize_t)size), size);)
        (void)evbuffer_drain(body, size);
    if (evbuffer_get_length(body) > 0) fail_attempt(attempt, exhausted);
    (void)event_base_loopbreak(attempt->base);
}

/* ---- the request --------------------------------------------------------------------- */

static void on_timer(evutil_socket_t fd, short events, void *argument)
{
    (void)fd;
    (void)events;
    (void)argument;
}

static int socket_of(const struct attempt *attempt)
{
    return bufferevent_getfd(evhttp_connection_get_bufferevent(attempt->http));
}

static void close_connection(struct attempt *attempt)
{
    if (attempt->http != NULL) evhttp_connection_free(attempt->http);
    if (attempt->timer != NULL) event_free(attempt->timer);
    if (attempt->base != NULL) {
        (void)event_base_loop(attempt->base, EVLOOP_NONBLOCK); /* releases the stream */
        event_base_free(attempt->base);
    }
    if (attempt->tunnelled) (void)close(attempt->tunnel);
    *attempt = (struct attempt){0};
}

/* These three return false if resources run out. */
static bool open_connection(struct attempt *attempt, SSL_CTX *tls, const struct sockaddr *peer,
                            socklen_t peer_size)
{
    char address[NI_MAXHOST], port[NI_MAXSERV];

    if (getnameinfo(peer, peer_size, address, sizeof address, port, sizeof port,
                    NI_NUMERICHOST | NI_NUMERICSERV) != 0)
        return false;
    attempt->base = event_base_new();
    if (attempt->base != NULL) attempt->timer = evtimer_new(attempt->base, on_timer, NULL);
    struct bufferevent *stream = attempt->timer == NULL ? NULL : open_stream(attempt, tls);

    if (stream == NULL) return false;
    attempt->http = evhttp_connection_base_bufferevent_new(
        attempt->base, NULL, stream, address, (ev_uint16_t)strtoul(port, NULL, 10));
    if (attempt->http == NULL) {
        bufferevent_free(stream);
        return false;
    }
    evhttp_connection_set_max_headers_size(attempt->http, HTTP_HEAD_SIZE);
    evhttp_connection_set_timeout(attempt->http, EVHTTP_TIMEOUT_S);
    return evbuffer_add_cb(bufferevent_get_input(stream), on_input, attempt) != NULL;
}

static bool add_proxy_credentials(struct evkeyvalq *headers, const struct http_proxy *proxy)
{
    char *value = NULL;
    const bool added =
        http_proxy_authorization(proxy, &value) &&
        (value == NULL || evhttp_add_header(headers, "Proxy-Authorization", value) == 0);

    free(value);
    return added;
}

static bool start_request(struct attempt *attempt)
{
    const struct http_exchange *exchange = attempt->exchange;
    const struct http_call *call = exchange->call;
    const enum evhttp_cmd_type method = strcmp(call->method, "GET") == 0    ? EVHTTP_REQ_GET
                                        : strcmp(call->method, "HEAD") == 0 ? EVHTTP_REQ_HEAD
                                        : strcmp(call->method, "PUT") == 0  ? EVHTTP_REQ_PUT
                                                                            : EVHTTP_REQ_POST;
    const bool to_proxy = exchange->proxy.url != NULL && !exchange->url.tls;
    struct evhttp_request *request = evhttp_request_new(on_reply, attempt);
    char target[sizeof "http://" + HTTP_AUTHORITY_SIZE + HTTP_URL_SIZE];

    if (request == NULL) return false;
    (void)snprintf(target, sizeof target, "%s%s%s", to_proxy ? "http://" : "",
                   to_proxy ? exchange->url.authority : "", exchange->url.target);
    struct evkeyvalq *headers = evhttp_request_get_output_headers(request);
    int failed = evhttp_add_header(headers, "Host", exchange->url.authority);
    evhttp_connection_set_max_body_size(attempt->http, (ev_ssize_t)exchange->encoded_max);
    if (to_proxy) failed |= !add_proxy_credentials(headers, &exchange->proxy);
    if (call->kept == NULL) failed |= evhttp_add_header(headers, "Connection", "close");
    for (size_t i = 0; i < exchange->headers_count; i++)
        failed |=
            evhttp_add_header(headers, exchange->headers[i].name, exchange->headers[i].value);
    if (call->body.size > 0)
        failed |= evbuffer_add_reference(evhttp_request_get_output_buffer(request),
                                         call->body.data, call->body.size, NULL, NULL);
    evhttp_request_set_header_cb(request, on_head);
    evhttp_request_set_error_cb(request, on_error);
    if (failed != 0)
        evhttp_request_free(request);
    else if (evhttp_make_request(attempt->http, request, method, target) != 0)
        lose_connection(attempt, HTTP_NO_CONNECTION);
    else /* the body must not wait for the acknowledgement of the head */
        (void)setsockopt(socket_of(attempt), IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    return failed == 0;
}

static bool has_ended(const struct attempt *attempt)
{
    return attempt->expired || attempt->tunnelled || attempt->exchange->status != 0 ||
           attempt->exchange->failure[0] != '\0';
}

static bool goes_on(const struct attempt *attempt)
{
    const size_t size = attempt->exchange->call->body.size;
    const size_t waiting = evbuffer_get_length(
        bufferevent_get_output(evhttp_connection_get_bufferevent(attempt->http)));

    return http_exchange_goes_on(attempt->exchange, socket_of(attempt),
                                 size - min_u64(size, waiting), attempt->received);
}

/* Returns whether the attempt has ended by that time. */
static bool run_until(struct attempt *attempt, uint64_t end_ms)
{
    for (uint64_t now_ms; !has_ended(attempt) && (now_ms = clock_monotonic_ms()) < end_ms;) {
        const uint64_t ms = min_u64(end_ms - now_ms, http_exchange_wait_ms(attempt->exchange));
        const struct timeval left = {(time_t)(ms / 1000), (suseconds_t)(ms % 1000 * 1000)};

        if (evtimer_add(attempt->timer, &left) != 0 ||
            event_base_loop(attempt->base, EVLOOP_ONCE) < 0)
            fail_attempt(attempt, exhausted);
        attempt->expired = !has_ended(attempt) && !goes_on(attempt);
    }
    return has_ended(attempt);
}

static bool has_peer(const struct attempt *attempt)
{
    struct sockaddr_storage peer;
    socklen_t size = sizeof peer;

    return getpeername(socket_of(attempt), (struct sockaddr *)&peer, &size) == 0;
}

/* ---- tunnels ------------------------------------------------------------------------- */

/* evhttp shuts its socket down when it closes a connection, so it gets an unused one instead.
 * The client speaks first in TLS, so evhttp has read nothing beyond the proxy's head. */
static void take_tunnel(struct attempt *attempt)
{
    const int unused = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

    attempt->tunnel = fcntl(socket_of(attempt), F_DUPFD_CLOEXEC, 0);
    attempt->tunnelled = attempt->tunnel >= 0;
    if (!attempt->tunnelled || unused < 0 || dup3(unused, socket_of(attempt), O_CLOEXEC) < 0)
        fail_attempt(attempt, exhausted);
    if (unused >= 0) (void)close(unused);
}

static int on_tunnel_head(struct evhttp_request *request, void *argument)
{
    struct attempt *attempt = argument;
    const int status = evhttp_request_get_response_code(request);

    attempt->connected = true; /* another address of the proxy would answer the same */
    if (status >= 200 && status < 300)
        take_tunnel(attempt);
    else
        (void)http_exchange_fail_at_proxy(attempt->exchange, status);
    (void)event_base_loopbreak(attempt->base);
    return -1;
}

static void on_tunnel_end(struct evhttp_request *request, void *argument)
{
    const struct attempt *attempt = argument;

    (void)request;
    if (!attempt->tunnelled)
        lose_connection(attempt, attempt->received == 0 ? HTTP_NO_CONNECTION : HTTP_MALFORMED);
}

/* These two return false if resources run out. */
static bool start_tunnel(struct attempt *attempt)
{
    const struct http_url *url = &attempt->exchange->url;
    struct evhttp_request *request = evhttp_request_new(on_tunnel_end, attempt);
    char target[HTTP_AUTHORITY_SIZE];

    if (request == NULL) return false;
    struct evkeyvalq *headers = evhttp_request_get_output_headers(request);
    const bool is_ipv6 = strchr(url->host, ':') != NULL;

    (void)snprintf(target, sizeof target, "%s%s%s:%u", is_ipv6 ? "[" : "", url->host,
                   is_ipv6 ? "]" : "", url->port);
    evhttp_request_set_header_cb(request, on_tunnel_head);
    if (evhttp_add_header(headers, "Host", target) != 0 ||
        evhttp_add_header(headers, "User-Agent", "tally/" TALLY_VERSION) != 0 ||
        !add_proxy_credentials(headers, &attempt->exchange->proxy)) {
        evhttp_request_free(request);
        return false;
    }
    if (evhttp_make_request(attempt->http, request, EVHTTP_REQ_CONNECT, target) != 0)
        lose_connection(attempt, HTTP_NO_CONNECTION);
    return true;
}

/* evhttp always begins to connect a socket of its own, which the tunnel replaces before the
 * event loop runs. Its peer is the tunnel's local end, so nothing leaves the machine. */
static bool start_in_tunnel(struct attempt *attempt, SSL_CTX *tls)
{
    struct http_exchange *exchange = attempt->exchange;
    const int tunnel = attempt->tunnel;
    struct sockaddr_storage own;
    socklen_t size = sizeof own;

    attempt->tunnelled = false;
    close_connection(attempt);
    attempt->exchange = exchange;
    const bool started = getsockname(tunnel, (struct sockaddr *)&own, &size) == 0 &&
                         open_connection(attempt, tls, (struct sockaddr *)&own, size) &&
                         start_request(attempt);
    const int replaced = started ? socket_of(attempt) : -1;

    if (replaced < 0 ||
        bufferevent_setfd(evhttp_connection_get_bufferevent(attempt->http), tunnel) != 0) {
        (void)close(tunnel);
        return false;
    }
    (void)close(replaced);
    (void)setsockopt(tunnel, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    return true;
}

/* ---- connections --------------------------------------------------------------------- */

/* Unless it is the last one, an address gets half of the remaining time to accept the
 * connection, as in libcurl. Returns whether the next address should be tried. */
static bool try_address(struct http_exchange *exchange, struct state *state,
                        const struct addrinfo *at)
{
    struct attempt *attempt = &state->attempt;
    const uint64_t half_ms =
        (clock_monotonic_ms() + exchange->progress.began_ms + exchange->timeout_ms) / 2;
    const bool tunnels = exchange->url.tls && exchange->proxy.url != NULL;
    SSL_CTX *tls = exchange->url.tls && !tunnels ? state->tls : NULL;

    close_connection(attempt);
    attempt->exchange = exchange;
    exchange->failure[0] = '\0';
    exchange->untrusted = exchange->unreachable = false;
    if (!open_connection(attempt, tls, at->ai_addr, at->ai_addrlen) ||
        !(tunnels ? start_tunnel(attempt) : start_request(attempt)))
        fail_attempt(attempt, exhausted);
    else if (!run_until(attempt, half_ms) && (at->ai_next == NULL || has_peer(attempt)))
        (void)run_until(attempt, UINT64_MAX);
    if (attempt->tunnelled && exchange->failure[0] == '\0') {
        if (!start_in_tunnel(attempt, state->tls)) fail_attempt(attempt, exhausted);
        (void)run_until(attempt, UINT64_MAX);
        return false;
    }
    return !attempt->connected && !attempt->expired;
}

/* An unreachable address does not hide why an earlier one failed. */
static void try_addresses(struct http_exchange *exchange, struct state *state,
                          const struct addrinfo *at)
{
    char failure[sizeof exchange->failure] = "";
    bool untrusted = false;

    for (bool more = true; more && at != NULL; at = at->ai_next) {
        more = try_address(exchange, state, at);
        if (exchange->failure[0] == '\0' || exchange->unreachable) continue;
        memcpy(failure, exchange->failure, sizeof failure);
        untrusted = exchange->untrusted;
    }
    if (exchange->status != 0 || failure[0] == '\0') return;
    memcpy(exchange->failure, failure, sizeof failure);
    exchange->untrusted = untrusted;
    exchange->unreachable = false;
}

static enum tally_err send_on_new(struct http_exchange *exchange, struct state *state)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
    struct addrinfo *found = NULL;
    struct http_url peer = exchange->url;
    char port[NI_MAXSERV];

    exchange->progress.reused = false;
    if (exchange->url.tls && state->tls == NULL) {
        const enum tally_err err = open_tls(exchange->call->ca_file, &state->tls);

        if (err != TALLY_OK) return err;
    }
    close_connection(&state->attempt);
    free(state->proxy);
    state->proxy = NULL;
    if (exchange->proxy.url != NULL) {
        state->proxy = strdup(exchange->proxy.url);
        if (state->proxy == NULL) return TALLY_E_NO_MEMORY;
        http_proxy_address(&exchange->proxy, &peer);
    }
    (void)snprintf(port, sizeof port, "%u", peer.port);
    const int code = getaddrinfo(peer.host, port, &hints, &found);

    exchange->unreachable = code != 0 && code != EAI_MEMORY && code != EAI_SYSTEM;
    if (code != 0) return http_exchange_fail(exchange, gai_strerror(code));
    exchange->progress.alive_ms = clock_monotonic_ms();
    state->url = exchange->url;
    try_addresses(exchange, state, found);
    freeaddrinfo(found);
    return TALLY_OK;
}

/* An idle connection is readable only if the server has closed it or has sent too much. */
static bool is_reusable(const struct state *state, const struct http_exchange *exchange)
{
    const struct attempt *attempt = &state->attempt;

    if (attempt->http == NULL || !http_url_same_origin(&state->url, &exchange->url) ||
        !bytes_equal(text_bytes(state->proxy), text_bytes(exchange->proxy.url)))
        return false;
    struct pollfd idle = {.fd = socket_of(attempt), .events = POLLIN};
    struct bufferevent *stream = evhttp_connection_get_bufferevent(attempt->http);

    return idle.fd >= 0 && poll(&idle, 1, 0) == 0 &&
           evbuffer_get_length(bufferevent_get_input(stream)) == 0;
}

static void send_on_kept(struct http_exchange *exchange, struct attempt *attempt)
{
    attempt->exchange = exchange;
    attempt->received = 0;
    if (!start_request(attempt)) fail_attempt(attempt, exhausted);
    (void)run_until(attempt, UINT64_MAX);
    exchange->stale |= exchange->unreachable;
}

static enum tally_err send_request(struct http_exchange *exchange, void **kept)
{
    if (*kept == NULL) *kept = calloc(1, sizeof(struct state));
    struct state *state = *kept;
    enum tally_err err = TALLY_OK;

    if (state == NULL) return TALLY_E_NO_MEMORY;
    if (is_reusable(state, exchange))
        send_on_kept(exchange, &state->attempt);
    else
        err = send_on_new(exchange, state);
    if (err == TALLY_OK && exchange->failure[0] != '\0') err = TALLY_E_IO;
    if (err == TALLY_OK && exchange->status == 0) err = TALLY_E_TIMEOUT;
    if (err != TALLY_OK) close_connection(&state->attempt);
    state->attempt.exchange = NULL;
    ERR_clear_error();
    return err;
}

static void close_state(void *kept)
{
    struct state *state = kept;

    if (state == NULL) return;
    close_connection(&state->attempt);
    SSL_CTX_free(state->tls);
    free(state->proxy);
    free(state);
    ERR_clear_error();
}

const struct http_transport http_transport_basic = {send_request, close_state};
