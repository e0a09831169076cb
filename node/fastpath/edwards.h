/* fastpath/edwards - Arithmetic on the Ed25519 curve (RFC 8032, section 5.1) with precomputed
 * tables, for verifying signatures.
 *
 * The running time depends on the values, so never pass a secret. Thread-safe. */
#ifndef FASTPATH_EDWARDS_H
#define FASTPATH_EDWARDS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    EDWARDS_DIGIT_BITS = 7,
    EDWARDS_DIGITS = 37, /* of a scalar below 2^253 */
    EDWARDS_MULTIPLES = 1 << (EDWARDS_DIGIT_BITS - 1),
};

/* A number below 2^255 - 19: limbs of 51 bits, the lowest first. */
struct edwards_field {
    uint64_t limb[5];
};

/* A point in precomputed form for addition: y + x, y - x, 2dxy. */
struct edwards_ready {
    struct edwards_field sum, difference, product;
};

/* Of a point P: multiple[i][k] is (k + 1) * 128^i * P. 284 KB. */
struct edwards_table {
    struct edwards_ready multiple[EDWARDS_DIGITS][EDWARDS_MULTIPLES];
};

/* Compute the table of the point whose canonical encoding is `point`. This takes as long as 16
 * verifications by libsodium. Returns false if `point` is not on the curve. */
bool edwards_table_make(const uint8_t point[32], struct edwards_table *ret_table);

/* The verification equation r = s*B - h*A, where B is the curve's base point. */
struct edwards_equation {
    const struct edwards_table *key; /* the multiples of A */
    const uint8_t *s, *r;            /* 32 bytes each; s is little-endian and below 2^253 */
    uint8_t h[32];                   /* encoded like s */
};
/* Return true if `r` is the canonical encoding of s*B - h*A and does not have small order. */
bool edwards_holds(const struct edwards_equation *equation);

#endif
