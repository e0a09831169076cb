/* The client port, and the table that bounds what its connections can hold.
 *
 * The table has one reference to each link in it, and each unanswered request has another,
 * so a reply is safe after its client has left. A link that is not in the table cannot send
 * requests. `unread` is always the sum over the connections. An evicted link is closed only
 * after the table's lock is released. */
#include "net/client_net.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/buffer.h"
#include "base/limits.h"
#include "net/readers.h"
#include "program/allocated.h"
#include "wire/listener.h"

/* ---- the table of connections ---------------------------------------------------------- */

struct connection {
    uint64_t source;   /* its address */
    uint32_t requests; /* not answered */
    uint32_t answers;  /* not sent yet */
    uint64_t used;     /* `turn` at its last request or response */
    size_t waiting;    /* bytes of those answers */
    size_t left;       /* bytes of the last ones sent; they may be unread */
};

struct connections {
    pthread_mutex_t lock;                /* guards all fields below */
    uint64_t turn;                       /* grows with each use: older is smaller */
    size_t unread;                       /* the sum of waiting and left */
    struct link *links[CONNECTIONS_MAX]; /* NULL: free; a separate array, for fast search */
    struct connection all[CONNECTIONS_MAX];
};

enum tally_err connections_open(struct connections **ret_connections)
{
    struct connections *connections = calloc(1, sizeof *connections);

    if (connections == NULL) return TALLY_E_NO_MEMORY;
    (void)pthread_mutex_init(&connections->lock, NULL);
    *ret_connections = connections;
    return TALLY_OK;
}

void connections_free(struct connections *connections)
{
    if (connections == NULL) return;
    (void)pthread_mutex_destroy(&connections->lock);
    free(connections);
}

/* Under the lock. A NULL `link` finds a free slot. */
static struct connection *find_connection(struct connections *connections,
                                          const struct link *link)
{
    for (size_t i = 0; i < CONNECTIONS_MAX; i++)
        if (connections->links[i] == link) return &connections->all[i];
    return NULL;
}

/* Under the lock: return the longest idle connection with at least `unread_min` unread
 * bytes. */
static struct connection *oldest(struct connections *connections, size_t unread_min)
{
    struct connection *oldest = NULL;

    for (size_t i = 0; i < CONNECTIONS_MAX; i++) {
        struct connection *next = &connections->all[i];

        if (connections->links[i] == NULL || next->waiting + next->left < unread_min) continue;
        if (oldest == NULL || next->used < oldest->used) oldest = next;
    }
    return oldest;
}

/* Under the lock: select the connection of a full table that makes way for one from
 * `source`. */
static struct connection *replaced_by(struct connections *connections, uint64_t source)
{
    struct connection *own = NULL;
    size_t count = 0;

    for (size_t i = 0; i < CONNECTIONS_MAX; i++) {
        struct connection *next = &connections->all[i];

        if (next->source != source) continue;
        count++;
        if (own == NULL || next->used < own->used) own = next;
    }
    return count > CONNECTIONS_MAX / 2 ? own : oldest(connections, 0);
}

/* Under the lock: remove the connection and return its link. */
static struct link *remove_connection(struct connections *connections,
                                      struct connection *connection)
{
    struct link **slot = &connections->links[connection - connections->all];
    struct link *link = *slot;

    ASSERT(connections->unread >= connection->waiting + connection->left);
    connections->unread -= connection->waiting + connection->left;
    *connection = (struct connection){0};
    *slot = NULL;
    return link;
}

struct link *connections_add(struct connections *connections, struct link *link,
                             uint64_t source)
{
    struct link *victim = NULL;

    pthread_mutex_lock(&connections->lock);
    struct connection *slot = find_connection(connections, NULL);
    if (slot == NULL) {
        slot = replaced_by(connections, source);
        victim = remove_connection(connections, slot);
    }
    connections->links[slot - connections->all] = link;
    slot->source = source;
    slot->used = ++connections->turn;
    pthread_mutex_unlock(&connections->lock);
    return victim;
}

bool connections_remove(struct connections *connections, struct link *link)
{
    pthread_mutex_lock(&connections->lock);
    struct connection *connection = find_connection(connections, link);
    if (connection != NULL) (void)remove_connection(connections, connection);
    pthread_mutex_unlock(&connections->lock);
    return connection != NULL;
}

bool connections_request(struct connections *connections, struct link *link)
{
    pthread_mutex_lock(&connections->lock);
    struct connection *connection = find_connection(connections, link);
    const bool good = connection != NULL &&
                      connection->requests + connection->answers < CONNECTIONS_REQUESTS_MAX;
    if (good) {
        connection->requests++;
        connection->used = ++connections->turn;
    }
    pthread_mutex_unlock(&connections->lock);
    return good;
}

