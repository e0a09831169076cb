/* roots_file - The file of 'tally check --save-roots' and '--roots', with which a later check
 * asks about the same artifact without reading its files. docs/reference/check.md has the
 * format. Errors are reported through cli_fail. */
#ifndef EVERYDAY_ROOTS_FILE_H
#define EVERYDAY_ROOTS_FILE_H

#include "auditor/verify/question.h"

struct saved_roots {
    struct tally_question asked; /* it has no root if the files could not be checked */
    struct tally_hash listing, base_listing; /* of artifact/changes.h, or zeros */
    bool tolerated;                          /* there was no yes */
    struct tally_hash behaviour;             /* the key that a later yes must have, or zeros */
    struct tally_hash other_root;            /* as in a gate's result, or zeros */
};

/* Writes the roots. Only a `complete` file has the weight digests, and can be read.
 * It writes in place, because a container's termination message is a mount point. Errors:
 * TALLY_E_CONFLICT if the file must be kept (submit_receipt.h), and TALLY_E_IO. */
TALLY_NODISCARD enum tally_err roots_file_write(struct cli *cli, const char *path,
                                                const struct saved_roots *roots, bool complete);
/* Makes the file give no further answer, because its folders have had other files. A failure is
 * only printed. */
void roots_file_outdate(struct cli *cli, const char *path);
/* Makes `question` one about the artifact and the base in the file. It then borrows from
 * cli->arena. Errors: TALLY_E_MALFORMED, and those of disk_read(). */
TALLY_NODISCARD enum tally_err roots_file_read(struct cli *cli, const char *path,
                                               struct question *question);

#endif
