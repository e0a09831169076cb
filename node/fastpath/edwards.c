/* Design notes
 * - Points have extended coordinates (x = X/Z, y = Y/Z, xy = T/Z): the formulas of Hisil,
 *   Wong, Carter and Dawson of 2008. They hold for all pairs of points: no case is special.
 * - With a table of both points' multiples a signature takes 74 additions; without one it
 *   takes 250 doublings more.
 * - Limbs may grow between two products: a product's limbs are below 2^51 + 2^13, a sum's or
 *   a difference's below 2^54, and two such numbers can be multiplied. */
#include "fastpath/edwards.h"

#include <endian.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

typedef struct edwards_field field;
typedef unsigned __int128 wide;

struct point {
    field x, y, z, t;
};

enum { LIMBS = 5, LIMB_BITS = 51 };
#define LIMB_MASK ((UINT64_C(1) << LIMB_BITS) - 1)

static const field zero = {{0}}, one = {{1}};

/* Constants of the curve, and its base point's multiples: made at first use. */
static pthread_once_t once = PTHREAD_ONCE_INIT;
static field curve_d, twice_d, root_of_minus_one;
static struct edwards_table base;

/* ---- numbers modulo 2^255 - 19 --------------------------------------------------------- */

/* Loops are unrolled, because gcc would otherwise vectorise them and stall on memory. */
static inline field plus(field a, field b)
{
#pragma GCC unroll 5
    for (int i = 0; i < LIMBS; i++) a.limb[i] += b.limb[i];
    return a;
}

/* Four times the modulus is added: no limb falls below zero. */
static inline field minus(field a, field b)
{
    a.limb[0] += 4 * (LIMB_MASK - 18) - b.limb[0];
#pragma GCC unroll 4
    for (int i = 1; i < LIMBS; i++) a.limb[i] += 4 * LIMB_MASK - b.limb[i];
    return a;
}

static inline field carried(wide a, wide b, wide c, wide d, wide e)
{
    field r;

    b += (uint64_t)(a >> LIMB_BITS);
    c += (uint64_t)(b >> LIMB_BITS);
    d += (uint64_t)(c >> LIMB_BITS);
    e += (uint64_t)(d >> LIMB_BITS);
    r.limb[0] = ((uint64_t)a & LIMB_MASK) + 19 * (uint64_t)(e >> LIMB_BITS);
    r.limb[1] = ((uint64_t)b & LIMB_MASK) + (r.limb[0] >> LIMB_BITS);
    r.limb[0] &= LIMB_MASK;
    r.limb[2] = (uint64_t)c & LIMB_MASK;
    r.limb[3] = (uint64_t)d & LIMB_MASK;
    r.limb[4] = (uint64_t)e & LIMB_MASK;
    return r;
}

static inline field times(field x, field y)
{
    const wide a = x.limb[0], b = x.limb[1], c = x.limb[2], d = x.limb[3], e = x.limb[4];
    const uint64_t *m = y.limb;
    const uint64_t n[LIMBS] = {0, 19 * m[1], 19 * m[2], 19 * m[3], 19 * m[4]};

    return carried(a * m[0] + b * n[4] + c * n[3] + d * n[2] + e * n[1],
                   a * m[1] + b * m[0] + c * n[4] + d * n[3] + e * n[2],
                   a * m[2] + b * m[1] + c * m[0] + d * n[4] + e * n[3],
                   a * m[3] + b * m[2] + c * m[1] + d * m[0] + e * n[4],
                   a * m[4] + b * m[3] + c * m[2] + d * m[1] + e * m[0]);
}

/* x^(2^count) */
static inline field squared(field x, int count)
{
    for (; count > 0; count--) {
        const wide a = x.limb[0], b = x.limb[1], c = x.limb[2];
        const uint64_t d = x.limb[3], e = x.limb[4], d19 = 19 * d, e19 = 19 * e;

        x = carried(a * x.limb[0] + 2 * b * e19 + 2 * c * d19,
                    2 * a * x.limb[1] + 2 * c * e19 + (wide)d * d19,
                    2 * a * x.limb[2] + b * x.limb[1] + 2 * (wide)d * e19,
                    2 * a * d + 2 * b * x.limb[2] + (wide)e * e19,
                    2 * a * e + 2 * b * d + c * x.limb[2]);
    }
    return x;
}

/* x^(2^250 - 1), and x^11 */
static field long_power(field x, field *ret_11)
{
    const field x9 = times(squared(x, 3), x);
    const field x11 = times(squared(x, 1), x9);
    const field ones5 = times(squared(x11, 1), x9); /* x^(2^5 - 1), and so on */
    const field ones10 = times(squared(ones5, 5), ones5);
    const field ones20 = times(squared(ones10, 10), ones10);
    const field ones40 = times(squared(ones20, 20), ones20);
    const field ones50 = times(squared(ones40, 10), ones10);
    const field ones100 = times(squared(ones50, 50), ones50);
    const field ones200 = times(squared(ones100, 100), ones100);

    *ret_11 = x11;
    return times(squared(ones200, 50), ones50);
}

