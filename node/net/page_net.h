/* page_net - A minimal HTTP server for small text pages, used by the monitoring endpoint.
 *
 * It runs libmicrohttpd on one thread, supports only GET and HEAD, ignores request bodies, and
 * closes the connection after each response. A callback produces the pages. Requests are not
 * authenticated.
 *
 * It allows PAGE_NET_CONNECTIONS connections, requests of PAGE_NET_REQUEST_SIZE bytes,
 * PAGE_NET_SILENT_S seconds of inactivity, and pages of PAGE_NET_PAGE_SIZE bytes. */
#ifndef NET_PAGE_NET_H
#define NET_PAGE_NET_H

#include <tally/err.h>

#include "base/text/text.h"

struct page_net;

enum {
    PAGE_NET_CONNECTIONS = 32,
    PAGE_NET_REQUEST_SIZE = 8 * 1024,
    PAGE_NET_SILENT_S = 5,
    PAGE_NET_PAGE_SIZE = 64 * 1024,
};

/* Write the page for `path` and return its HTTP status. Calls run one at a time on the
 * server's thread. */
typedef unsigned page_net_page(void *context, const char *path, struct text *page);

/* Listen on `address` (base/text/address.h). Errors: TALLY_E_INVALID (a malformed address),
 * TALLY_E_IO (listening failed), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err page_net_open(const char *address, page_net_page *page,
                                             void *context, struct page_net **ret_net,
                                             struct tally_diag *diag);
/* Stop, wait for the page that is being written, and free; NULL is accepted. */
void page_net_close(struct page_net *net);

#endif
