#include "program/allocated.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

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

struct arena *arena_or_stop(void)
{
    struct arena *arena = NULL;

    if (arena_open(0, &arena) != TALLY_OK) alloc_stop();
    return arena;
}

void alloc_stop_for_node(void (*report)(const char *line))
{
    is_node = true;
    reporter = report;
    alloc_on_failure(alloc_stop);
}
