#include "wire/http/client.h"

#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/bufferevent_ssl.h>
#include <event2/event.h>
#include <event2/http.h>
#include <netdb.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/os/clock.h"
#include "base/text/decimal.h"
#include "wire/http/url.h"

/* The state of one call. */
struct exchange {
    const struct http_call *call;
    struct http_url url;
    enum evhttp_cmd_type method;
    size_t body_max;
    uint64_t end_ms;
    SSL_CTX *tls; /* NULL: HTTP */
    struct event_base *base;
    struct http_reply reply; /* status 0: none */
    const char *failure;     /* NULL: none, or the deadline has passed */
    int certificate_error;   /* an X509_V_ERR code, or 0 */
    bool connected;          /* the server may have received the request */
    size_t received;         /* in bytes */
};

static void *allocated(void *pointer)
{
    ALLOCATED(pointer != NULL);
    return pointer;
}

static const char too_large[] = "the reply is too large";

static void fail(struct exchange *exchange, const char *failure)
{
    if (exchange->failure == NULL) exchange->failure = failure;
    (void)event_base_loopbreak(exchange->base);
}

/* ---- TLS ----------------------------------------------------------------------------- */

static int on_certificate(int valid, X509_STORE_CTX *store)
{
    const SSL *ssl = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx());
    struct exchange *exchange = SSL_get_app_data(ssl);

    if (valid != 1) exchange->certificate_error = X509_STORE_CTX_get_error(store);
    return valid;
}

static void on_tls_state(const SSL *ssl, int where, int value)
{
    struct exchange *exchange = SSL_get_app_data(ssl);

    (void)value;
    if ((where & SSL_CB_HANDSHAKE_DONE) != 0) exchange->connected = true;
}

static enum tally_err open_tls(struct exchange *exchange, struct tally_diag *diag)
{
    const char *ca = exchange->call->ca_file;
    SSL_CTX *tls = exchange->tls = SSL_CTX_new(TLS_client_method());

    if (tls == NULL || SSL_CTX_set_min_proto_version(tls, TLS1_2_VERSION) != 1)
        return TALLY_E_NO_MEMORY;
    SSL_CTX_set_verify(tls, SSL_VERIFY_PEER, on_certificate);
    SSL_CTX_set_info_callback(tls, on_tls_state);
    /* Some servers end a reply by closing the socket without a TLS alert. */
    (void)SSL_CTX_set_options(tls, SSL_OP_NO_RENEGOTIATION | SSL_OP_IGNORE_UNEXPECTED_EOF);
    if ((ca == NULL ? SSL_CTX_set_default_verify_paths(tls)
                    : SSL_CTX_load_verify_file(tls, ca)) == 1)
        return TALLY_OK;
    tally_diag_set(diag, "cannot read a PEM certificate from %.120s",
                   ca == NULL ? "the system's store" : ca);
    return TALLY_E_INVALID;
}

static struct bufferevent *open_stream(struct exchange *exchange)
{
    const int flags = BEV_OPT_CLOSE_ON_FREE | BEV_OPT_DEFER_CALLBACKS;
    char *host = exchange->url.host;

    if (exchange->tls == NULL) return bufferevent_socket_new(exchange->base, -1, flags);
    SSL *ssl = allocated(SSL_new(exchange->tls));
    SSL_set_hostflags(ssl, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
    if (SSL_set_app_data(ssl, exchange) != 1 ||
        (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), host) != 1 &&
         (SSL_set1_host(ssl, host) != 1 || SSL_set_tlsext_host_name(ssl, host) != 1))) {
        SSL_free(ssl);
        return NULL;
    }
    return bufferevent_openssl_socket_new(exchange->base, -1, ssl, BUFFEREVENT_SSL_CONNECTING,
                                          flags);
}

/* ---- one attempt --------------------------------------------------------------------- */

