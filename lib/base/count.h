/* count - The number of elements of an array, and the smaller or larger of two numbers. */
#ifndef BASE_COUNT_H
#define BASE_COUNT_H

#include <stdint.h>

#define COUNT(array) (sizeof(array) / sizeof(array)[0])

static inline uint64_t min_u64(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static inline uint64_t max_u64(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

#endif
