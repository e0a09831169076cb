/* count - The number of elements of an array, and the order of two numbers. */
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

/* Compare two elements of an array of numbers, for qsort() and bsearch(). */
static inline int compare_u32(const void *a, const void *b)
{
    const uint32_t left = *(const uint32_t *)a, right = *(const uint32_t *)b;

    return (left > right) - (left < right);
}

#endif
