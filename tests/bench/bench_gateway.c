/* bench_gateway - HTTP load generator for tests/bench/gateway.
 *
 *   bench_gateway ADDRESS PORT CLIENTS SECONDS PATH BODY...
 *
 * Each client has one connection and one POST request at a time, with the bearer token in
 * TALLY_TOKEN. The requests have each BODY in turn, with a new id in place of the text
 * EVENT_ID. Any status but 200 ends the program. It prints one line of JSON; the first second
 * is not measured. */
#include <event2/buffer.h>
#include <event2/event.h>
#include <event2/http.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os/clock.h"
#include "formats/event/event.h"
#include "program/allocated.h"

enum { CLIENTS_MAX = 1024, WARM_UP_US = 1000000 };

static struct event_base *base;
static char host[64], authorization[256];
static const char *path;
static char **bodies;
static size_t bodies_count;
static uint64_t begin_us, end_us, sent, answered;

static void on_response(struct evhttp_request *request, void *connection);

static void send_next(struct evhttp_connection *connection)
{
    struct evhttp_request *request = evhttp_request_new(on_response, connection);
    struct evkeyvalq *headers = evhttp_request_get_output_headers(request);
    struct evbuffer *buffer = evhttp_request_get_output_buffer(request);
    const char *body = bodies[sent % bodies_count], *at = strstr(body, "EVENT_ID");
    uint8_t unique[10] = {0}, id[EVENT_ID_BYTES];
    char hex[2 * EVENT_ID_BYTES + 1];

    sent++;
    memcpy(unique + 4, &sent, 6);
    event_id_make(clock_wall_ms(), unique, id);
    bytes_hex(id, sizeof id, hex);
    (void)evhttp_add_header(headers, "Host", host);
    (void)evhttp_add_header(headers, "Authorization", authorization);
    (void)evhttp_add_header(headers, "Content-Type", "application/json");
    if (at == NULL)
        (void)evbuffer_add(buffer, body, strlen(body));
    else
        (void)evbuffer_add_printf(buffer, "%.*s%s%s", (int)(at - body), body, hex,
                                  at + strlen("EVENT_ID"));
    if (evhttp_make_request(connection, request, EVHTTP_REQ_POST, path) != 0) abort();
}

static void on_response(struct evhttp_request *request, void *connection)
{
    const int status = request == NULL ? 0 : evhttp_request_get_response_code(request);
    const uint64_t now_us = clock_monotonic_us();

    if (status != HTTP_OK) {
        fprintf(stderr, "bench_gateway: %s: status %d\n", path, status);
        if (request != NULL)
            (void)evbuffer_write(evhttp_request_get_input_buffer(request), STDERR_FILENO);
        _exit(1);
    }
    if (now_us >= end_us) {
        (void)event_base_loopbreak(base);
        return;
    }
    answered += now_us >= begin_us ? 1 : 0;
    send_next(connection);
}

int main(int argc, char **argv)
{
    const unsigned long clients = argc >= 7 ? strtoul(argv[3], NULL, 10) : 0;
    const uint64_t seconds = argc >= 7 ? strtoull(argv[4], NULL, 10) : 0;
    static struct evhttp_connection *connections[CLIENTS_MAX];
    const char *token = getenv("TALLY_TOKEN");

    if (clients == 0 || clients > CLIENTS_MAX || seconds == 0 || token == NULL) {
        fprintf(stderr, "usage: see the head of tests/bench/bench_gateway.c\n");
        return 64;
    }
    (void)snprintf(host, sizeof host, "%s:%s", argv[1], argv[2]);
    (void)snprintf(authorization, sizeof authorization, "Bearer %s", token);
    path = argv[5];
    bodies = argv + 6;
    bodies_count = (size_t)argc - 6;
    base = allocated(event_base_new());
    begin_us = clock_monotonic_us() + WARM_UP_US;
    end_us = begin_us + seconds * 1000000;
    for (unsigned long i = 0; i < clients; i++) {
        connections[i] = evhttp_connection_base_new(base, NULL, argv[1],
                                                    (uint16_t)strtoul(argv[2], NULL, 10));
        send_next(connections[i]);
    }
    (void)event_base_dispatch(base);
    printf("{\"requests_per_second\": %.1f}\n", (double)answered / (double)seconds);
    for (unsigned long i = 0; i < clients; i++) evhttp_connection_free(connections[i]);
    event_base_free(base);
    return 0;
}
