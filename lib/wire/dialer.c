#include "wire/dialer.h"

#include <nng/nng.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/limits.h"
#include "base/os/clock.h"
#include "wire/identity.h"

/* Design notes
 * - One timer sleeps until the current phase ends. Code that changes the phase wakes it.
 * - The dialer's lock is taken before its link's. Callbacks run without locks.
 * - After an attempt is cancelled, threads of the NNG dialer stay busy with it for a moment.
 *   They would mistake a new attempt for it, and NNG would abort the process. There are
 *   therefore two NNG dialers, and a timeout switches to the other one. A full timeout passes
 *   before the first is used again. */

enum { REST_MS_MIN = 20, REST_MS_MAX = 250, CONNECTORS = 2 };

enum phase {
    RESTS,  /* waiting for the next attempt */
    DIALS,  /* connecting; times out, as does the next phase */
    BEGINS, /* a link exists and is in its handshake */
    UP,     /* the link is established */
    ENDS,   /* the link is closing */
};

struct dialer {
    struct dialer_config config; /* url and tls are not used after open */
    nng_stream_dialer *connectors[CONNECTORS];
    nng_aio *dialing, *timer;

    pthread_mutex_t lock; /* guards all fields below */
    pthread_cond_t quiet; /* for dialer_close */
    struct identity *identity;
    size_t current; /* the NNG dialer for the next attempt */
    enum phase phase;
    struct link *link; /* BEGINS, UP, ENDS */
    uint64_t until_ms; /* when the phase ends */
    uint64_t wakes_ms; /* when the timer fires, if `sleeps` */
    uint32_t rest_ms, patience_ms;
    bool sleeps, dials; /* which aios are in progress */
    bool closing;
    char why[WIRE_REASON_SIZE]; /* why there is no link */
};

/* ---- phases, under the lock -------------------------------------------------------------- */

static void set_phase(struct dialer *dialer, enum phase phase, uint64_t ms)
{
    const uint64_t now_ms = clock_monotonic_ms();

    dialer->phase = phase;
    dialer->until_ms = now_ms + ms;
    if (dialer->sleeps) {
        /* A timer that fires too early just restarts, so only a late one is aborted. */
        if (dialer->wakes_ms > dialer->until_ms) nng_aio_abort(dialer->timer, NNG_ECANCELED);
        return;
    }
    dialer->sleeps = true;
    dialer->wakes_ms = dialer->until_ms;
    nng_sleep_aio((nng_duration)ms, dialer->timer);
}

static void rest(struct dialer *dialer, const char *why)
{
    (void)snprintf(dialer->why, sizeof dialer->why, "%s", why);
    set_phase(dialer, RESTS, dialer->rest_ms);
    dialer->rest_ms = 2 * dialer->rest_ms < REST_MS_MAX ? 2 * dialer->rest_ms : REST_MS_MAX;
}

/* Abort the attempt, and double the timeout of the next one. */
static void give_up(struct dialer *dialer)
{
    const uint32_t max_ms = dialer->config.patience_ms_max;

    dialer->patience_ms = 2 * dialer->patience_ms < max_ms ? 2 * dialer->patience_ms : max_ms;
    if (dialer->phase == DIALS) {
        dialer->current = (dialer->current + 1) % CONNECTORS;
        nng_aio_abort(dialer->dialing, NNG_ETIMEDOUT);
    } else {
        link_end(dialer->link, "the handshake timed out");
    }
}

static void dial(struct dialer *dialer)
{
    identity_renew(dialer->identity);
    set_phase(dialer, DIALS, dialer->patience_ms);
    dialer->dials = true;
    nng_stream_dialer_dial(dialer->connectors[dialer->current], dialer->dialing);
}

static void on_timer(void *context)
{
    struct dialer *dialer = context;

    pthread_mutex_lock(&dialer->lock);
    const uint64_t now_ms = clock_monotonic_ms();
    const bool over = now_ms >= dialer->until_ms;
    const enum phase phase = dialer->phase;

    dialer->sleeps = false;
    if (dialer->closing) {
        pthread_cond_signal(&dialer->quiet);
    } else if (phase == RESTS && over) {
        dial(dialer);
    } else if ((phase == DIALS || phase == BEGINS) && over) {
        give_up(dialer); /* the phase ends asynchronously */
    } else if (phase == RESTS || phase == DIALS || phase == BEGINS) {
        set_phase(dialer, phase, dialer->until_ms - now_ms);
    }
    pthread_mutex_unlock(&dialer->lock);
}

