/* The checks of a request, the limits and decoding of a reply, and the messages. transport.c
 * moves the bytes.
 *
 * The size limit applies before and after decompression. Only the first
 * failure of an exchange is reported. A reply's text reaches a message only through
 * http_reply_reason(), which removes secrets and control characters. */
#include "wire/http/client.h"

#define ZLIB_CONST
#include <limits.h>
#include <locale.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>
#include <zlib.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/text/inert.h"
#include "base/text/moment.h"
#include "base/text/text.h"
#include "wire/http/transport.h"
#include "wire/http/url.h"

/* ---- collecting a reply ---------------------------------------------------------------- */

enum { GZIP_WINDOW = MAX_WBITS + 16, CHUNK_SIZE = 16 * 1024 };

enum tally_err http_exchange_fail(struct http_exchange *exchange, const char *failure)
{
    if (exchange->failure[0] == '\0')
        (void)snprintf(exchange->failure, sizeof exchange->failure, "%s", failure);
    return TALLY_E_IO;
}

static bool abort_reply(struct http_exchange *exchange, const char *failure)
{
    (void)http_exchange_fail(exchange, failure);
    return false;
}

bool http_exchange_add_header(struct http_exchange *exchange, struct bytes name,
                              struct bytes value)
{
    char *to = exchange->head + exchange->head_size;

    if (name.size + value.size + 2 >= sizeof exchange->head - exchange->head_size)
        return abort_reply(exchange, HTTP_TOO_LARGE);
    if (name.size == 0 || memchr(name.data, 0, name.size) != NULL ||
        memchr(value.data, 0, value.size) != NULL)
        return abort_reply(exchange, HTTP_MALFORMED);
    to = mempcpy(to, name.data, name.size);
    *to++ = '\0';
    to = mempcpy(to, value.data, value.size);
    *to++ = '\0';
    exchange->head_size = (size_t)(to - exchange->head);
    return true;
}

bool http_exchange_add_body(struct http_exchange *exchange, const void *data, size_t size)
{
    if (size == 0) return true;
    if (size > exchange->encoded_max - exchange->size)
        return abort_reply(exchange, HTTP_TOO_LARGE);
    if (size > exchange->capacity - exchange->size) {
        const size_t wanted = 2 * exchange->size + size;
        const size_t capacity = wanted < exchange->encoded_max ? wanted : exchange->encoded_max;
        char *body = realloc(exchange->body, capacity);

        if (body == NULL) return abort_reply(exchange, "the process is out of memory");
        exchange->body = body;
        exchange->capacity = capacity;
    }
    memcpy(exchange->body + exchange->size, data, size);
    exchange->size += size;
    return true;
}

const char *http_reply_header(const struct http_reply *reply, const char *name)
{
    for (const char *at = reply->headers; at != NULL && *at != '\0';) {
        const char *value = at + strlen(at) + 1;

        if (strcasecmp(at, name) == 0) return value;
        at = value + strlen(value) + 1;
    }
    return NULL;
}

/* ---- Content-Encoding ------------------------------------------------------------------ */

/* Replaces the body with its content. A gzip file may have several members. */
static enum tally_err gunzip(struct http_exchange *exchange)
{
    char *encoded = exchange->body;
    z_stream stream = {.next_in = (const Bytef *)encoded, .avail_in = (uInt)exchange->size};
    uint8_t chunk[CHUNK_SIZE];
    int code = Z_OK;
    bool fits = exchange->size <= UINT_MAX;

    if (inflateInit2(&stream, GZIP_WINDOW) != Z_OK) return TALLY_E_NO_MEMORY;
    exchange->body = NULL;
    exchange->size = exchange->capacity = 0;
    while (fits && code == Z_OK) {
        stream.next_out = chunk;
        stream.avail_out = sizeof chunk;
        code = inflate(&stream, Z_NO_FLUSH);
        fits = http_exchange_add_body(exchange, chunk, sizeof chunk - stream.avail_out);
        if (code == Z_STREAM_END && stream.avail_in > 0) code = inflateReset(&stream);
    }
    (void)inflateEnd(&stream);
    free(encoded);
    if (fits && code == Z_STREAM_END) return TALLY_OK;
    return http_exchange_fail(exchange,
                              "the reply has 'Content-Encoding: gzip', but is damaged");
}

