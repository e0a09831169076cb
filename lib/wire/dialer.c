/* A dialer goes through the phases of enum phase, with one attempt at a time. Design notes:
 * - One timer fires when the current phase ends, or earlier; it is then set again.
 * - Each attempt resolves a host name again, and dials the first address that the current round
 *   has not tried. A resolver that reorders its answers therefore cannot hide an address.
 * - The dialer's lock is taken before its link's. Callbacks run without locks.
 * - After an attempt is cancelled, threads of the NNG dialer stay busy with it for a moment.
 *   They would mistake a new attempt for it, and NNG would abort the process. There are
 *   therefore two NNG dialers, and a timeout switches to the other one. A full timeout passes
 *   before the first is used again. */
#include "wire/dialer.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <nng/nng.h>
#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "base/limits.h"
#include "base/os/clock.h"
#include "wire/identity.h"
#include "wire/timer.h"
#include "wire/tls/session.h"

/* ---- resolving a host name ------------------------------------------------------------- */

/* Resolves a host name to all of its addresses in the background.
 *
 * NNG's resolver returns only the first address. Each lookup has its own thread, because
 * getaddrinfo() can block for a long time and cannot be cancelled. */

enum { LOOKUP_ADDRESSES_MAX = 32, LOOKUP_ADDRESS_SIZE = 80 };

struct lookup_addresses {
    char at[LOOKUP_ADDRESSES_MAX][LOOKUP_ADDRESS_SIZE]; /* "IPV4:PORT" or "[IPV6]:PORT" */
    size_t count;
};

struct lookup {
    char host[LIMIT_URL_SIZE + 1], port[8];
    struct lookup_addresses addresses; /* this field and the next are valid once `done` */
    const char *why;                   /* the reason, if there are no addresses */
    struct timer *timer; /* NULL: closed. This field and the next are guarded by the lock. */
    bool done;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

/* Return true if the host in `address`, which is "HOST:PORT", is not an IP address. */
static bool lookup_needed(const char *address)
{
    char host[LIMIT_URL_SIZE + 1];
    struct in_addr number;

    (void)snprintf(host, sizeof host, "%.*s", (int)strcspn(address, ":"), address);
    return host[0] != '[' && host[0] != '\0' && inet_pton(AF_INET, host, &number) != 1;
}

static void add_address(struct lookup *lookup, const struct addrinfo *info)
{
    struct lookup_addresses *addresses = &lookup->addresses;
    const bool six = info->ai_family == AF_INET6;
    char host[64];

    if (addresses->count == LOOKUP_ADDRESSES_MAX ||
        getnameinfo(info->ai_addr, info->ai_addrlen, host, sizeof host, NULL, 0,
                    NI_NUMERICHOST) != 0)
        return;
    char text[LOOKUP_ADDRESS_SIZE] = "";
    (void)snprintf(text, sizeof text, "%s%s%s:%s", six ? "[" : "", host, six ? "]" : "",
                   lookup->port);
    memcpy(addresses->at[addresses->count++], text, sizeof text);
}

/* Of this thread and lookup_close(), the one that finishes last frees the lookup. */
static void *resolve(void *context)
{
    struct lookup *lookup = context;
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *list = NULL;
    const int rv = getaddrinfo(lookup->host, NULL, &hints, &list);

    if (rv == 0) {
        for (const struct addrinfo *info = list; info != NULL; info = info->ai_next)
            add_address(lookup, info);
        freeaddrinfo(list);
    }
    lookup->why = rv == 0 || rv == EAI_NONAME || rv == EAI_NODATA
                      ? "the host name is unknown; check its spelling and its DNS record"
                      : "the host name cannot be resolved; check the DNS server";
    pthread_mutex_lock(&lock);
    const bool closed = lookup->timer == NULL;
    lookup->done = true;
    if (!closed) timer_set(lookup->timer, 0);
    pthread_mutex_unlock(&lock);
    if (closed) free(lookup);
    return NULL;
}

/* Start to resolve `address`. `timer` fires when the lookup ends, and must stay open until
 * lookup_close(). Returns NULL if memory or threads have run out. */
static struct lookup *lookup_open(const char *address, struct timer *timer)
{
    struct lookup *lookup = calloc(1, sizeof *lookup);
    const size_t size = strcspn(address, ":");
    pthread_t thread;

