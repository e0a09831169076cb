#include "artifact/formats/floats.h"

#include <endian.h>
#include <string.h>

#include "base/count.h"

/* Multiplying a pattern by one of these repeats it. */
#define EACH_8  UINT64_C(0x0101010101010101)
#define EACH_16 UINT64_C(0x0001000100010001)
#define EACH_32 UINT64_C(0x0000000100000001)
#define EACH_64 UINT64_C(1)
#define PATTERNS(width, mask, wild, one)                                                       \
    EACH_##width, EACH_##width << ((width) - 1), (mask) * EACH_##width, (wild) * EACH_##width, \
        (one) * EACH_##width

static const struct float_type types[] = {
    {"F64", 64, PATTERNS(64, 0x7ff0000000000000, 0x7ff0000000000000, 0x3ff0000000000000)},
    {"F32", 32, PATTERNS(32, 0x7f800000, 0x7f800000, 0x3f800000)},
    {"C64", 64, PATTERNS(32, 0x7f800000, 0x7f800000, 0)},
    {"F16", 16, PATTERNS(16, 0x7c00, 0x7c00, 0x3c00)},
    {"BF16", 16, PATTERNS(16, 0x7f80, 0x7f80, 0x3f80)},
    {"F8_E5M2", 8, PATTERNS(8, 0x7c, 0x7c, 0x3c)},
    /* The other types of 8 bits have no infinity, and only one or two patterns for NaN. */
    {"F8_E4M3", 8, PATTERNS(8, 0x7f, 0x7f, 0x38)},
    {"F8_E4M3FNUZ", 8, PATTERNS(8, 0xff, 0x80, 0x40)},
    {"F8_E5M2FNUZ", 8, PATTERNS(8, 0xff, 0x80, 0x40)},
    {"F8_E8M0", 8, PATTERNS(8, 0xff, 0xff, 0x7f)},
    {.name = "F6_E2M3", .bits = 6},
    {.name = "F6_E3M2", .bits = 6},
    {.name = "F4", .bits = 4},
};

const struct float_type *floats_type(struct bytes dtype)
{
    for (size_t i = 0; i < COUNT(types); i++)
        if (bytes_equal(dtype, text_bytes(types[i].name))) return &types[i];
    return nullptr;
}

/* The result has a bit of `highest` exactly if a number in the word is not finite. Subtracting
 * 1 from each number borrows first at a number that is 0. */
static uint64_t wild_bits(const struct float_type *type, uint64_t word)
{
    const uint64_t difference = (word & type->mask) ^ type->wild;

    return (difference - type->lowest) & ~difference;
}

void floats_scan(const struct float_type *type, struct bytes data, struct floats_found *found)
{
    const size_t rest = data.size % sizeof(uint64_t), whole = data.size - rest;
    uint64_t set = bytes_little(data.data + whole, rest);
    uint64_t wild = wild_bits(type, set);

    for (size_t at = 0; at < whole; at += sizeof(uint64_t)) {
        uint64_t word;

        memcpy(&word, data.data + at, sizeof word);
        set |= le64toh(word);
        wild |= wild_bits(type, le64toh(word));
    }
    found->not_finite |= (wild & type->highest) != 0;
    found->not_zero |= (set & ~type->highest) != 0;
    found->negative |= (set & type->highest) != 0;
}
