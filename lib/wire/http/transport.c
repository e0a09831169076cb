/* Sends a request with libcurl, and moves the bytes of its reply into a struct http_exchange.
 *
 * It must work with the system's libcurl, and with the small one of released programs. */
#include "wire/http/transport.h"

#define CURL_DISABLE_TYPECHECK /* its macros reject callbacks with const parameters */
#include <curl/curl.h>
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/count.h"
#include "base/text/inert.h"

enum { POLL_MS_MAX = 1000 }; /* as in curl_easy_perform() */

struct http_client_connection {
    CURLM *multi; /* holds the open connection */
    CURL *handle;
    int fd; /* the socket that was opened last, or -1; only for reading its counters */
};

struct transfer {
    struct http_exchange *exchange;
    struct http_client_connection *connection;
    CURL *handle; /* that of `connection` */
    struct curl_slist *headers;
    size_t head_received; /* in bytes, with interim replies */
    bool refused;         /* libcurl has not accepted an option */
    char error[CURL_ERROR_SIZE];
};

/* ---- callbacks ----------------------------------------------------------------------- */

static curl_socket_t on_socket(void *context, curlsocktype purpose,
                               struct curl_sockaddr *address)
{
    struct http_client_connection *connection = context;

    (void)purpose;
    connection->fd =
        socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
    return connection->fd;
}

static struct bytes trimmed(const char *from, const char *end)
{
    while (from < end && strchr(" \t", *from) != NULL) from++;
    while (from < end && strchr(" \t\r\n", end[-1]) != NULL) end--;
    return bytes_of(from, (size_t)(end - from));
}

/* Receives one line. A status line discards the headers of an interim reply. */
static size_t on_header(const char *line, size_t one, size_t size, void *context)
{
    struct transfer *transfer = context;
    struct http_exchange *exchange = transfer->exchange;
    const char *colon = memchr(line, ':', size);

    (void)one;
    transfer->head_received += size;
    if (transfer->head_received > HTTP_HEAD_SIZE) {
        (void)http_exchange_fail(exchange, HTTP_TOO_LARGE);
        return 0;
    }
    if (size > strlen("HTTP/") && memcmp(line, "HTTP/", strlen("HTTP/")) == 0) {
        exchange->head_size = 0;
        return size;
    }
    if (colon == NULL || line[0] == ' ' || line[0] == '\t') return size;
    return http_exchange_add_header(exchange, trimmed(line, colon),
                                    trimmed(colon + 1, line + size))
               ? size
               : 0;
}

static size_t on_body(const char *data, size_t one, size_t size, void *exchange)
{
    (void)one;
    return http_exchange_add_body(exchange, data, size) ? size : 0;
}

/* ---- options ------------------------------------------------------------------------- */

