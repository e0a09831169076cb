/* base/buffer - An immutable, reference-counted byte string.
 *
 * The log cache, the writer, several sends and the verify pool can hold one block at the same
 * time, each with its own reference. Thread-safe: the count is atomic, and the content does not
 * change once it is shared. */
#ifndef BASE_BUFFER_H
#define BASE_BUFFER_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include "base/bytes.h"

struct buffer {
    atomic_uint holders;
    size_t size;
    uint8_t data[];
};

/* Allocate an uninitialised buffer of `size` bytes with one reference. Returns NULL if out of
 * memory. */
struct buffer *buffer_new(size_t size);
/* The same with a copy of `bytes`. */
struct buffer *buffer_copy(struct bytes bytes);
/* Add a reference and return `buffer`. */
struct buffer *buffer_hold(struct buffer *buffer);
/* Drop a reference; the last one frees the buffer. NULL is accepted. */
void buffer_release(struct buffer *buffer);
/* Return the content, which is valid while the caller holds a reference. */
struct bytes buffer_bytes(const struct buffer *buffer);

#endif
