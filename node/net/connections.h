/* connections - A table of client connections that limits the resources each can hold.
 *
 * Anyone can open many connections, or send requests without reading the responses, which then
 * stay in memory. The table has a fixed size. When it is full, or when unread responses grow
 * too large, it selects the connection that has been idle longest for closing. A well-behaved
 * client reconnects, and needs only one connection and one request at a time.
 *
 * The node cannot see when a response is read. A response therefore counts as unread until the
 * next one on its connection is sent or the connection closes.
 *
 * The table owns each link reference until it returns it, and never dereferences it. It is
 * thread-safe, and takes no other lock while it holds its own. */
#ifndef NET_CONNECTIONS_H
#define NET_CONNECTIONS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>

enum {
    CONNECTIONS_MAX = 2048,                          /* each uses about 0.1 MB */
    CONNECTIONS_REQUESTS_MAX = 2,                    /* pending or unread, per connection */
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
