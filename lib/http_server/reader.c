/* llhttp finds the parts of a request, and pauses after its head and after its body. The
 * head is copied into one buffer of fixed size, and is converted only when it is complete.
 *
 * Every byte outside the body also passes check_framing(), so that no version of llhttp
 * accepts a line end that a proxy could read differently. The first refusal is kept. No byte
 * of the body is stored before the caller has set its limit. */
#include "http_server/reader.h"

#include <event2/buffer.h>
#include <event2/http.h>
#include <llhttp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/count.h"
#include "base/text/text.h"
#include "program/allocated.h"
#include "program/region.h"
#include "wire/http/url.h"

/* ---- the URL and the headers ----------------------------------------------------------- */

static struct http_fields split_fields(struct region *region, char *name, const char *end)
{
    struct http_field *items = NULL;
    uint32_t count = 0;

    while (name < end) {
        char *value = name + strlen(name) + 1;

        if (value == end) return (struct http_fields){items, count};
        size_t size = strlen(value);
        REGION_APPEND(region, items, count, (struct http_field){name, value});
        name = value + size + 1;
        while (size > 0 && (value[size - 1] == ' ' || value[size - 1] == '\t'))
            value[--size] = '\0';
    }
    return (struct http_fields){items, count};
}

static size_t count_headers(const struct http_request *request, const char *name)
{
    size_t count = 0;

    for (size_t i = 0; i < request->headers.count; i++)
        count += strcasecmp(request->headers.items[i].name, name) == 0;
    return count;
}

static bool consists_of(const char *text, const char *characters)
{
    return text[0] != '\0' && text[strspn(text, characters)] == '\0';
}

/* A proxy and a handler could each use a different one of two headers. */
static bool is_ambiguous(const struct http_request *request)
{
    static const char *const single[] = {
        "Host",   "Content-Length", "Transfer-Encoding", "Content-Type",
        "Origin", "Authorization",  "X-Forwarded-User",  "X-Tally-Proxy-Secret"};
    const char *length = http_header(request, "Content-Length");
    const char *encoding = http_header(request, "Transfer-Encoding");

    for (size_t i = 0; i < COUNT(single); i++)
        if (count_headers(request, single[i]) > 1) return true;
    for (size_t i = 0; i < request->headers.count; i++)
        if (!consists_of(request->headers.items[i].name, HTTP_ALPHANUMERIC "!#$%&'*+-.^_`|~"))
            return true;
    if (encoding != NULL) return length != NULL || strcasecmp(encoding, "chunked") != 0;
    return length != NULL && !consists_of(length, "0123456789");
}

static const char *percent_decode(struct region *region, const char *text, bool plus_is_space)
{
    char *decoded = allocated(evhttp_uridecode(text, plus_is_space, NULL));
    const char *copy = region_strdup(region, decoded);

    free(decoded);
    return copy;
}

static struct http_fields copy_query(struct region *region, const char *query)
{
    char *rest = query == NULL ? NULL : region_strdup(region, query), *value;
    struct http_field *items = NULL;
    uint32_t count = 0;

    while ((value = strsep(&rest, "&")) != NULL) {
        if (value[0] == '\0') continue;
        const char *name = strsep(&value, "=");
        REGION_APPEND(
            region, items, count,
            (struct http_field){percent_decode(region, name, true),
                                value == NULL ? "" : percent_decode(region, value, true)});
    }
    return (struct http_fields){items, count};
}

static bool copy_url(char *url, struct region *region, struct http_request *request)
{
    if (url[0] != '/' || url[1] == '/' || strstr(url, "%00") != NULL) return false;
    url[strcspn(url, "#")] = '\0';
    request->path = percent_decode(region, strsep(&url, "?"), false);
    request->query = copy_query(region, url);
    return true;
}

/* ---- limits and refusals --------------------------------------------------------------- */

enum {
    SLICE_SIZE = 16 * 1024,
    METHOD_SIZE = 32,
    RAW_HEAD_SIZE = HTTP_HEAD_SIZE + HTTP_HEAD_SIZE / 2, /* so that most clients see 431 */
};

struct http_reader {
    struct http_reading state;
    llhttp_t parser;
    bool begun, in_body, other_method;
    const char *checked; /* in the present slice: the end of what check_framing() has seen */
    char previous;       /* the last byte that it has seen */
    size_t framing_size; /* the bytes of the request that are not its body */
    size_t head_max, url_max;
    const char *exempt; /* see http_reader_exempt() */
    size_t limit;       /* of the body */
    struct evbuffer *body;
    char too_large[96];
    size_t texts_size;
    char texts[]; /* the URL, then names and values in turn, each with a NUL */
};

static const char malformed[] =
    "the request is not valid HTTP/1.1, or the length of its body is ambiguous";

static int set_refusal(struct http_reader *reader, unsigned status, const char *text)
{
    if (reader->state.refusal.status == 0)
        reader->state.refusal = (struct http_refusal){status, text};
    return -1;
}

