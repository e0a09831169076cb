/* transport - The state of a call, which client.c, transport.c and liveness.c share. */
#ifndef HTTP_TRANSPORT_H
#define HTTP_TRANSPORT_H

#include "wire/http/client.h"
#include "wire/http/proxy.h"
#include "wire/http/url.h"

#define HTTP_TOO_LARGE     "the reply is too large"
#define HTTP_MALFORMED     "the reply is not valid HTTP"
#define HTTP_TRUNCATED     "the connection closed before the reply was complete"
#define HTTP_NO_CONNECTION "cannot connect"

/* The state of liveness.c. Times are those of clock_monotonic_ms(). */
struct http_progress {
    uint64_t began_ms, moved_ms; /* of the call, and of its latest progress */
    uint64_t alive_ms;           /* of the latest progress or probe */
    uint64_t moved, by_kernel;   /* bytes in both directions */
    int unsent;                  /* bytes that the peer has not acknowledged */
    unsigned answered_probes;    /* since the latest progress */
    bool probe_failed, has_reply;
    bool reused; /* the call began with a kept connection */
};

/* The state of one call. */
struct http_exchange {
    /* The request, which client.c has checked. */
    const struct http_call *call;
    struct http_url url;
    struct http_proxy proxy;
    struct http_field headers[HTTP_CALL_HEADERS_MAX + 2];
    size_t headers_count;
    uint32_t timeout_ms;
    size_t body_max, encoded_max; /* of the reply's body, after and before decoding */

    /* The reply as it arrives. */
    unsigned status;
    char head[HTTP_HEAD_SIZE]; /* names and values, each followed by a NUL */
    size_t head_size;
    char *body; /* allocated, or NULL */
    size_t size, capacity;

    char failure[160];  /* the cause of TALLY_E_IO */
    bool untrusted;     /* the cause is a certificate */
    bool unreachable;   /* the cause is one of those that struct http_call lists */
    bool silent;        /* the cause of TALLY_E_TIMEOUT is that of struct http_liveness */
    bool stale;         /* the kept connection is dead, and a new one may work */
    bool proxy_refused; /* the cause is the proxy's status 407 */
    struct http_progress progress;
};

/* Sends the request and stores the reply. *kept starts as NULL, and holds what a later call can
 * use again. Errors: TALLY_E_INVALID (the authorities cannot be read), TALLY_E_TIMEOUT,
 * TALLY_E_IO, TALLY_E_NO_MEMORY. */
enum tally_err http_transport_send(struct http_exchange *exchange,
                                   struct http_client_connection **kept);
void http_transport_close(struct http_client_connection *connection); /* NULL is accepted */

/* Sets `failure` unless it is set already, and returns TALLY_E_IO. */
enum tally_err http_exchange_fail(struct http_exchange *exchange, const char *failure);
/* The transport waits for the network at most this long, and then calls the next function. */
uint32_t http_exchange_wait_ms(const struct http_exchange *exchange);
/* Returns false if the transport must give up with TALLY_E_TIMEOUT. `fd` is its socket, or -1
 * if it has none yet, and the two numbers count the bytes of this request and its reply. It may
 * block for HTTP_PROBE_MS. */
bool http_exchange_goes_on(struct http_exchange *exchange, int fd, uint64_t sent,
                           uint64_t received);
/* These two add to the reply. They return false, and set `failure`, if it does not fit. */
bool http_exchange_add_header(struct http_exchange *exchange, struct bytes name,
                              struct bytes value);
bool http_exchange_add_body(struct http_exchange *exchange, const void *data, size_t size);

#endif
