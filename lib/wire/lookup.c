#include "wire/lookup.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/limits.h"

struct lookup {
    char host[LIMIT_URL_SIZE + 1], port[8];
    struct lookup_addresses addresses; /* this field and the next are valid once `done` */
    const char *why;
    struct timer *timer; /* NULL: closed. This field and the next are guarded by the lock. */
    bool done;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

bool lookup_needed(const char *address)
{
    char host[LIMIT_URL_SIZE + 1];
    struct in_addr number;

    (void)snprintf(host, sizeof host, "%.*s", (int)strcspn(address, ":"), address);
    return host[0] != '[' && host[0] != '\0' && inet_pton(AF_INET, host, &number) != 1;
}

static void add(struct lookup *lookup, const struct addrinfo *info)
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
            add(lookup, info);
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

struct lookup *lookup_open(const char *address, struct timer *timer)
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

const struct lookup_addresses *lookup_result(struct lookup *lookup, const char **ret_why)
{
    pthread_mutex_lock(&lock);
    const bool done = lookup->done;
    pthread_mutex_unlock(&lock);
    if (!done) return NULL;
    *ret_why = lookup->why;
    return &lookup->addresses;
}

void lookup_close(struct lookup *lookup)
{
    if (lookup == NULL) return;
    pthread_mutex_lock(&lock);
    const bool done = lookup->done;
    lookup->timer = NULL;
    pthread_mutex_unlock(&lock);
    if (done) free(lookup);
}
