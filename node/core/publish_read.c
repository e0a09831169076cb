#include "core/publish_internal.h"

uint32_t publish_position(const struct publish *publish, uint32_t id)
{
    uint32_t position = 0;

    while (position < publish->signers_count && publish->signers[position].id != id) position++;
    return position;
}

struct buffer *publish_take_change(struct publish *publish, uint64_t *ret_size)
{
    struct buffer *note = publish->change_note;

    *ret_size = publish->change_note_size;
    publish->change_note = NULL;
    return note;
}

bool publish_settled(const struct publish *publish)
{
    return !publish->changing;
}

uint64_t publish_signed_by(const struct publish *publish, uint32_t member)
{
    const uint32_t position = publish_position(publish, member);
    uint64_t size = 0;

    if (position == publish->signers_count) return 0;
    const struct ahead *kept = &publish->kept[position];
    if (kept->count > 0) size = kept->items[kept->count - 1].size;
    for (size_t k = 0; k < CANDIDATES; k++) {
        const struct candidate *candidate = &publish->candidates[k];

        if (candidate->given[position] && candidate->size > size) size = candidate->size;
    }
    return size;
}

const struct publish_config *publish_now(const struct publish *publish)
{
    return &publish->config;
}

uint64_t publish_size(const struct publish *publish)
{
    return publish->published_size;
}

const struct buffer *publish_find(const struct publish *publish, uint64_t index,
                                  uint32_t cosignatures_min)
{
    const struct candidate *best = NULL;

    for (size_t i = 0; i < CANDIDATES; i++) {
        const struct candidate *candidate = &publish->candidates[i];

        if (candidate->note == NULL || candidate->size <= index) continue;
        if (candidate->given_count < cosignatures_min) continue;
        if (best == NULL || candidate->size > best->size) best = candidate;
    }
    return best == NULL ? NULL : best->note;
}
