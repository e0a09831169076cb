#include "base/os/window.h"

#include "base/os/file.h"

int window_byte(struct window *window)
{
    if (window->at >= window->size) return -1;
    if (window->at < window->part_at || window->at - window->part_at >= window->part_size) {
        const uint64_t left = window->size - window->at;
        const size_t size = left < WINDOW_SIZE ? (size_t)left : WINDOW_SIZE;

        window->part_size = 0;
        if (!file_read_at(window->fd, window->part, size, window->at)) return -1;
        window->part_at = window->at;
        window->part_size = size;
    }
    return window->part[window->at++ - window->part_at];
}

bool window_pass(struct window *window, uint64_t size)
{
    if (size > window->size - window->at) return false;
    window->at += size;
    return true;
}

bool window_number(struct window *window, uint32_t width, uint64_t *ret_value)
{
    uint64_t value = 0;

    for (uint32_t i = 0; i < width; i++) {
        const int c = window_byte(window);

        if (c < 0) return false;
        value |= (uint64_t)c << 8 * i;
    }
    *ret_value = value;
    return true;
}