    if (lookup == NULL) return NULL;
    (void)snprintf(lookup->host, sizeof lookup->host, "%.*s", (int)size, address);
    if (address[size] == ':')
        (void)snprintf(lookup->port, sizeof lookup->port, "%.7s", address + size + 1);
    lookup->timer = timer;
    if (pthread_create(&thread, NULL, resolve, lookup) != 0) {
        free(lookup);
        return NULL;
    }
    (void)pthread_detach(thread);
    return lookup;
}

/* Release the lookup without waiting for it. NULL is accepted. */
static void lookup_close(struct lookup *lookup)
{
    if (lookup == NULL) return;
    pthread_mutex_lock(&lock);
    const bool done = lookup->done;
    lookup->timer = NULL;
    pthread_mutex_unlock(&lock);
    if (done) free(lookup);
}

/* ---- the dialer ------------------------------------------------------------------------ */

enum {
    REST_MS_MIN = 20,
    REST_MS_MAX = 250,
    CONNECTORS = 2,
    MISMATCH_MS = 10000, /* see dialer_mismatch() */
    HASTE = 4,           /* divides the timeout while other addresses remain to be tried */
};

enum phase {
    RESTS,    /* waiting for the next attempt */
    RESOLVES, /* looking up the host name; times out, as do the next two phases */
    DIALS,    /* connecting */
    BEGINS,   /* a link exists and is in its handshake */
    UP,       /* the link is established */
    ENDS,     /* the link is closing */
};

struct connector {
    nng_stream_dialer *nng;
    char address[LIMIT_URL_SIZE + 1];
};

struct dialer {
    struct dialer_config config;      /* url and tls are not used after open */
    char address[LIMIT_URL_SIZE + 1]; /* HOST:PORT */
    nng_aio *dialing;
    struct timer *timer;
    struct identity *identity; /* owned, unless it is that of `config` */
    bool is_tls;

