#include "base/alloc.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/count.h"

static void (*failure_handler)(void);

void alloc_on_failure(void (*handler)(void))
{
    failure_handler = handler;
}

void alloc_failed(void)
{
    if (failure_handler != NULL) failure_handler();
}

bool array_reserve(void *items_address, size_t *capacity, size_t count, size_t item_size)
{
    enum { CAPACITY_MIN = 8 };
    void *items;

    if (count <= *capacity) return true;
    const size_t wanted = (size_t)max_u64(count, max_u64(2 * *capacity, CAPACITY_MIN));

    memcpy(&items, items_address, sizeof items);
    void *grown = reallocarray(items, wanted, item_size);

    if (grown == NULL) return false;
    memcpy(items_address, &grown, sizeof grown);
    *capacity = wanted;
    /* cppcheck-suppress memleak ; memcpy() has given the array to the caller */
    return true;
}
