/* With a second thread, the blocks of the buffer form a ring. A block is overwritten only after
 * the sink has consumed it and the parser has asked for a later one. */
#include "artifact/file_pass.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/assert.h"

enum {
    AHEAD_SIZE = 8 * 1024 * 1024,      /* read-ahead requested from the kernel */
    THREAD_PAYS_SIZE = 2 * 1024 * 1024 /* for less, a thread costs more than it saves */
};

/* ---- the sink's thread ------------------------------------------------------------------- */

static void *consume_queue(void *context)
{
    struct file_pass *pass = context;

    pthread_mutex_lock(&pass->lock);
    while (!pass->closed || pass->consumed < pass->queued) {
        if (pass->consumed == pass->queued) {
            pthread_cond_wait(&pass->changed, &pass->lock);
            continue;
        }
        const struct bytes block = pass->queue[pass->consumed % PASS_BLOCKS];

        pthread_mutex_unlock(&pass->lock);
        pass->sink->consume(pass->sink->context, block);
        pthread_mutex_lock(&pass->lock);
        pass->consumed++;
        pthread_cond_signal(&pass->changed);
    }
    pthread_mutex_unlock(&pass->lock);
    return NULL;
}

/* A processor may become idle at any time, when another file is finished. */
static void consider_thread(struct file_pass *pass)
{
    if (!pass->parser_is_busy || pass->reserved || pass->end + THREAD_PAYS_SIZE > pass->size)
        return;
    pass->reserved = pass->sink->reserve_processor(pass->sink->context);
    if (!pass->reserved) return;
    pthread_mutex_init(&pass->lock, NULL);
    pthread_cond_init(&pass->changed, NULL);
    pass->threaded = pthread_create(&pass->thread, NULL, consume_queue, pass) == 0;
}

static uint8_t *wait_for_free_block(struct file_pass *pass)
{
    if (!pass->threaded) return pass->buffer;
    pthread_mutex_lock(&pass->lock);
    while (pass->queued - pass->consumed == PASS_BLOCKS)
        pthread_cond_wait(&pass->changed, &pass->lock);
    uint8_t *block = pass->buffer + (size_t)(pass->queued % PASS_BLOCKS) * PASS_BLOCK_SIZE;

    pthread_mutex_unlock(&pass->lock);
    return block;
}

static void give_to_sink(struct file_pass *pass, struct bytes block)
{
    if (pass->threaded) {
        pthread_mutex_lock(&pass->lock);
        pass->queue[pass->queued++ % PASS_BLOCKS] = block;
        pthread_cond_signal(&pass->changed);
        pthread_mutex_unlock(&pass->lock);
    } else {
        pass->sink->consume(pass->sink->context, block);
    }
    pass->sink->count(pass->sink->context, block.size);
}

/* ---- reading ----------------------------------------------------------------------------- */

static void read_ahead(struct file_pass *pass)
{
    if (pass->end + AHEAD_SIZE / 2 < pass->ahead || pass->ahead >= pass->size) return;
    (void)posix_fadvise(pass->fd, (off_t)pass->ahead, AHEAD_SIZE, POSIX_FADV_WILLNEED);
    pass->ahead += AHEAD_SIZE;
}

static void read_block(struct file_pass *pass)
{
    if (pass->sink != NULL) {
        read_ahead(pass);
        consider_thread(pass);
    }
    uint8_t *block = wait_for_free_block(pass);
    size_t size = 0;

    while (size < PASS_BLOCK_SIZE && !pass->ended) {
        const ssize_t got =
            pread(pass->fd, block + size, PASS_BLOCK_SIZE - size, (off_t)(pass->end + size));

        if (got < 0 && errno == EINTR) continue;
        if (got < 0) pass->error = errno;
        if (got > 0) size += (size_t)got;
        pass->ended = got <= 0;
    }
    pass->rest = bytes_of(block, size);
    pass->end += size;
    if (pass->sink != NULL && size > 0) give_to_sink(pass, pass->rest);
}

struct bytes file_pass_at(struct file_pass *pass, uint64_t at)
{
    ASSERT(at >= pass->end - pass->rest.size);
    if (pass->sink == NULL && at > pass->end && !pass->ended) pass->end = at;
    while (at >= pass->end && !pass->ended) read_block(pass);
    if (at >= pass->end) return bytes_of("", 0);
    const size_t size = (size_t)(pass->end - at);

    return bytes_of(pass->rest.data + (pass->rest.size - size), size);
}

int file_pass_finish(struct file_pass *pass)
{
    pass->parser_is_busy = false;
    while (pass->sink != NULL && !pass->ended) read_block(pass);
    if (pass->threaded) {
        pthread_mutex_lock(&pass->lock);
        pass->closed = true;
        pthread_cond_signal(&pass->changed);
        pthread_mutex_unlock(&pass->lock);
        pthread_join(pass->thread, NULL);
    }
    if (pass->reserved) {
        pthread_cond_destroy(&pass->changed);
        pthread_mutex_destroy(&pass->lock);
    }
    return pass->error;
}