/* Some servers put a character set or another label into the header, which changes nothing. */
static enum tally_err decode_body(struct http_exchange *exchange, const char *encoding)
{
    static const char *const others[] = {"br", "zstd", "deflate", "compress"};

    if (encoding == NULL || exchange->size == 0) return TALLY_OK;
    if (strcasestr(encoding, "gzip") != NULL) return gunzip(exchange);
    for (size_t i = 0; i < COUNT(others); i++) {
        if (strcasecmp(encoding, others[i]) != 0) continue;
        (void)snprintf(exchange->failure, sizeof exchange->failure,
                       "the reply is compressed with %s; serve it with gzip or uncompressed",
                       others[i]);
        return TALLY_E_IO;
    }
    return TALLY_OK;
}

/* ---- Retry-After ----------------------------------------------------------------------- */

/* Accepts the three forms of RFC 9110 5.6.7, whatever the locale of the process is. */
static bool parse_date(const char *text, time_t *ret_time)
{
    static const char *const forms[] = {"%a, %d %b %Y %T GMT", "%a, %d-%b-%y %T GMT",
                                        "%a %b %d %T %Y"};
    locale_t locale = text == NULL ? (locale_t)0 : newlocale(LC_ALL_MASK, "C", (locale_t)0);
    bool found = false;

    if (locale == (locale_t)0) return false;
    for (size_t i = 0; !found && i < COUNT(forms); i++) {
        struct tm parts = {0};
        const char *end = strptime_l(text, forms[i], &parts, locale);

        found = end != NULL && *end == '\0';
        if (found) *ret_time = (time_t)moment_join(&parts);
    }
    freelocale(locale);
    return found;
}

uint64_t http_reply_clock_ms(const struct http_reply *reply)
{
    time_t date = 0;

    if (http_reply_header(reply, "Age") != NULL ||
        !parse_date(http_reply_header(reply, "Date"), &date) || date < 0)
        return 0;
    return (uint64_t)date * 1000;
}

/* A date counts from the reply's own Date, so that the two clocks need not agree. */
static uint32_t retry_after_s(const struct http_reply *reply)
{
    const char *text = http_reply_header(reply, "Retry-After");
    time_t now = (time_t)(clock_wall_ms() / 1000), then = 0;
    uint64_t seconds = 0;

    if (text != NULL && text[0] >= '0' && text[0] <= '9') {
        char *end = NULL;

        seconds = strtoull(text, &end, 10);
        if (*end != '\0' && *end != '.') return 0;
        if (seconds < UINT32_MAX && end[strspn(end, ".0")] != '\0') seconds++; /* a fraction */
    } else if (parse_date(text, &then)) {
        (void)parse_date(http_reply_header(reply, "Date"), &now);
        seconds = then > now ? (uint64_t)(then - now) : 0;
    }
    return seconds < UINT32_MAX ? (uint32_t)seconds : UINT32_MAX;
}

/* Decodes the body and moves it to *ret_reply. Errors: TALLY_E_IO, TALLY_E_NO_MEMORY. */
static enum tally_err finish_reply(struct http_exchange *exchange, struct http_reply *ret_reply)
{
    struct http_reply reply = {.status = exchange->status,
                               .headers = exchange->head,
                               .proxied = exchange->proxy.url != NULL && !exchange->url.tls};

