#include "http_server/writer.h"

#include <event2/buffer.h>
#include <event2/util.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "http_server/allocated.h"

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

    for (size_t i = 0; i < sizeof reasons / sizeof reasons[0]; i++)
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

void http_write_response(struct evbuffer *to, struct http_response *response,
                         struct http_framing framing)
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
    ALLOCATED(evbuffer_add_printf(to, "%s%u %s\r\n%s", &HTTP_RESPONSE_START[framing.started],
                                  response->status, reason_of(response->status),
                                  security_headers) > 0);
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
    (void)evutil_date_rfc1123(date, sizeof date, NULL);
    put_header(to, "Date", date);
    put_header(to, "Connection", framing.last ? "close" : "keep-alive");
    if (empty || framing.head_only) response->size = 0;
    ALLOCATED(evbuffer_add(to, "\r\n", 2) == 0 &&
              (response->size == 0 || evbuffer_add_buffer(to, body) == 0));
    evbuffer_free(body);
}
