#include "command/rehearsed.h"

#include <stdio.h>

#include "auditor/log/rehearsal.h"
#include "program/region.h"

struct running {
    struct cli *cli;
    rehearsed_command *body;
    const void *context;
};

static ssize_t discard(void *cookie, const char *bytes, size_t size)
{
    (void)cookie;
    (void)bytes;
    return (ssize_t)size;
}

static enum tally_err rehearse(const struct running *running)
{
    struct cli *cli = running->cli;
    const struct output output = *cli->output;
    struct arena *arena = cli->arena;
    struct region *region = cli->region;
    FILE *discarded =
        allocated(fopencookie(NULL, "w", (cookie_io_functions_t){.write = discard}));
    enum tally_err err = arena_open(cli->command->arena_size_max, &cli->arena);

    cli->region = region_open();
    cli->output->out = cli->output->err = discarded;
    if (err == TALLY_OK) {
        err = running->body(cli, running->context, true);
        arena_close(cli->arena);
    }
    (void)fclose(discarded);
    region_close(cli->region);
    *cli->output = output;
    cli->arena = arena;
    cli->region = region;
    return err;
}

static enum tally_err run_once(void *context, bool is_rehearsal)
{
    const struct running *running = context;

    return is_rehearsal ? rehearse(running)
                        : running->body(running->cli, running->context, false);
}

enum tally_err rehearsed_run(struct cli *cli, rehearsed_command *body, const void *context)
{
    struct running running = {cli, body, context};

    return rehearse_and_read(cli->cluster, cli->context.documents, run_once, &running);
}