    exchange->head[exchange->head_size] = '\0';
    const char *type = http_reply_header(&reply, "Content-Type");
    const enum tally_err err =
        decode_body(exchange, http_reply_header(&reply, "Content-Encoding"));
    if (err != TALLY_OK) return err;
    if (exchange->size > exchange->body_max)
        return http_exchange_fail(exchange, HTTP_TOO_LARGE);
    (void)snprintf(reply.type, sizeof reply.type, "%s", type == NULL ? "" : type);
    reply.proxy_login = reply.proxied && strchr(exchange->proxy.url, '@') != NULL;
    reply.retry_after_s = retry_after_s(&reply);
    reply.size = exchange->size;
    reply.body = realloc(exchange->body, reply.size + exchange->head_size + 2);
    if (reply.body == NULL) return TALLY_E_NO_MEMORY;
    exchange->body = NULL;
    reply.body[reply.size] = '\0';
    reply.headers =
        memcpy(reply.body + reply.size + 1, exchange->head, exchange->head_size + 1);
    *ret_reply = reply;
    return TALLY_OK;
}

/* ---- quoting a refusal's body ---------------------------------------------------------- */

/* Shorter words are compared only as a whole, because they occur inside others by chance. */
enum { PART_SIZE_MIN = 8 };

static size_t word_size(const char *text)
{
    size_t size = 0;

    while ((unsigned char)text[size] >= 0x80 ||
           (text[size] != '\0' && strchr(HTTP_ALPHANUMERIC "-_", text[size]) != NULL))
        size++;
    return size;
}

static bool is_part(const char *part, size_t size, const char *word, size_t whole_size)
{
    return (size == whole_size || size >= PART_SIZE_MIN) &&
           memmem(word, whole_size, part, size) != NULL;
}

static bool is_secret(const char *word, size_t size, const char *const *secrets)
{
    for (; *secrets != NULL; secrets++)
        for (const char *at = *secrets; *at != '\0';) {
            const size_t other = word_size(at);

            if (other > 0 && (is_part(word, size, at, other) || is_part(at, other, word, size)))
                return true;
            at += other > 0 ? other : 1;
        }
    return false;
}

/* Returns the size of the white space or the HTML tag at the start of `text`. */
static size_t gap_size(const char *text, bool html)
{
    const char *end = html && text[0] == '<' ? strchrnul(text, '>') : NULL;

    if (end == NULL) return strspn(text, " \t\r\n");
    return (size_t)(end - text) + (*end == '>' ? 1 : 0);
}

void http_reply_reason(const struct http_reply *reply, const char *const *secrets,
                       char ret_reason[HTTP_REASON_SIZE])
{
    const size_t most = HTTP_REASON_SIZE - sizeof "...";
    const bool html = strcasestr(reply->type, "text/html") != NULL;
    const char *at = reply->proxy_login ? "" : reply->body;
    size_t used = 0;
    bool cut = false;

    while (*at != '\0' && !cut) {
        const size_t gap = gap_size(at, html), word = word_size(at);
        const size_t taken = gap > 0 ? gap : word > 0 ? word : 1;
        struct bytes part = bytes_of(at, taken);

        if (gap > 0) part = bytes_of(" ", used > 0 && ret_reason[used - 1] != ' ' ? 1 : 0);
        if (word > 0 && is_secret(at, word, secrets)) part = bytes_of("***", strlen("***"));
        cut = part.size > most - used;
        if (cut) part.size = most - used;
        memcpy(ret_reason + used, part.data, part.size);
        used += part.size;
        at += taken;
    }
    if (used > 0 && ret_reason[used - 1] == ' ') used--;
    used = inert_copy(bytes_of(ret_reason, used), false, ret_reason);
    if (cut) memcpy(ret_reason + used, "...", sizeof "...");
}

/* ---- the request ----------------------------------------------------------------------- */

static bool only_reads(const struct http_call *call)
{
    return strcmp(call->method, "GET") == 0 || strcmp(call->method, "HEAD") == 0;
}

static bool is_valid_header(struct http_field header)
{
    const char *name = header.name;

    for (const char *at = header.value; *at != '\0'; at++)
        if (((unsigned char)*at < ' ' && *at != '\t') || *at == '\x7f') return false;
    return name[0] != '\0' && name[strspn(name, HTTP_ALPHANUMERIC "!#$%&'*+-.^_`|~")] == '\0';
}

