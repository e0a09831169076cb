/* client_net - The client port: receives requests and sends responses.
 *
 * It wraps a listener (wire/listener.h) and tracks unanswered requests. It never blocks and
 * does not parse requests; client/rpc/rpc.h does that. `on_request` runs on connection threads
 * and should only enqueue. The owner calls client_net_reply() exactly once for each request,
 * from any thread.
 *
 * Anyone who can reach the port may send a request; the owner decides whom it serves. A request
 * larger than LIMIT_REQUEST_SIZE closes its connection without being read. The table below
 * limits the number of connections and their resources. */
#ifndef NET_CLIENT_NET_H
#define NET_CLIENT_NET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>

#include "base/bytes.h"
#include "wire/wire.h"

struct reader; /* net/readers.h */
struct client_net;
struct client_request; /* one request, until it is answered */

struct client_net_config {
    const char *listen_url; /* tls+tcp:// or tcp://; a port 0 is allowed, see client_net_port */
    struct wire_tls tls;    /* without `ca` */
    /* Called for each request, concurrently on connection threads. It should only enqueue the
     * request or call client_net_reply(). client_request_bytes() is valid until the reply. */
    void (*on_request)(void *context, struct client_request *request);
    /* If set, a port with TLS asks clients for a certificate. It is called on a
     * connection thread when a connection closes. */
    void (*on_left)(void *context, const struct reader *reader);
    void *context;
};

/* Listen. Errors: as listener_open. */
TALLY_NODISCARD enum tally_err client_net_open(const struct client_net_config *config,
                                               struct client_net **ret_net,
                                               struct tally_diag *diag);
/* Stop accepting requests and close the connections. Pending requests stay valid, and replies
 * to them are discarded. NULL is accepted. */
void client_net_stop(struct client_net *net);
/* Stop and free. Every request must have been answered. NULL is accepted. */
void client_net_close(struct client_net *net);

/* Pass a request that another member forwarded to `on_request`, as if a client had sent it. The
 * request is copied. client_net_reply() calls `on_reply` once, which must not block. Returns
 * false, and never calls it, if too many such requests are unanswered or memory runs out. */
bool client_net_inject(struct client_net *net, struct bytes request,
                       void (*on_reply)(void *context, struct bytes response), void *context);
bool client_request_injected(const struct client_request *request);

/* The bytes of a request; the pointer is valid until client_net_reply. */
struct bytes client_request_bytes(const struct client_request *request);
/* Return the client of a request that was not injected, on a port that has `on_left`. It is
 * valid until the reply. */
struct reader *client_request_reader(const struct client_request *request);
/* Return a hash of the client's IP address, or 0 if the request has no connection. */
uint64_t client_request_source(const struct client_request *request);
/* Return how many requests of its connection are unanswered now, or 0 if it has none. */
uint32_t client_request_pending(const struct client_request *request);
/* Return the total size of all unanswered requests, including this one. Thread-safe. */
size_t client_request_held_size(const struct client_request *request);

/* Requests that are not answered. Thread-safe, before client_net_close. */
size_t client_net_held(const struct client_net *net);

/* Answer with `response` (at most LIMIT_RESPONSE_SIZE, copied) and free the request.
 * Thread-safe; never blocks. A disconnected client is not an error. */
void client_net_reply(struct client_request *request, struct bytes response);

/* The port that is listened on. Thread-safe. */
uint16_t client_net_port(const struct client_net *net);

/* ---- the table of connections ---------------------------------------------------------- */

/* A table of client connections that limits the resources each can hold.
 *
 * Anyone can open many connections, or send requests without reading the responses, which then
 * stay in memory. The table has a fixed size. When it is full, or when unread responses grow
 * too large, it selects the connection that has been idle longest for closing. A well-behaved
 * client reconnects, and needs only one connection.
 *
 * The node cannot see when a response is read. A response therefore counts as unread until the
 * next one on its connection is sent or the connection closes.
 *
 * The table owns each link reference until it returns it, and never dereferences it. It is
 * thread-safe, and takes no other lock while it holds its own. */

enum {
    CONNECTIONS_MAX = 2048,                          /* each uses about 0.1 MB */
    CONNECTIONS_REQUESTS_MAX = 512,                  /* pending or unread, per connection */
    CONNECTIONS_UNREAD_SIZE_MAX = 128 * 1024 * 1024, /* total bytes of responses */
    CONNECTIONS_UNREAD_SIZE_SMALL = 32 * 1024,       /* too small to justify closing */
};

struct connections;
struct link;

/* Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err connections_open(struct connections **ret_connections);
void connections_free(struct connections *connections); /* of an empty table; or NULL */

/* Add a connection from the address `source`. Returns the one that was evicted for it, which
 * the caller must close, or NULL. An address that holds most of a full table evicts only its
 * own. */
struct link *connections_add(struct connections *connections, struct link *link,
                             uint64_t source);
/* Remove a closed connection. Returns false if it was already evicted. The functions below also
 * accept evicted connections. */
bool connections_remove(struct connections *connections, struct link *link);
/* Count a request. Returns false if the connection has too many pending and must be closed. */
TALLY_NODISCARD bool connections_request(struct connections *connections, struct link *link);
/* Return how many requests of the connection have no response yet. */
uint32_t connections_pending(struct connections *connections, struct link *link);
/* Count a response of `size` bytes. */
void connections_answer(struct connections *connections, struct link *link, size_t size);
/* Record that all responses of the connection were sent. */
void connections_sent(struct connections *connections, struct link *link);
/* If there are too many unread bytes, evict a connection and return it for closing; otherwise
 * return NULL. After connections_answer(), call this until it returns NULL. */
struct link *connections_crowded(struct connections *connections);
/* Evict and return the connection that has been idle longest, or NULL if the table is empty. */
struct link *connections_oldest(struct connections *connections);

#endif
