/* http_peer - Exposes lib/http_server to tests/process/gateway/test_http.py, and the client to
 * test_http_client.py.
 *
 *     [STOP_MS=N] [IDLE_MS=N] http_peer serve ADDRESS DEADLINE_MS [CERTIFICATE KEY CLIENT_CA]
 *     http_peer call URL TIMEOUT_MS [CA [METHOD [PROXY]]]     (an empty CA is the system's)
 */
#include <fcntl.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/text/text.h"
#include "http_server/server.h"
#include "wire/http/client.h"

enum { BODY_MAX = 8 * 1024 * 1024, CONNECTIONS = 48, REPLY_MAX = 1000 };

static struct http_server *server;
static atomic_bool woken;
static atomic_uint parks, busy, left;

static struct http_response describe(const struct http_request *request)
{
    char buffer[2 * HTTP_URL_SIZE];
    struct text text = text_begin(buffer, sizeof buffer);
    unsigned sum = 0;

    for (size_t i = 0; i < request->body.size; i += 4096) sum += request->body.data[i];
    text_put(&text, "%s %s size=%zu sum=%u", request->method, request->path, request->body.size,
             sum);
    for (size_t i = 0; i < request->query.count; i++)
        text_put(&text, " [%s=%s]", request->query.items[i].name,
                 request->query.items[i].value);
    for (size_t i = 0; i < request->names_count; i++)
        text_put(&text, " <%s>", request->names[i]);
    return http_response_text(200, buffer);
}

static struct http_response handle(void *context, const struct http_request *request)
{
    const char *file = http_query(request, "file"), *wait = http_query(request, "wait");
    struct stat status;

    (void)context;
    if (file != NULL && stat(file, &status) == 0)
        return http_response_file("text/plain", open(file, O_RDONLY | O_CLOEXEC),
                                  (size_t)status.st_size);
    if (wait != NULL && (woken || request->expired))
        return http_response_text(200, woken ? "woken" : "expired");
    if (wait != NULL) {
        parks++;
        return http_park((uint32_t)strtoul(wait, NULL, 10));
    }
    if (strcmp(request->path, "/busy") == 0) {
        busy++;
        while (!http_abandoned(request)) (void)poll(NULL, 0, 1);
    }
    if (strcmp(request->path, "/wake") == 0) {
        woken = true;
        http_server_wake(server);
    }
    if (strcmp(request->path, "/stop") == 0) http_server_stop(server);
    return describe(request);
}

static bool probe(void *context, const struct http_request *request,
                  struct http_response *ret_response)
{
    char counts[64];

    (void)context;
    if (strcmp(request->path, "/counts") != 0) return false;
    (void)snprintf(counts, sizeof counts, "{\"parks\": %u, \"busy\": %u, \"left\": %u}", parks,
                   busy, left);
    *ret_response = http_response_text(200, counts);
    return true;
}

static bool screen(void *context, struct http_request *request,
                   struct http_response *ret_response)
{
    (void)context;
    if (strcmp(request->path, "/small") == 0) request->body_max = HTTP_SMALL_BODY;
    if (strcmp(request->path, "/private") != 0) return false;
    *ret_response = http_response_text(401, "");
    return true;
}

static void count_left(void *context, const struct http_request *request, unsigned status,
                       size_t bytes, uint64_t duration_ms)
{
    (void)context;
    (void)request;
    (void)bytes;
    (void)duration_ms;
    left += status == 499;
}

static enum tally_err serve(int count, char **words, uint32_t ms, struct tally_diag *diag)
{
    const char *stop_ms = getenv("STOP_MS"), *idle_ms = getenv("IDLE_MS");
    const struct http_server_options options = {
        .address = words[2],
        .certificate = count == 7 ? words[4] : NULL,
        .key = count == 7 ? words[5] : NULL,
        .client_ca = count == 7 ? words[6] : NULL,
        .body_max = BODY_MAX,
        .workers = 2,
        .connections = CONNECTIONS,
        .idle_ms = idle_ms == NULL ? ms : (uint32_t)strtoul(idle_ms, NULL, 10),
        .request_ms = ms,
        .response_ms = ms,
        .stop_ms = stop_ms == NULL ? 0 : (uint32_t)strtoul(stop_ms, NULL, 10),
        .probe = probe,
        .screen = screen,
        .handle = handle,
        .access = count_left,
    };
    enum tally_err err = http_server_open(&options, &server, diag);

    if (err != TALLY_OK) return err;
    (void)puts(http_server_url(server));
    (void)fflush(stdout);
    err = http_server_run(server, diag);
    if (err == TALLY_OK) http_server_close(server);
    return err;
}

static enum tally_err call(int count, char **words, uint32_t ms, struct tally_diag *diag)
{
    const char *method = count > 5 ? words[5] : "POST";
    bool unreachable = false;
    const struct http_call request = {
        .method = method,
        .url = words[2],
        .body = bytes_of("hello", method[0] == 'P' ? strlen("hello") : 0),
        .ca_file = count > 4 && words[4][0] != '\0' ? words[4] : NULL,
        .proxy = count > 6 ? words[6] : NULL,
        .timeout_ms = ms,
        .ret_unreachable = &unreachable,
        .body_max = REPLY_MAX};
    struct http_reply reply;
    const enum tally_err err = http_call(&request, &reply, diag);

    if (unreachable) (void)fputs("unreachable: ", stdout);
    if (err != TALLY_OK) return err;
    const char *note = http_reply_header(&reply, "x-note");
    (void)printf("%u %u %s%s", reply.status, reply.retry_after_s, note == NULL ? "" : note,
                 reply.body);
    free(reply.body);
    return TALLY_OK;
}

int main(int count, char **words)
{
    struct tally_diag diag = {""};

    if (count < 4) return TALLY_E_INVALID;
    const uint32_t ms = (uint32_t)strtoul(words[3], NULL, 10);
    const enum tally_err err =
        (strcmp(words[1], "serve") == 0 ? serve : call)(count, words, ms, &diag);
    (void)fputs(diag.text, stdout);
    return (int)err;
}
