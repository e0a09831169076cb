/* allocated - ALLOCATED as an expression, for code that cannot report failure. */
#ifndef BASE_ALLOCATED_H
#define BASE_ALLOCATED_H

#include "base/alloc.h"

/* Return `pointer`, or exit the process if it is NULL. */
static inline void *allocated(void *pointer)
{
    ALLOCATED(pointer != NULL);
    return pointer;
}

#endif