static void add_default(struct http_exchange *exchange, const char *name, const char *value)
{
    for (size_t i = 0; i < exchange->headers_count; i++)
        if (strcasecmp(exchange->headers[i].name, name) == 0) return;
    exchange->headers[exchange->headers_count++] = (struct http_field){name, value};
}

/* Returns what is wrong with the request, or NULL. */
static const char *check_request(struct http_exchange *exchange)
{
    const struct http_call *call = exchange->call;

    if (!http_url_parse(call->url, &exchange->url) || exchange->url.host[0] == '.')
        return "the URL is not valid; use the form https://HOST[:PORT]/PATH";
    if (only_reads(call) || (call->signing != NULL && strcmp(call->method, "DELETE") == 0)
            ? call->body.size > 0
            : strcmp(call->method, "POST") != 0 && strcmp(call->method, "PUT") != 0)
        return "the request must be a POST, a PUT, or a GET or HEAD without a body";
    if (call->headers.count > HTTP_CALL_HEADERS_MAX) return "the request has too many headers";
    for (size_t i = 0; i < call->headers.count; i++) {
        if (!is_valid_header(call->headers.items[i]))
            return "a request header contains a control character or has an invalid name";
        exchange->headers[exchange->headers_count++] = call->headers.items[i];
    }
    if (call->signing != NULL) return NULL;
    add_default(exchange, "User-Agent", "tally/" TALLY_VERSION);
    add_default(exchange, "Accept-Encoding", "gzip");
    return NULL;
}

static enum tally_err prepare_exchange(struct http_exchange *exchange, struct tally_diag *diag)
{
    const struct http_call *call = exchange->call;
    const char *invalid = check_request(exchange);

    if (invalid != NULL) return fail(diag, TALLY_E_INVALID, "%s", invalid);
    exchange->timeout_ms = call->timeout_ms == 0 ? HTTP_CALL_MS : call->timeout_ms;
    exchange->body_max = call->body_max == 0 ? HTTP_REPLY_SIZE : call->body_max;
    /* gzip enlarges data that it cannot compress. */
    exchange->encoded_max = exchange->body_max + exchange->body_max / 256 + 1024;
    return http_proxy_check(call->proxy, &exchange->url, &exchange->proxy, diag);
}

enum tally_err http_call_check(const struct http_call *call, struct tally_diag *diag)
{
    struct http_exchange exchange = {.call = call};

    return prepare_exchange(&exchange, diag);
}

/* ---- the call -------------------------------------------------------------------------- */

static void explain_failure(const struct http_exchange *exchange, enum tally_err err,
                            struct tally_diag *diag)
{
    const struct http_proxy *proxy = &exchange->proxy;
    const char *ca = exchange->call->ca_file;
    char buffer[sizeof diag->text];
    struct text text = text_begin(buffer, sizeof buffer);

    if (err == TALLY_E_NO_MEMORY) return;
    if (err == TALLY_E_INVALID) {
        tally_diag_set(diag, "cannot read a PEM certificate from %.120s",
                       ca == NULL ? "the system's store" : ca);
        return;
    }
    if (exchange->proxy_refused) { /* short, so that no caller cuts off the remedy */
        tally_diag_set(diag, "%s; put a valid USER:PASSWORD@ into its URL%s%s",
                       exchange->failure, proxy->variable == NULL ? "" : " in ",
                       proxy->variable == NULL ? "" : proxy->variable);
        return;
    }
    if (err != TALLY_E_TIMEOUT)
        text_put(&text, exchange->untrusted ? "the certificate of " : "the request to ");
    text_put(&text, "%.120s", exchange->url.authority);
    if (proxy->url != NULL && proxy->variable == NULL)
        text_put(&text, " through the proxy %.60s", proxy->authority);
    if (err == TALLY_E_TIMEOUT)
        text_put(&text, exchange->silent ? " does not respond" : " did not reply in time");
    else
        text_put(&text, " %s: %s", exchange->untrusted ? "is not trusted" : "failed",
                 exchange->failure);
    /* Callers add a remedy for an untrusted certificate, which needs the space. */
    if (proxy->url != NULL && proxy->variable != NULL && !exchange->untrusted)
        text_put(&text, " (%s names the proxy %.60s; NO_PROXY lists exceptions)",
                 proxy->variable, proxy->authority);
    if (proxy->url == NULL && proxy->variable != NULL && exchange->status == 0)
        text_put(&text, " (the proxy in %s is not used for loopback)", proxy->variable);
    tally_diag_set(diag, "%s", buffer);
}

