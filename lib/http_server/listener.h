/* listener - Accepts connections, and stops without resetting one that a client has opened.
 *
 * Only the server's thread uses a listener. */
#ifndef HTTP_SERVER_LISTENER_H
#define HTTP_SERVER_LISTENER_H

#include <stdbool.h>

enum { HTTP_PEER_SIZE = 64 };

struct event_base;
struct http_listener;

/* Receives a non-blocking socket, which it must close, and the client's IP address. */
typedef void http_on_accept(void *context, int fd, const char *peer);

/* Take ownership of the listening socket `fd`. */
struct http_listener *http_listener_open(struct event_base *base, int fd,
                                         http_on_accept *on_accept, void *context);
/* Close the socket and free the listener. NULL is accepted. */
void http_listener_close(struct http_listener *listener);
/* Pause or resume. A failure of accept() pauses the listener too. */
void http_listener_enable(struct http_listener *listener, bool enabled);
/* Ignore new clients, but still accept those that have begun to connect. */
void http_listener_stop(struct http_listener *listener);
/* Return whether it has stopped and accepted these clients, so that it can be closed. */
bool http_listener_drained(const struct http_listener *listener);

#endif