#define SET(option, value)                                                                     \
    (transfer->refused |=                                                                      \
     curl_easy_setopt(transfer->handle, CURLOPT_##option, value) != CURLE_OK)

/* libcurl omits a header "Name:", and sends "Name;" as an empty one. */
static void add_header(struct transfer *transfer, const char *name, const char *value)
{
    struct curl_slist *longer = NULL;
    char *line = NULL;

    if (asprintf(&line, "%s%s%s", name,
                 value == NULL      ? ":"
                 : value[0] == '\0' ? ";"
                                    : ": ",
                 value == NULL ? "" : value) >= 0) {
        longer = curl_slist_append(transfer->headers, line);
        explicit_bzero(line, strlen(line));
        free(line);
    }
    transfer->refused |= longer == NULL;
    if (longer != NULL) transfer->headers = longer;
}

/* The URL is rebuilt from its parts, so that libcurl cannot find another host in it. */
static void set_request(struct transfer *transfer)
{
    const struct http_exchange *exchange = transfer->exchange;
    const struct http_call *call = exchange->call;
    char url[sizeof "https://" + HTTP_AUTHORITY_SIZE + HTTP_URL_SIZE];
    bool has_type = false;

    (void)snprintf(url, sizeof url, "%s://%s%s", exchange->url.tls ? "https" : "http",
                   exchange->url.authority, exchange->url.target);
    SET(URL, url);
    /* libcurl 8.14 refuses to sign a request with this option. */
    if (call->signing == NULL) SET(PATH_AS_IS, 1L);
    if (strcmp(call->method, "HEAD") == 0)
        SET(NOBODY, 1L);
    else
        SET(MAXFILESIZE_LARGE, (curl_off_t)exchange->encoded_max);
    if (strcmp(call->method, "POST") == 0 || strcmp(call->method, "PUT") == 0) {
        SET(POSTFIELDSIZE_LARGE, (curl_off_t)call->body.size);
        SET(POSTFIELDS, call->body.size == 0 ? "" : (const char *)call->body.data);
        SET(CUSTOMREQUEST, call->method);
    }
    if (strcmp(call->method, "DELETE") == 0) SET(CUSTOMREQUEST, call->method);
    for (size_t i = 0; i < exchange->headers_count; i++) {
        add_header(transfer, exchange->headers[i].name, exchange->headers[i].value);
        has_type = has_type || strcasecmp(exchange->headers[i].name, "Content-Type") == 0;
    }
    if (!has_type) add_header(transfer, "Content-Type", NULL);
    SET(HTTPHEADER, transfer->headers);
}

static void set_signing(struct transfer *transfer, const struct http_signing *signing)
{
    char provider[128];

    (void)snprintf(provider, sizeof provider, "aws:amz:%s:s3", signing->region);
    SET(AWS_SIGV4, provider);
    SET(USERNAME, signing->key_id);
    SET(PASSWORD, signing->secret);
}

/* OpenSSL's two variables replace the system's authorities, also for an HTTPS proxy. As in
 * OpenSSL, the file may be absent, because an image may have only the folder. */
static void set_authorities(struct transfer *transfer)
{
    const char *own = transfer->exchange->call->ca_file;
    const char *file = secure_getenv("SSL_CERT_FILE"), *folder = secure_getenv("SSL_CERT_DIR");
    char *system_file = nullptr;

    (void)curl_easy_getinfo(transfer->handle, CURLINFO_CAINFO, &system_file);
    if (file == nullptr) file = system_file;
    if (file != nullptr && access(file, R_OK) != 0) file = nullptr;
    SET(CAINFO, own != nullptr ? own : file);
    SET(PROXY_CAINFO, file);
    if (own != nullptr || folder != nullptr) SET(CAPATH, own != nullptr ? nullptr : folder);
    if (folder != nullptr) SET(PROXY_CAPATH, folder);
    SET(SSL_VERIFYPEER, transfer->exchange->call->trusts_anyone ? 0L : 1L);
    SET(SSL_VERIFYHOST, transfer->exchange->call->trusts_anyone ? 0L : 2L);
    SET(SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
    SET(SSL_OPTIONS, (long)CURLSSLOPT_NO_PARTIALCHAIN);
}

/* By default, libcurl follows no redirects, decodes no content and reads no .netrc. */
static void set_connection(struct transfer *transfer)
{
    struct http_exchange *exchange = transfer->exchange;

    SET(PROTOCOLS_STR, "http,https");
    SET(HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    SET(PROXY, exchange->proxy.url == NULL ? "" : exchange->proxy.url);
    if (exchange->call->proxy != nullptr)
        SET(NOPROXY, ""); /* otherwise libcurl reads no_proxy */
    SET(HEADEROPT, (long)CURLHEADER_SEPARATE);
    SET(SUPPRESS_CONNECT_HEADERS, 1L);
    SET(USERAGENT, "tally/" TALLY_VERSION);             /* for the proxy */
    SET(CONNECTTIMEOUT_MS, (long)exchange->timeout_ms); /* shared by the host's addresses */
    SET(NOSIGNAL, 1L);
    SET(ERRORBUFFER, transfer->error);
    SET(OPENSOCKETFUNCTION, on_socket);
    SET(OPENSOCKETDATA, transfer->connection);
    SET(HEADERFUNCTION, on_header);
    SET(HEADERDATA, transfer);
    SET(WRITEFUNCTION, on_body);
    SET(WRITEDATA, exchange);
}

/* ---- the call ------------------------------------------------------------------------ */

/* libcurl's detailed message can repeat a URL, so it is used only for certificates. */
static const char *cause(struct transfer *transfer, CURLcode code)
{
    char *error = transfer->error;

    (void)inert_copy(bytes_of(error, strlen(error)), false, error);
    switch (code) {
    case CURLE_COULDNT_CONNECT:
        return HTTP_NO_CONNECTION;
    case CURLE_COULDNT_RESOLVE_HOST:
        return "the host has no address";
    case CURLE_COULDNT_RESOLVE_PROXY:
        return "the proxy has no address";
    case CURLE_UNSUPPORTED_PROTOCOL:
    case CURLE_WEIRD_SERVER_REPLY:
        return HTTP_MALFORMED;
    case CURLE_OUT_OF_MEMORY: /* also for an endless header line */
    case CURLE_FILESIZE_EXCEEDED:
        return HTTP_TOO_LARGE;
    case CURLE_GOT_NOTHING:
    case CURLE_PARTIAL_FILE:
        return HTTP_TRUNCATED;
    case CURLE_SEND_ERROR:
    case CURLE_RECV_ERROR:
        return HTTP_TRUNCATED ", or " HTTP_MALFORMED;
    case CURLE_SSL_CONNECT_ERROR:
        return "the TLS handshake failed";
    case CURLE_PEER_FAILED_VERIFICATION:
        return strstr(error, "subject name") != NULL ? "hostname mismatch" : error;
    default:
        return curl_easy_strerror(code);
    }
}

/* A load balancer without a server accepts a connection and ends it. libcurl has the same codes
 * for that as for a refusal in TLS, and only OpenSSL's words tell them apart. */
static bool is_unreachable(const struct transfer *transfer, CURLcode code)
{
    long number = 0;

    if (code == CURLE_COULDNT_CONNECT || code == CURLE_COULDNT_RESOLVE_HOST ||
        code == CURLE_COULDNT_RESOLVE_PROXY || code == CURLE_GOT_NOTHING)
        return true;
    if (code != CURLE_SSL_CONNECT_ERROR && code != CURLE_SEND_ERROR && code != CURLE_RECV_ERROR)
        return false;
    if (transfer->head_received > 0 || strstr(transfer->error, " alert ") != NULL) return false;
    (void)curl_easy_getinfo(transfer->handle, CURLINFO_OS_ERRNO, &number);
    return number == ECONNRESET || number == EPIPE ||
           strstr(transfer->error, "reset by peer") != NULL ||
           strstr(transfer->error, "SSL_ERROR_SYSCALL") != NULL ||
           strstr(transfer->error, "unexpected eof") != NULL;
}

static bool goes_on(const struct transfer *transfer)
{
    curl_off_t sent = 0;

    (void)curl_easy_getinfo(transfer->handle, CURLINFO_SIZE_UPLOAD_T, &sent);
    return http_exchange_goes_on(transfer->exchange, transfer->connection->fd, (uint64_t)sent,
                                 transfer->head_received + transfer->exchange->size);
}

/* Works like curl_easy_perform(), but liveness.c decides when to give up. */
static CURLcode run(const struct transfer *transfer)
{
    CURLM *multi = transfer->connection->multi;
    CURLMcode failure = curl_multi_add_handle(multi, transfer->handle);
    int running = 1, queued = 0;

    while (failure == CURLM_OK && (failure = curl_multi_perform(multi, &running)) == CURLM_OK &&
           running > 0 && goes_on(transfer)) {
        const uint32_t wait_ms = http_exchange_wait_ms(transfer->exchange);

        failure = curl_multi_poll(multi, NULL, 0, (int)min_u64(wait_ms, POLL_MS_MAX), NULL);
    }
    const CURLMsg *done = curl_multi_info_read(multi, &queued);
    const CURLcode code = done != NULL          ? done->data.result
                          : failure == CURLM_OK ? CURLE_OPERATION_TIMEDOUT
                                                : CURLE_FAILED_INIT;

    (void)curl_multi_remove_handle(multi, transfer->handle);
    return code;
}

static enum tally_err fail_at_proxy(struct http_exchange *exchange, long status)
{
    exchange->unreachable = status >= 502 && status <= 504;
    exchange->proxy_refused = status == 407;
    (void)snprintf(exchange->failure, sizeof exchange->failure,
                   "the proxy answered with status %ld", status);
    return TALLY_E_IO;
}

static enum tally_err perform(struct transfer *transfer)
{
    struct http_exchange *exchange = transfer->exchange;
    const CURLcode code = run(transfer);
    long status = 0, tunnel = 0;

    (void)curl_easy_getinfo(transfer->handle, CURLINFO_RESPONSE_CODE, &status);
    (void)curl_easy_getinfo(transfer->handle, CURLINFO_HTTP_CONNECTCODE, &tunnel);
    exchange->status = (unsigned)status;
    if (status == 407 && exchange->proxy.url != NULL) tunnel = status;
    if (tunnel >= 300) return fail_at_proxy(exchange, tunnel);
    if (code == CURLE_OK)
        return status >= 200 ? TALLY_OK : http_exchange_fail(exchange, HTTP_TRUNCATED);
    if (code == CURLE_OPERATION_TIMEDOUT) return TALLY_E_TIMEOUT;
    if (code == CURLE_SSL_CACERT_BADFILE) return TALLY_E_INVALID;
    exchange->unreachable = is_unreachable(transfer, code);
    exchange->untrusted = code == CURLE_PEER_FAILED_VERIFICATION;
    return http_exchange_fail(exchange, cause(transfer, code));
}

/* If this fails, so does curl_easy_init(). */
static void start_libcurl(void)
{
    (void)curl_global_init(CURL_GLOBAL_DEFAULT);
}

static struct http_client_connection *open_connection(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct http_client_connection *connection = malloc(sizeof *connection);

    if (connection == nullptr) return nullptr;
    (void)pthread_once(&once, start_libcurl);
    *connection = (struct http_client_connection){
        .handle = curl_easy_init(), .multi = curl_multi_init(), .fd = -1};
    if (connection->multi != nullptr)
        (void)curl_multi_setopt(connection->multi, CURLMOPT_MAXCONNECTS, 1L);
    return connection;
}

enum tally_err http_transport_send(struct http_exchange *exchange,
                                   struct http_client_connection **kept)
{
    if (*kept == nullptr) *kept = open_connection();
    struct http_client_connection *connection = *kept;

    if (connection == nullptr || connection->multi == nullptr || connection->handle == nullptr)
        return TALLY_E_NO_MEMORY;
    struct transfer transfer = {
        .exchange = exchange, .connection = connection, .handle = connection->handle};

    set_connection(&transfer);
    set_authorities(&transfer);
    set_request(&transfer);
    if (exchange->call->signing != nullptr) set_signing(&transfer, exchange->call->signing);
    const enum tally_err err = transfer.refused
                                   ? http_exchange_fail(exchange, "libcurl refuses an option")
                                   : perform(&transfer);
    curl_easy_reset(transfer.handle);
    curl_slist_free_all(transfer.headers);
    return err;
}

void http_transport_close(struct http_client_connection *connection)
{
    if (connection == nullptr) return;
    curl_easy_cleanup(connection->handle);
    (void)curl_multi_cleanup(connection->multi);
    free(connection);
}
