#include "artifact/formats/onnx.h"

#include <string.h>

/* Tensors occur at any depth: in subgraphs, attributes and functions. Each names its file in a
 * protobuf message of the key "location" and a value, so this searches for that encoding. */
struct bytes onnx_next_location(struct bytes *rest)
{
    static const char key[] = "\x0a\x08location\x12";
    const uint8_t *end = rest->data + rest->size;
    const uint8_t *at = memmem(rest->data, rest->size, key, sizeof key - 1);

    if (at == NULL || (size_t)(end - at) <= sizeof key) return bytes_of(NULL, 0);
    at += sizeof key - 1;
    size_t size = *at++;

    if (size >= 0x80) size = size - 0x80 + ((size_t)*at++ << 7);
    if (size > (size_t)(end - at)) return bytes_of(NULL, 0);
    *rest = bytes_of(at + size, (size_t)(end - at) - size);
    return size > 2 && memcmp(at, "./", 2) == 0 ? bytes_of(at + 2, size - 2)
                                                : bytes_of(at, size);
}
