/* A frame that arrives is pushed on an inbox, so that the frames of one connection keep
 * their order, and `wake` is called once until the next poll. peer_net_poll() takes frames
 * out, opens their envelope under `lock`, and calls the owner without it. A sender seals and
 * sends under `lock`, so that counters leave in order.
 *
 * Peers are added while the node runs, and freed only at shutdown, so any thread may look
 * one up without the lock. Lock order: `lock`, then those of dialers and links. Their events
 * come without locks. */
#include "net/peer_net.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/fail.h"
#include "base/limits.h"
#include "base/queue.h"
#include "crypto/secret.h"
#include "crypto/x509/certificate.h"
#include "wire/dialer.h"
#include "wire/listener.h"
#include "wire/wire.h"

struct peer {
    struct peer_introduction who;
    atomic_bool removed; /* no messages are sent or accepted */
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

enum { SMALL_SIZE = 4096 };

_Static_assert(PEER_NET_MESSAGE_MAX + PEER_FRAME_OVERHEAD <= LIMIT_PEER_MESSAGE_SIZE, "frame");

/* Call `wake`, at most once between two polls. */
static void wake_owner(void *context)
{
    struct peer_net *net = context;

    if (!atomic_exchange(&net->wake_pending, true)) net->config.wake(net->config.context);
}

/* ---- receiving, on threads of connections ---------------------------------------------- */

static void on_up(void *context, struct link *link)
{
    (void)link;
    wake_owner(context); /* a Knock can be sent now */
}

/* The frame's channel is not authenticated yet. A false one only puts the frame in the other
 * inbox. */
static void on_message(void *context, struct link *link, uint32_t number, struct buffer *frame)
{
    struct peer_net *net = context;
    struct inbox *inbox = &net->inboxes[peer_frame_channel(buffer_bytes(frame))];

    (void)link, (void)number;
    if (atomic_fetch_add(&inbox->size, frame->size) + frame->size <=
            PEER_NET_RECEIVE_SIZE_MAX &&
        queue_push(inbox->frames, frame)) {
        wake_owner(net);
        return;
    }
    atomic_fetch_sub(&inbox->size, frame->size);
    atomic_fetch_add(&net->receive_dropped, 1);
    buffer_release(frame);
}

static void on_down(void *context, struct link *link, const char *why)
{
    (void)context, (void)link, (void)why;
}

/* The event callbacks of peer links. */
static const struct link_events peer_net_events = {on_up, on_message, NULL, on_down};

/* ---- TLS trust anchors ----------------------------------------------------------------- */

/* Return true if members are trusted by their keys rather than by a certificate file. */
static bool trusts_by_keys(const struct peer_net *net)
{
    return net->config.tls.cert != NULL && net->config.tls.ca == NULL;
}

/* Return the trust anchors for that mode as PEM, which the caller frees: our certificate, and
 * the key of `only` or, if that is NULL, of every current peer. Returns NULL if out of
 * memory. */
static char *trust_anchors(const struct peer_net *net, const struct peer *only)
{
    const char *own = net->config.tls.cert;
    const size_t size = strlen(own) + (size_t)PEER_NET_PEERS_MAX * CERTIFICATE_KEY_SIZE;
    char *text = calloc(1, size + 1);
    struct bytes_writer writer = bytes_writer(text, size);

    if (text == NULL) return NULL;
    bytes_put(&writer, own, strlen(own));
    if (only != NULL && sign_key_given(only->who.tls_key))
        certificate_put_public(&writer, only->who.tls_key);
    for (size_t i = 0; only == NULL && i < net->peers_count; i++) {
        const struct peer *peer = net->peers[i];

        if (!atomic_load(&peer->removed) && sign_key_given(peer->who.tls_key))
            certificate_put_public(&writer, peer->who.tls_key);
    }
    return text;
}

/* Update the listener's trusted keys after a peer was added or removed. */
static void update_listener_trust(struct peer_net *net)
{
    char *text = net->listener != NULL && trusts_by_keys(net) ? trust_anchors(net, NULL) : NULL;

    if (text != NULL) listener_trust(net->listener, text);
}

/* ---- adding and removing peers --------------------------------------------------------- */

enum { PATIENCE_MS = 3000, PATIENCE_MS_MAX = 12000 }; /* connection attempt timeouts */

static enum tally_err peer_open(struct peer_net *net, struct peer *peer,
                                const struct peer_introduction *config, struct tally_diag *diag)
{
    ASSERT(config->member != 0 && config->member != net->config.self);
    if (wire_url_tls(config->url) != wire_url_tls(net->config.listen_url))
        return fail(diag, TALLY_E_INVALID,
                    "%.80s and %.80s use different schemes; all members must use the same one",
                    net->config.listen_url, config->url);

    struct dialer_config dialer = {
        .url = config->url,
        .tls = net->config.tls,
        .patience_ms = PATIENCE_MS,
        .patience_ms_max = PATIENCE_MS_MAX,
        .events = &peer_net_events,
        .context = net,
    };
    struct peer_session_config session = {
        .self = net->config.self,
        .self_incarnation = net->config.incarnation,
        .peer = config->member,
        .peer_incarnation = config->incarnation,
    };
    enum tally_err err = TALLY_OK;

    memcpy(session.ledger_id, net->config.ledger_id, sizeof session.ledger_id);
    session.self_key = net->config.key;
    memcpy(session.peer_key, config->public_key, sizeof session.peer_key);
    peer->who = *config;
    peer_session_init(&peer->session, &session);
    secret_wipe(&session, sizeof session);

    char *keys = trusts_by_keys(net) ? trust_anchors(net, peer) : NULL;
    if (trusts_by_keys(net)) {
        if (keys == NULL) return TALLY_E_NO_MEMORY;
        dialer.tls.ca = keys;
    }
    for (size_t channel = 0; channel < PEER_CHANNELS && err == TALLY_OK; channel++)
        err = dialer_open(&dialer, &peer->dialers[channel], diag);
    free(keys);
    return err;
}

static void peer_close(struct peer *peer)
{
    for (size_t channel = 0; channel < PEER_CHANNELS; channel++)
        dialer_close(peer->dialers[channel]);
    peer_session_wipe(&peer->session);
    free(peer);
}

enum tally_err peer_net_add(struct peer_net *net, const struct peer_introduction *config,
                            struct tally_diag *diag)
{
    struct peer *peer = NULL;
    enum tally_err err;

