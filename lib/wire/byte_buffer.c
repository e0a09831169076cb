#include "wire/byte_buffer.h"

#include <stdlib.h>
#include <string.h>

enum { FIRST_SIZE = 1024 };

void byte_buffer_put(struct byte_buffer *byte_buffer, const void *data, size_t size)
{
    if (byte_buffer->bad || size == 0) return;
    if (size > byte_buffer->capacity - byte_buffer->size) {
        size_t capacity = byte_buffer->capacity == 0 ? FIRST_SIZE : 2 * byte_buffer->capacity;

        while (capacity < byte_buffer->size + size) capacity *= 2;
        uint8_t *more = realloc(byte_buffer->data, capacity);
        if (more == NULL) {
            byte_buffer->bad = true;
            return;
        }
        byte_buffer->data = more;
        byte_buffer->capacity = capacity;
    }
    memcpy(byte_buffer->data + byte_buffer->size, data, size);
    byte_buffer->size += size;
}

void byte_buffer_clear(struct byte_buffer *byte_buffer)
{
    if (byte_buffer->capacity > BYTE_BUFFER_KEEP_SIZE) byte_buffer_free(byte_buffer);
    byte_buffer->size = 0;
}

void byte_buffer_free(struct byte_buffer *byte_buffer)
{
    free(byte_buffer->data);
    *byte_buffer = (struct byte_buffer){0};
}
