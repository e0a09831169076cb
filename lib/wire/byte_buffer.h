/* byte_buffer - A growable byte buffer that is appended to and then consumed as a whole.
 *
 * Initialise it with {0}. It is not thread-safe. */
#ifndef WIRE_BYTE_BUFFER_H
#define WIRE_BYTE_BUFFER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct byte_buffer {
    uint8_t *data;
    size_t size, capacity;
    bool bad; /* an allocation failed, so the contents are invalid */
};

void byte_buffer_put(struct byte_buffer *byte_buffer, const void *data, size_t size);
/* Empty the buffer, and release its memory if it is larger than BYTE_BUFFER_KEEP_SIZE. */
enum { BYTE_BUFFER_KEEP_SIZE = 32 * 1024 };
void byte_buffer_clear(struct byte_buffer *byte_buffer);
void byte_buffer_free(struct byte_buffer *byte_buffer);

#endif
