#include "run/memory.h"

#include <dlfcn.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"

void run_memory_guard(void (*report)(const char *line))
{
    /* std::set_new_handler(). Without a handler, an uncaught exception aborts the process. */
    void *const symbol = dlsym(RTLD_DEFAULT, "_ZSt15set_new_handlerPFvvE");
    void (*(*set_new_handler)(void (*)(void)))(void);

    alloc_stop_for_node(report);
    json_set_alloc_funcs(alloc_or_stop, free);
    memcpy((void *)&set_new_handler, (const void *)&symbol, sizeof symbol);
    if (set_new_handler != NULL) (void)set_new_handler(alloc_stop);
}
