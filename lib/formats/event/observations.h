/* observations - Constants about an endpoint's observations, which the rules and the clients
 * that record observations share. */
#ifndef EVENT_OBSERVATIONS_H
#define EVENT_OBSERVATIONS_H

#include <stdint.h>

#define RENEWAL_MAX_MS (366 * UINT64_C(86400000)) /* of `renew_within_ms` */

enum { ENDPOINT_SERVED_MAX = 1024 }; /* live artifacts; and as many observations */

/* From feature level 7 on, the oldest observation of a full endpoint moves to this replica. */
#define REPLICA_DISPLACED "displaced-replicas"

#endif
