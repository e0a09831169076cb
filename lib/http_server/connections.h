/* connections - The server's connections, and their limits on time and memory.
 *
 * - At most `connections` are open. A further client replaces the one that has been idle for
 *   the longest time, and at least for HTTP_GRACE_MS; until then it waits in the listen queue.
 *   A connection is idle unless it has an accepted request or a response to send.
 * - A request must arrive within `request_ms`, and a response must leave within `response_ms`.
 *   These deadlines are absolute, and only the size of a body extends them.
 * - A body is read only after the owner has seen the head and set a limit.
 * - A body that grows beyond HTTP_SMALL_BODY must reserve its size of HTTP_BODIES_SIZE, and is
 *   not read until that is free. One reservation is always possible.
 *
 * Only the server's thread calls these functions. */
#ifndef HTTP_SERVER_CONNECTIONS_H
#define HTTP_SERVER_CONNECTIONS_H

#include "http_server/reader.h"
#include "http_server/server.h"
#include "http_server/tls.h"

enum {
    HTTP_BODIES_SIZE = 64 * 1024 * 1024,
    HTTP_GRACE_MS = 250,
    HTTP_UPLOAD_RATE = 256,  /* this many bytes of a request's body add 1 ms to its deadline */
    HTTP_DOWNLOAD_RATE = 16, /* likewise for a response */
};

struct event_base;
struct http_connection;
struct http_connections;

/* Each call of `on_head` must be followed by one of http_connection_respond() and one of
 * http_connection_release(). Until then, `reading` is valid and the other two may be called. */
struct http_connection_calls {
    /* A head has arrived or was refused. Its request has `peer` and `names`. Call
     * http_connection_respond() or http_connection_accept() before returning. */
    void (*on_head)(void *context, struct http_connection *connection,
                    const struct http_reading *reading);
    /* The accepted request is complete, or its body was refused. */
    void (*on_request)(void *job, const struct http_reading *reading);
    /* The client of the accepted request has left, or has missed a deadline. */
    void (*on_left)(void *job);
    void *context;
};

/* Take ownership of the socket `listener`, and accept connections. `options` has its defaults
 * filled in, and `tls` is NULL for HTTP; both must stay valid. */
struct http_connections *http_connections_open(struct event_base *base, int listener,
                                               const struct http_server_options *options,
                                               const struct http_tls *tls,
                                               struct http_connection_calls calls);
/* Accept connections again if accept() has failed. Call it periodically. */
void http_connections_retry(struct http_connections *all);
/* Begin to stop: admit no new client, and close each connection after its response or when it
 * stays idle. */
void http_connections_stop(struct http_connections *all);
/* Return whether the stop is complete. Call it periodically after http_connections_stop(). */
bool http_connections_drained(struct http_connections *all);
/* Close the listener and all connections now. */
void http_connections_cut(struct http_connections *all);
/* Free a table that has no unanswered request. NULL is accepted. */
void http_connections_close(struct http_connections *all);

/* Read the body, of at most `limit` bytes, and then call `on_request` with `job`. */
void http_connection_accept(struct http_connection *connection, void *job, size_t limit);
/* Send the response, or free it if the client has left. This takes its body or file, and
 * afterwards its `status` and `size` describe what was sent. */
void http_connection_respond(struct http_connection *connection,
                             struct http_response *response);
/* Then end the request's validity. */
void http_connection_release(struct http_connection *connection);

#endif