static int refuse_body_size(struct http_reader *reader)
{
    (void)snprintf(reader->too_large, sizeof reader->too_large,
                   "the body is longer than the limit of %zu bytes", reader->limit);
    return set_refusal(reader, 413, reader->too_large);
}

static int refuse_head_size(struct http_reader *reader, unsigned status)
{
    (void)snprintf(reader->too_large, sizeof reader->too_large,
                   "the request headers are longer than %zu KiB", reader->head_max / 1024);
    return set_refusal(reader, status, reader->too_large);
}

/* Set the request's path, query, headers and host, which borrow the reader's texts. */
static int convert_head(struct http_reader *reader)
{
    struct http_request *request = &reader->state.request;
    struct region *region = reader->state.region;
    char *url = reader->texts, host[HTTP_HOST_SIZE];
    const size_t url_size = strlen(url), path_size = strcspn(url, "?");
    const bool exempt = reader->exempt != NULL &&
                        memmem(url, path_size, reader->exempt, strlen(reader->exempt)) != NULL;

    request->headers = split_fields(region, url + url_size + 1, url + reader->texts_size);
    /* Each header has two NULs in place of ": " and CRLF. */
    if (reader->texts_size - 1 + 2 * request->headers.count > reader->head_max)
        return refuse_head_size(reader, 431);
    if ((exempt ? path_size : url_size) > reader->url_max)
        return set_refusal(reader, 414, "the URL is longer than 2047 bytes");
    if (is_ambiguous(request))
        return set_refusal(reader, 400,
                           "the request has a malformed or repeated header, or "
                           "the length of its body is ambiguous");
    if (!copy_url(url, region, request))
        return set_refusal(reader, 400,
                           "the URL is malformed; use the form "
                           "/PATH?NAME=VALUE&NAME=VALUE, without %00");
    const char *authority = http_header(request, "Host");
    http_host(authority == NULL ? "" : authority, host);
    request->host = region_strdup(region, host);
    return 0;
}

/* Outside the body, CR and LF must occur only as a pair, and no line may begin with white
 * space. Before 9.2.1, llhttp accepts some other line ends and folded headers. */
static int check_framing(struct http_reader *reader, const char *end)
{
    for (; reader->checked < end; reader->checked++) {
        const char byte = *reader->checked;

        if ((reader->previous == '\r') != (byte == '\n') || byte == '\0' ||
            (reader->previous == '\n' && (byte == ' ' || byte == '\t')))
            return set_refusal(reader, 400, malformed);
        reader->previous = byte;
        reader->framing_size++;
    }
    return 0;
}

/* ---- llhttp's callbacks ---------------------------------------------------------------- */

static int on_text(llhttp_t *parser, const char *text, size_t size)
{
    struct http_reader *reader = parser->data;

    if (reader->in_body) return 0;
    if (size > RAW_HEAD_SIZE - reader->texts_size) return refuse_head_size(reader, 400);
    memcpy(reader->texts + reader->texts_size, text, size);
    reader->texts_size += size;
    return 0;
}

static int on_text_end(llhttp_t *parser)
{
    return on_text(parser, "", 1);
}

static int on_body(llhttp_t *parser, const char *data, size_t size)
{
    struct http_reader *reader = parser->data;

    if (check_framing(reader, data) != 0) return -1;
    if (reader->previous != '\n') return set_refusal(reader, 400, malformed);
    reader->checked = data + size;
    if (size > reader->limit - reader->state.request.body.size) return refuse_body_size(reader);
    ALLOCATED(evbuffer_add(reader->body, data, size) == 0);
    reader->state.request.body.size += size;
    return 0;
}

static int on_end(llhttp_t *parser)
{
    (void)parser;
    return HPE_PAUSED;
}

static const llhttp_settings_t callbacks = {
    .on_url = on_text,
    .on_url_complete = on_text_end,
    .on_header_field = on_text,
    .on_header_field_complete = on_text_end,
    .on_header_value = on_text,
    .on_header_value_complete = on_text_end,
    .on_headers_complete = on_end,
    .on_body = on_body,
    .on_message_complete = on_end,
};

/* ---- reading --------------------------------------------------------------------------- */

static bool is_standard(const char *method)
{
    static const char *const names[] = {"GET",     "POST",  "HEAD",  "PUT",    "DELETE",
                                        "OPTIONS", "TRACE", "PATCH", "CONNECT"};

    return text_among(method, names, COUNT(names));
}

/* llhttp refuses a method that it does not know, but a handler answers it with status 405. The
 * parser therefore gets an ordinary method in its place. Returns false to wait for input. */
