/* Design notes
 * - A "guest" is an accepted connection. It waits for a handshake slot, performs the handshake,
 *   and is then up.
 * - The listener's lock is taken before a link's. Callbacks run without locks.
 * - No aio has a timeout or sleeps. NNG's timers can follow the wall clock, and can expire an
 *   aio that has since been reused for another purpose. */
#include "wire/listener.h"

#include <nng/nng.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/queue.h>

#include "base/limits.h"
#include "base/os/clock.h"
#include "wire/identity.h"
#include "wire/timer.h"
#include "wire/tls/session.h"

enum {
    LOOK_MS = 1000, /* interval of the certificate and timeout checks */
    TURN_MS = 1,
    ACCEPT_AGAIN_MS = 20, /* after an error */
};

enum stage {
    WAITS,  /* has a stream and waits for a handshake slot */
    BEGINS, /* in its handshake; has a link from this stage on */
    UP,
    LEAVES, /* closed before its link was up */
    STAGES,
};

struct guest {
    struct listener *listener;
    enum stage stage;
    TAILQ_ENTRY(guest) entry; /* in the same stage, by age */
    nng_stream *stream;
    struct link *link;
    uint64_t began_ms;
    bool was_up;
};

struct listener {
    struct listener_config config; /* url and tls are not used after open */
    nng_stream_listener *socket;
    nng_aio *accepting;
    struct timer *looking, *turning, *pausing;
    uint16_t port;

    pthread_mutex_t lock; /* guards all fields below */
    pthread_cond_t quiet; /* signalled when a guest is freed or an aio finishes */
    struct identity *identity;
    TAILQ_HEAD(guests, guest) guests[STAGES];
    size_t guests_count, handshakes; /* in all stages, and in BEGINS */
    uint64_t turned_ms;              /* when the last handshake started */
    bool accepts;                    /* `accepting` is in progress */
    bool stopping;
};

static atomic_size_t connections, connections_max = SIZE_MAX;

void listener_limit(size_t max)
{
    atomic_store(&connections_max, max);
}

/* ---- guests, under the lock ------------------------------------------------------------- */

static void enter(struct guest *guest, enum stage stage)
{
    guest->stage = stage;
    TAILQ_INSERT_TAIL(&guest->listener->guests[stage], guest, entry);
    if (stage == BEGINS) guest->listener->handshakes++;
}

static void leave(struct guest *guest)
{
    TAILQ_REMOVE(&guest->listener->guests[guest->stage], guest, entry);
    if (guest->stage == BEGINS) guest->listener->handshakes--;
}

/* Free a guest that is in no list. */
static void guest_free(struct guest *guest)
{
    struct listener *listener = guest->listener;

    listener->guests_count--;
    pthread_cond_signal(&listener->quiet);
    atomic_fetch_sub(&connections, 1);
    if (guest->stream != NULL) nng_stream_free(guest->stream);
    link_release(guest->link);
    free(guest);
}

static void hang_up(struct guest *guest)
{
    link_end(guest->link, "the other side did not complete the handshake in time");
    leave(guest);
    enter(guest, LEAVES); /* until its link is down */
}

/* Close the oldest connection that is not up yet. Returns false if there is none. */
static bool evict_pending(struct listener *listener)
{
    if (TAILQ_FIRST(&listener->guests[BEGINS]) != NULL) {
        hang_up(TAILQ_FIRST(&listener->guests[BEGINS]));
        return true;
    }
    struct guest *guest = TAILQ_FIRST(&listener->guests[WAITS]);
    if (guest == NULL) return false;
    leave(guest);
    guest_free(guest);
    return true;
}

/* ---- links ------------------------------------------------------------------------------- */

static void take_turns(void *context);

static void on_up(void *context, struct link *link)
{
    struct guest *guest = context;
    struct listener *listener = guest->listener;

    pthread_mutex_lock(&listener->lock);
    leave(guest);
    enter(guest, UP);
    guest->was_up = true;
    pthread_mutex_unlock(&listener->lock);
    listener->config.events->up(listener->config.context, link);
    take_turns(listener);
}

static void on_message(void *context, struct link *link, uint32_t number,
                       struct buffer *message)
{
    const struct listener *listener = ((const struct guest *)context)->listener;

    listener->config.events->message(listener->config.context, link, number, message);
}

static void on_sent(void *context, struct link *link)
{
    const struct listener *listener = ((const struct guest *)context)->listener;

    if (listener->config.events->sent != NULL)
        listener->config.events->sent(listener->config.context, link);
}

