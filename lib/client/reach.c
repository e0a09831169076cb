#include "client/reach.h"

#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/limits.h"
#include "base/os/clock.h"
#include "base/os/watched_file.h"
#include "base/text/text.h"
#include "crypto/secret.h"
#include "wire/dialer.h"

/* Each node has one dialer, which is opened at first use and kept. A dialer's callbacks acquire
 * only `lock`, and `lock` is never held during a call to a dialer. */

enum {
    HEAD_START_MS = 200,     /* how long to dial a node before also dialling the next */
    PATIENCE_MS_MIN = 5000,  /* the first timeout of a connection attempt */
    PATIENCE_MS_MAX = 40000, /* the timeout doubles after each attempt, up to this */
};

struct node {
    struct reach *reach;
    char url[LIMIT_URL_SIZE + 1];
    struct dialer *dialer;  /* NULL: never dialed */
    uint64_t head_until_ms; /* the earliest end of its head start */
    bool had_start;         /* its head start has ended, or it has connected */
    bool connected;         /* this field and those below are guarded by the lock */
    unsigned losses;        /* connections that ended */
    uint64_t down_ms;       /* when it was first dialled, or last disconnected */
    uint64_t ended_ms;      /* when an established connection last ended, or 0 */
    bool garbled;           /* that connection ended because of invalid data */
};

struct reach {
    struct node nodes[REACH_NODES_MAX];
    size_t count;
    size_t named;    /* the first nodes, which reach_open() was given */
    size_t replaced; /* the node that reach_learn() last considered for replacement */
    size_t wanted;
    atomic_bool interrupted;
    char *ca;
    char *cert, *key; /* paths, or PEM texts; both NULL: no certificate */
    struct watched_file cert_file;
    char trouble[DIALER_TROUBLE_SIZE];
    uint32_t number;        /* of the newest request */
    pthread_mutex_t lock;   /* also guards `answer` */
    pthread_cond_t changed; /* a connection opened or closed, or a response arrived */
    struct buffer *answer;  /* to the newest request */
};

/* ---- callbacks on the connection threads ----------------------------------------------- */

static void set_connected(struct node *node, bool connected)
{
    pthread_mutex_lock(&node->reach->lock);
    node->connected = connected;
    if (!connected) {
        node->losses++;
        node->down_ms = clock_monotonic_ms();
    }
    pthread_cond_signal(&node->reach->changed);
    pthread_mutex_unlock(&node->reach->lock);
}

static void on_up(void *context, struct link *link)
{
    (void)link;
    set_connected(context, true);
}

static void on_down(void *context, struct link *link, const char *why)
{
    struct node *node = context;
    const bool garbled = link_mismatched(link);

    (void)why;
    pthread_mutex_lock(&node->reach->lock);
    node->garbled = garbled;
    node->ended_ms = clock_monotonic_ms();
    pthread_mutex_unlock(&node->reach->lock);
    set_connected(node, false);
}

static void on_message(void *context, struct link *link, uint32_t number,
                       struct buffer *message)
{
    struct reach *reach = ((struct node *)context)->reach;

    (void)link;
    pthread_mutex_lock(&reach->lock);
    if (number == reach->number && reach->answer == NULL) {
        reach->answer = message;
        message = NULL;
    }
    pthread_mutex_unlock(&reach->lock);
    /* Signal after unlocking, or the woken thread would block on the lock at once. */
    if (message == NULL) pthread_cond_signal(&reach->changed);
    buffer_release(message); /* a stale response, or NULL */
}

static const struct link_events events = {on_up, on_message, NULL, on_down};

/* ---- opening and closing ---- */

static enum tally_err add_url(struct reach *reach, const char *url, size_t size,
                              struct tally_diag *diag)
{
    struct node *node = &reach->nodes[reach->count];

