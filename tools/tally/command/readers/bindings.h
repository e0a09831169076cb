/* bindings - Finds the accounts that are bound to a principal, for the commands that suspend
 * it. The functions belong to the command's thread. */
#ifndef READERS_BINDINGS_H
#define READERS_BINDINGS_H

#include "cli/cli.h"

#define BINDINGS_OPTION                                                                        \
    OPTION_TEXT("accounts", "FILE[,FILE]",                                                     \
                "accounts files of the servers (default: the one in /etc/tally-server if the " \
                "server is configured there, or else server/accounts)")

/* The configuration of the service on this machine, or else the one that `tally setup` wrote.
 * */
const char *bindings_default_config(void);
/* The accounts file beside that configuration. */
const char *bindings_default_file(void);

struct binding {
    const char *sub;
    const char *text; /* says what a suspension does to the account */
};

struct bindings {
    struct binding *items;
    size_t count;
    /* Why sign-ins of the person may go on, and the remedy; or both NULL. */
    const char *warning, *command;
};

/* Reads the files of --accounts, or the default. `name` has no prefix "principal/". The result
 * lives as long as the command. */
struct bindings bindings_of(struct cli *cli, const char *name);

#endif