static void on_down(void *context, struct link *link, const char *why)
{
    struct guest *guest = context;
    struct listener *listener = guest->listener;

    if (guest->was_up) listener->config.events->down(listener->config.context, link, why);
    pthread_mutex_lock(&listener->lock);
    leave(guest);
    pthread_mutex_unlock(&listener->lock);
    take_turns(listener); /* a handshake slot may be free */
    pthread_mutex_lock(&listener->lock);
    guest_free(guest); /* listener_stop() may return after this */
    pthread_mutex_unlock(&listener->lock);
}

static const struct link_events events = {on_up, on_message, on_sent, on_down};

/* Create the link of the oldest waiting guest. Returns NULL if no handshake can start
 * now. */
static struct link *next_turn(struct listener *listener)
{
    const uint64_t now_ms = clock_monotonic_ms();
    struct guest *guest = TAILQ_FIRST(&listener->guests[WAITS]);

    if (guest == NULL || listener->stopping) return NULL;
    if (listener->handshakes >= LISTENER_HANDSHAKES && now_ms < listener->turned_ms + TURN_MS) {
        timer_set(listener->turning, TURN_MS);
        return NULL;
    }
    const struct link_config config = {.message_max = listener->config.message_max,
                                       .apart = listener->config.apart,
                                       .tls = identity_hold_config(listener->identity),
                                       .events = &events,
                                       .context = guest};
    listener->turned_ms = guest->began_ms = now_ms;
    leave(guest);
    guest->link = link_new(guest->stream, &config);
    tls_config_release(config.tls);
    guest->stream = NULL;
    if (guest->link == NULL) { /* out of memory; try the next guest later */
        guest_free(guest);
        timer_set(listener->turning, TURN_MS);
        return NULL;
    }
    enter(guest, BEGINS);
    return link_hold(guest->link);
}

/* Start the handshakes that may start now. The context is the listener. */
static void take_turns(void *context)
{
    struct listener *listener = context;
    struct link *link;

    do {
        pthread_mutex_lock(&listener->lock);
        link = next_turn(listener);
        pthread_mutex_unlock(&listener->lock);
        if (link != NULL) link_begin(link);
        link_release(link);
    } while (link != NULL);
}

/* ---- callbacks of the timers and of NNG ----------------------------------------------- */

static void on_look(void *context)
{
    struct listener *listener = context;
    const uint64_t now_ms = clock_monotonic_ms();

    pthread_mutex_lock(&listener->lock);
    if (!listener->stopping) {
        struct guest *guest;

        identity_renew(listener->identity);
        while ((guest = TAILQ_FIRST(&listener->guests[BEGINS])) != NULL &&
               now_ms >= guest->began_ms + LISTENER_PATIENCE_MS)
            hang_up(guest);
        timer_set(listener->looking, LOOK_MS);
    }
    pthread_mutex_unlock(&listener->lock);
}

/* Accept a connection if there is capacity for it. */
static void admit(struct listener *listener, nng_stream *stream)
{
    const bool full = atomic_fetch_add(&connections, 1) >= atomic_load(&connections_max);
    struct guest *guest = calloc(1, sizeof *guest);

    pthread_mutex_lock(&listener->lock);
    bool admitted = !full || evict_pending(listener);
    pthread_mutex_unlock(&listener->lock);
    if (!admitted && listener->config.crowded != NULL)
        admitted = listener->config.crowded(listener->config.context);
    pthread_mutex_lock(&listener->lock);
    /* Refuse it while stopping, because listener_stop() closes only the guests that it
     * saw. */
    admitted = admitted && guest != NULL && !listener->stopping;
    if (admitted) {
        guest->listener = listener;
        guest->stream = stream;
        enter(guest, WAITS);
        listener->guests_count++;
    }
    pthread_mutex_unlock(&listener->lock);
    if (admitted) {
        take_turns(listener);
        return;
    }
    atomic_fetch_sub(&connections, 1);
    nng_stream_free(stream);
    free(guest);
}

/* Under the lock. */
static void accept_next(struct listener *listener)
{
    if (listener->stopping) return;
    listener->accepts = true;
    (void)nng_aio_set_output(listener->accepting, 0, NULL);
    nng_stream_listener_accept(listener->socket, listener->accepting);
}

static void on_pause_over(void *context)
{
    struct listener *listener = context;

    pthread_mutex_lock(&listener->lock);
    accept_next(listener);
    pthread_mutex_unlock(&listener->lock);
}

static void on_accept(void *context)
{
    struct listener *listener = context;
    /* The output decides, because a late abort can overwrite the result. */
    nng_stream *stream = nng_aio_get_output(listener->accepting, 0);

    if (stream != NULL) admit(listener, stream);
    pthread_mutex_lock(&listener->lock);
    listener->accepts = false;
    if (listener->stopping)
        pthread_cond_signal(&listener->quiet);
    else if (stream == NULL)
        timer_set(listener->pausing, ACCEPT_AGAIN_MS);
    else
        accept_next(listener);
    pthread_mutex_unlock(&listener->lock);
}

