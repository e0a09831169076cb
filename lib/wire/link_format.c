/* The greeting and message framing; see docs/reference/client-protocol.md. */
#include <string.h>

#include "wire/link_internal.h"

enum {
    GREETING_SIZE = 8,
    SIZE_SIZE = 8, /* the length prefix; the length includes the number */
    HEAD_SIZE = LINK_HEAD_SIZE,
    RECORD_SIZE = 16 * 1024, /* the largest TLS record */
};

/* This bit marks the last request number before the message body. */
#define NUMBER_BIT UINT32_C(0x80000000)

static void put(struct link *link, const uint8_t *data, size_t size)
{
    if (link->tls == NULL)
        byte_buffer_put(&link->waiting, data, size);
    else if (size > 0 && !tls_session_write(link->tls, data, size))
        link_is_over(link, tls_session_why(link->tls));
}

static void greeting_of(bool dialed, uint8_t ret_greeting[GREETING_SIZE])
{
    const uint8_t greeting[GREETING_SIZE] = {0, 'S', 'P', 0, 0, dialed ? 0x30 : 0x31, 0, 0};

    memcpy(ret_greeting, greeting, sizeof greeting);
}

bool link_shake(struct link *link)
{
    uint8_t greeting[GREETING_SIZE];

    if (link->secure) return true;
    if (link->tls != NULL) {
        const enum tls_progress progress = tls_session_shake(link->tls);

        if (progress == TLS_OVER) {
            link_flush(link); /* send the alert to the other side */
            link_is_over(link, tls_session_why(link->tls));
        }
        if (progress != TLS_GOES_ON) return false;
    }
    link->secure = true;
    greeting_of(link->config.dialed, greeting);
    put(link, greeting, sizeof greeting);
    return true;
}

/* Copy up to `size` received bytes to `to`, and return how many were copied. */
static size_t take(struct link *link, uint8_t *to, size_t size)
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

        if (progress == TLS_OVER) link_is_over(link, tls_session_why(link->tls));
        if (progress != TLS_GOES_ON) break;
        done += more;
    }
    return done;
}

/* Return true once `size` bytes of the header have arrived. */
static bool take_head(struct link *link, size_t size)
{
    if (link->head_size < size)
        link->head_size += take(link, link->head + link->head_size, size - link->head_size);
    return link->head_size >= size;
}

/* Parse the header and allocate the message. Returns true once the body can be read. */
static bool begin_message(struct link *link)
{
    struct bytes_reader reader = bytes_reader(link->head, sizeof link->head);

    if (link->message != NULL) return true;
    if (!take_head(link, SIZE_SIZE)) return false;
    const uint64_t size = bytes_get_u64(&reader);
    if (size < HEAD_SIZE - SIZE_SIZE ||
        size - (HEAD_SIZE - SIZE_SIZE) > link->config.message_max) {
        link_is_over(link, "the other side sent a message with an invalid size");
        return false;
    }
    if (!take_head(link, HEAD_SIZE)) return false;
    if ((bytes_get_u32(&reader) & NUMBER_BIT) == 0) {
        link_is_over(link, "the other side sent a message without a request number");
        return false;
    }
    link->message = buffer_new((size_t)size - (HEAD_SIZE - SIZE_SIZE));
    link->message_size = 0;
    if (link->message == NULL) link_is_over(link, "out of memory");
    return link->message != NULL;
}

enum link_event link_next_event(struct link *link, uint32_t *ret_number,
                                struct buffer **ret_message)
{
    struct bytes_reader number = bytes_reader(link->head + SIZE_SIZE, HEAD_SIZE - SIZE_SIZE);
    uint8_t greeting[GREETING_SIZE];

    if (link->over || !link_shake(link)) return LINK_NOTHING;
    if (!link->up) {
        if (!take_head(link, GREETING_SIZE)) return LINK_NOTHING;
        greeting_of(!link->config.dialed, greeting);
        link->up = memcmp(link->head, greeting, sizeof greeting) == 0;
        link->head_size = 0;
        if (!link->up) link_is_over(link, "the other side uses a different protocol");
        return link->up ? LINK_GREETED : LINK_NOTHING;
    }
    if (!begin_message(link)) return LINK_NOTHING;
    link->message_size += take(link, link->message->data + link->message_size,
                               link->message->size - link->message_size);
    if (link->message_size < link->message->size) return LINK_NOTHING;
    *ret_number = bytes_get_u32(&number) & ~NUMBER_BIT;
    *ret_message = link->message;
    link->message = NULL;
    link->head_size = 0;
    return LINK_MESSAGE;
}

void link_take(struct link *link, size_t size)
{
    link->read_size = size;
    link->received = bytes_of(link->bytes, size);
    if (link->tls != NULL) tls_session_take(link->tls, link->received);
}

void link_put_message(struct link *link, uint32_t number, struct bytes message)
{
    uint8_t first[RECORD_SIZE]; /* the header shares a TLS record with the body */
    struct bytes_writer writer = bytes_writer(first, sizeof first);
    const size_t capacity = sizeof first - HEAD_SIZE;
    const size_t part = message.size < capacity ? message.size : capacity;

    bytes_put_u64(&writer, HEAD_SIZE - SIZE_SIZE + message.size);
    bytes_put_u32(&writer, number | NUMBER_BIT);
    bytes_put(&writer, message.data, part);
    put(link, first, writer.at);
    put(link, message.data + part, message.size - part);
}