/* 1 / x = x^(2^255 - 21). The result for 0 is 0. */
static field inverse(field x)
{
    field x11;
    const field power = long_power(x, &x11);

    return times(squared(power, 5), x11);
}

/* x^(2^252 - 3): most of a square root. */
static field root_power(field x)
{
    field x11;

    return times(squared(long_power(x, &x11), 2), x);
}

/* Invert `count` non-zero numbers with a single inversion. */
static void inverses(const field *x, size_t count, field *ret_inverses)
{
    field all = one;

    for (size_t i = 0; i < count; i++) {
        ret_inverses[i] = all; /* the product of those before it */
        all = times(all, x[i]);
    }
    all = inverse(all);
    for (size_t i = count; i-- > 0;) {
        ret_inverses[i] = times(ret_inverses[i], all);
        all = times(all, x[i]);
    }
}

static field field_read(const uint8_t from[32])
{
    uint64_t w[4];

    memcpy(w, from, sizeof w);
    for (int i = 0; i < 4; i++) w[i] = le64toh(w[i]);
    return (field){{w[0] & LIMB_MASK, (w[0] >> 51 | w[1] << 13) & LIMB_MASK,
                    (w[1] >> 38 | w[2] << 26) & LIMB_MASK,
                    (w[2] >> 25 | w[3] << 39) & LIMB_MASK, w[3] >> 12 & LIMB_MASK}};
}

static void carry_once(field *x)
{
    for (int i = 0; i + 1 < LIMBS; i++) {
        x->limb[i + 1] += x->limb[i] >> LIMB_BITS;
        x->limb[i] &= LIMB_MASK;
    }
}

/* Write the canonical encoding, which is below the modulus. */
static void field_write(field x, uint8_t ret_bytes[32])
{
    uint64_t over;

    for (int i = 0; i < 2; i++) {
        carry_once(&x);
        x.limb[0] += 19 * (x.limb[4] >> LIMB_BITS);
        x.limb[4] &= LIMB_MASK;
    }
    /* x is below twice the modulus. Subtract the modulus if x is at least as large. */
    over = 19;
    for (int i = 0; i < LIMBS; i++) over = (x.limb[i] + over) >> LIMB_BITS;
    x.limb[0] += 19 * over;
    carry_once(&x);
    x.limb[4] &= LIMB_MASK;

    const uint64_t w[4] = {
        htole64(x.limb[0] | x.limb[1] << 51), htole64(x.limb[1] >> 13 | x.limb[2] << 38),
        htole64(x.limb[2] >> 26 | x.limb[3] << 25), htole64(x.limb[3] >> 39 | x.limb[4] << 12)};
    memcpy(ret_bytes, w, sizeof w);
}

static bool same(field a, field b)
{
    uint8_t in_a[32], in_b[32];

    field_write(a, in_a);
    field_write(b, in_b);
    return memcmp(in_a, in_b, sizeof in_a) == 0;
}

static bool odd(field x)
{
    uint8_t bytes[32];

    field_write(x, bytes);
    return (bytes[0] & 1) != 0;
}

/* ---- points ---------------------------------------------------------------------------- */

static inline struct point point_of(field e, field f, field g, field h)
{
    return (struct point){times(e, f), times(g, h), times(f, g), times(e, h)};
}

/* p + q, or p - q. Negating a point swaps its sum and difference. */
static inline struct point with(struct point p, const struct edwards_ready *q, bool negative)
{
    const field a = times(minus(p.y, p.x), *(negative ? &q->sum : &q->difference));
    const field b = times(plus(p.y, p.x), *(negative ? &q->difference : &q->sum));
    const field c = times(p.t, q->product), d = plus(p.z, p.z);
    const field both[2] = {minus(d, c), plus(d, c)};

    return point_of(minus(b, a), both[negative], both[!negative], plus(b, a));
}

static struct point doubled(struct point p, int count)
{
    for (; count > 0; count--) {
        const field a = squared(p.x, 1), b = squared(p.y, 1), c = squared(p.z, 1);
        const field g = minus(a, b), h = plus(a, b);

        p = point_of(minus(h, squared(plus(p.x, p.y), 1)), plus(plus(c, c), g), g, h);
    }
    return p;
}

/* RFC 8032, 5.1.3 */
static bool point_read(const uint8_t from[32], struct point *ret_point)
{
    const field y = field_read(from), yy = squared(y, 1);
    const field u = minus(yy, one), v = plus(times(curve_d, yy), one),
                v3 = times(squared(v, 1), v);
    field x = times(times(u, v3), root_power(times(times(u, v3), times(v3, v))));

    if (!same(times(v, squared(x, 1)), u)) x = times(x, root_of_minus_one);
    if (!same(times(v, squared(x, 1)), u)) return false;
    if (odd(x) != (from[31] >> 7 != 0)) x = times(minus(zero, x), one);
    *ret_point = (struct point){x, y, one, times(x, y)};
    return true;
}

/* Convert one point per digit to precomputed form, and store it at
 * multiple[digit][position]. */