/* evhttp limits neither the framing of chunks nor the number of interim replies. */
static void on_input(struct evbuffer *input, const struct evbuffer_cb_info *info,
                     void *argument)
{
    struct exchange *exchange = argument;

    (void)input;
    exchange->received += info->n_added;
    if (exchange->received / 2 > exchange->body_max + HTTP_HEAD_SIZE) fail(exchange, too_large);
}

static void on_error(enum evhttp_request_error error, void *argument)
{
    struct exchange *exchange = argument;

    if (exchange->tls == NULL) exchange->connected = true;
    if (error == EVREQ_HTTP_DATA_TOO_LONG) fail(exchange, too_large);
    if (error == EVREQ_HTTP_INVALID_HEADER) fail(exchange, "the reply is not valid HTTP");
}

static void on_reply(struct evhttp_request *request, void *argument)
{
    struct exchange *exchange = argument;
    struct http_reply *reply = &exchange->reply;
    uint64_t seconds = 0;

    if (request == NULL || evhttp_request_get_response_code(request) <= 0) {
        fail(exchange, exchange->connected
                           ? "the connection closed before the reply was complete"
                       : exchange->tls == NULL ? "cannot connect"
                                               : "cannot connect, or the TLS handshake failed");
        return;
    }
    struct evbuffer *body = evhttp_request_get_input_buffer(request);
    const char *retry =
        evhttp_find_header(evhttp_request_get_input_headers(request), "Retry-After");
    reply->status = (unsigned)evhttp_request_get_response_code(request);
    reply->size = evbuffer_get_length(body);
    reply->body = allocated(calloc(1, reply->size + 1));
    (void)evbuffer_remove(body, reply->body, reply->size);
    if (retry != NULL && decimal_parse(retry, strlen(retry), UINT32_MAX, &seconds))
        reply->retry_after_s = (uint32_t)seconds;
    (void)event_base_loopbreak(exchange->base);
}

static struct evhttp_request *build_request(struct exchange *exchange)
{
    const struct http_call *call = exchange->call;
    struct evhttp_request *request = allocated(evhttp_request_new(on_reply, exchange));
    struct evkeyvalq *headers = evhttp_request_get_output_headers(request);
    int failed = evhttp_add_header(headers, "Host", exchange->url.authority) |
                 evhttp_add_header(headers, "Connection", "close");

    for (size_t i = 0; i < call->headers.count; i++)
        failed |= evhttp_add_header(headers, call->headers.items[i].name,
                                    call->headers.items[i].value);
    if (call->body.size > 0)
        failed |= evbuffer_add(evhttp_request_get_output_buffer(request), call->body.data,
                               call->body.size);
    evhttp_request_set_error_cb(request, on_error);
    ALLOCATED(failed == 0);
    return request;
}

/* Sends the request to one numeric address, and waits for the reply or the deadline. */
static void attempt(struct exchange *exchange, const char *address)
{
    const uint64_t now_ms = clock_monotonic_ms();
    const uint64_t ms = exchange->end_ms > now_ms ? exchange->end_ms - now_ms : 0;
    const struct timeval left = {(time_t)(ms / 1000), (suseconds_t)(ms % 1000 * 1000)};

    exchange->failure = NULL;
    exchange->base = event_base_new();
    if (exchange->base == NULL) {
        exchange->failure = "the process has too many open files";
        return;
    }
    struct bufferevent *stream = allocated(open_stream(exchange));
    struct evhttp_connection *connection = allocated(evhttp_connection_base_bufferevent_new(
        exchange->base, NULL, stream, address, (ev_uint16_t)exchange->url.port));
    evhttp_connection_set_max_headers_size(connection, HTTP_HEAD_SIZE);
    evhttp_connection_set_max_body_size(connection, (ev_ssize_t)exchange->body_max);
    evhttp_connection_set_timeout(connection, (int)left.tv_sec + 2);
    ALLOCATED(evbuffer_add_cb(bufferevent_get_input(stream), on_input, exchange) != NULL);
    if (evhttp_make_request(connection, build_request(exchange), exchange->method,
                            exchange->url.target) != 0)
        fail(exchange, "cannot connect");
    if (exchange->failure == NULL && event_base_loopexit(exchange->base, &left) == 0)
        (void)event_base_dispatch(exchange->base);
    evhttp_connection_free(connection);
    (void)event_base_loop(exchange->base, EVLOOP_NONBLOCK); /* releases the stream */
    event_base_free(exchange->base);
}