    if (reach->count == REACH_NODES_MAX || size > LIMIT_URL_SIZE)
        return fail(diag, TALLY_E_INVALID,
                    "the list of nodes may have at most %d URLs of at most %d characters each",
                    REACH_NODES_MAX, LIMIT_URL_SIZE);
    memcpy(node->url, url, size);
    node->url[size] = '\0';
    const enum tally_err err = wire_url_check(node->url, diag);
    if (err != TALLY_OK) return err;
    if (wire_url_tls(node->url) != wire_url_tls(reach->nodes[0].url))
        return fail(diag, TALLY_E_INVALID,
                    "cannot use URL '%.80s': all node URLs must have the same scheme, "
                    "either tcp or tls+tcp",
                    node->url);
    node->reach = reach;
    reach->count++;
    return TALLY_OK;
}

/* Copies `given`, or $TALLY_CERT and $TALLY_CERT_KEY if it is NULL. The files are not read. */
static enum tally_err take_certificate(struct reach *reach,
                                       const struct tally_certificate *given,
                                       struct tally_diag *diag)
{
    char values[2][PATH_MAX];
    const char *cert =
        given != NULL ? given->cert_file : text_variable("TALLY_CERT", values[0], PATH_MAX);
    const char *key =
        given != NULL ? given->key_file : text_variable("TALLY_CERT_KEY", values[1], PATH_MAX);

    if (cert == NULL && key == NULL) return TALLY_OK;
    if (cert == NULL)
        return fail(diag, TALLY_E_INVALID,
                    "a certificate's key was given without the certificate; set "
                    "TALLY_CERT, or unset TALLY_CERT_KEY");
    reach->cert = strdup(cert);
    reach->key = strdup(key != NULL ? key : cert);
    if (reach->cert == NULL || reach->key == NULL) return TALLY_E_NO_MEMORY;
    reach->cert_file.path = reach->cert;
    (void)watched_files_differ(&reach->cert_file, 1);
    return TALLY_OK;
}

enum tally_err reach_open(const char *urls, const char *ca_file,
                          const struct tally_certificate *certificate, struct reach **ret_reach,
                          struct tally_diag *diag)
{
    struct reach *reach = calloc(1, sizeof *reach);
    bool connected;
    enum tally_err err = TALLY_OK;

    if (reach == NULL) return TALLY_E_NO_MEMORY;
    (void)pthread_mutex_init(&reach->lock, NULL);
    clock_condition_init(&reach->changed);
    if (ca_file != NULL && !reach_trust(reach, strdup(ca_file))) err = TALLY_E_NO_MEMORY;
    for (const char *at = urls, *end; err == TALLY_OK; at = end + 1) {
        end = strchrnul(at, ',');
        err = add_url(reach, at, (size_t)(end - at), diag);
        if (*end == '\0') break;
    }
    reach->named = reach->count;
    if (err == TALLY_OK && wire_url_tls(urls)) err = take_certificate(reach, certificate, diag);
    /* Dial the first node at once, so that an unusable certificate file is reported here. */
    if (err == TALLY_OK) err = reach_connect(reach, 0, &connected, diag);
    if (err != TALLY_OK) {
        reach_close(reach);
        return err;
    }
    *ret_reach = reach;
    return TALLY_OK;
}

void reach_close(struct reach *reach)
{
    if (reach == NULL) return;
    for (size_t i = 0; i < reach->count; i++) dialer_close(reach->nodes[i].dialer);
    buffer_release(reach->answer);
    free(reach->ca);
    if (reach->key != NULL) secret_wipe(reach->key, strlen(reach->key));
    free(reach->cert);
    free(reach->key);
    (void)pthread_cond_destroy(&reach->changed);
    (void)pthread_mutex_destroy(&reach->lock);
    free(reach);
}

/* ---- selecting a node ---- */

static struct node *node_from_wanted(struct reach *reach, size_t steps)
{
    return &reach->nodes[(reach->wanted + steps) % reach->count];
}

size_t reach_count(const struct reach *reach)
{
    return reach->count;
}

