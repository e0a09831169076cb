/* Formats the receipts that nodes issue. */
#include "base/assert.h"
#include "formats/note/tlogproof.h"
#include "formats/receipt/receipt.h"

enum tally_err receipt_format(const struct receipt_parts *parts, struct arena *arena,
                              struct bytes *ret_file)
{
    const struct bytes extra = proof_extra_encode(&parts->extra, arena);

    if (extra.data == NULL) return TALLY_E_NO_MEMORY;
    const size_t size_max =
        tlogproof_size_max(extra.size, parts->path_count, parts->checkpoint.size);
    uint8_t *data = arena_alloc(arena, size_max);
    if (data == NULL) return TALLY_E_NO_MEMORY;
    struct bytes_writer writer = bytes_writer(data, size_max);

    tlogproof_put(&writer, extra, parts->index, parts->path, parts->path_count,
                  parts->checkpoint);
    ASSERT(!writer.bad);
    *ret_file = bytes_of(data, writer.at);
    return TALLY_OK;
}
