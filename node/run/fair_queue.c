#include "run/fair_queue.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/assert.h"

struct list {
    struct fair_item *first, *last;
    size_t count;
    struct list *next; /* in turn */
};

struct fair_queue {
    uint64_t multiplier;  /* odd */
    pthread_mutex_t lock; /* guards all fields below */
    pthread_cond_t filled;
    bool closed;
    size_t count;
    struct list *first, *last; /* the lists that have items, in turn */
    struct list lists[FAIR_QUEUE_LISTS];
};

enum tally_err fair_queue_open(uint64_t seed, struct fair_queue **ret_queue)
{
    struct fair_queue *queue = calloc(1, sizeof *queue);

    if (queue == NULL) return TALLY_E_NO_MEMORY;
    queue->multiplier = seed | 1;
    (void)pthread_mutex_init(&queue->lock, NULL);
    (void)pthread_cond_init(&queue->filled, NULL);
    *ret_queue = queue;
    return TALLY_OK;
}

void fair_queue_free(struct fair_queue *queue)
{
    if (queue == NULL) return;
    ASSERT(queue->count == 0);
    (void)pthread_cond_destroy(&queue->filled);
    (void)pthread_mutex_destroy(&queue->lock);
    free(queue);
}

/* Under the lock: give a list the last turn. */
static void line_up(struct fair_queue *queue, struct list *list)
{
    list->next = NULL;
    *(queue->first == NULL ? &queue->first : &queue->last->next) = list;
    queue->last = list;
}

bool fair_queue_push(struct fair_queue *queue, uint64_t source, struct fair_item *item)
{
    /* Multiply-shift hashing uses the highest bits of the product. */
    struct list *list =
        &queue->lists[source * queue->multiplier / (UINT64_MAX / FAIR_QUEUE_LISTS + 1)];

    pthread_mutex_lock(&queue->lock);
    const bool taken = !queue->closed && queue->count < FAIR_QUEUE_ITEMS &&
                       list->count < FAIR_QUEUE_SOURCE_ITEMS;
    if (taken) {
        item->next = NULL;
        *(list->count == 0 ? &list->first : &list->last->next) = item;
        list->last = item;
        if (list->count++ == 0) line_up(queue, list);
        queue->count++;
    }
    pthread_mutex_unlock(&queue->lock);
    /* Signal after unlocking, or the woken thread would block on the lock at once. */
    if (taken) pthread_cond_signal(&queue->filled);
    return taken;
}

struct fair_item *fair_queue_pop(struct fair_queue *queue)
{
    struct fair_item *item = NULL;

    pthread_mutex_lock(&queue->lock);
    while (queue->first == NULL && !queue->closed)
        pthread_cond_wait(&queue->filled, &queue->lock);
    if (queue->first != NULL) {
        struct list *list = queue->first;

        item = list->first;
        list->first = item->next;
        queue->first = list->next;
        if (--list->count > 0) line_up(queue, list);
        queue->count--;
    }
    pthread_mutex_unlock(&queue->lock);
    return item;
}

void fair_queue_close(struct fair_queue *queue)
{
    if (queue == NULL) return;
    pthread_mutex_lock(&queue->lock);
    queue->closed = true;
    pthread_cond_broadcast(&queue->filled);
    pthread_mutex_unlock(&queue->lock);
}

size_t fair_queue_count(struct fair_queue *queue)
{
    pthread_mutex_lock(&queue->lock);
    const size_t count = queue->count;
    pthread_mutex_unlock(&queue->lock);
    return count;
}
