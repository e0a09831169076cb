/* check_names - Chooses the names under which `tally attest` records a data quality check.
 *
 * In the ledger, a pass ends the earlier failures of its name. Invariant: without --check, a
 * pass gets the name of a failure only if it has repeated every open failure of that name
 * (check_repeat.h). A failure is named from its file alone, so that nothing can keep it from
 * being recorded. One thread. */
#ifndef EVALUATE_CHECK_NAMES_H
#define EVALUATE_CHECK_NAMES_H

#include "artifact/results/data_check.h"
#include "command/workflow_command.h"

/* The names are in the command's region. */
struct check_names {
    const char *current; /* of the event that is being built */
    struct check_list {
        const char **items;
        size_t count;
    } repeated, left; /* the open failures that a pass repeats, and the others */
};

/* `made` must be open, and `digest` is that of the file. It prints a note for each failure that
 * a pass leaves open. Errors, reported: those of the client. */
TALLY_NODISCARD enum tally_err check_names_choose(struct cli *cli, struct submit_workflow *made,
                                                  const struct data_check *check,
                                                  const struct tally_hash *digest,
                                                  struct check_names *ret_names);

#endif
