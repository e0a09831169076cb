/* allocated - ALLOCATED as an expression, for code that cannot report failure. */
#ifndef PROGRAM_ALLOCATED_H
#define PROGRAM_ALLOCATED_H

#include "base/alloc.h"
#include "base/arena.h"

/* Return `pointer`, or exit the process if it is NULL. */
static inline void *allocated(void *pointer)
{
    ALLOCATED(pointer != NULL);
    return pointer;
}

/* Return a new arena without a limit, or exit the process. */
static inline struct arena *arena_or_stop(void)
{
    struct arena *arena = NULL;

    ALLOCATED(arena_open(0, &arena) == TALLY_OK);
    return arena;
}

#endif
