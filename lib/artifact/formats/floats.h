/* floats - The bit patterns of the floating-point types of safetensors, whose names the GGUF
 * reader uses too. Thread-safe: no shared state. */
#ifndef ARTIFACT_FLOATS_H
#define ARTIFACT_FLOATS_H

#include <stdint.h>

#include "base/bytes.h"

/* Each pattern is repeated to fill a little-endian word of 64 bits. */
struct float_type {
    const char *name;
    uint32_t bits;       /* of one element */
    uint64_t lowest;     /* the lowest bit of each number */
    uint64_t highest;    /* the highest bit of each number, which is usually its sign */
    uint64_t mask, wild; /* a number is NaN or infinite if its bits in `mask` equal `wild` */
    uint64_t one;        /* the number 1 */
};

/* Returns NULL for another type. F4 and F6 have only finite values, and only `bits` is set. */
const struct float_type *floats_type(struct bytes dtype);

/* What some numbers have been found to hold. It starts as zeros. */
struct floats_found {
    bool not_finite;
    bool not_zero;
    bool negative;
};

/* Examine whole elements of a type, and add the result to `found`. */
void floats_scan(const struct float_type *type, struct bytes data, struct floats_found *found);

#endif