/* ---- links ------------------------------------------------------------------------------- */

static void on_up(void *context, struct link *link)
{
    struct dialer *dialer = context;

    pthread_mutex_lock(&dialer->lock);
    dialer->phase = UP;
    dialer->rest_ms = REST_MS_MIN;
    dialer->patience_ms = dialer->config.patience_ms;
    pthread_mutex_unlock(&dialer->lock);
    dialer->config.events->up(dialer->config.context, link);
}

static void on_message(void *context, struct link *link, uint32_t number,
                       struct buffer *message)
{
    const struct dialer *dialer = context;

    dialer->config.events->message(dialer->config.context, link, number, message);
}

static void on_down(void *context, struct link *link, const char *why)
{
    struct dialer *dialer = context;

    pthread_mutex_lock(&dialer->lock);
    const bool was_up = dialer->phase == UP;
    dialer->phase = ENDS;
    pthread_mutex_unlock(&dialer->lock);
    if (was_up) dialer->config.events->down(dialer->config.context, link, why);
    pthread_mutex_lock(&dialer->lock);
    link_release(dialer->link);
    dialer->link = NULL;
    if (dialer->closing)
        pthread_cond_signal(&dialer->quiet);
    else
        rest(dialer, why);
    pthread_mutex_unlock(&dialer->lock);
}

static const struct link_events events = {on_up, on_message, NULL, on_down};

/* Under the lock: create a link on the connected stream. Returns NULL if that fails. */
static struct link *begin(struct dialer *dialer, int rv)
{
    const struct link_config config = {.dialed = true,
                                       .message_max = dialer->config.message_max,
                                       .tls = identity_config(dialer->identity),
                                       .events = &events,
                                       .context = dialer};

    dialer->dials = false;
    if (rv == 0 && dialer->closing) nng_stream_free(nng_aio_get_output(dialer->dialing, 0));
    if (dialer->closing) {
        pthread_cond_signal(&dialer->quiet);
        return NULL;
    }
    if (rv == 0) dialer->link = link_new(nng_aio_get_output(dialer->dialing, 0), &config);
    if (dialer->link == NULL) {
        rest(dialer, rv == 0                  ? "out of memory"
                     : rv == NNG_ECONNREFUSED ? "nothing is listening at that address"
                     : rv == NNG_ETIMEDOUT    ? "the connection attempt timed out"
                                              : nng_strerror(rv));
        return NULL;
    }
    set_phase(dialer, BEGINS, dialer->patience_ms);
    return link_hold(dialer->link);
}

static void on_dialed(void *context)
{
    struct dialer *dialer = context;

    pthread_mutex_lock(&dialer->lock);
    struct link *link = begin(dialer, nng_aio_result(dialer->dialing));
    pthread_mutex_unlock(&dialer->lock);
    if (link != NULL) link_begin(link);
    link_release(link);
}

/* ---- opening and closing ---------------------------------------------------------------- */

static enum tally_err connectors_open(struct dialer *dialer, const char *url,
                                      struct tally_diag *diag)
{
    char address[LIMIT_URL_SIZE + 8];
    int rv = 0;

    (void)snprintf(address, sizeof address, "tcp://%s", wire_url_address(url));
    for (size_t i = 0; i < CONNECTORS && rv == 0; i++) {
        nng_stream_dialer **nng = &dialer->connectors[i];

        rv = nng_stream_dialer_alloc(nng, address);
        if (rv == 0) rv = nng_stream_dialer_set_bool(*nng, NNG_OPT_TCP_NODELAY, true);
        if (rv == 0) rv = nng_stream_dialer_set_bool(*nng, NNG_OPT_TCP_KEEPALIVE, true);
    }
    if (rv == 0) rv = nng_aio_alloc(&dialer->dialing, on_dialed, dialer);
    if (rv == 0) rv = nng_aio_alloc(&dialer->timer, on_timer, dialer);
    if (rv == 0) return TALLY_OK;
    tally_diag_set(diag, "cannot connect to %.120s: %s", url, nng_strerror(rv));
    return rv == NNG_ENOMEM ? TALLY_E_NO_MEMORY : TALLY_E_INVALID;
}

