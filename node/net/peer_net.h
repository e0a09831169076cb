/* peer_net - The authenticated transport between members.
 *
 * It runs a peer_session over wire/ connections: one listener, and two dialers per peer so that
 * block transfers (bulk) cannot delay heartbeats (control). It never blocks or retransmits. It
 * drops and counts a message if its queue is full, no session is established, or authentication
 * fails; Raft then retries.
 *
 * Connection threads push frames onto a bounded queue and call `wake`. The event loop calls
 * peer_net_poll() after each `wake`, and at least every PEER_NET_POLL_MS. Any thread may send.
 * One lock guards the sessions, and it is never held during a callback. The configuration is
 * copied, and received messages are borrowed for the callback.
 *
 * An attacker on the path of a tcp:// link can read, drop and delay messages, but cannot get
 * one to on_message without a member's peer key. See "Peer channel" in
 * docs/internals/consensus.md. */
#ifndef NET_PEER_NET_H
#define NET_PEER_NET_H

#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>

#include "base/bytes.h"
#include "net/peer_codec.h"
#include "net/peer_session.h"
#include "wire/wire.h"

struct peer_net;

enum {
    PEER_NET_PEERS_MAX = 64,       /* distinct peers in the life of a process */
    PEER_NET_POLL_MS = 100,        /* longest poll interval; polls drive handshakes */
    PEER_NET_IDLE_MS = 1000,       /* keepalive interval */
    PEER_NET_SILENT_MS = 4000,     /* reconnect after this much silence */
    PEER_NET_RECEIVE_QUEUE = 4096, /* frames that wait for peer_net_poll, by channel ... */
    PEER_NET_RECEIVE_SIZE_MAX = 64 * 1024 * 1024, /* ... and their bytes */
    PEER_NET_POLL_FRAMES = 64,                    /* handled in one poll */
    PEER_NET_MESSAGE_MAX =
        2 * 1024 * 1024 - 256, /* LIMIT_PEER_MESSAGE_SIZE less the envelope */
};

struct peer_net_config {
    uint8_t ledger_id[32];
    uint32_t self;          /* own member id */
    uint64_t incarnation;   /* own */
    struct sign_key key;    /* own peer key */
    const char *listen_url; /* a port 0 is allowed, see peer_net_port */
    /* Without a `ca`, a peer is trusted if its certificate has its tls_key. */
    struct wire_tls tls;
    const struct peer_introduction *peers; /* the others, at most LIMIT_MEMBERS; not `self` */
    size_t peers_count;

    /* Signals that peer_net_poll() has work. It is called repeatedly, without locks held, on
     * connection threads and by peer_net_poll() itself. It may poll if no other thread is
     * polling. */
    void (*wake)(void *context);
    /* A message of member `from`. Called inside peer_net_poll, in the order of its channel;
     * duplicates never occur, gaps do. `message` is lent for the call. */
    void (*on_message)(void *context, uint32_t from, enum peer_channel channel,
                       struct bytes message);
    /* A session with `peer` was established: it is reachable, and it may have restarted. Called
     * inside peer_net_poll. NULL is accepted. */
    void (*on_session)(void *context, uint32_t peer);
    /* Called inside peer_net_poll() when nothing has arrived from `peer` for
     * PEER_NET_SILENT_MS, once per period of silence. May be NULL. */
    void (*on_silent)(void *context, uint32_t peer);
    void *context;
};

/* Cumulative counters. */
struct peer_net_counters {
    uint64_t sent;                      /* on an established connection */
    uint64_t send_dropped;              /* no session, not connected, or queue full */
    uint64_t receive_dropped;           /* receive queue full */
    uint64_t refused[PEER_DROPS_COUNT]; /* by the session, by reason */
};

/* Open sockets, listen, and start dialing in the background. Errors: TALLY_E_INVALID (a URL;
 * tls files that do not fit the URLs), TALLY_E_IO (cannot listen, certificate files; diag says
 * which), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err peer_net_open(const struct peer_net_config *config,
                                             struct peer_net **ret_net,
                                             struct tally_diag *diag);
/* Stop, wipe the keys and free; NULL is accepted. It waits for the connection threads, and no
 * callback runs afterwards. No other thread may be using `net`. */
void peer_net_close(struct peer_net *net);

/* Add a peer, which replaces any other with its id. Adding an identical one again has no
 * effect. Event loop only. Errors: TALLY_E_INVALID (a bad URL, or a scheme that differs from
 * ours), TALLY_E_BUSY (PEER_NET_PEERS_MAX peers were added since startup), TALLY_E_IO,
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err peer_net_add(struct peer_net *net,
                                            const struct peer_introduction *peer,
                                            struct tally_diag *diag);
/* Stop exchanging messages with this member. Event loop only. */
void peer_net_remove(struct peer_net *net, uint32_t id);

/* Queue a copy of `message` (1..PEER_NET_MESSAGE_MAX bytes) for member `to`. Returns true if it
 * was queued, which does not guarantee delivery, and false if it was dropped. Thread-safe;
 * never blocks. */
bool peer_net_send(struct peer_net *net, uint32_t to, enum peer_channel channel,
                   struct bytes message);
/* Deliver received messages and advance handshakes. Event loop only. `now_ms` is monotonic.
 * Returns the latest time for the next call. */
uint64_t peer_net_poll(struct peer_net *net, uint64_t now_ms);

/* Return true if a session with `peer` is established. Thread-safe. */
bool peer_net_connected(struct peer_net *net, uint32_t peer);
/* Return true if, in addition, a frame arrived within PEER_NET_SILENT_MS. Thread-safe. */
bool peer_net_heard(struct peer_net *net, uint32_t peer);
/* Return true if our own control connection to `peer` is established, with or without a
 * session. Thread-safe. */
bool peer_net_dialled(struct peer_net *net, uint32_t peer);
/* The port that is listened on. Thread-safe. */
uint16_t peer_net_port(struct peer_net *net);
/* Thread-safe. */
struct peer_net_counters peer_net_counters(struct peer_net *net);

#endif
