/* The socket I/O, TLS, greeting and framing of one connection. Design notes:
 * - NNG passes each completion to another thread, which costs more than most of the work here.
 *   Each operation is therefore tried immediately, and made asynchronous only if it would
 *   block.
 * - NNG 1.5.2 never completes an operation that is started on a closed stream. Closing and
 *   starting therefore both happen under the lock, after a check of `over`.
 * - Two flows can be in progress: receiving, and sending queued data. The one that ends last
 *   reports that the link is down. */
#include "wire/link.h"

#include <arpa/inet.h>
#include <nng/nng.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/os/clock.h"
#include "wire/byte_buffer.h"
#include "wire/tls/session.h"
#include "wire/wire.h"

enum {
    HEAD_SIZE = 8 + 4, /* a message's size and number */
    LINK_READ_SIZE = 32 * 1024,
};

struct link {
    atomic_uint holders;
    struct link_config config;
    nng_stream *stream;
    uint64_t source; /* see link_source() */
    void *attached;
    void (*release_attached)(void *data);
    nng_aio *receiving, *sending, *trying;
    nng_aio *receiving_apart; /* used by the dedicated thread */
    bool apart;               /* that thread exists; receiving side only */

    pthread_mutex_t lock; /* guards all fields below */
    unsigned flows;
    bool secure, up, over;
    bool foreign;       /* the other side sent an invalid greeting or frame */
    bool failed_in_tls; /* `why` is from tls_session_why() */
    char why[WIRE_REASON_SIZE];
    struct tls_session *tls; /* NULL: none */
    /* receiving */
    size_t read_size;      /* bytes returned by the last read */
    struct bytes received; /* the unconsumed part; with TLS, the session tracks it */
    uint8_t head[HEAD_SIZE];
    size_t head_size;
    struct buffer *message;
    size_t message_size; /* bytes of `message` received so far */
    /* sending */
    struct byte_buffer waiting, leaving;
    size_t left; /* bytes of `leaving` already sent */
    bool late;   /* an asynchronous send is in progress */

    uint8_t bytes[LINK_READ_SIZE]; /* received */
};

/* ---- the socket, under the lock -------------------------------------------------------- */

/* Send or receive without blocking, by cancelling the operation as soon as it has started.
 * Returns an NNG error, which is NNG_EAGAIN if nothing was transferred.
 *
 * In NNG 1.12, aborting a finished operation overwrites its result, so the byte count decides.
 * If that hides an error, the asynchronous operation that follows fails too. */
static int try_now(struct link *link, void (*operation)(nng_stream *, nng_aio *), uint8_t *data,
                   size_t size, size_t *ret_done)
{
    const nng_iov iov = {.iov_buf = data, .iov_len = size};

    (void)nng_aio_set_iov(link->trying, 1, &iov);
    operation(link->stream, link->trying);
    nng_aio_abort(link->trying, NNG_EAGAIN);
    nng_aio_wait(link->trying);
    *ret_done = nng_aio_count(link->trying);
    return *ret_done > 0 ? 0 : nng_aio_result(link->trying);
}

/* Mark the link as closed, and stop all I/O. */
static void mark_closed(struct link *link, const char *why)
{
    if (link->over) return;
    link->over = true;
    (void)snprintf(link->why, sizeof link->why, "%s", why);
    nng_stream_close(link->stream);
}

static void mark_tls_over(struct link *link)
{
    const char *why = tls_session_why(link->tls);

    if (!link->over) link->failed_in_tls = why[0] != '\0';
    mark_closed(link, why);
}

static void mark_foreign(struct link *link, const char *why)
{
    link->foreign = true;
    mark_closed(link, why);
}

/* Send queued bytes until the kernel accepts no more. */
static void send_queued(struct link *link)
{
    while (!link->late && !link->over) {
        size_t done = 0;

        if (link->waiting.bad) {
            mark_closed(link, "out of memory");
            return;
        }
        if (link->left == link->leaving.size) {
            byte_buffer_clear(
                &link->leaving); /* even if nothing follows: the link may stay idle */
            link->left = 0;
            if (link->waiting.size == 0) return;
            const struct byte_buffer empty = link->leaving;
            link->leaving = link->waiting;
            link->waiting = empty;
        }
        uint8_t *const data = link->leaving.data + link->left;
        const size_t size = link->leaving.size - link->left;
        const int rv = try_now(link, nng_stream_send, data, size, &done);
        link->left += done;
        if (rv == NNG_EAGAIN) {
            const nng_iov iov = {.iov_buf = data, .iov_len = size};

            (void)nng_aio_set_iov(link->sending, 1, &iov);
            link->late = true;
            link->flows++;
            nng_stream_send(link->stream, link->sending);
        } else if (rv != 0) {
            mark_closed(link, nng_strerror(rv));
        }
    }
}

