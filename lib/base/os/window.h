/* window - A buffered sequential reader for files of any size.
 *
 * It serves formats that must be parsed from start to end. After the end of the file or a read
 * error, a window does not advance. It belongs to one thread. */
#ifndef OS_WINDOW_H
#define OS_WINDOW_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { WINDOW_SIZE = 4096 };

struct window {
    int fd;        /* the window neither closes it nor moves its position */
    uint64_t size; /* of the file */
    uint64_t at;   /* offset of the next byte */
    uint64_t part_at;
    size_t part_size;
    uint8_t part[WINDOW_SIZE];
};

/* Read the next byte, or return -1 if there is none. */
int window_byte(struct window *window);
/* Skip `size` bytes. Returns false if fewer remain. */
bool window_pass(struct window *window, uint64_t size);
/* Read a little-endian number of `width` <= 8 bytes. */
bool window_number(struct window *window, uint32_t width, uint64_t *ret_value);

#endif
