/* reader - Reads one request at a time from a connection's input, with llhttp.
 *
 * It also refuses what some release of llhttp accepts but a proxy could read differently, such
 * as a folded header. Trailers are ignored. A reader belongs to one thread. */
#ifndef HTTP_SERVER_READER_H
#define HTTP_SERVER_READER_H

#include "http_server/message.h"
#include "program/region.h"

struct evbuffer;
struct http_reader;

struct http_refusal {
    unsigned status; /* 0: none */
    const char *text;
};

enum http_progress {
    HTTP_READ_MORE,    /* call again when there is input */
    HTTP_READ_HEAD,    /* the head is complete; if it has a body, call http_reader_allow() */
    HTTP_READ_BODY,    /* the body is complete */
    HTTP_READ_REFUSED, /* answer with `refusal`, and close the connection */
    HTTP_READ_ENDLESS, /* the framing of the chunks is far longer than their data can be */
};

/* What has been read. It is valid until http_reader_close(). */
struct http_reading {
    struct http_request request; /* its method, path, query, headers, host and body */
    struct region *region;       /* holds these texts */
    struct http_refusal refusal;
    size_t body_bound; /* after http_reader_allow(): the size that the body can reach */
    bool keep_alive;
    bool expects_continue;
};

/* Begin to read a request. `head_max` is as in struct http_server_options. */
struct http_reader *http_reader_open(size_t head_max);
/* Exempt the query from the limit of the URL if the path contains `part`, which may be NULL. */
void http_reader_exempt(struct http_reader *reader, const char *part);
/* NULL is accepted. */
void http_reader_close(struct http_reader *reader);
struct http_reading *http_reader_state(struct http_reader *reader);
/* Remove up to 16 KiB from `input`, but nothing beyond the head or the body. With
 * HTTP_READ_MORE, it may leave a few bytes that it cannot use yet. */
enum http_progress http_reader_feed(struct http_reader *reader, struct evbuffer *input);
/* Set the limit of the body, in bytes. Returns false, and sets `refusal`, if the head announces
 * a longer body. */
bool http_reader_allow(struct http_reader *reader, size_t limit);

#endif
