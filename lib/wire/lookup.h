/* lookup - Resolves a host name to all of its addresses in the background.
 *
 * NNG's resolver returns only the first address. Each lookup has its own thread, because
 * getaddrinfo() can block for a long time and cannot be cancelled. */
#ifndef WIRE_LOOKUP_H
#define WIRE_LOOKUP_H

#include <stdbool.h>
#include <stddef.h>

#include "wire/timer.h"

enum { LOOKUP_ADDRESSES_MAX = 32, LOOKUP_ADDRESS_SIZE = 80 };

struct lookup_addresses {
    char at[LOOKUP_ADDRESSES_MAX][LOOKUP_ADDRESS_SIZE]; /* "IPV4:PORT" or "[IPV6]:PORT" */
    size_t count;
};

struct lookup;

/* Return true if the host in `address`, which is "HOST:PORT", is not an IP address. */
bool lookup_needed(const char *address);
/* Start to resolve `address`. `timer` fires when the lookup ends, and must stay open until
 * lookup_close(). Returns NULL if memory or threads have run out. */
struct lookup *lookup_open(const char *address, struct timer *timer);
/* Return the addresses in the resolver's order, or NULL while the lookup is in progress. If
 * there are none, *ret_why is the reason. Both are valid until lookup_close(). */
const struct lookup_addresses *lookup_result(struct lookup *lookup, const char **ret_why);
/* Release the lookup without waiting for it. NULL is accepted. */
void lookup_close(struct lookup *lookup);

#endif
