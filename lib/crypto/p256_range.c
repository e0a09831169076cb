/* The ranges of P-256 scalars (p256.h), which need no library. */
#include <string.h>

#include "crypto/p256.h"

enum { NUMBER_BYTES = P256_SECRET_BYTES };

/* The group order n, and n / 2 rounded down. */
static const uint8_t order[NUMBER_BYTES] = {0xff, 0xff, 0xff, 0xff, 0x00, 0x00, 0x00, 0x00,
                                            0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff,
                                            0xbc, 0xe6, 0xfa, 0xad, 0xa7, 0x17, 0x9e, 0x84,
                                            0xf3, 0xb9, 0xca, 0xc2, 0xfc, 0x63, 0x25, 0x51};
static const uint8_t half_order[NUMBER_BYTES] = {
    0x7f, 0xff, 0xff, 0xff, 0x80, 0x00, 0x00, 0x00, 0x7f, 0xff, 0xff,
    0xff, 0xff, 0xff, 0xff, 0xff, 0xde, 0x73, 0x7d, 0x56, 0xd3, 0x8b,
    0xcf, 0x42, 0x79, 0xdc, 0xe5, 0x61, 0x7e, 0x31, 0x92, 0xa8};

bool p256_is_scalar(const uint8_t number[P256_SECRET_BYTES])
{
    static const uint8_t zero[NUMBER_BYTES];

    return memcmp(number, zero, NUMBER_BYTES) != 0 && memcmp(number, order, NUMBER_BYTES) < 0;
}

static bool is_high(const uint8_t s[NUMBER_BYTES])
{
    return memcmp(s, half_order, NUMBER_BYTES) > 0;
}

bool p256_is_canonical(const uint8_t signature[P256_SIGNATURE_BYTES])
{
    const uint8_t *s = signature + NUMBER_BYTES;

    return p256_is_scalar(signature) && p256_is_scalar(s) && !is_high(s);
}

void p256_normalise(uint8_t signature[P256_SIGNATURE_BYTES])
{
    uint8_t *s = signature + NUMBER_BYTES;
    int borrow = 0;

    if (!p256_is_scalar(s) || !is_high(s)) return;
    for (size_t i = NUMBER_BYTES; i-- > 0;) {
        const int difference = order[i] - s[i] - borrow;

        borrow = difference < 0;
        s[i] = (uint8_t)difference;
    }
}
