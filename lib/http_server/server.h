/* server - An HTTP/1.1 and HTTPS server on libevent and llhttp.
 *
 * One thread runs all connections, and worker threads run the handler. Before a callback sees a
 * request, the server has checked its framing, its Host and Origin headers and the proxy's
 * secret. A HEAD request is handled like any other, and the server omits the body.
 *
 * `probe` and `screen` see a request before its body is read, so a caller without
 * credentials can be refused there. connections.h has the limits on time and memory. When a
 * client leaves, its request is dropped unless a handler has it; see http_abandoned(). */
#ifndef HTTP_SERVER_SERVER_H
#define HTTP_SERVER_SERVER_H

#include <tally/err.h>

#include "http_server/message.h"

enum {
    HTTP_WORKERS = 8,         /* a browser sends six requests at once */
    HTTP_CONNECTIONS = 128,   /* see connections.h */
    HTTP_IDLE_MS = 75 * 1000, /* many load balancers reuse a connection for 60 seconds */
    HTTP_REQUEST_MS = 10 * 1000,
    HTTP_RESPONSE_MS = 60 * 1000,
    HTTP_STOP_MS = 20 * 1000,
};

/* The part of a server's settings that its operator chooses; see the fields below. */
struct http_listen {
    const char *address, *certificate, *key, *public_url;
};

/* The strings and `context` must stay valid. Only `address` and `handle` are required. A
 * server whose `probe` answers every request needs no `handle`, and then has no workers. */
struct http_server_options {
    const char *address; /* "127.0.0.1:7700"; must be loopback without a certificate */
    const char *certificate, *key; /* PEM files, reloaded when they change; NULL: HTTP */
    const char *client_ca;         /* PEM file; clients may then present a certificate */
    const char *public_url;        /* --public-url */
    const char *proxy_secret_file; /* --proxy-secret-file */
    /* Check Host and Origin only on a loopback address. It suits a server that gives nothing to
     * a browser's cookies or network position that it would not give to any other client. */
    bool any_site;
    /* Other sites may link to "/", and also to this path and those below it; or NULL. Only
     * `head_max` limits their queries, which can have the code of an identity provider. */
    const char *entry_path;
    bool plain_anywhere; /* any address may be used without a certificate */
    /* The server is a minor part of its process. It leaves the limit on open files unchanged,
     * and closes each connection after one response, so that a few connections are enough. */
    bool embedded;

    /* The limit of the URL and the headers together, in bytes, up to HTTP_HEAD_SIZE. The URL
     * then has no limit of its own. 0: HTTP_HEAD_SIZE, of which HTTP_URL_SIZE for the URL. */
    size_t head_max;
    size_t body_max;      /* in bytes; 0: requests have no body */
    unsigned workers;     /* 0: HTTP_WORKERS */
    unsigned connections; /* 0: HTTP_CONNECTIONS */
    uint32_t idle_ms;     /* the wait for a request after a response; 0: HTTP_IDLE_MS */
    uint32_t request_ms;  /* to begin the first request, and to send each; 0: HTTP_REQUEST_MS */
    uint32_t response_ms; /* the deadline for sending a response; 0: HTTP_RESPONSE_MS */
    uint32_t stop_ms;     /* the deadline for open requests after a stop; 0: HTTP_STOP_MS */

    /* Answer a request before its Host, its Origin and the proxy's secret are checked, or
     * return false. The response must disclose nothing. It runs like `screen`. */
    bool (*probe)(void *context, const struct http_request *request,
                  struct http_response *ret_response);
    /* Answer or refuse a request without a worker, or return false to pass it to `handle`. It
     * runs on the server's thread and must not block. The body has not been read: if there is
     * one, the connection closes after the response.
     *
     * If the response is http_park(), the request is screened again as that function describes.
     * Its body is read meanwhile, so one that may exceed HTTP_SMALL_BODY expires at once. */
    bool (*screen)(void *context, struct http_request *request,
                   struct http_response *ret_response);
    /* Answer a request, or return http_park(). It runs on a worker thread. */
    struct http_response (*handle)(void *context, const struct http_request *request);
    /* Format one of the server's own refusals, with a status of 4xx. Default: plain text. */
    struct http_response (*refuse)(void *context, unsigned status, const char *text);
    /* Log one line: a certificate that cannot be reloaded, or a request by a proxy's user. */
    void (*log)(void *context, const char *text);
    /* Log a response whose body has `bytes`. It runs like `screen`. The method and the path are
     * "-" if they are malformed. The status is 499 if the client left before the response. */
    void (*access)(void *context, const struct http_request *request, unsigned status,
                   size_t bytes, uint64_t duration_ms);
    void *context;
};

struct http_server;

/* Start to listen. Errors: TALLY_E_INVALID (an unusable address, URL, certificate or secret),
 * TALLY_E_IO (cannot listen, or too few file descriptors are free), TALLY_E_NO_MEMORY, and
 * those of file_read() for the secret. */
TALLY_NODISCARD enum tally_err http_server_open(const struct http_server_options *options,
                                                struct http_server **ret_server,
                                                struct tally_diag *diag);
/* Check the options and read their files likewise, but do not listen. */
TALLY_NODISCARD enum tally_err http_server_check(const struct http_server_options *options,
                                                 struct tally_diag *diag);
/* Return the URL at which users reach the server. It ends in "/". */
const char *http_server_url(const struct http_server *server);
/* Serve on the calling thread. Returns TALLY_OK after http_server_stop(), once every request
 * has been answered and the workers have ended. Errors: TALLY_E_IO (the event loop fails, or a
 * handler still holds a request 2 seconds after `stop_ms`). After an error, handlers may be
 * running, so the process must exit without closing the server. */
TALLY_NODISCARD enum tally_err http_server_run(struct http_server *server,
                                               struct tally_diag *diag);
/* Stop accepting, let parked requests expire, and close each connection after its response. An
 * idle connection has a second for a last request, which a proxy may have sent already. After
 * `stop_ms`, the remaining requests are abandoned. Thread-safe and async-signal-safe. It may be
 * called repeatedly, and before http_server_run(). */
void http_server_stop(struct http_server *server);
/* Free a server that has not run or whose run has returned TALLY_OK. No thread may still call
 * http_answer(), http_server_wake() or http_server_stop(). NULL is accepted. */
void http_server_close(struct http_server *server);
/* Pass all parked requests to `handle` again. Thread-safe. */
void http_server_wake(struct http_server *server);

/* Call http_defer() in `handle` to release the worker while another thread finishes the
 * request. The server then discards the result of `handle`, and keeps the request until any
 * thread calls http_answer(), which must happen exactly once. */
void http_defer(const struct http_request *request);
void http_answer(const struct http_request *request, struct http_response response);

#endif