static void make_ready(const struct point points[EDWARDS_DIGITS], size_t position,
                       struct edwards_table *ret_table)
{
    field z[EDWARDS_DIGITS], inverse_z[EDWARDS_DIGITS];

    for (int i = 0; i < EDWARDS_DIGITS; i++) z[i] = points[i].z;
    inverses(z, EDWARDS_DIGITS, inverse_z);
    for (int i = 0; i < EDWARDS_DIGITS; i++) {
        const field x = times(points[i].x, inverse_z[i]), y = times(points[i].y, inverse_z[i]);

        ret_table->multiple[i][position] = (struct edwards_ready){
            times(plus(y, x), one), times(minus(y, x), one), times(times(x, y), twice_d)};
    }
}

static void make_table(struct point point, struct edwards_table *ret_table)
{
    struct point multiples[EDWARDS_DIGITS]; /* k * 128^i * P, k growing */

    for (int i = 0; i < EDWARDS_DIGITS; i++) {
        multiples[i] = point;
        point = doubled(point, EDWARDS_DIGIT_BITS);
    }
    for (size_t k = 0; k < EDWARDS_MULTIPLES; k++) {
        make_ready(multiples, k, ret_table);
        for (int i = 0; i < EDWARDS_DIGITS; i++)
            multiples[i] = with(multiples[i], &ret_table->multiple[i][0], false);
    }
}

/* RFC 8032, 5.1: d = -121665 / 121666, and B is the point with y = 4/5 whose x is even. */
static void make_constants(void)
{
    const field two = plus(one, one);
    uint8_t encoded[32];
    struct point point;

    curve_d = times(minus(zero, (field){{121665}}), inverse((field){{121666}}));
    twice_d = times(curve_d, two);
    root_of_minus_one = times(squared(root_power(two), 1), two);
    field_write(times((field){{4}}, inverse((field){{5}})), encoded);
    (void)point_read(encoded, &point);
    make_table(point, &base);
}

bool edwards_table_make(const uint8_t point[32], struct edwards_table *ret_table)
{
    struct point read;

    (void)pthread_once(&once, make_constants);
    if (!point_read(point, &read)) return false;
    make_table(read, ret_table);
    return true;
}

/* ---- the equation ---------------------------------------------------------------------- */

/* Multiples that add up to a point. */
struct terms {
    const struct edwards_ready *multiple[2 * EDWARDS_DIGITS];
    bool negative[2 * EDWARDS_DIGITS];
    size_t count;
};

/* Add the terms of scalar * P, or of its negative: one for each non-zero digit (-63 to
 * 64). */
static void add_terms(struct terms *terms, const uint8_t scalar[32],
                      const struct edwards_table *table, bool negative)
{
    int carry = 0;

    for (int i = 0; i < EDWARDS_DIGITS; i++) {
        const int bit = i * EDWARDS_DIGIT_BITS, byte = bit / 8;
        const int two_bytes = scalar[byte] | (byte < 31 ? scalar[byte + 1] << 8 : 0);
        int digit = (two_bytes >> bit % 8 & (2 * EDWARDS_MULTIPLES - 1)) + carry;

        carry = digit > EDWARDS_MULTIPLES ? 1 : 0;
        digit -= 2 * EDWARDS_MULTIPLES * carry;
        if (digit == 0) continue;
        const struct edwards_ready *multiple = &table->multiple[i][abs(digit) - 1];

        /* A table does not fit the processor's nearest cache. */
        __builtin_prefetch(multiple);
        __builtin_prefetch(&multiple->difference.limb[3]);
        __builtin_prefetch(&multiple->product.limb[4]);
        terms->multiple[terms->count] = multiple;
        terms->negative[terms->count++] = (digit < 0) != negative;
    }
}

static __attribute__((flatten)) struct point add_up(const struct terms *terms)
{
    struct point sum = {zero, one, one, zero};

    for (size_t i = 0; i < terms->count; i++)
        sum = with(sum, terms->multiple[i], terms->negative[i]);
    return sum;
}

#ifdef __x86_64__
/* The same with BMI2, whose multiplication can write its product to any registers. */
static __attribute__((flatten, target("bmi2"))) struct point
add_up_bmi2(const struct terms *terms)
{
    return add_up(terms);
}
#endif

/* s*B - h*A */
static struct point sum_of(const struct edwards_equation *equation)
{
    struct terms terms = {.count = 0};

    add_terms(&terms, equation->s, &base, false);
    add_terms(&terms, equation->h, equation->key, true);
#ifdef __x86_64__
    if (__builtin_cpu_supports("bmi2") != 0) return add_up_bmi2(&terms);
#endif
    return add_up(&terms);
}

bool edwards_holds(const struct edwards_equation *equation)
{
    const struct point sum = sum_of(equation);
    const field inverse_z = inverse(sum.z);
    uint8_t encoded[32];

    field_write(times(sum.y, inverse_z), encoded);
    if (odd(times(sum.x, inverse_z))) encoded[31] |= 0x80;
    /* Four times a point of small order is (0, 1) or (0, -1). */
    return memcmp(encoded, equation->r, sizeof encoded) == 0 && !same(doubled(sum, 2).x, zero);
}
