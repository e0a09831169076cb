/* main - The entry point of the tally program. command/commands.c says where each command is
 * defined. */
#include <jansson.h>
#include <malloc.h>
#include <stdlib.h>

#include "cli/cli.h"
#include "crypto/keys/key_source.h"
#include "program/allocated.h"

int main(int argc, char **argv)
{
#ifdef __GLIBC__
    /* A log is read page by page. Keep freed page buffers for reuse, instead of returning each
     * one to the kernel. */
    (void)mallopt(M_MMAP_THRESHOLD, 4 << 20);
    (void)mallopt(M_TRIM_THRESHOLD, 16 << 20);
#endif
    json_set_alloc_funcs(alloc_or_stop, free);
    key_source_allow_prompts();
    return cli_main(argc, (const char *const *)argv, stdout, stderr);
}
