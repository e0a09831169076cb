/* message - The requests and responses that the HTTP server passes to and from handlers.
 *
 * The functions are thread-safe. */
#ifndef HTTP_SERVER_MESSAGE_H
#define HTTP_SERVER_MESSAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/bytes.h"
#include "wire/http/fields.h"

enum {
    HTTP_EXTRA_SIZE = 3072, /* the headers that a handler adds to a response */
    HTTP_CALLER_SIZE = 128,
    HTTP_SMALL_BODY = 256 * 1024, /* such bodies never make another request wait for memory */
};

/* The server owns a request, which is valid during a callback. No text contains a NUL, but any
 * text may be invalid UTF-8. */
struct http_request {
    const char *method;       /* "GET"; "OTHER" for a method that HTTP does not define */
    const char *path;         /* "/api/log": decoded, without the path of the public URL */
    struct http_fields query; /* with decoded values; a name may repeat */
    struct http_fields headers;
    bool has_body;            /* the head announces one */
    struct bytes body;        /* empty until `handle` is called */
    const char *host;         /* the Host header in lower case, without the port */
    const char *base;         /* the path of the public URL, such as "/tally/"; default "/" */
    const char *peer;         /* the client's IP address */
    const char *const *names; /* the DNS, URI and email names of a verified certificate */
    size_t names_count;
    uint64_t certified_ms; /* the time of issue of that certificate, since 1970; or 0 */
    uint64_t arrived_ms;   /* when the head was complete, by the monotonic clock */
    bool proxied;          /* the request had the proxy's secret */
    const char *user;      /* X-Forwarded-User if `proxied`, otherwise NULL */
    bool cross_site;       /* a link on another site led to "/", so strict cookies are absent */
    bool expired;          /* the request was parked and must be answered now */
    bool crowded;          /* `expired` is set because too many requests are parked */
    size_t body_max;       /* the server's limit in bytes, which `screen` may lower */
    char *caller_name;     /* for the access log; "" until http_note_caller() */
    const _Atomic bool *abandoned; /* see http_abandoned() */
};

/* The server takes ownership of `body` and `file`. A response that has neither is sent as
 * status 500, so a handler need not check its last allocation. */
struct http_response {
    unsigned status;
    const char *type; /* a static string, such as "text/html" */
    char *body;       /* from malloc() */
    size_t size;      /* of the body or the file, in bytes */
    bool has_file;
    int file;
    uint32_t park_ms;            /* see http_park() */
    char extra[HTTP_EXTRA_SIZE]; /* see http_response_header() */
    size_t extra_size;
};

/* Return the first value of a query parameter or of a header, or NULL. Header names are not
 * case-sensitive. */
const char *http_query(const struct http_request *request, const char *name);
const char *http_header(const struct http_request *request, const char *name);

/* Return whether the method is GET or HEAD. */
bool http_is_read(const struct http_request *request);
/* Copy the caller's name, which may be truncated, into `caller_name`. Only the thread that
 * handles the request may call it. */
void http_note_caller(const struct http_request *request, const char *name);
/* Return whether the client has left, so that the response will be discarded. It costs one
 * load, and work that takes long should check it often. */
bool http_abandoned(const struct http_request *request);

/* Return a response with a copy of `body`. */
struct http_response http_response_copy(unsigned status, const char *type, struct bytes body);
/* Return a copy of a response that has no file. */
struct http_response http_response_clone(const struct http_response *response);
/* Return a response of type text/plain with a copy of `text`. */
struct http_response http_response_text(unsigned status, const char *text);
/* Return a response with status 200 and the first `size` bytes of the regular file `fd`, which
 * must not shrink. */
struct http_response http_response_file(const char *type, int fd, size_t size);
/* Add a header. If it does not fit or has a line break, the response becomes status 500. */
void http_response_header(struct http_response *response, const char *name, const char *value);
/* Free the body or close the file of a response that is not given to the server. */
void http_response_free(struct http_response *response);

/* Return this from `handle` to release the worker without a response. The server calls `handle`
 * again after each http_server_wake(), including one during the present call. It sets `expired`
 * for the last call: `wait_ms` after the request was first parked, or at once if half of the
 * connections are parked already. If the client leaves, there is no further call. */
struct http_response http_park(uint32_t wait_ms);

#endif
