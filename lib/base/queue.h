/* base/queue - A bounded FIFO queue of pointers between threads.
 *
 * A push to a full queue fails; the queue never grows and never blocks the producer. The thread
 * that pops an item owns it. Thread-safe. */
#ifndef BASE_QUEUE_H
#define BASE_QUEUE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>

struct queue;

/* A queue of at most `capacity` items. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err queue_open(size_t capacity, struct queue **ret_queue);
/* Free an empty queue that no thread uses any more; NULL is accepted. */
void queue_free(struct queue *queue);

/* Append `item` (not NULL). False: the queue is full or closed, and the caller keeps the item.
 */
bool queue_push(struct queue *queue, void *item);
/* Take the oldest item, waiting at most `wait_ms` (UINT64_MAX: for ever); NULL when none came
 * in time, or when the queue is closed and empty. */
void *queue_pop(struct queue *queue, uint64_t wait_ms);
/* Reject all further pushes and wake all waiting threads. */
void queue_close(struct queue *queue);
/* Is the queue closed? It may still hold items. */
bool queue_closed(struct queue *queue);
/* Items in it at this moment. */
size_t queue_count(struct queue *queue);

#endif
