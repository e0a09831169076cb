#include "support/net/wire_ends.h"

#include <check.h>

#include "base/os/clock.h"

/* ---- one that answers ---- */

static void on_echo_up(void *context, struct link *link)
{
    (void)link;
    atomic_fetch_add(&((struct echo *)context)->ups, 1);
}

static void on_echo_message(void *context, struct link *link, uint32_t number,
                            struct buffer *message)
{
    (void)context;
    (void)link_send(link, number, buffer_bytes(message));
    buffer_release(message);
}

static void on_echo_down(void *context, struct link *link, const char *why)
{
    (void)link, (void)why;
    atomic_fetch_add(&((struct echo *)context)->downs, 1);
}

void echo_open(struct echo *echo, const char *url, const struct wire_tls *tls,
               size_t message_max)
{
    static const struct link_events events = {on_echo_up, on_echo_message, NULL, on_echo_down};
    struct listener_config config = {
        .url = url, .message_max = message_max, .events = &events, .context = echo};
    struct tally_diag diag = {""};

    if (tls != NULL) config.tls = *tls;
    *echo = (struct echo){.listener = NULL};
    ck_assert_msg(listener_open(&config, &echo->listener, &diag) == TALLY_OK, "%s", diag.text);
}

void echo_close(struct echo *echo)
{
    listener_close(echo->listener);
    ck_assert_uint_eq(atomic_load(&echo->ups), atomic_load(&echo->downs));
}

/* ---- one that asks ---- */

static void set_up(struct asker *asker, bool up)
{
    pthread_mutex_lock(&asker->lock);
    asker->up = up;
    if (!up) asker->losses++;
    pthread_cond_signal(&asker->changed);
    pthread_mutex_unlock(&asker->lock);
}

static void on_up(void *context, struct link *link)
{
    (void)link;
    set_up(context, true);
}

static void on_message(void *context, struct link *link, uint32_t number,
                       struct buffer *message)
{
    struct asker *asker = context;

    (void)link;
    pthread_mutex_lock(&asker->lock);
    if (number == asker->number && asker->answer == NULL)
        asker->answer = message;
    else
        buffer_release(message); /* its question was given up */
    pthread_cond_signal(&asker->changed);
    pthread_mutex_unlock(&asker->lock);
}

static void on_down(void *context, struct link *link, const char *why)
{
    (void)link, (void)why;
    set_up(context, false);
}

void asker_open(struct asker *asker, const char *url, const struct wire_tls *tls,
                size_t message_max)
{
    static const struct link_events events = {on_up, on_message, NULL, on_down};
    struct dialer_config config = {.url = url,
                                   .message_max = message_max,
                                   .patience_ms = WIRE_ENDS_MS,
                                   .patience_ms_max = WIRE_ENDS_MS,
                                   .events = &events,
                                   .context = asker};
    struct tally_diag diag = {""};

    if (tls != NULL) config.tls = *tls;
    *asker = (struct asker){.lock = PTHREAD_MUTEX_INITIALIZER};
    clock_condition_init(&asker->changed);
    ck_assert_msg(dialer_open(&config, &asker->dialer, &diag) == TALLY_OK, "%s", diag.text);
}

void asker_close(struct asker *asker)
{
    dialer_close(asker->dialer);
    buffer_release(asker->answer);
}

bool asker_up(struct asker *asker, uint64_t ms)
{
    const struct timespec until = clock_deadline(ms);

    pthread_mutex_lock(&asker->lock);
    while (!asker->up)
        if (pthread_cond_timedwait(&asker->changed, &asker->lock, &until) != 0) break;
    const bool up = asker->up;
    pthread_mutex_unlock(&asker->lock);
    return up;
}

bool asker_was_hung_up_on(struct asker *asker)
{
    const struct timespec until = clock_deadline(WIRE_ENDS_MS);

    pthread_mutex_lock(&asker->lock);
    while (asker->losses == 0)
        if (pthread_cond_timedwait(&asker->changed, &asker->lock, &until) != 0) break;
    const bool ended = asker->losses > 0;
    pthread_mutex_unlock(&asker->lock);
    return ended;
}

struct buffer *asker_ask(struct asker *asker, struct bytes message)
{
    const struct timespec until = clock_deadline(WIRE_ENDS_MS);

    pthread_mutex_lock(&asker->lock);
    const uint32_t number = ++asker->number;
    const unsigned losses = asker->losses;
    buffer_release(asker->answer); /* a late one */
    asker->answer = NULL;
    pthread_mutex_unlock(&asker->lock);
    if (!dialer_send(asker->dialer, number, message, 0)) return NULL;
    pthread_mutex_lock(&asker->lock);
    while (asker->answer == NULL && asker->losses == losses)
        if (pthread_cond_timedwait(&asker->changed, &asker->lock, &until) != 0) break;
    struct buffer *answer = asker->answer;
    asker->answer = NULL;
    pthread_mutex_unlock(&asker->lock);
    return answer;
}