const char *reach_url(const struct reach *reach)
{
    return reach->nodes[reach->wanted].url;
}

const char *reach_trouble(struct reach *reach)
{
    struct dialer *dialer = reach->nodes[reach->wanted].dialer;

    if (dialer == NULL) return "no connection has been attempted yet";
    dialer_trouble(dialer, reach->trouble);
    return reach->trouble;
}

void reach_select_rejected(struct reach *reach)
{
    /* A whole round ends at the node where it began. */
    for (size_t i = 0; i < reach->count && !reach_rejected(reach); i++) reach_next(reach);
}

bool reach_rejected(struct reach *reach)
{
    struct dialer *dialer = reach->nodes[reach->wanted].dialer;

    return dialer != NULL && dialer_rejected(dialer);
}

void reach_describe_mismatch(struct reach *reach, struct tally_diag *why)
{
    for (size_t i = 0; i < reach->count; i++)
        if (reach->nodes[i].dialer != NULL && dialer_mismatch(reach->nodes[i].dialer, why))
            return;
}

bool reach_connected_since(struct reach *reach, uint64_t since_ms)
{
    bool found = false;

    pthread_mutex_lock(&reach->lock);
    for (size_t i = 0; i < reach->count; i++)
        found |= reach->nodes[i].connected || reach->nodes[i].ended_ms > since_ms;
    pthread_mutex_unlock(&reach->lock);
    return found;
}

static void close_dialer(struct node *node)
{
    dialer_close(node->dialer);
    node->dialer = NULL;
    node->had_start = false;
    set_connected(node, false);
}

static void close_dialers(struct reach *reach)
{
    for (size_t i = 0; i < reach->count; i++) close_dialer(&reach->nodes[i]);
}

bool reach_trust(struct reach *reach, char *ca)
{
    if (ca == NULL) return false;
    close_dialers(reach);
    free(reach->ca);
    reach->ca = ca;
    return true;
}

struct tally_certificate reach_certificate(const struct reach *reach)
{
    return (struct tally_certificate){reach->cert, reach->key};
}

bool reach_renew(struct reach *reach)
{
    if (!watched_files_differ(&reach->cert_file, 1) || reach->cert_file.seen.st_nlink == 0)
        return false;
    close_dialers(reach);
    return true;
}

void reach_redial(struct reach *reach)
{
    struct node *node = &reach->nodes[reach->wanted];

    if (node->dialer == NULL) return;
    pthread_mutex_lock(&reach->lock);
    if (node->connected) node->ended_ms = node->down_ms = clock_monotonic_ms();
    node->connected = false; /* the link closes asynchronously */
    pthread_mutex_unlock(&reach->lock);
    dialer_again(node->dialer);
}

void reach_next(struct reach *reach)
{
    ASSERT(reach->count > 0);
    reach->wanted = (reach->wanted + 1) % reach->count;
}

/* When many clients start at once, their handshakes keep processors and nodes busy. The head
 * start is extended while other handshakes of this process keep succeeding, because dialling
 * more nodes would only add load. */
static uint64_t head_start_until(const struct node *node)
{
    return max_u64(node->head_until_ms, link_up_ms() + HEAD_START_MS);
}

static bool head_start_over(struct node *node, uint64_t now_ms)
{
    if (node->dialer != NULL && now_ms >= head_start_until(node)) node->had_start = true;
    return node->had_start;
}

static bool is_connected(const struct node *node)
{
    pthread_mutex_lock(&node->reach->lock);
    const bool connected = node->connected;
    pthread_mutex_unlock(&node->reach->lock);
    return connected;
}

/* Returns NULL if the URL is new and cannot be added. */
static struct node *find_or_add(struct reach *reach, const char *url)
{
    for (size_t i = 0; i < reach->count; i++)
        if (strcmp(reach->nodes[i].url, url) == 0) return &reach->nodes[i];
    if (add_url(reach, url, strlen(url), NULL) != TALLY_OK) return NULL;
    return &reach->nodes[reach->count - 1];
}