    for (size_t i = 0; i < net->peers_count; i++) {
        struct peer *known = net->peers[i];

        if (known->who.member != config->member) continue;
        if (memcmp(known->who.public_key, config->public_key, sizeof known->who.public_key) ==
                0 &&
            (!trusts_by_keys(net) ||
             memcmp(known->who.tls_key, config->tls_key, sizeof known->who.tls_key) == 0) &&
            known->who.incarnation == config->incarnation &&
            strcmp(known->who.url, config->url) == 0)
            peer = known;
        else /* the member has moved, or this entry came from a Config that was truncated */
            atomic_store(&known->removed, true);
    }
    if (peer != NULL) {
        if (atomic_exchange(&peer->removed, false)) update_listener_trust(net);
        return TALLY_OK;
    }
    if (net->peers_count == PEER_NET_PEERS_MAX)
        return fail(
            diag, TALLY_E_BUSY,
            "too many members have joined, left or moved since this node started; restart it");
    peer = calloc(1, sizeof *peer);
    if (peer == NULL) return TALLY_E_NO_MEMORY;
    err = peer_open(net, peer, config, diag);
    if (err != TALLY_OK) {
        peer_close(peer);
        return err;
    }
    net->peers[net->peers_count] = peer; /* before the count, for concurrent readers */
    atomic_fetch_add(&net->peers_count, 1);
    update_listener_trust(net);
    return TALLY_OK;
}

/* The member with this id, or NULL when there is none or it was removed. */
static struct peer *find_peer(struct peer_net *net, uint32_t id)
{
    for (size_t i = 0; i < net->peers_count; i++) {
        struct peer *peer = net->peers[i];
        if (peer->who.member == id && !atomic_load(&peer->removed)) return peer;
    }
    return NULL;
}

void peer_net_remove(struct peer_net *net, uint32_t id)
{
    struct peer *peer = find_peer(net, id);

    if (peer == NULL) return;
    atomic_store(&peer->removed, true);
    update_listener_trust(net);
}

/* ---- opening and closing --------------------------------------------------------------- */

static enum tally_err listen_for_peers(struct peer_net *net, struct tally_diag *diag)
{
    struct listener_config config = {.url = net->config.listen_url,
                                     .tls = net->config.tls,
                                     .message_max = LIMIT_PEER_MESSAGE_SIZE,
                                     .apart = true,
                                     .events = &peer_net_events,
                                     .context = net};
    char *keys = trusts_by_keys(net) ? trust_anchors(net, NULL) : NULL;

