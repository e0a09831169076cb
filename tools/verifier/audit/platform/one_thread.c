/* base/pool.h and base/trap.h for a module that has neither threads nor longjmp(). */
#include <stddef.h>

#include "base/pool.h"
#include "base/trap.h"

enum tally_err pool_open(uint32_t threads, struct pool **ret_pool)
{
    *ret_pool = NULL;
    return TALLY_OK;
}

void pool_close(struct pool *pool)
{
}

void pool_submit(struct pool *pool, struct pool_group *group, void (*run)(void *argument),
                 void *argument)
{
    run(argument);
}

void pool_wait(struct pool *pool, struct pool_group *group)
{
}

/* A replay sets no work limit, and only servers catch assertions, so no trap is ever left. */
enum tally_err trap_run(trap_body *body, void *context, struct tally_diag *diag)
{
    return body(context);
}