/* ---- the greeting and framing, under the lock ------------------------------------------ */

/* See docs/spec/client-protocol.md. */

enum {
    GREETING_SIZE = 8,
    SIZE_SIZE = 8,           /* the length prefix; the length includes the number */
    RECORD_SIZE = 16 * 1024, /* the largest TLS record */
};

/* This bit marks the last request number before the message body. */
#define NUMBER_BIT UINT32_C(0x80000000)

enum link_event { LINK_NOTHING, LINK_GREETED, LINK_MESSAGE };

static void queue_bytes(struct link *link, const uint8_t *data, size_t size)
{
    if (link->tls == NULL)
        byte_buffer_put(&link->waiting, data, size);
    else if (size > 0 && !tls_session_write(link->tls, data, size))
        mark_tls_over(link);
}

/* Indexed by whether the sender has dialed. */
static const uint8_t greetings[2][GREETING_SIZE] = {{0, 'S', 'P', 0, 0, 0x31, 0, 0},
                                                    {0, 'S', 'P', 0, 0, 0x30, 0, 0}};

/* Advance the TLS handshake. Returns true once it is complete and the greeting is queued. */
static bool advance_handshake(struct link *link)
{
    if (link->secure) return true;
    if (link->tls != NULL) {
        const enum tls_progress progress = tls_session_shake(link->tls);

        if (progress == TLS_OVER) {
            send_queued(link); /* send the alert to the other side */
            mark_tls_over(link);
        }
        if (progress != TLS_GOES_ON) return false;
    }
    link->secure = true;
    queue_bytes(link, greetings[link->config.dialed], GREETING_SIZE);
    return true;
}

/* Copy up to `size` received bytes to `to`, and return how many were copied. */
static size_t read_bytes(struct link *link, uint8_t *to, size_t size)
{
    size_t done = 0;

    if (link->tls == NULL) {
        done = size < link->received.size ? size : link->received.size;
        if (done == 0) return 0;
        memcpy(to, link->received.data, done);
        link->received = bytes_of(link->received.data + done, link->received.size - done);
        return done;
    }
    while (done < size && !link->over) {
        size_t more = 0;
        const enum tls_progress progress =
            tls_session_read(link->tls, to + done, size - done, &more);

        if (progress == TLS_OVER) mark_tls_over(link);
        if (progress != TLS_GOES_ON) break;
        done += more;
    }
    return done;
}

/* Return true once `size` bytes of the header have arrived. */
static bool read_head(struct link *link, size_t size)
{
    if (link->head_size < size)
        link->head_size +=
            read_bytes(link, link->head + link->head_size, size - link->head_size);
    return link->head_size >= size;
}

/* Parse the header and allocate the message. Returns true once the body can be read. */
static bool begin_message(struct link *link)
{
    struct bytes_reader reader = bytes_reader(link->head, sizeof link->head);

    if (link->message != NULL) return true;
    if (!read_head(link, SIZE_SIZE)) return false;
    const uint64_t size = bytes_get_u64(&reader);
    if (size < HEAD_SIZE - SIZE_SIZE ||
        size - (HEAD_SIZE - SIZE_SIZE) > link->config.message_max) {
        mark_foreign(link, "the other side sent a message with an invalid size");
        return false;
    }
    if (!read_head(link, HEAD_SIZE)) return false;
    if ((bytes_get_u32(&reader) & NUMBER_BIT) == 0) {
        mark_foreign(link, "the other side sent a message without a request number");
        return false;
    }
    link->message = buffer_new((size_t)size - (HEAD_SIZE - SIZE_SIZE));
    link->message_size = 0;
    if (link->message == NULL) mark_closed(link, "out of memory");
    return link->message != NULL;
}

/* Parse the next event from the received bytes. LINK_NOTHING means that more are needed. */
static enum link_event next_event(struct link *link, uint32_t *ret_number,
                                  struct buffer **ret_message)
{
    struct bytes_reader number = bytes_reader(link->head + SIZE_SIZE, HEAD_SIZE - SIZE_SIZE);

