/* peer_net_internal - State shared by the files that implement peer_net.
 *   peer_net.c          sending, receiving and polling
 *   peer_net_members.c  each peer's session and connections */
#ifndef NET_PEER_NET_INTERNAL_H
#define NET_PEER_NET_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>

#include "base/limits.h"
#include "base/queue.h"
#include "net/peer_net.h"
#include "wire/dialer.h"
#include "wire/listener.h"

struct peer {
    uint32_t id;
    atomic_bool removed; /* no messages are sent or accepted */
    uint8_t public_key[32], tls_key[32];
    uint64_t incarnation;
    char url[LIMIT_URL_SIZE + 1];
    struct dialer *dialers[PEER_CHANNELS];
    struct peer_session session; /* this and the rest are guarded by net->lock */
    uint64_t heard_ms; /* last frame of a session, by the loop's clock; 0: before all polls */
    uint64_t idle_ms;  /* when we last sent a keepalive */
    bool silent;       /* nothing received for PEER_NET_SILENT_MS */
    uint64_t again_ms; /* when to reconnect if it is still silent */
};

/* Frames that wait for peer_net_poll. */
struct inbox {
    struct queue *frames;
    atomic_size_t size; /* bytes */
};

struct peer_net {
    struct peer_net_config config; /* `peers` and the strings are not used after open */
    struct peer *peers[PEER_NET_PEERS_MAX]; /* grows; none is freed before the end */
    atomic_size_t peers_count;
    struct listener *listener;

    struct inbox inboxes[PEER_CHANNELS]; /* control goes first, and bulk cannot fill it */
    atomic_bool wake_pending;            /* `wake` was called since the last poll */
    atomic_uint_fast64_t receive_dropped;

    pthread_mutex_t lock; /* sessions and counters */
    struct peer_net_counters counters;
};

/* Call `wake`, at most once between two polls. */
void peer_net_wake(void *context);
/* The member with this id, or NULL when there is none or it was removed. */
struct peer *peer_net_find(struct peer_net *net, uint32_t id);
void peer_net_free_peers(struct peer_net *net);
/* Return true if members are trusted by their keys rather than by a certificate file. */
bool peer_net_by_keys(const struct peer_net *net);
/* Return the trust anchors for that mode as PEM, which the caller frees: our certificate, and
 * the key of `only` or, if that is NULL, of every current peer. Returns NULL if out of
 * memory. */
char *peer_net_trusted(const struct peer_net *net, const struct peer *only);
/* The event callbacks of peer links. */
extern const struct link_events peer_net_events;

#endif
