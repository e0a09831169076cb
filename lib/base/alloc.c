#include "base/alloc.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <tally/err.h>
#include <unistd.h>

#include "base/count.h"

static bool is_node;
static void (*reporter)(const char *line);

_Noreturn void alloc_stop(void)
{
    const char *const line =
        is_node ? "tallyd: out of memory: an allocation failed; give the node more memory or "
                  "lower 'memory_mib' in its configuration, and start it again\n"
                : "tally: out of memory: an allocation failed; run the command again with "
                  "more memory\n";

    if (reporter != NULL)
        reporter(line);
    else
        (void)fputs(line, stderr);
    _exit(TALLY_E_NO_MEMORY);
}

void *alloc_or_stop(size_t size)
{
    void *memory = malloc(size);

    ALLOCATED(memory != NULL);
    return memory;
}

void alloc_stop_for_node(void (*report)(const char *line))
{
    is_node = true;
    reporter = report;
}

void alloc_failed(void)
{
    if (is_node) alloc_stop();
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
