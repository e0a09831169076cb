/* byte_buffer - A growable byte buffer that is appended to and then consumed as a whole.
 *
 * Initialise it with {0}. It is not thread-safe. */
#ifndef WIRE_BYTE_BUFFER_H
#define WIRE_BYTE_BUFFER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct pile {
    uint8_t *data;
    size_t size, room;
    bool bad; /* an allocation failed, so the contents are invalid */
};

void pile_put(struct pile *pile, const void *data, size_t size);
/* Empty the buffer, and release its memory if it is larger than PILE_KEEP_SIZE. */
enum { PILE_KEEP_SIZE = 32 * 1024 };
void pile_clear(struct pile *pile);
void pile_free(struct pile *pile);

#endif
