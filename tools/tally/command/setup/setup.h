/* setup - What `tally setup` has created, which cmd_setup.c fills and setup_print.c prints. */
#ifndef SETUP_SETUP_H
#define SETUP_SETUP_H

#include "base/text/text.h"
#include "cli/cli.h"
#include "cluster/publication.h"
#include "command/setup/server_files.h"
#include "crypto/x509/issuer.h"
#include "submit/genesis_build.h"

#define SETUP_GENESIS "ledger.genesis"
#define SETUP_TRUST   "ledger.trust"

enum { PEOPLE_MAX = 64, SETUP_WORD_SIZE = 512 };

/* The keys that this command generated. They are deleted if the command fails. */
struct made {
    char names[PEOPLE_MAX + 1][LIMIT_NAME_SIZE + 1];
    size_t count;
};

struct setup {
    struct cli *cli;
    struct arena *arena;
    struct text yaml;
    struct made made;
    struct made people;         /* everyone in --people, if they get files besides their key */
    struct server_files server; /* its URL is NULL without --server */
    char cluster[LIMIT_VOTERS * (LIMIT_URL_SIZE + 1)]; /* the nodes' URLs, with commas */
    char admins[PEOPLE_MAX * (SETUP_WORD_SIZE + 8)]; /* the paths of their keys, with commas */
    struct issuer_files authority; /* of the readers; empty without --restrict-reading */
    struct genesis genesis;
    struct bytes file;
    struct genesis_trust trust;
    struct publication_margin margin;
};

static inline bool setup_restricted(const struct setup *setup)
{
    return cli_flag(setup->cli, "restrict-reading");
}

/* Prints the files and the next steps, or their JSON. */
TALLY_NODISCARD enum tally_err setup_print(struct setup *setup);

#endif