/* Returns true if the node is not connected after its head start. Its address may be
 * unreachable from here, while the same node is reachable at another address. */
static bool is_away(struct node *node)
{
    return !is_connected(node) && head_start_over(node, clock_monotonic_ms());
}

bool reach_want(struct reach *reach, const char *url)
{
    const size_t before = reach->wanted;
    struct node *node = url[0] == '\0' ? NULL : find_or_add(reach, url);

    if (node != NULL && !is_away(node)) reach->wanted = (size_t)(node - reach->nodes);
    return reach->wanted != before;
}

/* ---- connections ---- */

static struct dialer *any_dialer(const struct reach *reach)
{
    for (size_t i = 0; i < reach->count; i++)
        if (reach->nodes[i].dialer != NULL) return reach->nodes[i].dialer;
    return NULL;
}

/* Starts dialling the node, unless it already has a dialer. */
static enum tally_err dial(struct node *node, uint64_t now_ms, struct tally_diag *diag)
{
    const struct reach *reach = node->reach;
    const struct dialer_config config = {.url = node->url,
                                         .tls = {reach->cert, reach->key, reach->ca},
                                         .sibling = any_dialer(reach),
                                         .message_max = LIMIT_RESPONSE_SIZE,
                                         .patience_ms = PATIENCE_MS_MIN,
                                         .patience_ms_max = PATIENCE_MS_MAX,
                                         .events = &events,
                                         .context = node};

    if (node->dialer != NULL) return TALLY_OK;
    node->head_until_ms = now_ms + HEAD_START_MS;
    node->down_ms = now_ms; /* without a dialer, no callback runs */
    return dialer_open(&config, &node->dialer, diag);
}

void reach_prefer(struct reach *reach, const char *url)
{
    struct node *node = find_or_add(reach, url);

    if (node != NULL && dial(node, clock_monotonic_ms(), NULL) == TALLY_OK &&
        is_connected(node))
        reach->wanted = (size_t)(node - reach->nodes);
}

size_t reach_named(const struct reach *reach)
{
    return reach->named;
}

void reach_select(struct reach *reach, size_t node)
{
    ASSERT(node < reach->count);
    reach->wanted = node;
}

enum reach_state reach_probe(struct reach *reach, size_t node)
{
    struct node *probed = &reach->nodes[node];

    if (dial(probed, clock_monotonic_ms(), NULL) != TALLY_OK) return REACH_DOWN;
    if (is_connected(probed)) return REACH_UP;
    return dialer_rejected(probed->dialer) ? REACH_REJECTED : REACH_DOWN;
}

void reach_learn(struct reach *reach, const char *url)
{
    if (find_or_add(reach, url) != NULL || reach->count < REACH_NODES_MAX) return;
    if (strlen(url) > LIMIT_URL_SIZE || wire_url_check(url, NULL) != TALLY_OK ||
        wire_url_tls(url) != wire_url_tls(reach->nodes[0].url))
        return;
    for (size_t i = 0; i < reach->count; i++) {
        reach->replaced = (reach->replaced + 1) % reach->count;
        struct node *node = &reach->nodes[reach->replaced];

        if (reach->replaced < reach->named || is_connected(node)) continue;
        close_dialer(node);
        memcpy(node->url, url, strlen(url) + 1);
        return;
    }
}

void reach_interrupt(struct reach *reach)
{
    pthread_mutex_lock(&reach->lock);
    atomic_store(&reach->interrupted, true);
    pthread_cond_signal(&reach->changed);
    pthread_mutex_unlock(&reach->lock);
}

bool reach_interrupted(const struct reach *reach)
{
    return atomic_load(&reach->interrupted);
}

/* Selects the first connected node among the `count` nodes that start at the selected one.
 * Returns false if none is connected. The caller holds the lock. */
