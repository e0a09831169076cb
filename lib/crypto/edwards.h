/* crypto/edwards - the curve of Ed25519 (RFC 8032, 5.1), for what everybody may know.
 *
 * Time depends on the values: no secret may come here. Signatures are made by libsodium.
 * Thread-safe. */
#ifndef CRYPTO_EDWARDS_H
#define CRYPTO_EDWARDS_H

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

/* A point, made ready to be added: y + x, y - x, 2dxy. */
struct edwards_ready {
    struct edwards_field sum, difference, product;
};

/* Of a point P: multiple[i][k] is (k + 1) * 128^i * P. 284 KB. */
struct edwards_table {
    struct edwards_ready multiple[EDWARDS_DIGITS][EDWARDS_MULTIPLES];
};

/* The multiples of the point whose canonical encoding is `point`. Takes as long as 16
 * signatures need. False: it is no point. */
bool edwards_table_make(const uint8_t point[32], struct edwards_table *ret_table);

/* Is `r` the canonical encoding of s*B - h*A, and not of small order? B is the curve's base
 * point. */
struct edwards_equation {
    const struct edwards_table *key; /* the multiples of A */
    const uint8_t *s, *r;            /* 32 bytes each; s is little-endian and below 2^253 */
    uint8_t h[32];                   /* as s */
};
enum { EDWARDS_TOGETHER = 16 };
/* 1 to EDWARDS_TOGETHER of them, faster than one by one. */
void edwards_solve(const struct edwards_equation *equations, size_t count, bool *ret_hold);

#endif
