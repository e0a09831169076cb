#include "client/build/rows/rows.h"

/* In the order in which the manual lists the commands. The last entry is NULL. */
static const struct workflow *const tables[] = {
    workflow_rows_people,
    workflow_rows_policy,
    workflow_rows_cluster,
    workflow_rows_register,
    workflow_rows_evaluate,
    workflow_rows_everyday,
    workflow_rows_recipes,
    workflow_rows_deploy,
    workflow_rows_block,
    workflow_rows_incidents,
    workflow_rows_retention,
    workflow_rows_audit,
    NULL,
};

const struct workflow *workflow_row(size_t n)
{
    for (const struct workflow *const *table = tables; *table != NULL; table++)
        for (const struct workflow *row = *table; row->name != NULL; row++)
            if (n-- == 0) return row;
    return NULL;
}

size_t workflow_rows_count(void)
{
    size_t count = 0;

    for (const struct workflow *const *table = tables; *table != NULL; table++)
        for (const struct workflow *row = *table; row->name != NULL; row++) count++;
    return count;
}
