/* client - A blocking HTTP/1.1 and HTTPS client.
 *
 * It uses libcurl; docs/internals/decisions/http-client-libcurl.md explains how it is linked.
 * The client verifies the server's certificate and name, decodes gzip, and follows no
 * redirects. It raises no SIGPIPE. Thread-safe, but a connection belongs to one thread at a
 * time. */
#ifndef HTTP_CLIENT_H
#define HTTP_CLIENT_H

#include <stdint.h>
#include <tally/err.h>

#include "base/bytes.h"
#include "wire/http/fields.h"

enum {
    HTTP_CALL_MS = 10 * 1000,
    HTTP_REPLY_SIZE = 1024 * 1024,
    HTTP_CALL_HEADERS_MAX = 32,
    HTTP_REASON_SIZE = 128,
    HTTP_QUIET_MS = 2000,
    HTTP_PROBE_MS = 2000,
};

/* A connection that stays open between calls. */
struct http_client_connection;

/* The key with which libcurl signs a request to S3 (AWS Signature Version 4). */
struct http_signing {
    const char *region, *key_id, *secret;
};

#define HTTP_HEALTH_PATH "v1/health" /* below the URL of a Tally server */

/* Lets a call find out early that its server is silent. Whenever no byte has moved for
 * `quiet_ms`, the client sends a HEAD request on a second connection. If that gets no reply
 * within HTTP_PROBE_MS either, the call fails with TALLY_E_TIMEOUT. The time in which the
 * server's name is resolved does not count. */
struct http_liveness {
    const char *health_url; /* which the server answers at once; NULL: the rest is ignored */
    uint32_t quiet_ms;      /* 0: HTTP_QUIET_MS */
    /* If not 0, so many bytes that have moved add 1 ms to the call's timeout. The call still
     * ends when nothing has moved for as long as its timeout. */
    uint32_t bytes_per_ms;
    bool *ret_silent; /* if not NULL, it is set to true if the call fails for that reason */
};

struct http_call {
    const char *method; /* "GET", "HEAD", "POST" or "PUT"; with `signing`, also "DELETE" */
    const char *url;    /* see http_url_parse() */
    /* The client adds Host and the headers that frame the request, and defaults for User-Agent
     * and Accept-Encoding. */
    struct http_fields headers;
    struct bytes body;
    const char *ca_file; /* PEM; NULL: the system's authorities */
    bool trusts_anyone;  /* verifies no certificate; the caller knows the reply's hash */
    const char *proxy;   /* a URL or "none"; NULL: the environment decides (see proxy.h) */
    uint32_t timeout_ms; /* for the whole call, but the system's resolver is not interrupted;
                            0: HTTP_CALL_MS */
    size_t body_max;     /* of the decoded reply, in bytes; 0: HTTP_REPLY_SIZE */
    /* NULL: the call has its own connection. Otherwise it may use *kept, which starts as NULL,
     * and leaves its connection there. All calls that share it must have the same `ca_file`.
     * They must be idempotent, because a request is sent again if that connection is dead. */
    struct http_client_connection **kept;
    struct http_liveness liveness;
    const _Atomic bool *cancelled; /* if not NULL, setting it makes the call time out soon */
    /* If set, the headers must have a Content-Type, because libcurl 7.88 signs even a header
     * that it omits. The defaults are not added, because a proxy may change them. */
    const struct http_signing *signing;
    /* If not NULL, it tells whether the call failed only because the server is unreachable: its
     * name has no address, no connection is made, the connection ends before any reply, the
     * time runs out, or a proxy cannot open a tunnel to it. */
    bool *ret_unreachable;
    /* If not NULL, it tells whether the call failed because of the server's certificate. */
    bool *ret_untrusted;
    /* If not NULL, it tells whether the call failed because the proxy wants a credential. */
    bool *ret_proxy_refused;
};
struct http_reply {
    unsigned status;
    char *body; /* followed by a NUL; the caller frees it */
    size_t size;
    uint32_t retry_after_s; /* the pause that Retry-After asks for, or 0; callers bound it */
    char type[64];          /* the Content-Type header, truncated; "" if there is none */
    const char *headers;    /* for http_reply_header(); part of the allocation of `body` */
    bool proxied;           /* a proxy may have read the request and written the reply */
    bool proxy_login;       /* that proxy's URL has a credential */
};

/* Send a request. A reply with any status is a success. Errors: TALLY_E_INVALID (the method,
 * the URL, a header, the proxy or `ca_file`), TALLY_E_TIMEOUT, TALLY_E_IO (no connection, a
 * certificate that is not trusted, or a malformed or oversized reply), TALLY_E_NO_MEMORY.
 * Messages name only hosts and ports, because the rest of a URL can be a secret. */
TALLY_NODISCARD enum tally_err http_call(const struct http_call *call,
                                         struct http_reply *ret_reply, struct tally_diag *diag);
/* Check the method, the URL, the headers and the proxy, without sending anything. Errors:
 * TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err http_call_check(const struct http_call *call,
                                               struct tally_diag *diag);
/* Close a kept connection. NULL is accepted. */
void http_connection_close(struct http_client_connection *connection);

/* Return the value of the reply's first header with this name, in any case, or NULL. It is
 * valid until `body` is freed. */
const char *http_reply_header(const struct http_reply *reply, const char *name);
/* Return the server's clock from the header Date, in milliseconds since 1970. It is 0 if the
 * reply has no valid date, or came from a cache. */
uint64_t http_reply_clock_ms(const struct http_reply *reply);
/* Write the start of the body as one line that is safe to print, or "". Servers often repeat
 * parts of a request, so each word of `secrets`, which ends with NULL, becomes "***". With
 * `proxy_login` it writes "", because a proxy can repeat its credential in any encoding. */
void http_reply_reason(const struct http_reply *reply, const char *const *secrets,
                       char ret_reason[HTTP_REASON_SIZE]);

#endif
