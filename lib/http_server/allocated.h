/* allocated - ALLOCATED as an expression, for libevent callbacks that cannot report failure. */
#ifndef HTTP_SERVER_ALLOCATED_H
#define HTTP_SERVER_ALLOCATED_H

#include "base/alloc.h"

/* Return `pointer`, or exit the process if it is NULL. */
static inline void *allocated(void *pointer)
{
    ALLOCATED(pointer != NULL);
    return pointer;
}

#endif
