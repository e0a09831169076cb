#include "governance/state/corrections.h"

enum tally_err corrections_add(struct arena *arena, struct corrections *corrections,
                               const struct correction *correction)
{
    struct correction *items =
        arena_grow(arena, corrections->items, corrections->count, sizeof *items);

    if (items == NULL) return TALLY_E_NO_MEMORY;
    items[corrections->count++] = *correction;
    corrections->items = items;
    return TALLY_OK;
}

void value_corrections(struct value_reader *reader, struct corrections *ret_corrections)
{
    ret_corrections->items =
        value_list(reader, sizeof *ret_corrections->items, &ret_corrections->count);
    for (uint32_t i = 0; i < ret_corrections->count; i++) {
        struct correction *correction = &ret_corrections->items[i];

        correction->index = bytes_get_u64(&reader->bytes);
        correction->licence = value_string(reader);
        correction->kind = bytes_get_u8(&reader->bytes);
    }
}

void value_put_corrections(struct bytes_writer *writer, const struct corrections *corrections)
{
    value_put_count(writer, corrections->count);
    for (uint32_t i = 0; i < corrections->count; i++) {
        bytes_put_u64(writer, corrections->items[i].index);
        value_put_string(writer, corrections->items[i].licence);
        bytes_put_u8(writer, corrections->items[i].kind);
    }
}