static bool turn_to_connected(struct reach *reach, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct node *node = node_from_wanted(reach, i);

        if (!node->connected) continue;
        node->had_start = true;
        reach->wanted = (reach->wanted + i) % reach->count;
        return true;
    }
    return false;
}

/* Like turn_to_connected(), but acquires the lock and waits up to `ms`. */
static bool wait_connected(struct reach *reach, size_t count, uint64_t ms)
{
    const struct timespec until = clock_deadline(ms);
    bool found;

    pthread_mutex_lock(&reach->lock);
    while (!(found = turn_to_connected(reach, count)) && !reach_interrupted(reach))
        if (pthread_cond_timedwait(&reach->changed, &reach->lock, &until) != 0) break;
    pthread_mutex_unlock(&reach->lock);
    return found;
}

enum tally_err reach_connect(struct reach *reach, uint64_t until_ms, bool *ret_connected,
                             struct tally_diag *diag)
{
    size_t count = 1; /* the number of candidates, starting at the selected node */

    for (;;) {
        const uint64_t now_ms = clock_monotonic_ms();
        const uint64_t left_ms = until_ms > now_ms ? until_ms - now_ms : 0;

        for (size_t i = 0; i < count; i++) {
            const enum tally_err err = dial(node_from_wanted(reach, i), now_ms, diag);
            if (err != TALLY_OK) return err;
        }
        struct node *last = node_from_wanted(reach, count - 1);
        const bool more = count < reach->count;
        const uint64_t start_ms =
            !more || head_start_over(last, now_ms) ? 0 : head_start_until(last) - now_ms;
        *ret_connected =
            wait_connected(reach, count, more && start_ms < left_ms ? start_ms : left_ms);
        if (reach_interrupted(reach)) return TALLY_E_TIMEOUT;
        if (*ret_connected || left_ms == 0) return TALLY_OK;
        if (more && head_start_over(last, clock_monotonic_ms())) count++;
    }
}

bool reach_await(struct reach *reach, size_t node, uint32_t ms)
{
    const uint64_t now_ms = clock_monotonic_ms();

    reach_select(reach, node);
    pthread_mutex_lock(&reach->lock);
    const uint64_t until_ms = reach->nodes[node].down_ms + ms;
    pthread_mutex_unlock(&reach->lock);
    return wait_connected(reach, 1, until_ms > now_ms ? until_ms - now_ms : 0);
}

/* ---- requests ---- */

enum reach_result reach_ask(struct reach *reach, struct bytes request, uint64_t until_ms,
                            struct buffer **ret_answer)
{
    const uint64_t now_ms = clock_monotonic_ms();
    const struct timespec until = clock_deadline(until_ms > now_ms ? until_ms - now_ms : 0);
    struct node *node = &reach->nodes[reach->wanted];

    pthread_mutex_lock(&reach->lock);
    const uint32_t number = ++reach->number & INT32_MAX; /* the wire has 31 bits */
    reach->number = number;
    buffer_release(reach->answer); /* a late response to an earlier request */
    reach->answer = NULL;
    const unsigned losses = node->losses; /* detects a loss even after a reconnect */
    pthread_mutex_unlock(&reach->lock);
    if (!dialer_send(node->dialer, number, request, 0)) return REACH_UNSENT;

    pthread_mutex_lock(&reach->lock);
    while (reach->answer == NULL && node->losses == losses && !reach_interrupted(reach))
        if (pthread_cond_timedwait(&reach->changed, &reach->lock, &until) != 0) break;
    const enum reach_result result = reach->answer != NULL    ? REACH_ANSWERED
                                     : node->losses == losses ? REACH_SILENT
                                     : node->garbled          ? REACH_GARBLED
                                                              : REACH_LOST;
    *ret_answer = reach->answer;
    reach->answer = NULL;
    pthread_mutex_unlock(&reach->lock);
    if (result == REACH_SILENT) reach_redial(reach);
    return result;
}