    if (trusts_by_keys(net)) {
        if (keys == NULL) return TALLY_E_NO_MEMORY;
        config.tls.ca = keys;
    }
    const enum tally_err err = listener_open(&config, &net->listener, diag);
    free(keys);
    return err;
}

enum tally_err peer_net_open(const struct peer_net_config *config, struct peer_net **ret_net,
                             struct tally_diag *diag)
{
    ASSERT(config->self != 0 && config->peers_count <= LIMIT_MEMBERS);
    if (wire_url_tls(config->listen_url) && config->tls.cert == NULL)
        return fail(diag, TALLY_E_INVALID, "listening on %.120s requires a certificate",
                    config->listen_url);
    struct peer_net *net = calloc(1, sizeof *net);
    enum tally_err err = TALLY_OK;

    if (net == NULL) return TALLY_E_NO_MEMORY;
    net->config = *config;
    (void)pthread_mutex_init(&net->lock, NULL);
    for (size_t channel = 0; channel < PEER_CHANNELS && err == TALLY_OK; channel++)
        err = queue_open(PEER_NET_RECEIVE_QUEUE, &net->inboxes[channel].frames);
    for (size_t i = 0; i < config->peers_count && err == TALLY_OK; i++)
        err = peer_net_add(net, &config->peers[i], diag);
    if (err == TALLY_OK) err = listen_for_peers(net, diag); /* needs the peers' keys */
    net->config.peers = NULL;
    if (err != TALLY_OK) {
        peer_net_close(net);
        return err;
    }
    *ret_net = net;
    return TALLY_OK;
}

void peer_net_close(struct peer_net *net)
{
    if (net == NULL) return;
    atomic_store(&net->wake_pending, true); /* suppresses further calls of `wake` */
    for (size_t i = 0; i < net->peers_count; i++) peer_close(net->peers[i]);
    listener_close(net->listener);
    for (size_t channel = 0; channel < PEER_CHANNELS; channel++) {
        struct queue *frames = net->inboxes[channel].frames;

        while (frames != NULL && queue_count(frames) > 0) buffer_release(queue_pop(frames, 0));
        queue_free(frames);
    }
    (void)pthread_mutex_destroy(&net->lock);
    secret_wipe(net, sizeof *net);
    free(net);
}

/* ---- sending --------------------------------------------------------------------------- */

/* Under the lock. */
static void send_handshake(struct peer_net *net, struct peer *peer, const uint8_t *bytes,
                           size_t size)
{
    if (!dialer_send(peer->dialers[PEER_CONTROL], 0, bytes_of(bytes, size),
                     LIMIT_INFLIGHT_SIZE))
        net->counters.send_dropped++;
}

/* Under the lock. Readiness is checked first to avoid sealing a frame that would be dropped.
 * Skipping a counter value would be harmless. */
static bool seal_and_send(struct peer *peer, enum peer_channel channel, struct bytes message)
{
    const size_t size = message.size + PEER_FRAME_OVERHEAD;
    struct dialer *dialer = peer->dialers[channel];
    uint8_t small[SMALL_SIZE];
    bool sent = false;

    if (!peer->session.established || !dialer_ready(dialer, LIMIT_INFLIGHT_SIZE)) return false;
    uint8_t *frame = size <= sizeof small ? small : malloc(size);
    if (frame == NULL) return false;
    const bool sealed = peer_session_seal(&peer->session, channel, message, frame);
    ASSERT(sealed);
    sent = dialer_send(dialer, 0, bytes_of(frame, size), LIMIT_INFLIGHT_SIZE);
    if (frame != small) free(frame);
    return sent;
}

bool peer_net_send(struct peer_net *net, uint32_t to, enum peer_channel channel,
                   struct bytes message)
{
    struct peer *peer = find_peer(net, to);