/* ---- the call ------------------------------------------------------------------------ */

/* Tries the host's addresses in turn, until one of them may have received the request. */
static enum tally_err send_to_host(struct exchange *exchange, struct tally_diag *diag)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    const char *authority = exchange->url.authority;
    struct addrinfo *found = NULL;
    char address[NI_MAXHOST];
    const int code = getaddrinfo(exchange->url.host, NULL, &hints, &found);

    exchange->failure = code == 0 ? "the host has no address" : gai_strerror(code);
    for (const struct addrinfo *at = found; at != NULL; at = at->ai_next) {
        if (getnameinfo(at->ai_addr, at->ai_addrlen, address, sizeof address, NULL, 0,
                        NI_NUMERICHOST) == 0)
            attempt(exchange, address);
        if (exchange->failure == NULL || exchange->connected) break;
    }
    if (found != NULL) freeaddrinfo(found);
    if (exchange->reply.status != 0) return TALLY_OK;
    if (exchange->failure == NULL) {
        tally_diag_set(diag, "%.120s did not reply in time", authority);
        return TALLY_E_TIMEOUT;
    }
    if (exchange->certificate_error != 0)
        tally_diag_set(diag, "the certificate of %.120s is not trusted: %s", authority,
                       X509_verify_cert_error_string(exchange->certificate_error));
    else
        tally_diag_set(diag, "the request to %.120s failed: %s", authority, exchange->failure);
    return TALLY_E_IO;
}

static const char *check_call(struct exchange *exchange)
{
    const struct http_call *call = exchange->call;

    if (!http_url_parse(call->url, &exchange->url) || exchange->url.host[0] == '.')
        return "the URL is not valid; use the form https://HOST[:PORT]/PATH";
    for (size_t i = 0; i < call->headers.count; i++)
        if (strpbrk(call->headers.items[i].name, ": \r\n") != NULL ||
            strpbrk(call->headers.items[i].value, "\r\n") != NULL)
            return "a request header contains a line break or has an invalid name";
    if (strcmp(call->method, "POST") == 0)
        exchange->method = EVHTTP_REQ_POST;
    else if (strcmp(call->method, "PUT") == 0)
        exchange->method = EVHTTP_REQ_PUT;
    else if (strcmp(call->method, "GET") != 0 || call->body.size > 0)
        return "the request must be a POST, a PUT, or a GET without a body";
    return NULL;
}

enum tally_err http_call(const struct http_call *call, struct http_reply *ret_reply,
                         struct tally_diag *diag)
{
    struct exchange exchange = {
        .call = call,
        .method = EVHTTP_REQ_GET,
        .body_max = call->body_max == 0 ? HTTP_REPLY_SIZE : call->body_max,
        .end_ms =
            clock_monotonic_ms() + (call->timeout_ms == 0 ? HTTP_CALL_MS : call->timeout_ms),
    };
    const char *invalid = check_call(&exchange);

    if (invalid != NULL) {
        tally_diag_set(diag, "%s", invalid);
        return TALLY_E_INVALID;
    }
    (void)signal(SIGPIPE, SIG_IGN);
    enum tally_err err = exchange.url.tls ? open_tls(&exchange, diag) : TALLY_OK;
    if (err == TALLY_OK) err = send_to_host(&exchange, diag);
    SSL_CTX_free(exchange.tls);
    ERR_clear_error();
    if (err == TALLY_OK) *ret_reply = exchange.reply;
    return err;
}
