#include "net/monitor_http.h"

#include <errno.h>
#include <microhttpd.h>
#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "base/text/address.h"

struct monitor_http {
    struct MHD_Daemon *daemon;
    monitor_http_page *page;
    void *context;
    char buffer[MONITOR_HTTP_PAGE_SIZE]; /* of the page that is being written */
};

static enum MHD_Result answer(struct MHD_Connection *connection, unsigned status,
                              const struct text *page)
{
    struct MHD_Response *response =
        MHD_create_response_from_buffer(page->at, page->to, MHD_RESPMEM_MUST_COPY);
    enum MHD_Result result;

    if (response == NULL) return MHD_NO;
    (void)MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE,
                                  "text/plain; version=0.0.4; charset=utf-8");
    (void)MHD_add_response_header(response, MHD_HTTP_HEADER_CONNECTION, "close");
    if (status == MHD_HTTP_METHOD_NOT_ALLOWED)
        (void)MHD_add_response_header(response, MHD_HTTP_HEADER_ALLOW, "GET, HEAD");
    result = MHD_queue_response(connection, status, response);
    MHD_destroy_response(response);
    return result;
}

/* Called when the request's headers have arrived. The response does not wait for a body. */
static enum MHD_Result on_request(void *context, struct MHD_Connection *connection,
                                  const char *path, const char *method, const char *version,
                                  const char *body, size_t *body_size, void **state)
{
    struct monitor_http *net = context;
    struct text page = text_begin(net->buffer, sizeof net->buffer);

    (void)version;
    (void)body;
    (void)body_size;
    (void)state;
    if (strcmp(method, MHD_HTTP_METHOD_GET) != 0 && strcmp(method, MHD_HTTP_METHOD_HEAD) != 0) {
        text_put(&page, "only GET and HEAD are supported\n");
        return answer(connection, MHD_HTTP_METHOD_NOT_ALLOWED, &page);
    }
    return answer(connection, net->page(net->context, path, &page), &page);
}

enum tally_err monitor_http_open(const char *address, monitor_http_page *page, void *context,
                                 struct monitor_http **ret_net, struct tally_diag *diag)
{
    struct address parsed;
    struct monitor_http *net;
    int fd;

    if (!address_parse(address, &parsed))
        return fail(diag, TALLY_E_INVALID, "invalid address '%.80s': expected ADDRESS:PORT",
                    address);
    net = calloc(1, sizeof *net);
    if (net == NULL) return TALLY_E_NO_MEMORY;
    net->page = page;
    net->context = context;
    fd = address_listen(&parsed, MONITOR_HTTP_CONNECTIONS);
    if (fd < 0) {
        tally_diag_set(diag, "cannot listen on %.80s: %s", address, strerror(errno));
        free(net);
        return TALLY_E_IO;
    }
    net->daemon = MHD_start_daemon(
        MHD_USE_AUTO_INTERNAL_THREAD, 0, NULL, NULL, on_request, net, MHD_OPTION_LISTEN_SOCKET,
        fd, MHD_OPTION_CONNECTION_LIMIT, (unsigned)MONITOR_HTTP_CONNECTIONS,
        MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)MONITOR_HTTP_REQUEST_SIZE,
        MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)MONITOR_HTTP_SILENT_S, MHD_OPTION_END);
    if (net->daemon == NULL) { /* libmicrohttpd has closed the socket */
        free(net);
        return TALLY_E_NO_MEMORY;
    }
    *ret_net = net;
    return TALLY_OK;
}

void monitor_http_close(struct monitor_http *net)
{
    if (net == NULL) return;
    MHD_stop_daemon(net->daemon);
    free(net);
}
