/* context_folder - Lists, creates and updates the folders of saved contexts
 * (base/os/saved_context.h). Results live in cli->region. One thread. */
#ifndef CONTEXTS_CONTEXT_FOLDER_H
#define CONTEXTS_CONTEXT_FOLDER_H

#include "base/os/saved_context.h"
#include "cli/cli.h"

#define CONTEXT_KEY "key" /* the file in a context's folder */

/* Returns the names of the user's contexts in order, and then NULL. */
const char *const *context_names(struct cli *cli);
/* Returns the name of a context's key, which is that of its principal, or NULL. */
const char *context_person(struct cli *cli, const struct saved_context *context);
/* Returns the word with which --context selects a folder. */
const char *context_word(const char *folder);

/* Creates an empty folder for a context, named after the ledger, with a number if that name is
 * taken. Errors: TALLY_E_INVALID (there is no home folder), TALLY_E_IO. */
TALLY_NODISCARD enum tally_err context_claim(struct cli *cli, const char *ledger,
                                             const char **ret_folder, struct tally_diag *diag);
/* Copies a private file into the folder. Errors: those of file_read_private() and
 * file_create(). */
TALLY_NODISCARD enum tally_err context_copy(struct cli *cli, const char *from,
                                            const char *folder, const char *name,
                                            struct tally_diag *diag);

struct context_content {
    const char *cluster;
    struct bytes trust;
    struct bytes authority; /* PEM for the server's HTTPS, or empty */
    const char *key, *cert; /* paths, which may be relative to the folder; or NULL */
    const char *endpoint;   /* of a gate; NULL keeps that of `former` */
    const struct saved_context *former; /* its other settings stay; or NULL */
};
/* Writes the files, and then the settings. Errors: TALLY_E_IO. */
TALLY_NODISCARD enum tally_err context_write(struct cli *cli, const char *folder,
                                             const struct context_content *content,
                                             struct tally_diag *diag);

/* Makes a context the current one; "" selects none. Errors: TALLY_E_INVALID, TALLY_E_IO. */
TALLY_NODISCARD enum tally_err context_switch(const char *name, struct tally_diag *diag);
/* Makes the folder the current context if there is none. Returns NULL if commands in this shell
 * now use it, or else a sentence that says how to select it. */
const char *context_offer(struct cli *cli, const char *folder);

#endif