uint32_t connections_pending(struct connections *connections, struct link *link)
{
    pthread_mutex_lock(&connections->lock);
    const struct connection *connection = find_connection(connections, link);
    const uint32_t pending = connection == NULL ? 0 : connection->requests;
    pthread_mutex_unlock(&connections->lock);
    return pending;
}

void connections_answer(struct connections *connections, struct link *link, size_t size)
{
    pthread_mutex_lock(&connections->lock);
    struct connection *connection = find_connection(connections, link);
    if (connection != NULL) {
        ASSERT(connection->requests > 0);
        connection->requests--;
        connection->answers++;
        connection->waiting += size;
        connection->used = ++connections->turn;
        connections->unread += size;
    }
    pthread_mutex_unlock(&connections->lock);
}

void connections_sent(struct connections *connections, struct link *link)
{
    pthread_mutex_lock(&connections->lock);
    struct connection *connection = find_connection(connections, link);
    if (connection != NULL && connection->answers > 0) {
        connections->unread -= connection->left;
        connection->left = connection->waiting;
        connection->waiting = 0;
        connection->answers = 0;
    }
    pthread_mutex_unlock(&connections->lock);
}

struct link *connections_crowded(struct connections *connections)
{
    struct link *victim = NULL;

    pthread_mutex_lock(&connections->lock);
    if (connections->unread > CONNECTIONS_UNREAD_SIZE_MAX) {
        /* One must exist, because small responses cannot add up to the limit. */
        struct connection *connection = oldest(connections, CONNECTIONS_UNREAD_SIZE_SMALL);
        ASSERT(connection != NULL);
        victim = remove_connection(connections, connection);
    }
    pthread_mutex_unlock(&connections->lock);
    return victim;
}

struct link *connections_oldest(struct connections *connections)
{
    pthread_mutex_lock(&connections->lock);
    struct connection *connection = oldest(connections, 0);
    struct link *victim =
        connection == NULL ? NULL : remove_connection(connections, connection);
    pthread_mutex_unlock(&connections->lock);
    return victim;
}

_Static_assert(CONNECTIONS_MAX *CONNECTIONS_UNREAD_SIZE_SMALL < CONNECTIONS_UNREAD_SIZE_MAX,
               "only large answers make it crowded");

/* ---- the port -------------------------------------------------------------------------- */

enum { INJECTED_MAX = 4096 };

struct client_request {
    struct client_net *net;
    struct link *link; /* the link on which it arrived; NULL if it was injected */
    uint32_t number;
    struct buffer *bytes;
    void (*on_reply)(void *context, struct bytes response); /* if it was injected */
    void *context;
};

struct client_net {
    struct listener *listener;
    struct connections *connections;
    atomic_size_t held, held_size; /* requests, and their bytes */
    atomic_size_t injected;        /* those of them without a link */
    void (*on_request)(void *context, struct client_request *request);
    void (*on_left)(void *context, const struct reader *reader);
    void *context;
};

/* ---- links, on their threads ----------------------------------------------------------- */

/* Close and release a link that the connection table evicted, if any. */
static void hang_up(struct link *victim)
{
    if (victim != NULL) link_end(victim, "closed to free resources for other clients");
    link_release(victim);
}

static void release_reader(void *reader)
{
    reader_close(reader);
}

static bool attach_reader(struct link *link)
{
    const char *address = NULL;
    STACK_OF(X509) *chain = link_peer(link, &address);
    struct reader *reader = reader_open(chain, address);

    link_attach(link, reader, release_reader);
    return reader != NULL;
}

static void on_up(void *context, struct link *link)
{
    const struct client_net *net = context;

    /* A link that is not in the table cannot send requests. */
    if (net->on_left != NULL && !attach_reader(link))
        link_end(link, "out of memory");
    else
        hang_up(connections_add(net->connections, link_hold(link), link_source(link)));
}

/* Return true if the link may send another request. The client may already have read its
 * last responses before the sending threads recorded them as sent. */
static bool may_ask(const struct client_net *net, struct link *link)
{
    if (connections_request(net->connections, link)) return true;
    if (link_waiting(link) > 0) return false;
    connections_sent(net->connections, link);
    return connections_request(net->connections, link);
}

static void on_message(void *context, struct link *link, uint32_t number,
                       struct buffer *message)
{
    struct client_net *net = context;
    struct client_request *request = NULL;

    if (may_ask(net, link)) request = malloc(sizeof *request);
    if (request == NULL) {
        buffer_release(message);
        link_end(link, "the client sent too many concurrent requests");
        return;
    }
    *request = (struct client_request){
        .net = net, .link = link_hold(link), .number = number, .bytes = message};
    atomic_fetch_add(&net->held, 1);
    atomic_fetch_add(&net->held_size, message->size);
    net->on_request(net->context, request);
}