    ASSERT(message.size > 0);
    ASSERT(message.size <= PEER_NET_MESSAGE_MAX);
    pthread_mutex_lock(&net->lock);
    const bool sent = peer != NULL && seal_and_send(peer, channel, message);
    if (sent)
        net->counters.sent++;
    else
        net->counters.send_dropped++;
    pthread_mutex_unlock(&net->lock);
    return sent;
}

/* ---- the loop -------------------------------------------------------------------------- */

static void receive_frame(struct peer_net *net, uint64_t now_ms, struct bytes frame)
{
    struct peer *peer = find_peer(net, peer_frame_sender(frame));
    struct peer_received received;
    uint8_t random[PEER_RANDOM_SIZE];

    pthread_mutex_lock(&net->lock);
    if (peer == NULL) {
        net->counters.refused[PEER_DROP_ADDRESS]++;
        pthread_mutex_unlock(&net->lock);
        return;
    }
    secret_random(random, sizeof random);
    peer_session_receive(&peer->session, now_ms, random, frame, &received);
    secret_wipe(random, sizeof random);
    if (received.drop != PEER_DROP_NONE) net->counters.refused[received.drop]++;
    /* A Knock does not prove that the connection works: the peer may send it because our
     * outgoing one is dead. */
    if (received.message || received.established) peer->heard_ms = now_ms;
    if (received.reply_size > 0) send_handshake(net, peer, received.reply, received.reply_size);
    received.message = received.message && received.payload.size > 0; /* empty: a keepalive */
    pthread_mutex_unlock(&net->lock);

    if (received.established && net->config.on_session != NULL)
        net->config.on_session(net->config.context, peer->who.member);
    if (received.message)
        net->config.on_message(net->config.context, peer->who.member, received.channel,
                               received.payload);
}

/* Under the lock. Send periodic empty keepalives, because a dead connection is detected by
 * silence and some peers, such as two followers, have nothing else to send. */
static void tick_established(struct peer *peer, uint64_t now_ms)
{
    if (now_ms < peer->idle_ms + PEER_NET_IDLE_MS) return;
    peer->idle_ms = now_ms;
    (void)seal_and_send(peer, PEER_CONTROL, bytes_of(NULL, 0));
}

/* Under the lock. */
static void tick_knocking(struct peer_net *net, struct peer *peer, uint64_t now_ms)
{
    uint8_t random[PEER_RANDOM_SIZE];
    uint8_t knock[PEER_KNOCK_SIZE];

    /* A Knock sent on a closed connection would only delay the next one. */
    if (!dialer_ready(peer->dialers[PEER_CONTROL], LIMIT_INFLIGHT_SIZE)) return;
    secret_random(random, sizeof random);
    const size_t size = peer_session_tick(&peer->session, now_ms, random, knock);
    if (size > 0) send_handshake(net, peer, knock, size);
    secret_wipe(random, sizeof random);
}

static void tick(struct peer_net *net, uint64_t now_ms)
{
    uint32_t fell_silent[PEER_NET_PEERS_MAX];
    size_t fell_silent_count = 0;

    pthread_mutex_lock(&net->lock);
    for (size_t i = 0; i < net->peers_count; i++) {
        struct peer *peer = net->peers[i];
        if (atomic_load(&peer->removed)) continue;
        if (peer->heard_ms == 0) peer->heard_ms = now_ms;
        const bool silent = now_ms >= peer->heard_ms + PEER_NET_SILENT_MS;
        if (silent && !peer->silent) fell_silent[fell_silent_count++] = peer->who.member;
        if (silent && (!peer->silent || now_ms >= peer->again_ms)) {
            /* Reconnect, because the peer's connections may have failed silently. */
            for (size_t channel = 0; channel < PEER_CHANNELS; channel++)
                dialer_again(peer->dialers[channel]);
            peer->again_ms = now_ms + PEER_NET_SILENT_MS;
        }
        peer->silent = silent;
        if (peer->session.established)
            tick_established(peer, now_ms);
        else
            tick_knocking(net, peer, now_ms);
    }
    pthread_mutex_unlock(&net->lock);
    for (size_t i = 0; i < fell_silent_count && net->config.on_silent != NULL; i++)
        net->config.on_silent(net->config.context, fell_silent[i]);
}

/* The next frame to handle, control first; NULL when there is none. */
static struct buffer *inbox_pop(struct peer_net *net)
{
    for (size_t channel = 0; channel < PEER_CHANNELS; channel++) {
        struct inbox *inbox = &net->inboxes[channel];
        struct buffer *frame = queue_pop(inbox->frames, 0);
        if (frame == NULL) continue;
        atomic_fetch_sub(&inbox->size, frame->size);
        return frame;
    }
    return NULL;
}

uint64_t peer_net_poll(struct peer_net *net, uint64_t now_ms)
{
    struct buffer *frame = NULL;

    /* Clear this first, so that any later frame calls `wake` again. */
    atomic_store(&net->wake_pending, false);
    /* Bounded, so that a flood cannot keep the loop here. */
    for (size_t i = 0; i < PEER_NET_POLL_FRAMES && (frame = inbox_pop(net)) != NULL; i++) {
        receive_frame(net, now_ms, buffer_bytes(frame));
        buffer_release(frame);
    }
    if (frame != NULL) wake_owner(net); /* there may be more */
    tick(net, now_ms);
    return now_ms + PEER_NET_POLL_MS;
}

bool peer_net_connected(struct peer_net *net, uint32_t peer_id)
{
    struct peer *peer = find_peer(net, peer_id);

    pthread_mutex_lock(&net->lock);
    const bool connected = peer != NULL && peer->session.established;
    pthread_mutex_unlock(&net->lock);
    return connected;
}

bool peer_net_heard(struct peer_net *net, uint32_t peer_id)
{
    struct peer *peer = find_peer(net, peer_id);

    pthread_mutex_lock(&net->lock);
    const bool heard = peer != NULL && peer->session.established && !peer->silent;
    pthread_mutex_unlock(&net->lock);
    return heard;
}

bool peer_net_dialled(struct peer_net *net, uint32_t peer_id)
{
    struct peer *peer = find_peer(net, peer_id);

    return peer != NULL && dialer_ready(peer->dialers[PEER_CONTROL], SIZE_MAX);
}

uint16_t peer_net_port(struct peer_net *net)
{
    return listener_port(net->listener);
}

struct peer_net_counters peer_net_counters(struct peer_net *net)
{
    pthread_mutex_lock(&net->lock);
    struct peer_net_counters counters = net->counters;
    pthread_mutex_unlock(&net->lock);
    counters.receive_dropped = atomic_load(&net->receive_dropped);
    return counters;
}
