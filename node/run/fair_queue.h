/* fair_queue - A bounded queue between threads that serves its sources in turn.
 *
 * Each source, such as a client address, has its own FIFO list, and a pop takes one item from
 * the next source that has any. The first item of a source therefore waits for at most one item
 * of each other source. Sources are hashed to FAIR_QUEUE_LISTS lists, and those that collide
 * share one. The thread that pops an item owns it. Thread-safe. */
#ifndef RUN_FAIR_QUEUE_H
#define RUN_FAIR_QUEUE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>

enum {
    FAIR_QUEUE_LISTS = 4096,
    FAIR_QUEUE_SOURCE_ITEMS = 8 * 1024, /* the limit for one source */
    FAIR_QUEUE_ITEMS = 64 * 1024,
};

/* The first member of each queued struct. It belongs to the queue. */
struct fair_item {
    struct fair_item *next;
};

struct fair_queue;

/* `seed` selects the hash function. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err fair_queue_open(uint64_t seed, struct fair_queue **ret_queue);
/* Free an empty queue that no thread uses any more. NULL is accepted. */
void fair_queue_free(struct fair_queue *queue);

/* Append an item without blocking. Returns false, and the caller keeps the item, if the queue
 * is closed or a limit is reached. */
bool fair_queue_push(struct fair_queue *queue, uint64_t source, struct fair_item *item);
/* Wait for the next item. Returns NULL once the queue is closed and empty. */
struct fair_item *fair_queue_pop(struct fair_queue *queue);
/* Reject all further pushes and wake all waiting threads. NULL is accepted. */
void fair_queue_close(struct fair_queue *queue);
size_t fair_queue_count(struct fair_queue *queue);

#endif
