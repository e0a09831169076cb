/* The source of malloc()'s memory. The module ends as soon as its memory cannot grow, so no
 * caller sees a failed allocation, and none can take it for a malformed record. */
#include <stdint.h>
#include <unistd.h>

#include "base/assert.h"
#include "program/allocated.h"

enum { WASM_PAGE_SIZE = 64 * 1024 };

/* The allocator asks only for whole pages, and never returns any. */
void *sbrk(intptr_t increment)
{
    ASSERT(increment >= 0 && increment % WASM_PAGE_SIZE == 0);
    const size_t before = __builtin_wasm_memory_grow(0, (size_t)increment / WASM_PAGE_SIZE);

    ALLOCATED(before != SIZE_MAX);
    return (void *)(before * WASM_PAGE_SIZE);
}
