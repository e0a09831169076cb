/* signer_rules - The rules that `tally signer add` prints: one for the signer's file, and one
 * that lets the same jobs reach the server. One thread. */
#ifndef PEOPLE_SIGNER_RULES_H
#define PEOPLE_SIGNER_RULES_H

#include "cli/cli.h"

/* The objects are kept by the command. */
struct signer_rules {
    struct json_t *signer, *access;
    bool is_wider; /* the access rule covers the documents of more subjects */
};

/* Makes both rules from --platform, --claims, --authors, --scope and --events, and checks them
 * as their readers will. Errors, printed: TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err signer_rules_make(struct cli *cli, const char *service,
                                                 const char *key_file,
                                                 struct signer_rules *ret_rules);
/* Prints them as two YAML documents. */
void signer_rules_print(struct cli *cli, const struct signer_rules *rules);

#endif
