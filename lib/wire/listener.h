/* listener - Accepts connections on a port and manages their links.
 *
 * Only a few handshakes run at once, so that messages between members are not delayed when a
 * thousand clients reconnect after an election. A connection that does not complete its
 * handshake in time is closed.
 *
 * At the connection limit, the listener closes the oldest connection that is not established
 * yet. If there is none, it asks its owner to close one. Changed certificate files apply to new
 * connections only.
 *
 * All functions except listener_open() and listener_close() are thread-safe. */
#ifndef WIRE_LISTENER_H
#define WIRE_LISTENER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>

#include "wire/link.h"
#include "wire/wire.h"

enum {
    LISTENER_HANDSHAKES = 4,      /* concurrent; while they stall, one more starts each ms */
    LISTENER_PATIENCE_MS = 10000, /* the handshake timeout */
};

struct listener;

struct listener_config {
    const char *url;     /* a port 0 is allowed */
    struct wire_tls tls; /* with a `ca`, clients must present a trusted certificate */
    size_t message_max;
    bool apart;                       /* as in link.h */
    const struct link_events *events; /* only for established links */
    /* Called at the connection limit to close a link. Returns false if none can be closed. May
     * be NULL. */
    bool (*crowded)(void *context);
    void *context;
};

/* Errors: TALLY_E_INVALID (a bad URL, or TLS files that do not suit its scheme), TALLY_E_IO (a
 * TLS file is unreadable or unusable, or the address is in use), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err listener_open(const struct listener_config *config,
                                             struct listener **ret_listener,
                                             struct tally_diag *diag);
/* Stop accepting, close all links, and wait until they are down. Must not be called from an
 * event callback. NULL is accepted. */
void listener_stop(struct listener *listener);
void listener_close(struct listener *listener); /* stop, and free; NULL is accepted */

uint16_t listener_port(const struct listener *listener);
/* Replace the trusted certificates and keys (wire_tls.ca) with this PEM text. Takes ownership
 * of it. */
void listener_trust(struct listener *listener, char *ca);

/* Limit the total number of connections of all listeners in the process. The default is no
 * limit. */
void listener_limit(size_t connections_max);

#endif
