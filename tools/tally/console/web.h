/* web - A small HTTP/1.1 and HTTPS server for GET and HEAD requests.
 *
 * Connections come from visitors.h. WEB_THREADS workers answer slow requests, so that fast ones
 * never wait for them. Callbacks supply all content, and request bodies are never read.
 *
 * Cross-origin requests are refused: the Host header must be one of the server's names, and the
 * Origin header must match it. The names are those in the certificate. Without a certificate,
 * the server listens only on a loopback address. */
#ifndef CONSOLE_WEB_H
#define CONSOLE_WEB_H

#include <stdbool.h>
#include <stddef.h>
#include <tally/err.h>

#include "base/bytes.h"

enum {
    WEB_THREADS = 8, /* a browser sends six requests at once */
    WEB_HEAD_SIZE = 16 * 1024,
    WEB_QUERY_SIZE = 2048,
    WEB_HOST_SIZE = 256,
    WEB_HEADERS_SIZE = 512,
    WEB_REQUEST_MS = 10 * 1000, /* the deadline for receiving the next request */
    WEB_ANSWER_MS = 60 * 1000,  /* the deadline for sending a response, ... */
    WEB_SLOWEST = 16,           /* ... plus 1 ms for each this many bytes */
};

struct web_request {
    const char *path;    /* /api/log */
    const char *query;   /* from=3&type=model.created, not decoded; "": none */
    const char *cookies; /* a=b; c=d */
    const char *host;    /* the Host header, without the port */
    bool linked;         /* the request is cross-site, so it has no strict cookies */
};
struct web_answer {
    unsigned status;  /* of HTTP */
    const char *type; /* text/html */
    char *body;       /* freed by the caller; NULL if memory ran out */
    size_t size;
    char headers[WEB_HEADERS_SIZE]; /* extra headers, each ending in CR LF */
};

/* Return a response with status 200 and a copy of `body`. */
struct web_answer web_answer_copy(const char *type, struct bytes body);

/* Answer a fast request, or return false to pass it to a worker. Thread-safe. */
typedef bool web_answer_now(void *context, const struct web_request *request,
                            struct web_answer *ret_answer);
/* Answer a slow request, on a worker thread. */
typedef void web_answer_request(void *context, const struct web_request *request,
                                struct web_answer *ret_answer);

struct web_options {
    const char *address;           /* 127.0.0.1:7700 */
    const char *certificate, *key; /* as secure_open(); NULL: HTTP */
    web_answer_now *answer_now;
    web_answer_request *answer;
    void (*begun)(void *context, const char *url); /* the server is listening */
    void (*warn)(void *context, const char *text); /* a new certificate cannot be used */
    void *context;
};

/* Serve until the process exits. Errors: TALLY_E_INVALID (a malformed address, a non-loopback
 * address without a certificate, or an unusable certificate), TALLY_E_IO (cannot listen),
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err web_run(const struct web_options *options,
                                       struct tally_diag *diag);

/* Extract the lower-case host from "Ledger.example:7700" or "[::1]:7700/". */
void web_host(const char *authority, char ret_host[WEB_HOST_SIZE]);

#endif