static bool check_method(struct http_reader *reader, struct evbuffer *input)
{
    char method[METHOD_SIZE] = "";
    const ev_ssize_t available = evbuffer_copyout(input, method, sizeof method - 1);
    const size_t size = strspn(method, HTTP_ALPHANUMERIC "-_");

    if ((ev_ssize_t)size == available && size < sizeof method - 1) return false;
    reader->begun = true;
    if (size == 0 || method[size] != ' ') return true;
    method[size] = '\0';
    if (is_standard(method)) return true;
    reader->other_method = true;
    ALLOCATED(evbuffer_drain(input, size) == 0 && evbuffer_prepend(input, "PUT", 3) == 0);
    return true;
}

static enum http_progress end_head(struct http_reader *reader)
{
    llhttp_t *parser = &reader->parser;
    struct http_reading *state = &reader->state;
    struct http_request *request = &state->request;
    const char *method = llhttp_method_name((llhttp_method_t)llhttp_get_method(parser));
    const bool chunked = (parser->flags & F_CHUNKED) != 0;
    const bool old = llhttp_get_http_minor(parser) == 0;

    reader->in_body = true;
    request->method = reader->other_method || !is_standard(method) ? "OTHER" : method;
    (void)convert_head(reader);
    if (llhttp_get_http_major(parser) != 1 || reader->previous != '\n' || (chunked && old) ||
        chunked != (http_header(request, "Transfer-Encoding") != NULL))
        (void)set_refusal(reader, 400, malformed);
    request->has_body = chunked || parser->content_length > 0;
    state->keep_alive = llhttp_should_keep_alive(parser) != 0;
    const char *expect = http_header(request, "Expect");
    state->expects_continue = expect != NULL && request->has_body && !old;
    if (state->expects_continue && strcasecmp(expect, "100-continue") != 0)
        (void)set_refusal(reader, 417, "Expect can only be 100-continue");
    return state->refusal.status == 0 ? HTTP_READ_HEAD : HTTP_READ_REFUSED;
}

enum http_progress http_reader_feed(struct http_reader *reader, struct evbuffer *input)
{
    if (evbuffer_get_length(input) == 0 || (!reader->begun && !check_method(reader, input)))
        return HTTP_READ_MORE;
    const size_t size = min_u64(evbuffer_get_length(input), SLICE_SIZE);
    const char *data = allocated(evbuffer_pullup(input, (ev_ssize_t)size));

    reader->checked = data;
    const llhttp_errno_t result = llhttp_execute(&reader->parser, data, size);
    if (result != HPE_OK && result != HPE_PAUSED) {
        (void)set_refusal(reader, 400, malformed);
        return HTTP_READ_REFUSED;
    }
    const char *end = result == HPE_OK ? data + size : llhttp_get_error_pos(&reader->parser);
    if (check_framing(reader, end) != 0) return HTTP_READ_REFUSED;
    (void)evbuffer_drain(input, (size_t)(end - data));
    if (!reader->in_body && reader->framing_size > RAW_HEAD_SIZE) {
        (void)refuse_head_size(reader, 400);
        return HTTP_READ_REFUSED;
    }
    if (reader->framing_size + reader->state.request.body.size >
        HTTP_SMALL_BODY + reader->limit + reader->limit / 8)
        return HTTP_READ_ENDLESS;
    if (result == HPE_OK) return HTTP_READ_MORE;
    if (!reader->in_body) return end_head(reader);
    if (reader->state.request.body.size > 0)
        reader->state.request.body.data = allocated(evbuffer_pullup(reader->body, -1));
    return HTTP_READ_BODY;
}

bool http_reader_allow(struct http_reader *reader, size_t limit)
{
    const bool chunked = (reader->parser.flags & F_CHUNKED) != 0;

    reader->limit = limit;
    if (!chunked && reader->parser.content_length > limit) return refuse_body_size(reader) == 0;
    reader->state.body_bound = chunked ? limit : (size_t)reader->parser.content_length;
    reader->body = allocated(evbuffer_new());
    llhttp_resume(&reader->parser);
    return true;
}

struct http_reader *http_reader_open(size_t head_max)
{
    struct http_reader *reader = allocated(malloc(sizeof *reader + RAW_HEAD_SIZE));

    *reader = (struct http_reader){
        .state.request = {.method = "-", .path = "-", .host = "", .body = bytes_of("", 0)},
        .head_max = head_max == 0 ? HTTP_HEAD_SIZE : head_max,
        .url_max = head_max == 0 ? HTTP_URL_SIZE - 1 : head_max};
    reader->state.region = region_open();
    llhttp_init(&reader->parser, HTTP_REQUEST, &callbacks);
    reader->parser.data = reader;
    return reader;
}

void http_reader_exempt(struct http_reader *reader, const char *part)
{
    reader->exempt = part;
}

void http_reader_close(struct http_reader *reader)
{
    if (reader == NULL) return;
    if (reader->body != NULL) evbuffer_free(reader->body);
    region_close(reader->state.region);
    free(reader);
}

struct http_reading *http_reader_state(struct http_reader *reader)
{
    return &reader->state;
}
