#include "http_server/head.h"

#include <event2/http.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/arena.h"
#include "http_server/allocated.h"
#include "wire/http/url.h"

static char *copy_text(struct arena *arena, const char *text)
{
    const size_t size = strlen(text) + 1;

    return memcpy(allocated(arena_alloc(arena, size)), text, size);
}

static struct http_fields split_fields(struct arena *arena, char *name, const char *end)
{
    struct http_field *items = NULL;
    uint32_t count = 0;

    while (name < end) {
        char *value = name + strlen(name) + 1;

        if (value == end) return (struct http_fields){items, count};
        size_t size = strlen(value);
        items = allocated(arena_grow(arena, items, count, sizeof *items));
        items[count++] = (struct http_field){name, value};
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

    for (size_t i = 0; i < sizeof single / sizeof single[0]; i++)
        if (count_headers(request, single[i]) > 1) return true;
    for (size_t i = 0; i < request->headers.count; i++)
        if (!consists_of(request->headers.items[i].name, HTTP_ALPHANUMERIC "!#$%&'*+-.^_`|~"))
            return true;
    if (encoding != NULL) return length != NULL || strcasecmp(encoding, "chunked") != 0;
    return length != NULL && !consists_of(length, "0123456789");
}

static const char *decode(struct arena *arena, const char *text, bool plus_is_space)
{
    char *decoded = allocated(evhttp_uridecode(text, plus_is_space, NULL));
    const char *copy = copy_text(arena, decoded);

    free(decoded);
    return copy;
}

static struct http_fields copy_query(struct arena *arena, const char *query)
{
    char *rest = query == NULL ? NULL : copy_text(arena, query), *value;
    struct http_field *items = NULL;
    uint32_t count = 0;

    while ((value = strsep(&rest, "&")) != NULL) {
        if (value[0] == '\0') continue;
        const char *name = strsep(&value, "=");
        items = allocated(arena_grow(arena, items, count, sizeof *items));
        items[count++] = (struct http_field){decode(arena, name, true),
                                             value == NULL ? "" : decode(arena, value, true)};
    }
    return (struct http_fields){items, count};
}

static bool copy_url(char *url, struct arena *arena, struct http_request *request)
{
    if (url[0] != '/' || url[1] == '/' || strstr(url, "%00") != NULL) return false;
    url[strcspn(url, "#")] = '\0';
    request->path = decode(arena, strsep(&url, "?"), false);
    request->query = copy_query(arena, url);
    return true;
}

struct http_refusal http_head_convert(char *texts, size_t size, struct arena *arena,
                                      struct http_request *request)
{
    const size_t url_size = strlen(texts);
    char host[HTTP_HOST_SIZE];

    request->headers = split_fields(arena, texts + url_size + 1, texts + size);
    /* Each header has two NULs in place of ": " and CRLF. */
    if (size - 1 + 2 * request->headers.count > HTTP_HEAD_SIZE)
        return (struct http_refusal){431, "the request headers are longer than 16 KiB"};
    if (url_size >= HTTP_URL_SIZE)
        return (struct http_refusal){414, "the URL is longer than 2047 bytes"};
    if (is_ambiguous(request))
        return (struct http_refusal){400, "the request has a malformed or repeated header, or "
                                          "the length of its body is ambiguous"};
    if (!copy_url(texts, arena, request))
        return (struct http_refusal){400, "the URL is malformed; use the form "
                                          "/PATH?NAME=VALUE&NAME=VALUE, without %00"};
    const char *authority = http_header(request, "Host");
    http_host(authority == NULL ? "" : authority, host);
    request->host = copy_text(arena, host);
    return (struct http_refusal){0, NULL};
}