enum tally_err dialer_open(const struct dialer_config *config, struct dialer **ret_dialer,
                           struct tally_diag *diag)
{
    struct dialer *dialer = calloc(1, sizeof *dialer);

    if (dialer == NULL) return TALLY_E_NO_MEMORY;
    dialer->config = *config;
    dialer->rest_ms = REST_MS_MIN;
    dialer->patience_ms = config->patience_ms;
    (void)pthread_mutex_init(&dialer->lock, NULL);
    (void)pthread_cond_init(&dialer->quiet, NULL);
    enum tally_err err =
        identity_open(false, config->url, &config->tls, &dialer->identity, diag);
    if (err == TALLY_OK) err = connectors_open(dialer, config->url, diag);
    if (err != TALLY_OK) {
        dialer_close(dialer);
        return err;
    }
    pthread_mutex_lock(&dialer->lock);
    dial(dialer);
    pthread_mutex_unlock(&dialer->lock);
    *ret_dialer = dialer;
    return TALLY_OK;
}

void dialer_close(struct dialer *dialer)
{
    if (dialer == NULL) return;
    pthread_mutex_lock(&dialer->lock);
    dialer->closing = true;
    if (dialer->sleeps) nng_aio_abort(dialer->timer, NNG_ECANCELED);
    if (dialer->dials) nng_aio_abort(dialer->dialing, NNG_ECANCELED);
    if (dialer->link != NULL) link_end(dialer->link, "");
    while (dialer->sleeps || dialer->dials || dialer->link != NULL)
        pthread_cond_wait(&dialer->quiet, &dialer->lock);
    pthread_mutex_unlock(&dialer->lock);

    if (dialer->timer != NULL) nng_aio_free(dialer->timer);
    if (dialer->dialing != NULL) nng_aio_free(dialer->dialing);
    for (size_t i = 0; i < CONNECTORS; i++)
        if (dialer->connectors[i] != NULL) nng_stream_dialer_free(dialer->connectors[i]);
    identity_close(dialer->identity);
    (void)pthread_cond_destroy(&dialer->quiet);
    (void)pthread_mutex_destroy(&dialer->lock);
    free(dialer);
}

/* ---- the link --------------------------------------------------------------------------- */

/* Return a new reference to the link, or NULL if none is up. */
static struct link *hold_link(struct dialer *dialer)
{
    pthread_mutex_lock(&dialer->lock);
    struct link *link = dialer->phase == UP ? link_hold(dialer->link) : NULL;
    pthread_mutex_unlock(&dialer->lock);
    return link;
}

bool dialer_send(struct dialer *dialer, uint32_t number, struct bytes message,
                 size_t waiting_max)
{
    struct link *link = hold_link(dialer);
    const bool sent =
        link != NULL && link_waiting(link) <= waiting_max && link_send(link, number, message);

    link_release(link);
    return sent;
}

bool dialer_ready(struct dialer *dialer, size_t waiting_max)
{
    struct link *link = hold_link(dialer);
    const bool ready = link != NULL && link_waiting(link) <= waiting_max;

    link_release(link);
    return ready;
}

void dialer_again(struct dialer *dialer)
{
    struct link *link = hold_link(dialer);

    if (link != NULL) link_end(link, "the other side stopped responding");
    link_release(link);
}

void dialer_trouble(struct dialer *dialer, char ret_text[DIALER_TROUBLE_SIZE])
{
    pthread_mutex_lock(&dialer->lock);
    /* A TLS error starts with "to ADDRESS", which continues the sentence. */
    (void)snprintf(ret_text, DIALER_TROUBLE_SIZE, "no connection%s%s",
                   dialer->why[0] == '\0'                ? ""
                   : strncmp(dialer->why, "to ", 3) == 0 ? " "
                                                         : ": ",
                   dialer->why);
    pthread_mutex_unlock(&dialer->lock);
}
