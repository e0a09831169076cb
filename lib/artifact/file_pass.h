/* file_pass - Reads a file once, from start to end, for two consumers.
 *
 * A sink receives every block. A parser meanwhile takes the parts that it needs from the same
 * blocks, so a concurrent writer cannot show different bytes to the two. Offsets and sizes are
 * in bytes. A pass belongs to one thread, but it may run its sink on a second one. */
#ifndef ARTIFACT_FILE_PASS_H
#define ARTIFACT_FILE_PASS_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

enum {
    PASS_BLOCK_SIZE = 256 * 1024, /* fits a core's cache, so the data is hashed from there */
    PASS_BLOCKS = 4,
    PASS_BUFFER_SIZE = PASS_BLOCKS * PASS_BLOCK_SIZE,
};

struct pass_sink {
    /* Receives the blocks in order, on either thread. */
    void (*consume)(void *context, struct bytes block);
    /* Is told of each block, on the thread of the pass. */
    void (*count)(void *context, uint64_t size);
    /* Reserves a processor for the rest of the pass. False: none is idle. */
    bool (*reserve_processor)(void *context);
    void *context;
};

/* Set the first four fields and zero the others. Always end with file_pass_finish(). */
struct file_pass {
    int fd;                       /* the pass neither closes it nor moves its position */
    uint64_t size;                /* that the file is expected to have */
    uint8_t *buffer;              /* PASS_BUFFER_SIZE bytes, borrowed */
    const struct pass_sink *sink; /* NULL: what the parser skips is not read */
    bool parser_is_busy;          /* the parser sets it if a second thread would save time */
    /* The other fields are private. */
    struct bytes rest;   /* of the current block */
    uint64_t end, ahead; /* of the bytes that were read, and of the requested read-ahead */
    int error;
    bool ended, reserved, threaded;
    pthread_t thread;
    pthread_mutex_t lock; /* guards the fields below */
    pthread_cond_t changed;
    struct bytes queue[PASS_BLOCKS];
    uint64_t queued, consumed; /* blocks */
    bool closed;
};

/* Returns the rest of the block that has the byte at `at`, which is valid until the next call.
 * It is empty at the end of the file and after an error. A block is full unless the file ends
 * in it. `at` must not be lower than in an earlier call. */
struct bytes file_pass_at(struct file_pass *pass, uint64_t at);

/* Gives the rest of the file to the sink, and waits for it. Returns 0 or an errno value. */
int file_pass_finish(struct file_pass *pass);

#endif
