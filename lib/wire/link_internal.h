/* link_internal - State shared by the files that implement a link.
 *   link.c         socket I/O and event callbacks
 *   link_format.c  TLS, the greeting and message framing */
#ifndef WIRE_LINK_INTERNAL_H
#define WIRE_LINK_INTERNAL_H

#include <nng/nng.h>
#include <pthread.h>
#include <stdatomic.h>

#include "wire/byte_buffer.h"
#include "wire/link.h"
#include "wire/tls/session.h"
#include "wire/wire.h"

enum {
    LINK_HEAD_SIZE = 8 + 4, /* a message's size and number */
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
    char why[WIRE_REASON_SIZE];
    struct tls_session *tls; /* NULL: none */
    /* receiving */
    size_t read_size;      /* bytes returned by the last read */
    struct bytes received; /* the unconsumed part; with TLS, the session tracks it */
    uint8_t head[LINK_HEAD_SIZE];
    size_t head_size;
    struct buffer *message;
    size_t message_size; /* bytes of `message` received so far */
    /* sending */
    struct byte_buffer waiting, leaving;
    size_t left; /* bytes of `leaving` already sent */
    bool late;   /* an asynchronous send is in progress */

    uint8_t bytes[LINK_READ_SIZE]; /* received */
};

/* The caller of the functions below holds the lock. */

/* Mark the link as closed, and stop all I/O. */
void link_is_over(struct link *link, const char *why);
/* Send queued bytes until the kernel accepts no more. */
void link_flush(struct link *link);

/* Record that `size` bytes were received into link->bytes. */
void link_take(struct link *link, size_t size);
enum link_event { LINK_NOTHING, LINK_GREETED, LINK_MESSAGE };
/* Parse the next event from the received bytes. LINK_NOTHING means that more are needed. */
enum link_event link_next_event(struct link *link, uint32_t *ret_number,
                                struct buffer **ret_message);
/* Advance the TLS handshake. Returns true once it is complete and the greeting is queued. */
bool link_shake(struct link *link);
/* Frame a message and queue it for sending. */
void link_put_message(struct link *link, uint32_t number, struct bytes message);

#endif
