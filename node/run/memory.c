#include "run/memory.h"

#include <dlfcn.h>
#include <jansson.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "config/node_config.h"
#include "program/allocated.h"
#include "run/run.h"
#include "store/budget.h"

_Static_assert((int)BUDGET_MIB_MIN == NODE_MEMORY_MIB_MIN &&
                   (int)BUDGET_MIB_DEFAULT == NODE_MEMORY_MIB_DEFAULT,
               "the configuration file has the same bounds");

void run_memory_guard(void)
{
    /* std::set_new_handler(). Without a handler, an uncaught exception aborts the process. */
    void *const symbol = dlsym(RTLD_DEFAULT, "_ZSt15set_new_handlerPFvvE");
    void (*(*set_new_handler)(void (*)(void)))(void);

    alloc_stop_for_node(NULL);
    json_set_alloc_funcs(alloc_or_stop, free);
    memcpy((void *)&set_new_handler, (const void *)&symbol, sizeof symbol);
    if (set_new_handler != NULL) (void)set_new_handler(alloc_stop);
}

static void log_last(const char *line)
{
    run_log_text(line);
    run_log_flush();
}

void run_memory_budget(uint64_t mib)
{
    alloc_stop_for_node(log_last);
    budget_set(budget_divide(mib));
}

uint64_t run_memory_resident(void)
{
    FILE *file = fopen("/proc/self/statm", "re");
    char line[128] = "";
    char *rest = line;

    if (file == NULL) return 0;
    if (fgets(line, sizeof line, file) != NULL) (void)strtoull(line, &rest, 10);
    fclose(file);
    return strtoull(rest, NULL, 10) * (uint64_t)sysconf(_SC_PAGESIZE);
}

void run_memory_trim(void)
{
#ifdef __GLIBC__
    if (run_memory_resident() > budget_get().total / 4 * 3) (void)malloc_trim(0);
#endif
}