    pthread_mutex_t lock; /* guards all fields below */
    pthread_cond_t quiet; /* for dialer_close */
    struct connector connectors[CONNECTORS];
    struct lookup *lookup;         /* NULL: none; a slow one serves several attempts */
    struct lookup_addresses tried; /* in this round */
    bool untried;                  /* the name has further addresses for this round */
    bool rejected;                 /* `why` describes a failed handshake */
    size_t current;                /* the NNG dialer for the next attempt */
    enum phase phase;
    struct link *link;   /* BEGINS, UP, ENDS */
    uint64_t until_ms;   /* when the phase ends */
    uint64_t dialled_ms; /* when the newest attempt began to connect */
    uint32_t round_trip_ms;
    uint32_t rest_ms, patience_ms;
    bool dials; /* `dialing` is in progress */
    bool closing;
    char why[WIRE_REASON_SIZE]; /* why there is no link */
    char mismatch[WIRE_REASON_SIZE];
    bool why_of_tls, mismatch_of_tls; /* see link_failed_in_tls() */
    uint64_t mismatch_until_ms;
};

/* ---- phases, under the lock ------------------------------------------------------------ */

static void set_phase(struct dialer *dialer, enum phase phase, uint64_t ms)
{
    dialer->phase = phase;
    dialer->until_ms = clock_monotonic_ms() + ms;
    timer_set(dialer->timer, ms);
}

static uint32_t timeout_ms(const struct dialer *dialer)
{
    return dialer->untried ? dialer->patience_ms / HASTE : dialer->patience_ms;
}

/* End an attempt. A failed handshake explains more than another address of the same name that
 * is down, so its reason is kept for the rest of the round. */
static void end_attempt(struct dialer *dialer, const char *why, bool rejected, bool of_tls)
{
    if (rejected || !dialer->rejected || dialer->tried.count <= 1) {
        (void)snprintf(dialer->why, sizeof dialer->why, "%s", why);
        dialer->rejected = rejected;
        dialer->why_of_tls = of_tls;
    }
    if (dialer->untried) {
        set_phase(dialer, RESTS, 0);
        return;
    }
    dialer->tried.count = 0;
    set_phase(dialer, RESTS, dialer->rest_ms);
    dialer->rest_ms = 2 * dialer->rest_ms < REST_MS_MAX ? 2 * dialer->rest_ms : REST_MS_MAX;
}

/* Abort the attempt, and double the timeout of the next one. */
static void give_up(struct dialer *dialer)
{
    const uint32_t max_ms = dialer->config.patience_ms_max;

    dialer->patience_ms = 2 * dialer->patience_ms < max_ms ? 2 * dialer->patience_ms : max_ms;
    if (dialer->phase == RESOLVES) {
        end_attempt(dialer, "resolving the host name timed out; check the DNS server", false,
                    false);
    } else if (dialer->phase == DIALS) {
        dialer->current = (dialer->current + 1) % CONNECTORS;
        nng_aio_abort(dialer->dialing, NNG_ETIMEDOUT);
    } else {
        link_end(dialer->link, "the handshake timed out");
    }
}

/* Point the connector at `address`. Returns an NNG error. Must not run on NNG's threads. */
static int connector_aim(struct connector *connector, const char *address)
{
    char url[LIMIT_URL_SIZE + 8];
    nng_stream_dialer *nng = NULL;

    if (connector->nng != NULL && strcmp(connector->address, address) == 0) return 0;
    (void)snprintf(url, sizeof url, "tcp://%s", address);
    int rv = nng_stream_dialer_alloc(&nng, url);
    if (rv != 0) return rv;
    rv = nng_stream_dialer_set_bool(nng, NNG_OPT_TCP_NODELAY, true);
    if (rv == 0) rv = nng_stream_dialer_set_bool(nng, NNG_OPT_TCP_KEEPALIVE, true);
    if (rv != 0) {
        nng_stream_dialer_free(nng);
        return rv;
    }
    if (connector->nng != NULL) nng_stream_dialer_free(connector->nng);
    connector->nng = nng;
    (void)snprintf(connector->address, sizeof connector->address, "%s", address);
    return 0;
}

static void dial_address(struct dialer *dialer, const char *address)
{
    struct connector *connector = &dialer->connectors[dialer->current];
    const int rv = connector_aim(connector, address);

    if (rv != 0) {
        end_attempt(dialer, nng_strerror(rv), false, false);
        return;
    }
    set_phase(dialer, DIALS, timeout_ms(dialer));
    dialer->dials = true;
    dialer->dialled_ms = clock_monotonic_ms();
    (void)nng_aio_set_output(dialer->dialing, 0, NULL);
    nng_stream_dialer_dial(connector->nng, dialer->dialing);
}

/* Return the index of the first untried address from `from` on, or their count if none is. */
static size_t next_untried(const struct dialer *dialer, const struct lookup_addresses *found,
                           size_t from)
{
    for (; from < found->count; from++) {
        size_t i = 0;

        while (i < dialer->tried.count && strcmp(dialer->tried.at[i], found->at[from]) != 0)
            i++;
        if (i == dialer->tried.count) break;
    }
    return from;
}

/* Dial the next address of the name. Returns false if the lookup is still in progress. */
static bool dial_next_address(struct dialer *dialer)
{
    struct lookup_addresses *tried = &dialer->tried;
    const struct lookup_addresses *found = &dialer->lookup->addresses;

    pthread_mutex_lock(&lock);
    const bool done = dialer->lookup->done;
    pthread_mutex_unlock(&lock);
    if (!done) return false;
    if (next_untried(dialer, found, 0) == found->count) tried->count = 0;
    if (found->count == 0) {
        end_attempt(dialer, dialer->lookup->why, false, false);
    } else {
        const size_t next = next_untried(dialer, found, 0);

        memcpy(tried->at[tried->count++], found->at[next], LOOKUP_ADDRESS_SIZE);
        dialer->untried = tried->count < LOOKUP_ADDRESSES_MAX &&
                          next_untried(dialer, found, next) < found->count;
        dial_address(dialer, found->at[next]);
    }
    lookup_close(dialer->lookup);
    dialer->lookup = NULL;
    return true;
}

static void dial(struct dialer *dialer)
{
    identity_renew(dialer->identity);
    dialer->untried = false;
    if (!lookup_needed(dialer->address)) {
        dial_address(dialer, dialer->address);
        return;
    }
    if (dialer->lookup == NULL) dialer->lookup = lookup_open(dialer->address, dialer->timer);
    if (dialer->lookup == NULL)
        end_attempt(dialer, "out of memory", false, false);
    else if (!dial_next_address(dialer))
        set_phase(dialer, RESOLVES, dialer->patience_ms);
}

static void advance(struct dialer *dialer)
{
    const uint64_t now_ms = clock_monotonic_ms();

    if (dialer->closing || dialer->phase == UP || dialer->phase == ENDS) return;
    if (dialer->phase == RESOLVES && dial_next_address(dialer)) return;
    if (now_ms < dialer->until_ms)
        timer_set(dialer->timer, dialer->until_ms - now_ms);
    else if (dialer->phase == RESTS)
        dial(dialer);
    else
        give_up(dialer);
}

static void on_timer(void *context)
{
    struct dialer *dialer = context;

    pthread_mutex_lock(&dialer->lock);
    advance(dialer);
    pthread_mutex_unlock(&dialer->lock);
}

/* ---- links ----------------------------------------------------------------------------- */

static void on_up(void *context, struct link *link)
{
    struct dialer *dialer = context;

    pthread_mutex_lock(&dialer->lock);
    /* TCP, TLS and the greeting each take one round trip. */
    const uint32_t round_trips = dialer->is_tls ? 3 : 2;

    dialer->round_trip_ms = (uint32_t)(clock_monotonic_ms() - dialer->dialled_ms) / round_trips;
    dialer->phase = UP;
    dialer->rejected = false;
    dialer->mismatch_until_ms = 0;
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

/* A program of another protocol may close the connection without a message. */
static const char *handshake_failure(const char *why)
{
    if (why[0] != '\0' && strcmp(why, nng_strerror(NNG_ECONNRESET)) != 0) return why;
    return "the other side closed the connection during the handshake; it may use a different "
           "protocol, so check the URL's scheme and port";
}

static void on_down(void *context, struct link *link, const char *why)
{
    struct dialer *dialer = context;

    pthread_mutex_lock(&dialer->lock);
    const bool was_up = dialer->phase == UP, of_tls = link_failed_in_tls(link);
    dialer->phase = ENDS;
    if (!was_up && link_mismatched(link)) {
        (void)snprintf(dialer->mismatch, sizeof dialer->mismatch, "%s", why);
        dialer->mismatch_of_tls = of_tls;
        dialer->mismatch_until_ms = clock_monotonic_ms() + MISMATCH_MS;
    }
    pthread_mutex_unlock(&dialer->lock);
    if (was_up) dialer->config.events->down(dialer->config.context, link, why);
    pthread_mutex_lock(&dialer->lock);
    link_release(dialer->link);
    dialer->link = NULL;
    if (dialer->closing)
        pthread_cond_signal(&dialer->quiet);
    else
        end_attempt(dialer, was_up ? why : handshake_failure(why), !was_up, of_tls);
    pthread_mutex_unlock(&dialer->lock);
}

static const struct link_events events = {on_up, on_message, NULL, on_down};

/* Under the lock: create a link on the connected stream. Returns NULL if that fails. */
static struct link *create_link(struct dialer *dialer, int rv)
{
    /* The output decides, because a late abort can overwrite the result. */
    nng_stream *stream = nng_aio_get_output(dialer->dialing, 0);

    dialer->dials = false;
    if (stream != NULL && dialer->closing) nng_stream_free(stream);
    if (dialer->closing) {
        pthread_cond_signal(&dialer->quiet);
        return NULL;
    }
    const struct link_config config = {.dialed = true,
                                       .message_max = dialer->config.message_max,
                                       .tls = identity_hold_config(dialer->identity),
                                       .events = &events,
                                       .context = dialer};

    if (stream != NULL) dialer->link = link_new(stream, &config);
    tls_config_release(config.tls);
    if (dialer->link == NULL) {
        end_attempt(dialer,
                    stream != NULL           ? "out of memory"
                    : rv == NNG_ECONNREFUSED ? "nothing is listening at that address"
                    : rv == NNG_ETIMEDOUT    ? "the connection attempt timed out"
                                             : nng_strerror(rv),
                    false, false);
        return NULL;
    }
    set_phase(dialer, BEGINS, timeout_ms(dialer));
    return link_hold(dialer->link);
}

static void on_dialed(void *context)
{
    struct dialer *dialer = context;

    pthread_mutex_lock(&dialer->lock);
    struct link *link = create_link(dialer, nng_aio_result(dialer->dialing));
    pthread_mutex_unlock(&dialer->lock);
    if (link != NULL) link_begin(link);
    link_release(link);
}

/* ---- opening and closing --------------------------------------------------------------- */

static enum tally_err connectors_open(struct dialer *dialer, const char *url,
                                      struct tally_diag *diag)
{
    (void)snprintf(dialer->address, sizeof dialer->address, "%s", wire_url_address(url));
    int rv = connector_aim(&dialer->connectors[0], wire_url_address(url)); /* checks the URL */
    if (rv == 0) rv = nng_aio_alloc(&dialer->dialing, on_dialed, dialer);
    if (rv == 0) dialer->timer = timer_open(on_timer, dialer);
    if (rv == 0 && dialer->timer == NULL) rv = NNG_ENOMEM;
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
    dialer->identity = config->identity;
    dialer->is_tls = wire_url_tls(config->url);
    enum tally_err err = TALLY_OK;

    if (dialer->identity == NULL)
        err = identity_open(false, config->url, &config->tls, &dialer->identity, diag);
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
    if (dialer->dials) nng_aio_abort(dialer->dialing, NNG_ECANCELED);
    if (dialer->link != NULL) link_end(dialer->link, "");
    while (dialer->dials || dialer->link != NULL)
        pthread_cond_wait(&dialer->quiet, &dialer->lock);
    pthread_mutex_unlock(&dialer->lock);

    lookup_close(dialer->lookup);
    timer_close(dialer->timer);
    if (dialer->dialing != NULL) nng_aio_free(dialer->dialing);
    for (size_t i = 0; i < CONNECTORS; i++)
        if (dialer->connectors[i].nng != NULL)
            nng_stream_dialer_free(dialer->connectors[i].nng);
    if (dialer->config.identity == NULL) identity_close(dialer->identity);
    (void)pthread_cond_destroy(&dialer->quiet);
    (void)pthread_mutex_destroy(&dialer->lock);
    free(dialer);
}

/* ---- sending, and the state of the link ------------------------------------------------ */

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

bool dialer_send_all(struct dialer *dialer, uint32_t first_number, const struct bytes *messages,
                     size_t count)
{
    struct link *link = hold_link(dialer);
    const bool sent = link != NULL && link_waiting(link) == 0 &&
                      link_send_all(link, first_number, messages, count);

    link_release(link);
    return sent;
}

bool dialer_reached(struct dialer *dialer)
{
    pthread_mutex_lock(&dialer->lock);
    const bool reached = dialer->phase == BEGINS || dialer->phase == UP;
    pthread_mutex_unlock(&dialer->lock);
    return reached;
}

uint32_t dialer_round_trip_ms(struct dialer *dialer)
{
    pthread_mutex_lock(&dialer->lock);
    const uint32_t round_trip_ms = dialer->round_trip_ms;
    pthread_mutex_unlock(&dialer->lock);
    return round_trip_ms;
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
    const char *why = dialer->why[0] != '\0'      ? dialer->why
                      : dialer->phase == RESOLVES ? "the host name has not been resolved yet"
                      : dialer->phase == DIALS    ? "the host has not responded"
                      : dialer->phase == BEGINS
                          ? "the other side has not completed the handshake"
                          : "the connection was closed";
    /* A TLS error starts with "to ADDRESS", which continues the sentence. */
    (void)snprintf(ret_text, DIALER_TROUBLE_SIZE, "no connection%s%s",
                   dialer->why_of_tls ? " " : ": ", why);
    pthread_mutex_unlock(&dialer->lock);
}

bool dialer_tls_error(struct dialer *dialer, char ret_text[DIALER_TROUBLE_SIZE])
{
    pthread_mutex_lock(&dialer->lock);
    const bool found = dialer->why_of_tls;

    if (found) (void)snprintf(ret_text, DIALER_TROUBLE_SIZE, "%s", dialer->why + strlen("to "));
    pthread_mutex_unlock(&dialer->lock);
    return found;
}

bool dialer_mismatch(struct dialer *dialer, struct tally_diag *ret_why)
{
    pthread_mutex_lock(&dialer->lock);
    const bool found = clock_monotonic_ms() < dialer->mismatch_until_ms;

    if (found && dialer->mismatch_of_tls)
        tally_diag_set(ret_why, "no connection %s", dialer->mismatch);
    else if (found)
        tally_diag_set(ret_why, "no connection to %.70s: %s", dialer->address,
                       dialer->mismatch);
    pthread_mutex_unlock(&dialer->lock);
    return found;
}

bool dialer_rejected(struct dialer *dialer)
{
    pthread_mutex_lock(&dialer->lock);
    const bool rejected = dialer->rejected;
    pthread_mutex_unlock(&dialer->lock);
    return rejected;
}
