#include "artifact/formats/onnx.h"

enum { EXTERNAL_DATA_TAG = 13 << 3 | 2 }; /* of that field in a TensorProto */

/* Do the tag of `external_data` and a size of one or two bytes precede the entry? */
static bool is_of_tensor(const uint8_t *start, const uint8_t *entry)
{
    if (entry - start < 2) return false;
    return entry[-2] == EXTERNAL_DATA_TAG ||
           (entry[-2] >= 0x80 && entry - start > 2 && entry[-3] == EXTERNAL_DATA_TAG);
}

struct bytes onnx_next_location(struct bytes *rest, bool tensors_only)
{
    static const char key[] = "\x0a\x08location\x12";
    const uint8_t *end = rest->data + rest->size;
    const uint8_t *at = memmem(rest->data, rest->size, key, sizeof key - 1);

    while (at != NULL && tensors_only && !is_of_tensor(rest->data, at))
        at = memmem(at + 1, (size_t)(end - at) - 1, key, sizeof key - 1);
    if (at == NULL || (size_t)(end - at) <= sizeof key) return bytes_of(NULL, 0);
    at += sizeof key - 1;
    size_t size = *at++;

    if (size >= 0x80) size = size - 0x80 + ((size_t)*at++ << 7);
    if (size > (size_t)(end - at)) return bytes_of(NULL, 0);
    *rest = bytes_of(at + size, (size_t)(end - at) - size);
    return size > 2 && memcmp(at, "./", 2) == 0 ? bytes_of(at + 2, size - 2)
                                                : bytes_of(at, size);
}
