#include "net/connections.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/assert.h"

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
static struct connection *find(struct connections *connections, const struct link *link)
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
static struct link *forget(struct connections *connections, struct connection *connection)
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
    struct connection *slot = find(connections, NULL);
    if (slot == NULL) {
        slot = replaced_by(connections, source);
        victim = forget(connections, slot);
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
    struct connection *connection = find(connections, link);
    if (connection != NULL) (void)forget(connections, connection);
    pthread_mutex_unlock(&connections->lock);
    return connection != NULL;
}

bool connections_request(struct connections *connections, struct link *link)
{
    pthread_mutex_lock(&connections->lock);
    struct connection *connection = find(connections, link);
    const bool good = connection != NULL &&
                      connection->requests + connection->answers < CONNECTIONS_REQUESTS_MAX;
    if (good) {
        connection->requests++;
        connection->used = ++connections->turn;
    }
    pthread_mutex_unlock(&connections->lock);
    return good;
}

void connections_answer(struct connections *connections, struct link *link, size_t size)
{
    pthread_mutex_lock(&connections->lock);
    struct connection *connection = find(connections, link);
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
    struct connection *connection = find(connections, link);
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
        victim = forget(connections, connection);
    }
    pthread_mutex_unlock(&connections->lock);
    return victim;
}

struct link *connections_oldest(struct connections *connections)
{
    pthread_mutex_lock(&connections->lock);
    struct connection *connection = oldest(connections, 0);
    struct link *victim = connection == NULL ? NULL : forget(connections, connection);
    pthread_mutex_unlock(&connections->lock);
    return victim;
}

_Static_assert(CONNECTIONS_MAX *CONNECTIONS_UNREAD_SIZE_SMALL < CONNECTIONS_UNREAD_SIZE_MAX,
               "only large answers make it crowded");