    if (link->over || !advance_handshake(link)) return LINK_NOTHING;
    if (!link->up) {
        const bool whole = read_head(link, GREETING_SIZE);

        /* A part is compared too, because a TLS alert is shorter than a greeting. */
        if (memcmp(link->head, greetings[!link->config.dialed], link->head_size) != 0)
            mark_foreign(
                link,
                "the other side uses a different protocol, so check the URL's scheme and port");
        if (!whole || link->foreign) return LINK_NOTHING;
        link->up = true;
        link->head_size = 0;
        return LINK_GREETED;
    }
    if (!begin_message(link)) return LINK_NOTHING;
    link->message_size += read_bytes(link, link->message->data + link->message_size,
                                     link->message->size - link->message_size);
    if (link->message_size < link->message->size) return LINK_NOTHING;
    *ret_number = bytes_get_u32(&number) & ~NUMBER_BIT;
    *ret_message = link->message;
    link->message = NULL;
    link->head_size = 0;
    return LINK_MESSAGE;
}

/* Record that `size` bytes were received into link->bytes. */
static void note_received(struct link *link, size_t size)
{
    link->read_size = size;
    link->received = bytes_of(link->bytes, size);
    if (link->tls != NULL) tls_session_take(link->tls, link->received);
}

/* Frame a message and queue it for sending. */
static void queue_message(struct link *link, uint32_t number, struct bytes message)
{
    uint8_t first[RECORD_SIZE]; /* the header shares a TLS record with the body */
    struct bytes_writer writer = bytes_writer(first, sizeof first);
    const size_t capacity = sizeof first - HEAD_SIZE;
    const size_t part = message.size < capacity ? message.size : capacity;

    bytes_put_u64(&writer, HEAD_SIZE - SIZE_SIZE + message.size);
    bytes_put_u32(&writer, number | NUMBER_BIT);
    bytes_put(&writer, message.data, part);
    queue_bytes(link, first, writer.at);
    queue_bytes(link, message.data + part, message.size - part);
}

/* ---- flows ----------------------------------------------------------------------------- */

enum { READS_MAX = 64 }; /* consecutive reads before other links get the thread */

static atomic_uint_fast64_t up_ms;

static atomic_uint apart_count;

uint64_t link_up_ms(void)
{
    return atomic_load(&up_ms);
}

/* End a flow. The last one to end on a closed link reports `down`. */
static void flow_ends(struct link *link)
{
    pthread_mutex_lock(&link->lock);
    link->flows--;
    const bool down = link->over && link->flows == 0;
    pthread_mutex_unlock(&link->lock);
    if (!down) return;
    link->config.events->down(link->config.context, link, link->why);
    link_release(link);
}

/* Deliver all events in the received bytes. */
static void deliver_all(struct link *link)
{
    const struct link_config *config = &link->config;
    enum link_event event;

    do {
        struct buffer *message = NULL;
        uint32_t number = 0;

        pthread_mutex_lock(&link->lock);
        event = next_event(link, &number, &message);
        send_queued(link);
        pthread_mutex_unlock(&link->lock);
        if (event == LINK_MESSAGE) {
            config->events->message(config->context, link, number, message);
        } else if (event == LINK_GREETED) {
            if (config->dialed) atomic_store(&up_ms, clock_monotonic_ms());
            config->events->up(config->context, link);
        }
    } while (event != LINK_NOTHING);
}

/* The result of a receive: bytes were read, the read is pending, or the link is closed. */
enum next { READ, AWAITED, OVER };

static enum next receive_more(struct link *link, bool try_first)
{
    const nng_iov iov = {.iov_buf = link->bytes, .iov_len = sizeof link->bytes};
    nng_aio *receiving = link->apart ? link->receiving_apart : link->receiving;
    size_t size = 0;

    pthread_mutex_lock(&link->lock);
    int rv = link->over || !try_first
                 ? NNG_EAGAIN
                 : try_now(link, nng_stream_recv, link->bytes, sizeof link->bytes, &size);
    if (rv == 0) {
        note_received(link, size);
    } else if (rv != NNG_EAGAIN) {
        mark_closed(link, nng_strerror(rv));
    } else if (!link->over) {
        (void)nng_aio_set_iov(receiving, 1, &iov);
        nng_stream_recv(link->stream, receiving);
    }
    const bool over = link->over;
    pthread_mutex_unlock(&link->lock);
    if (over) flow_ends(link);
    return over ? OVER : rv == 0 ? READ : AWAITED;
}

