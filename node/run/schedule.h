/* schedule - Decides which threads serve a client request, so that one client's flood cannot
 * delay the checks of the others.
 *
 * Each class of request has its own queue (fair_queue.h) and threads. A check therefore never
 * waits for a thread that verifies a batch or reads a page of the log. The functions are
 * pure. */
#ifndef RUN_SCHEDULE_H
#define RUN_SCHEDULE_H

#include "client/rpc/rpc.h"

enum schedule_class {
    SCHEDULE_QUERIES,      /* checks and other small lookups */
    SCHEDULE_ASKS,         /* requests that need signatures verified or rules evaluated */
    SCHEDULE_READS,        /* requests whose response may have megabytes */
    SCHEDULE_LARGE_PROOFS, /* checks with `large_proof`, once they have been decoded */
    SCHEDULE_CLASSES,
};

enum {
    SCHEDULE_QUERY_SIZE_MAX = 16 * 1024,           /* bytes; a larger request is not a query */
    SCHEDULE_HELD_SIZE_MAX = 128 * 1024 * 1024,    /* bytes of unanswered requests */
    SCHEDULE_HELD_SIZE_RESERVE = 64 * 1024 * 1024, /* further bytes that only queries may use */
};

/* Return the class of a request of this kind and size in bytes. */
enum schedule_class schedule_class_of(enum rpc_kind kind, size_t size);

enum schedule_arrival {
    SCHEDULE_REFUSE,     /* answer E_BUSY */
    SCHEDULE_ENQUEUE,    /* add it to the queue of its class */
    SCHEDULE_BEGIN_READ, /* start its read round at once; it is queued when that has ended */
};
/* Decide about an encoded request that has just arrived. `held_size` is the size in bytes of
 * all unanswered requests. */
enum schedule_arrival schedule_arrival(struct bytes request, size_t held_size);

#endif
