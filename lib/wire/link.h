/* link - One connection that carries numbered messages.
 *
 * A link implements the wire format of NNG's req and rep sockets (SP: a greeting, then
 * length-prefixed messages) on an NNG TCP stream, with TLS from OpenSSL. It therefore
 * interoperates with ordinary NNG sockets. docs/internals/decisions/wire-own-framing.md
 * explains why it is not such a socket itself. listener.h and dialer.h create links.
 *
 * Links are thread-safe and reference-counted. The event callbacks of one link run one at a
 * time, without locks held, on NNG's threads or the link's own. They must not block. */
#ifndef WIRE_LINK_H
#define WIRE_LINK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buffer.h"

struct link;
struct tls_config;
struct nng_stream;
struct stack_st_X509;

struct link_events {
    void (*up)(void *context, struct link *link); /* the greeting has arrived */
    /* The callback takes ownership of `message`. */
    void (*message)(void *context, struct link *link, uint32_t number, struct buffer *message);
    /* All bytes that link_send() had to queue were sent. May run concurrently with another
     * callback. May be NULL. */
    void (*sent)(void *context, struct link *link);
    /* The link is closed; no event follows. `why` is the reason, or "" for a normal close. */
    void (*down)(void *context, struct link *link, const char *why);
};

/* The maximum number of links in a process that have a dedicated thread. */
enum { LINK_APART_MAX = 64 };

struct link_config {
    bool dialed; /* true if this side opened the connection */
    /* Receive on a dedicated thread once the link is up, so that its messages do not queue
     * behind those of other links. */
    bool apart;
    size_t message_max;     /* in bytes; announcing a larger message closes the link */
    struct tls_config *tls; /* NULL: tcp */
    const struct link_events *events; /* static */
    void *context;
};

/* Create a link with one reference on an open stream. Takes ownership of the stream, even on
 * failure. The link is idle until link_begin(). Returns NULL if out of memory. */
struct link *link_new(struct nng_stream *stream, const struct link_config *config);
/* Start the link. Callbacks may run before this returns. */
void link_begin(struct link *link);
struct link *link_hold(struct link *link);
void link_release(struct link *link); /* NULL is accepted */

/* Send a message, and queue whatever the kernel does not accept immediately. Never blocks.
 * Returns false if the link is not up. */
bool link_send(struct link *link, uint32_t number, struct bytes message);
/* The same for `count` messages with consecutive numbers, which share packets. */
bool link_send_all(struct link *link, uint32_t first_number, const struct bytes *messages,
                   size_t count);
/* Return a hash of the remote IP address, without the port. */
uint64_t link_source(const struct link *link);
/* For a TLS link that is up, return tls_session_chain() and the remote address, which is valid
 * as long as the link. Without TLS, return NULL and "". */
struct stack_st_X509 *link_peer(struct link *link, const char **ret_address);
/* Attach the owner's data, once, in the `up` callback. `release` is called when the link is
 * freed. */
void link_attach(struct link *link, void *data, void (*release)(void *data));
void *link_attached(const struct link *link); /* NULL: nothing */
/* Return the number of queued bytes that have not been sent. */
size_t link_waiting(struct link *link);
/* Return true if the link ended because of what the other side sent: another protocol, an
 * untrusted key or a refusal of our certificate. Silence and a closed socket do not count. */
bool link_mismatched(struct link *link);
/* Return true if the reason for the link's end is a TLS error. On a link that this side opened,
 * that reason has the form "to ADDRESS: cause". */
bool link_failed_in_tls(struct link *link);
/* Close the link. The `down` callback follows with `why`, unless the link was never started. */
void link_end(struct link *link, const char *why);

/* Return the clock_monotonic_ms() at which an outgoing link of this process last came up, or 0
 * if none has. */
uint64_t link_up_ms(void);

#endif