static void *receive_apart(void *context);

/* Move receiving to a dedicated thread if that is configured and possible. Returns true if
 * it was moved. */
static bool move_to_own_thread(struct link *link)
{
    pthread_t thread;

    if (!link->config.apart || link->apart || !link->up) return false;
    if (atomic_fetch_add(&apart_count, 1) < LINK_APART_MAX) {
        link->apart = true;
        if (pthread_create(&thread, NULL, receive_apart, link) == 0) {
            (void)pthread_detach(thread);
            return true;
        }
        link->apart = false;
    }
    atomic_fetch_sub(&apart_count, 1);
    return false;
}

/* Handle a completed receive, which has data or an error. Returns OVER or AWAITED. */
static enum next handle_received(struct link *link, nng_aio *receiving)
{
    const int rv = nng_aio_result(receiving);
    enum next next = READ;

    pthread_mutex_lock(&link->lock);
    if (rv == 0)
        note_received(link, nng_aio_count(receiving));
    else
        mark_closed(link, rv == NNG_ECONNSHUT ? "" : nng_strerror(rv));
    pthread_mutex_unlock(&link->lock);
    for (int reads = 1; next == READ; reads++) {
        deliver_all(link);
        if (move_to_own_thread(link)) return AWAITED;
        next = receive_more(link, link->read_size == LINK_READ_SIZE && reads < READS_MAX);
    }
    return next;
}

static void on_received(void *context)
{
    struct link *link = context;

    (void)handle_received(link, link->receiving);
}

static void *receive_apart(void *context)
{
    struct link *link = context;
    enum next next = receive_more(link, false);

    (void)pthread_setname_np(pthread_self(), "link");
    while (next == AWAITED) {
        nng_aio_wait(link->receiving_apart);
        next = handle_received(link, link->receiving_apart);
    }
    atomic_fetch_sub(&apart_count, 1);
    return NULL;
}

static void on_sent(void *context)
{
    struct link *link = context;
    const struct link_events *events = link->config.events;

    pthread_mutex_lock(&link->lock);
    const int rv = nng_aio_result(link->sending);
    link->late = false;
    link->left += nng_aio_count(link->sending);
    if (rv != 0) mark_closed(link, nng_strerror(rv));
    send_queued(link);
    const bool all = !link->late && !link->over;
    pthread_mutex_unlock(&link->lock);
    if (all && events->sent != NULL) events->sent(link->config.context, link);
    flow_ends(link);
}

/* ---- public functions ------------------------------------------------------------------ */

/* Write the remote address and port as text, and return the FNV-1a hash of the address. */
static uint64_t name_peer(nng_stream *stream, char *text, size_t size)
{
    uint64_t hash = UINT64_C(0xcbf29ce484222325);
    nng_sockaddr address = {0};
    char host[INET6_ADDRSTRLEN] = "?";
    unsigned port = 0;

    if (nng_stream_get_addr(stream, NNG_OPT_REMADDR, &address) != 0) address.s_family = 0;
    if (address.s_family == NNG_AF_INET) {
        (void)inet_ntop(AF_INET, &address.s_in.sa_addr, host, sizeof host);
        port = ntohs(address.s_in.sa_port);
    } else if (address.s_family == NNG_AF_INET6) {
        (void)inet_ntop(AF_INET6, address.s_in6.sa_addr, host, sizeof host);
        port = ntohs(address.s_in6.sa_port);
    }
    (void)snprintf(text, size, "%s port %u", host, port);
    for (const char *c = host; *c != '\0'; c++)
        hash = (hash ^ (uint8_t)*c) * UINT64_C(0x100000001b3);
    return hash;
}

struct link *link_new(nng_stream *stream, const struct link_config *config)
{
    struct link *link = malloc(sizeof *link);
    char peer[INET6_ADDRSTRLEN + 16];

