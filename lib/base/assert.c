#include "base/assert.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool catches_assertions;
static _Thread_local struct trap *current;

void trap_assertions(bool catches)
{
    catches_assertions = catches;
}

void trap_leave(const char *why)
{
    if (current != NULL) current->leave(current, why);
}

struct trap *trap_suspend(void)
{
    struct trap *trap = current;

    current = NULL;
    return trap;
}

void trap_resume(struct trap *trap)
{
    current = trap;
}

_Noreturn void base_assert_fail(const char *text, const char *file, int line)
{
    if (catches_assertions) {
        const char *slash = strrchr(file, '/');
        char why[200];

        (void)snprintf(why, sizeof why, "%s:%d: assertion failed: %s",
                       slash == NULL ? file : slash + 1, line, text);
        trap_leave(why);
    }
    fprintf(stderr, "%s:%d: assertion failed: %s\n", file, line, text);
    fflush(stderr);
    abort();
}
