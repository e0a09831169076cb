#include "wire/byte_buffer.h"

#include <stdlib.h>
#include <string.h>

enum { FIRST_SIZE = 1024 };

void pile_put(struct pile *pile, const void *data, size_t size)
{
    if (pile->bad || size == 0) return;
    if (size > pile->room - pile->size) {
        size_t room = pile->room == 0 ? FIRST_SIZE : 2 * pile->room;

        while (room < pile->size + size) room *= 2;
        uint8_t *more = realloc(pile->data, room);
        if (more == NULL) {
            pile->bad = true;
            return;
        }
        pile->data = more;
        pile->room = room;
    }
    memcpy(pile->data + pile->size, data, size);
    pile->size += size;
}

void pile_clear(struct pile *pile)
{
    if (pile->room > PILE_KEEP_SIZE) pile_free(pile);
    pile->size = 0;
}

void pile_free(struct pile *pile)
{
    free(pile->data);
    *pile = (struct pile){0};
}