    if (link == NULL) {
        nng_stream_free(stream);
        return NULL;
    }
    memset(link, 0, offsetof(struct link, bytes));
    atomic_init(&link->holders, 1);
    link->config = *config;
    link->stream = stream;
    link->source = name_peer(stream, peer, sizeof peer);
    (void)pthread_mutex_init(&link->lock, NULL);
    bool good = nng_aio_alloc(&link->receiving, on_received, link) == 0 &&
                nng_aio_alloc(&link->sending, on_sent, link) == 0 &&
                nng_aio_alloc(&link->trying, NULL, NULL) == 0 &&
                (!config->apart || nng_aio_alloc(&link->receiving_apart, NULL, NULL) == 0);
    if (good && config->tls != NULL) {
        link->tls = tls_session_open(config->tls, peer, &link->waiting);
        good = link->tls != NULL;
    }
    if (good) return link;
    link_release(link);
    return NULL;
}

void link_begin(struct link *link)
{
    pthread_mutex_lock(&link->lock);
    link->flows = 1;
    (void)link_hold(link); /* until it is down */
    if (link->tls == NULL || link->config.dialed) (void)advance_handshake(link);
    send_queued(link);
    pthread_mutex_unlock(&link->lock);
    (void)receive_more(link, false);
}

struct link *link_hold(struct link *link)
{
    atomic_fetch_add_explicit(&link->holders, 1, memory_order_relaxed);
    return link;
}

void link_release(struct link *link)
{
    if (link == NULL || atomic_fetch_sub_explicit(&link->holders, 1, memory_order_acq_rel) != 1)
        return;
    /* This may run in the callback of one of these aios, so NNG frees them after it
     * returns. */
    if (link->receiving != NULL) nng_aio_reap(link->receiving);
    if (link->sending != NULL) nng_aio_reap(link->sending);
    if (link->trying != NULL) nng_aio_reap(link->trying);
    if (link->receiving_apart != NULL) nng_aio_reap(link->receiving_apart);
    nng_stream_free(link->stream);
    if (link->attached != NULL) link->release_attached(link->attached);
    tls_session_close(link->tls);
    buffer_release(link->message);
    byte_buffer_free(&link->waiting);
    byte_buffer_free(&link->leaving);
    (void)pthread_mutex_destroy(&link->lock);
    free(link);
}

bool link_send(struct link *link, uint32_t number, struct bytes message)
{
    return link_send_all(link, number, &message, 1);
}

bool link_send_all(struct link *link, uint32_t first_number, const struct bytes *messages,
                   size_t count)
{
    pthread_mutex_lock(&link->lock);
    if (link->up && !link->over) {
        for (size_t i = 0; i < count && !link->over; i++)
            queue_message(link, first_number + (uint32_t)i, messages[i]);
        send_queued(link);
    }
    const bool good = link->up && !link->over;
    pthread_mutex_unlock(&link->lock);
    return good;
}

uint64_t link_source(const struct link *link)
{
    return link->source;
}

struct stack_st_X509 *link_peer(struct link *link, const char **ret_address)
{
    pthread_mutex_lock(&link->lock);
    STACK_OF(X509) *chain = link->tls == NULL ? NULL : tls_session_chain(link->tls);
    *ret_address = link->tls == NULL ? "" : tls_session_peer(link->tls);
    pthread_mutex_unlock(&link->lock);
    return chain;
}

void link_attach(struct link *link, void *data, void (*release)(void *data))
{
    link->attached = data;
    link->release_attached = release;
}

void *link_attached(const struct link *link)
{
    return link->attached;
}

size_t link_waiting(struct link *link)
{
    pthread_mutex_lock(&link->lock);
    const size_t size = link->waiting.size + link->leaving.size - link->left;
    pthread_mutex_unlock(&link->lock);
    return size;
}

bool link_mismatched(struct link *link)
{
    pthread_mutex_lock(&link->lock);
    const bool mismatched =
        link->foreign || (link->tls != NULL && tls_session_mismatched(link->tls));
    pthread_mutex_unlock(&link->lock);
    return mismatched;
}

bool link_failed_in_tls(struct link *link)
{
    pthread_mutex_lock(&link->lock);
    const bool failed = link->failed_in_tls;
    pthread_mutex_unlock(&link->lock);
    return failed;
}

void link_end(struct link *link, const char *why)
{
    pthread_mutex_lock(&link->lock);
    if (!link->over && link->tls != NULL) {
        tls_session_end(link->tls);
        send_queued(link);
    }
    mark_closed(link, why);
    pthread_mutex_unlock(&link->lock);
}
