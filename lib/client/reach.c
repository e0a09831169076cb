#include "client/reach.h"

#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/limits.h"
#include "base/os/clock.h"
#include "base/os/watched_file.h"
#include "base/text/text.h"
#include "client/server_link.h"
#include "crypto/secret.h"
#include "wire/dialer.h"
#include "wire/http/server_address.h"
#include "wire/identity.h"

/* Each node has one dialer, which is opened at first use and kept. A dialer's callbacks acquire
 * only `lock`, and `lock` is never held during a call to a dialer. */

enum {
    HEAD_START_MS = 200,     /* how long to dial a node before also dialling the next */
    PATIENCE_MS_MIN = 5000,  /* the first timeout of a connection attempt */
    PATIENCE_MS_MAX = 40000, /* the timeout doubles after each attempt, up to this */
    NEAR_CONNECT_MS = 20,    /* a near node accepts a TCP connection within this time */
    NEARER_MS = 10,          /* the least gain in round-trip time that justifies a change */
    STAY_MS_MIN = 2000,      /* how long reach_approach() pauses after another selection */
    STAY_MS_MAX = 60000,     /* the pause doubles each time that it changes the node again */
};

struct node {
    struct reach *reach;
    char url[LIMIT_URL_SIZE + 1];
    struct dialer *dialer; /* NULL: never dialed */
    uint64_t dialled_ms;   /* when its head start began */
    uint64_t timed;        /* the connection on which `fastest_ms` was measured */
    uint64_t fastest_ms;   /* the shortest time from a request to a response */
    bool had_start;        /* its head start has ended, or it has connected */
    bool retired;          /* see reach_retire() */
    bool connected;        /* this field and those below are guarded by the lock */
    uint64_t connection;   /* see reach_connection() */
    unsigned losses;       /* connections that ended */
    uint64_t down_ms;      /* when it was first dialled, or last disconnected */
    uint64_t ended_ms;     /* when an established connection last ended, or 0 */
    bool garbled;          /* that connection ended because of invalid data */
};

struct reach {
    struct node nodes[REACH_NODES_MAX];
    size_t count;
    size_t named;    /* the first nodes, which reach_open() was given */
    size_t replaced; /* the node that reach_learn() last considered for replacement */
    size_t wanted;
    bool ordered;     /* the owner selects the nodes, so distance does not count */
    uint64_t left_ms; /* when a node was last left for a cause other than distance, or 0 */
    uint64_t approached_ms; /* when reach_approach() last changed the node, or 0 */
    uint64_t stay_ms;       /* the pause of reach_approach() after `left_ms` */
    uint64_t opened_ms;     /* when reach_open() was called */
    uint64_t remeasured_ms; /* when remeasure_others() last dialled, or 0 */
    atomic_bool interrupted;
    struct server_link *server; /* NULL unless the only node is a server */
    struct server_link_failure failure;
    struct identity *identity; /* of all dialers; it outlasts them */
    char *cert, *key;          /* paths, or PEM texts; `key` alone is an enrolled key */
    struct watched_file cert_file;
    char trouble[DIALER_TROUBLE_SIZE];
    pthread_mutex_t lock;   /* also guards the fields below */
    pthread_cond_t changed; /* a connection opened or closed, or the last response arrived */
    uint64_t connections;   /* how many were established */
    uint32_t number;        /* of the first request of `asked` */
    struct {
        struct buffer **answers; /* the waiting thread's */
        size_t count;            /* 0 while no thread waits */
        size_t missing;
        uint64_t first_ms, last_ms; /* when responses arrived */
    } asked;
};

/* ---- callbacks on the connection threads ----------------------------------------------- */