/* ---- opening and closing ---------------------------------------------------------------- */

static enum tally_err listen_on(struct listener *listener, const char *url,
                                struct tally_diag *diag)
{
    char address[LIMIT_URL_SIZE + 8];
    int port = 0;

    (void)snprintf(address, sizeof address, "tcp://%s", wire_url_address(url));
    int rv = nng_stream_listener_alloc(&listener->socket, address);
    if (rv == 0) rv = nng_stream_listener_set_bool(listener->socket, NNG_OPT_TCP_NODELAY, true);
    if (rv == 0)
        rv = nng_stream_listener_set_bool(listener->socket, NNG_OPT_TCP_KEEPALIVE, true);
    if (rv == 0) rv = nng_stream_listener_listen(listener->socket);
    if (rv == 0)
        rv = nng_stream_listener_get_int(listener->socket, NNG_OPT_TCP_BOUND_PORT, &port);
    if (rv == 0) rv = nng_aio_alloc(&listener->accepting, on_accept, listener);
    listener->looking = timer_open(on_look, listener);
    listener->turning = timer_open(take_turns, listener);
    listener->pausing = timer_open(on_pause_over, listener);
    if (listener->looking == NULL || listener->turning == NULL || listener->pausing == NULL)
        rv = NNG_ENOMEM;
    listener->port = (uint16_t)port;
    if (rv == 0) return TALLY_OK;
    tally_diag_set(diag, "cannot listen on %.120s: %s", url, nng_strerror(rv));
    return rv == NNG_ENOMEM                           ? TALLY_E_NO_MEMORY
           : rv == NNG_EINVAL || rv == NNG_EADDRINVAL ? TALLY_E_INVALID
                                                      : TALLY_E_IO;
}

enum tally_err listener_open(const struct listener_config *config,
                             struct listener **ret_listener, struct tally_diag *diag)
{
    struct listener *listener = calloc(1, sizeof *listener);

    if (listener == NULL) return TALLY_E_NO_MEMORY;
    listener->config = *config;
    for (size_t i = 0; i < STAGES; i++) TAILQ_INIT(&listener->guests[i]);
    (void)pthread_mutex_init(&listener->lock, NULL);
    (void)pthread_cond_init(&listener->quiet, NULL);
    enum tally_err err =
        identity_open(true, config->url, &config->tls, &listener->identity, diag);
    if (err == TALLY_OK) err = listen_on(listener, config->url, diag);
    if (err != TALLY_OK) {
        listener_close(listener);
        return err;
    }
    pthread_mutex_lock(&listener->lock);
    accept_next(listener);
    pthread_mutex_unlock(&listener->lock);
    timer_set(listener->looking, LOOK_MS);
    *ret_listener = listener;
    return TALLY_OK;
}

void listener_stop(struct listener *listener)
{
    struct guest *guest;

    if (listener == NULL) return;
    timer_stop(listener->looking);
    timer_stop(listener->turning);
    timer_stop(listener->pausing);
    pthread_mutex_lock(&listener->lock);
    if (listener->port != 0 && !listener->stopping) nng_stream_listener_close(listener->socket);
    listener->stopping = true;
    if (listener->accepts) nng_aio_abort(listener->accepting, NNG_ECLOSED);
    guest = TAILQ_FIRST(&listener->guests[WAITS]);
    TAILQ_INIT(&listener->guests[WAITS]);
    while (guest != NULL) {
        struct guest *next = TAILQ_NEXT(guest, entry);

        guest_free(guest);
        guest = next;
    }
    for (enum stage stage = BEGINS; stage <= UP; stage++)
        for (guest = TAILQ_FIRST(&listener->guests[stage]); guest != NULL;
             guest = TAILQ_NEXT(guest, entry))
            link_end(guest->link, "");
    while (listener->accepts || listener->guests_count > 0)
        pthread_cond_wait(&listener->quiet, &listener->lock);
    pthread_mutex_unlock(&listener->lock);
}

void listener_close(struct listener *listener)
{
    if (listener == NULL) return;
    listener_stop(listener);
    if (listener->accepting != NULL) nng_aio_free(listener->accepting);
    timer_close(listener->looking);
    timer_close(listener->turning);
    timer_close(listener->pausing);
    if (listener->socket != NULL) nng_stream_listener_free(listener->socket);
    identity_close(listener->identity);
    (void)pthread_cond_destroy(&listener->quiet);
    (void)pthread_mutex_destroy(&listener->lock);
    free(listener);
}

uint16_t listener_port(const struct listener *listener)
{
    return listener->port;
}

void listener_trust(struct listener *listener, char *ca)
{
    pthread_mutex_lock(&listener->lock);
    identity_trust(listener->identity, ca);
    pthread_mutex_unlock(&listener->lock);
}