static void on_sent(void *context, struct link *link)
{
    connections_sent(((const struct client_net *)context)->connections, link);
}

static void on_down(void *context, struct link *link, const char *why)
{
    const struct client_net *net = context;

    (void)why;
    if (link_attached(link) != NULL) net->on_left(net->context, link_attached(link));
    if (connections_remove(net->connections, link)) link_release(link);
}

static bool on_crowded(void *context)
{
    struct link *victim = connections_oldest(((const struct client_net *)context)->connections);
    const bool found = victim != NULL;

    hang_up(victim);
    return found;
}

/* ---- opening and closing --------------------------------------------------------------- */

enum tally_err client_net_open(const struct client_net_config *config,
                               struct client_net **ret_net, struct tally_diag *diag)
{
    static const struct link_events events = {on_up, on_message, on_sent, on_down};
    struct client_net *net = calloc(1, sizeof *net);
    const char *ca =
        config->on_left != NULL && wire_url_tls(config->listen_url) ? WIRE_ASK : NULL;
    const struct listener_config listener = {.url = config->listen_url,
                                             .tls = {config->tls.cert, config->tls.key, ca},
                                             .message_max = LIMIT_REQUEST_SIZE,
                                             .events = &events,
                                             .crowded = on_crowded,
                                             .context = net};

    if (net == NULL) return TALLY_E_NO_MEMORY;
    net->on_request = config->on_request;
    net->on_left = config->on_left;
    net->context = config->context;
    enum tally_err err = connections_open(&net->connections);
    if (err == TALLY_OK) err = listener_open(&listener, &net->listener, diag);
    if (err != TALLY_OK) {
        client_net_close(net);
        return err;
    }
    *ret_net = net;
    return TALLY_OK;
}

void client_net_stop(struct client_net *net)
{
    if (net != NULL) listener_stop(net->listener);
}

void client_net_close(struct client_net *net)
{
    if (net == NULL) return;
    listener_close(net->listener);
    connections_free(net->connections);
    free(net);
}

/* ---- requests -------------------------------------------------------------------------- */

bool client_net_inject(struct client_net *net, struct bytes request,
                       void (*on_reply)(void *context, struct bytes response), void *context)
{
    if (request.size > LIMIT_REQUEST_SIZE || atomic_load(&net->injected) >= INJECTED_MAX)
        return false;
    struct client_request *injected = malloc(sizeof *injected);

    if (injected == NULL) return false;
    struct buffer *bytes = allocated(buffer_copy(request));
    *injected = (struct client_request){
        .net = net, .bytes = bytes, .on_reply = on_reply, .context = context};
    atomic_fetch_add(&net->injected, 1);
    atomic_fetch_add(&net->held, 1);
    atomic_fetch_add(&net->held_size, bytes->size);
    net->on_request(net->context, injected);
    return true;
}

bool client_request_injected(const struct client_request *request)
{
    return request->link == NULL;
}

struct bytes client_request_bytes(const struct client_request *request)
{
    return buffer_bytes(request->bytes);
}

void client_net_reply(struct client_request *request, struct bytes response)
{
    struct client_net *net = request->net;
    struct link *link = request->link;

    ASSERT(response.size <= LIMIT_RESPONSE_SIZE);
    atomic_fetch_sub(&net->held_size, request->bytes->size);
    atomic_fetch_sub(&net->held, 1);
    if (link == NULL) {
        atomic_fetch_sub(&net->injected, 1);
        request->on_reply(request->context, response);
    } else {
        connections_answer(net->connections, link, response.size);
        (void)link_send(link, request->number, response); /* or the client has gone away */
        if (link_waiting(link) == 0) connections_sent(net->connections, link);
        for (struct link *victim; (victim = connections_crowded(net->connections)) != NULL;)
            hang_up(victim);
    }
    buffer_release(request->bytes);
    link_release(link);
    free(request);
}

struct reader *client_request_reader(const struct client_request *request)
{
    return link_attached(request->link);
}

uint64_t client_request_source(const struct client_request *request)
{
    return request->link == NULL ? 0 : link_source(request->link);
}

uint32_t client_request_pending(const struct client_request *request)
{
    return request->link == NULL
               ? 0
               : connections_pending(request->net->connections, request->link);
}

size_t client_request_held_size(const struct client_request *request)
{
    return atomic_load(&request->net->held_size);
}

size_t client_net_held(const struct client_net *net)
{
    return atomic_load(&net->held);
}

uint16_t client_net_port(const struct client_net *net)
{
    return listener_port(net->listener);
}