/* A library must not change how the process handles SIGPIPE, so these two block the signal in
 * the calling thread and discard the ones that its writes raise. */
static void block_sigpipe(sigset_t *ret_pipe, sigset_t *ret_before)
{
    (void)sigemptyset(ret_pipe);
    (void)sigaddset(ret_pipe, SIGPIPE);
    (void)pthread_sigmask(SIG_BLOCK, ret_pipe, ret_before);
}

static void restore_sigpipe(const sigset_t *pipe, const sigset_t *before)
{
    const struct timespec at_once = {0};

    if (sigismember(before, SIGPIPE) == 0) (void)sigtimedwait(pipe, NULL, &at_once);
    (void)pthread_sigmask(SIG_SETMASK, before, NULL);
}

void http_connection_close(struct http_client_connection *connection)
{
    sigset_t pipe, before;

    if (connection == NULL) return;
    block_sigpipe(&pipe, &before);
    http_transport_close(connection);
    restore_sigpipe(&pipe, &before);
}

static enum tally_err send_request(struct http_exchange *exchange)
{
    const struct http_call *call = exchange->call;
    const uint64_t now_ms = clock_monotonic_ms();
    const struct http_progress start = {
        .began_ms = now_ms, .moved_ms = now_ms, .alive_ms = now_ms};
    struct http_client_connection *connection = call->kept != NULL ? *call->kept : NULL;
    sigset_t pipe, before;

    block_sigpipe(&pipe, &before);
    exchange->progress = start;
    exchange->progress.reused = connection != NULL;
    enum tally_err err = http_transport_send(exchange, &connection);

    if (exchange->stale) {
        http_transport_close(connection);
        connection = NULL;
        exchange->failure[0] = '\0';
        exchange->stale = exchange->unreachable = false;
        exchange->progress = start;
        exchange->progress.alive_ms = clock_monotonic_ms();
        err = http_transport_send(exchange, &connection);
    }
    if (err != TALLY_OK || call->kept == NULL) http_transport_close(connection);
    restore_sigpipe(&pipe, &before);
    if (call->kept != NULL) *call->kept = err == TALLY_OK ? connection : NULL;
    return err;
}

enum tally_err http_call(const struct http_call *call, struct http_reply *ret_reply,
                         struct tally_diag *diag)
{
    struct http_exchange exchange = {.call = call};
    enum tally_err err = prepare_exchange(&exchange, diag);

    if (call->ret_unreachable != NULL) *call->ret_unreachable = false;
    if (call->ret_untrusted != NULL) *call->ret_untrusted = false;
    if (call->ret_proxy_refused != NULL) *call->ret_proxy_refused = false;
    if (err != TALLY_OK) return err;
    err = send_request(&exchange);
    if (exchange.silent && call->liveness.ret_silent != NULL) *call->liveness.ret_silent = true;
    if (call->ret_unreachable != NULL)
        *call->ret_unreachable =
            err == TALLY_E_TIMEOUT || (err == TALLY_E_IO && exchange.unreachable);
    if (call->ret_untrusted != NULL)
        *call->ret_untrusted = err == TALLY_E_IO && exchange.untrusted;
    if (call->ret_proxy_refused != NULL)
        *call->ret_proxy_refused = err == TALLY_E_IO && exchange.proxy_refused;
    if (err == TALLY_OK) err = finish_reply(&exchange, ret_reply);
    if (err != TALLY_OK) explain_failure(&exchange, err, diag);
    free(exchange.body);
    return err;
}