static void set_connected(struct node *node, bool connected)
{
    pthread_mutex_lock(&node->reach->lock);
    node->connected = connected;
    if (connected) {
        node->connection = ++node->reach->connections;
    } else {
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
    const size_t position = (number - reach->number) & INT32_MAX; /* the wire has 31 bits */
    bool complete = false;

    if (position < reach->asked.count && reach->asked.answers[position] == NULL) {
        reach->asked.answers[position] = message;
        message = NULL;
        reach->asked.last_ms = clock_monotonic_ms();
        if (reach->asked.missing == reach->asked.count)
            reach->asked.first_ms = reach->asked.last_ms;
        complete = --reach->asked.missing == 0;
    }
    pthread_mutex_unlock(&reach->lock);
    /* Signal after unlocking, or the woken thread would block on the lock at once. */
    if (complete) pthread_cond_signal(&reach->changed);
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
    struct tally_diag why = {""};
    const enum tally_err err = wire_url_check(node->url, &why);
    if (err != TALLY_OK)
        return fail(diag, err, "%s; a server's address begins with https://", why.text);
    if (wire_url_tls(node->url) != wire_url_tls(reach->nodes[0].url))
        return fail(diag, TALLY_E_INVALID,
                    "cannot use URL '%.80s': all node URLs must have the same scheme, "
                    "either tcp or tls+tcp",
                    node->url);
    node->reach = reach;
    reach->count++;
    return TALLY_OK;
}

/* The files are not read. */
static enum tally_err take_certificate(struct reach *reach, struct tally_certificate given)
{
    const char *key = given.key_file != NULL ? given.key_file : given.cert_file;

    if (key == NULL) return TALLY_OK;
    reach->key = strdup(key);
    if (reach->key == NULL) return TALLY_E_NO_MEMORY;
    if (given.cert_file == NULL) return TALLY_OK;
    reach->cert = strdup(given.cert_file);
    if (reach->cert == NULL) return TALLY_E_NO_MEMORY;
    reach->cert_file.path = reach->cert;
    (void)watched_files_differ(&reach->cert_file, 1);
    return TALLY_OK;
}

static enum tally_err open_server(struct reach *reach, const char *address,
                                  struct tally_certificate certificate, struct tally_diag *diag)
{
    struct node *node = &reach->nodes[0];
    enum tally_err err = take_certificate(reach, certificate);

    if (err == TALLY_OK)
        err = server_link_open(address, reach_certificate(reach), &reach->interrupted,
                               &reach->server, diag);
    if (err != TALLY_OK) return err;
    (void)snprintf(node->url, sizeof node->url, "%s", address);
    node->reach = reach;
    reach->count = reach->named = 1;
    set_connected(node, true);
    return TALLY_OK;
}

static enum tally_err open_nodes(struct reach *reach, const char *urls, const char *ca_file,
                                 struct tally_certificate certificate, struct tally_diag *diag)
{
    bool connected;
    enum tally_err err = TALLY_OK;

    for (const char *at = urls, *end; err == TALLY_OK; at = end + 1) {
        end = strchrnul(at, ',');
        err = add_url(reach, at, (size_t)(end - at), diag);
        if (*end == '\0') break;
    }
    reach->named = reach->count;
    if (err == TALLY_OK && wire_url_tls(urls)) err = take_certificate(reach, certificate);
    const struct wire_tls tls = {reach->cert, reach->cert == NULL ? NULL : reach->key, ca_file};

    if (err == TALLY_OK)
        err = identity_open(false, reach->nodes[0].url, &tls, &reach->identity, diag);
    return err == TALLY_OK ? reach_connect(reach, 0, &connected, diag) : err;
}

enum tally_err reach_open(const char *urls, const char *ca_file,
                          struct tally_certificate certificate, struct reach **ret_reach,
                          struct tally_diag *diag)
{
    struct reach *reach = calloc(1, sizeof *reach);

    if (reach == NULL) return TALLY_E_NO_MEMORY;
    (void)pthread_mutex_init(&reach->lock, NULL);
    clock_condition_init(&reach->changed);
    reach->number = 1;
    reach->stay_ms = STAY_MS_MIN;
    reach->opened_ms = clock_monotonic_ms();
    const enum tally_err err = server_is_address(urls)
                                   ? open_server(reach, urls, certificate, diag)
                                   : open_nodes(reach, urls, ca_file, certificate, diag);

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
    server_link_close(reach->server);
    identity_close(reach->identity);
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

const char *reach_server(const struct reach *reach)
{
    return reach->server == NULL ? NULL : reach->nodes[0].url;
}

size_t reach_count(const struct reach *reach)
{
    return reach->count;
}

const char *reach_url(const struct reach *reach)
{
    return server_address_url(reach->nodes[reach->wanted].url);
}

const char *reach_trouble(struct reach *reach)
{
    struct dialer *dialer = reach->nodes[reach->wanted].dialer;

    if (dialer == NULL) return "no connection has been attempted yet";
    dialer_trouble(dialer, reach->trouble);
    return reach->trouble;
}

const char *reach_tls_error(struct reach *reach)
{
    struct dialer *dialer = reach->nodes[reach->wanted].dialer;

    return dialer != NULL && dialer_tls_error(dialer, reach->trouble) ? reach->trouble : NULL;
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
    for (size_t i = 0; i < reach->count; i++) {
        const struct node *node = &reach->nodes[i];

        if (!node->retired && node->dialer != NULL && dialer_mismatch(node->dialer, why))
            return;
    }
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
    identity_trust(reach->identity, ca);
    return true;
}

struct tally_certificate reach_certificate(const struct reach *reach)
{
    return (struct tally_certificate){reach->cert, reach->key};
}

bool reach_renew(struct reach *reach)
{
    if (reach->server != NULL) return false; /* it renews its credential itself */
    if (!watched_files_differ(&reach->cert_file, 1) || reach->cert_file.seen.st_nlink == 0)
        return false;
    close_dialers(reach);
    return true;
}

static void redial(struct node *node)
{
    struct reach *reach = node->reach;

    if (node->dialer == NULL) return;
    pthread_mutex_lock(&reach->lock);
    if (node->connected) node->ended_ms = node->down_ms = clock_monotonic_ms();
    node->connected = false; /* the link closes asynchronously */
    pthread_mutex_unlock(&reach->lock);
    dialer_again(node->dialer);
}

void reach_redial(struct reach *reach)
{
    redial(&reach->nodes[reach->wanted]);
}

void reach_next(struct reach *reach)
{
    ASSERT(reach->count > 0);
    reach->wanted = (reach->wanted + 1) % reach->count;
    reach->left_ms = clock_monotonic_ms();
}

/* When many clients start at once, their handshakes keep processors and nodes busy. The head
 * start is extended while other handshakes of this process keep succeeding, because dialling
 * more nodes would only add load. */
static uint64_t head_start_until(const struct node *node)
{
    return max_u64(node->dialled_ms, link_up_ms()) + HEAD_START_MS;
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
    if (reach->server != NULL || add_url(reach, url, strlen(url), NULL) != TALLY_OK)
        return NULL;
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
    reach->left_ms = clock_monotonic_ms();
    return reach->wanted != before;
}

/* ---- connections ---- */

/* Starts dialling the node, unless it already has a dialer. */
static enum tally_err dial(struct node *node, uint64_t now_ms, struct tally_diag *diag)
{
    const struct reach *reach = node->reach;
    const struct dialer_config config = {.url = node->url,
                                         .identity = reach->identity,
                                         .message_max = LIMIT_RESPONSE_SIZE,
                                         .patience_ms = PATIENCE_MS_MIN,
                                         .patience_ms_max = PATIENCE_MS_MAX,
                                         .events = &events,
                                         .context = node};

    if (node->dialer != NULL || reach->server != NULL) return TALLY_OK;
    node->dialled_ms = now_ms;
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

size_t reach_selected(const struct reach *reach)
{
    return reach->wanted;
}

void reach_select(struct reach *reach, size_t node)
{
    ASSERT(node < reach->count);
    reach->wanted = node;
    reach->ordered = true;
}

uint64_t reach_connection(struct reach *reach)
{
    pthread_mutex_lock(&reach->lock);
    const uint64_t connection = reach->nodes[reach->wanted].connection;
    pthread_mutex_unlock(&reach->lock);
    return connection;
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
        node->retired = false;
        return;
    }
}

bool reach_is_named(const struct reach *reach, const char *url)
{
    for (size_t i = 0; i < reach->named; i++)
        if (strcmp(reach->nodes[i].url, url) == 0) return true;
    return false;
}

void reach_retire(struct reach *reach, const char *url, bool retired)
{
    for (size_t i = 0; i < reach->count; i++)
        if (strcmp(reach->nodes[i].url, url) == 0) reach->nodes[i].retired = retired;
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

void reach_pause(struct reach *reach, uint32_t ms)
{
    const struct timespec until = clock_deadline(ms);

    pthread_mutex_lock(&reach->lock);
    while (!reach_interrupted(reach))
        if (pthread_cond_timedwait(&reach->changed, &reach->lock, &until) != 0) break;
    pthread_mutex_unlock(&reach->lock);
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

/* Returns how much longer to wait for this node before the next is dialled as well. */
static uint64_t head_start_left_ms(struct node *node, uint64_t now_ms)
{
    struct reach *reach = node->reach;

    if (head_start_over(node, now_ms)) return 0;
    pthread_mutex_lock(&reach->lock);
    const bool is_first = reach->connections == 0;
    pthread_mutex_unlock(&reach->lock);
    if (!is_first || reach->ordered || dialer_reached(node->dialer))
        return head_start_until(node) - now_ms;
    return max_u64(node->dialled_ms + NEAR_CONNECT_MS, now_ms) - now_ms;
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
        const uint64_t start_ms = more ? head_start_left_ms(last, now_ms) : 0;
        *ret_connected =
            wait_connected(reach, count, more && start_ms < left_ms ? start_ms : left_ms);
        if (reach_interrupted(reach)) return TALLY_E_TIMEOUT;
        if (*ret_connected || left_ms == 0) return TALLY_OK;
        if (!more || head_start_left_ms(last, clock_monotonic_ms()) > 0) continue;
        last->had_start = true;
        count++;
    }
}

bool reach_await(struct reach *reach, size_t node, uint32_t ms)
{
    const uint64_t now_ms = clock_monotonic_ms();

    ASSERT(node < reach->count);
    reach->wanted = node;
    pthread_mutex_lock(&reach->lock);
    const uint64_t until_ms = reach->nodes[node].down_ms + ms;
    pthread_mutex_unlock(&reach->lock);
    return wait_connected(reach, 1, until_ms > now_ms ? until_ms - now_ms : 0);
}

/* ---- distance ---- */

/* A busy machine makes a handshake slow, and a busy node a response. Neither can be faster than
 * the network, so the smaller time is the better estimate. The node must be connected. */
static uint64_t round_trip_ms(struct node *node)
{
    const uint64_t handshake_ms = dialer_round_trip_ms(node->dialer);

    pthread_mutex_lock(&node->reach->lock);
    const bool is_timed = node->timed == node->connection;
    pthread_mutex_unlock(&node->reach->lock);
    return is_timed ? min_u64(handshake_ms, node->fastest_ms) : handshake_ms;
}

/* The caller holds the lock. */
static void note_response_time(struct node *node, uint64_t ms)
{
    if (node->timed != node->connection || ms < node->fastest_ms) node->fastest_ms = ms;
    node->timed = node->connection;
}

/* Dials the named nodes, and returns the nearest one that is connected, or NULL. */
static struct node *nearest_named(struct reach *reach)
{
    struct node *nearest = NULL;

    for (size_t i = 0; i < reach->named; i++) {
        struct node *node = &reach->nodes[i];

        if (reach_probe(reach, i) != REACH_UP) continue;
        if (nearest == NULL || round_trip_ms(node) < round_trip_ms(nearest)) nearest = node;
    }
    return nearest;
}

/* A node can seem distant only because of the load during its handshake. The pause between two
 * measurements doubles until a node fails, so they cost few handshakes. */
static void remeasure_others(struct reach *reach, uint64_t now_ms)
{
    const uint64_t first_ms = max_u64(reach->opened_ms, reach->left_ms);
    const uint64_t last_ms = max_u64(first_ms, reach->remeasured_ms);

    if (now_ms < last_ms + max_u64(STAY_MS_MIN, last_ms - first_ms)) return;
    reach->remeasured_ms = now_ms;
    for (size_t i = 0; i < reach->named; i++)
        if (i != reach->wanted && is_connected(&reach->nodes[i])) redial(&reach->nodes[i]);
}

bool reach_approach(struct reach *reach)
{
    struct node *selected = &reach->nodes[reach->wanted];
    const uint64_t now_ms = clock_monotonic_ms();

    if (reach->ordered || reach->count == 1 || selected->timed == 0 || !is_connected(selected))
        return false;
    if (reach->left_ms != 0 && now_ms < reach->left_ms + reach->stay_ms) return false;
    const uint64_t selected_ms = round_trip_ms(selected);

    if (selected_ms < NEARER_MS) return false;
    struct node *nearest = nearest_named(reach);

    if (nearest == NULL ||
        round_trip_ms(nearest) + max_u64(NEARER_MS, selected_ms / 3) > selected_ms) {
        remeasure_others(reach, now_ms);
        return false;
    }
    reach->wanted = (size_t)(nearest - reach->nodes);
    if (reach->approached_ms == 0 || now_ms > reach->approached_ms + 2 * STAY_MS_MAX)
        reach->stay_ms = STAY_MS_MIN;
    else if (reach->left_ms >= reach->approached_ms)
        reach->stay_ms = min_u64(2 * reach->stay_ms, STAY_MS_MAX);
    reach->approached_ms = now_ms;
    return true;
}

/* ---- requests ---- */

/* Waits for the responses to `reach->asked`. The caller holds the lock. */
static void await_answers(struct reach *reach, const struct node *node, unsigned losses,
                          uint64_t patience_ms)
{
    while (reach->asked.missing > 0 && node->losses == losses && !reach_interrupted(reach)) {
        const uint64_t until_ms = reach->asked.last_ms + patience_ms;
        const uint64_t now_ms = clock_monotonic_ms();

        if (now_ms >= until_ms) return;
        const struct timespec until = clock_deadline(until_ms - now_ms);

        (void)pthread_cond_timedwait(&reach->changed, &reach->lock, &until);
    }
}

const struct server_link_failure *reach_failure(const struct reach *reach)
{
    return &reach->failure;
}

enum reach_result reach_ask_all(struct reach *reach, const struct bytes *requests, size_t count,
                                uint64_t patience_ms, struct buffer **ret_answers)
{
    const uint64_t sent_ms = clock_monotonic_ms();
    struct node *node = &reach->nodes[reach->wanted];

    if (reach->server != NULL)
        return server_link_ask(reach->server, requests, count, (uint32_t)patience_ms,
                               ret_answers, &reach->failure)
                   ? REACH_ANSWERED
                   : REACH_FAILED;
    for (size_t i = 0; i < count; i++) ret_answers[i] = NULL;
    pthread_mutex_lock(&reach->lock);
    reach->asked.answers = ret_answers;
    reach->asked.count = reach->asked.missing = count;
    reach->asked.last_ms = sent_ms;
    const uint32_t number = reach->number;
    const unsigned losses = node->losses; /* detects a loss even after a reconnect */
    pthread_mutex_unlock(&reach->lock);
    const bool sent = dialer_send_all(node->dialer, number, requests, count);

    pthread_mutex_lock(&reach->lock);
    if (sent) await_answers(reach, node, losses, patience_ms);
    const enum reach_result result = reach->asked.missing == 0 ? REACH_ANSWERED
                                     : !sent                   ? REACH_UNSENT
                                     : node->losses == losses  ? REACH_SILENT
                                     : node->garbled           ? REACH_GARBLED
                                                               : REACH_LOST;

    if (reach->asked.missing < count) note_response_time(node, reach->asked.first_ms - sent_ms);
    reach->asked.count = 0;
    reach->number = (number + (uint32_t)count) & INT32_MAX;
    pthread_mutex_unlock(&reach->lock);
    if (result == REACH_SILENT) reach_redial(reach);
    return result;
}

enum reach_result reach_ask(struct reach *reach, struct bytes request, uint64_t until_ms,
                            struct buffer **ret_answer)
{
    const uint64_t now_ms = clock_monotonic_ms();

    return reach_ask_all(reach, &request, 1, max_u64(until_ms, now_ms) - now_ms, ret_answer);
}
