/* inflate_zstandard() of inflate.h, apart so that a verifier needs no Zstandard. */
#include <zstd.h>

#include "artifact/formats/inflate.h"

size_t inflate_zstandard(struct bytes packed, uint8_t *to, size_t to_size)
{
    const size_t size = ZSTD_decompress(to, to_size, packed.data, packed.size);

    return ZSTD_isError(size) != 0 ? 0 : size;
}
