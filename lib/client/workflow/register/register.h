/* register - Builds the registration of a version, and the parts of other registrations that
 * describe a hosted model or a data set. One thread. */
#ifndef REGISTER_REGISTER_H
#define REGISTER_REGISTER_H

#include "artifact/adapter.h"
#include "artifact/kind.h"
#include "client/workflow/workflow.h"

/* The implementations of workflow_begin() and workflow_make() for workflow_register. */
TALLY_NODISCARD enum tally_err register_subject(struct workflow_run *run);
TALLY_NODISCARD enum tally_err register_make(struct workflow_run *run);
/* Checks as register_make() does that run->manifest is one model of the kind that the options
 * give. The run needs only a context, an arena and that manifest. Errors, reported:
 * TALLY_E_INVALID, and those of adapter_read(). */
TALLY_NODISCARD enum tally_err register_check_version(struct workflow_run *run);
/* The same, but it also prints the warnings about the files, sets `kind`, `config` and `pickle`
 * in run->payload, and returns what it has read, which lives in run->arena. */
TALLY_NODISCARD enum tally_err register_inspect(struct workflow_run *run,
                                                struct adapter *ret_adapter,
                                                struct kind_view *ret_view);
/* Finds the pickles among the prompts that run->manifest lists, and warns about each. The
 * result lives in run->arena. Errors, reported: those of adapter_read_files(). */
TALLY_NODISCARD enum tally_err register_find_pickles(struct workflow_run *run,
                                                     struct adapter *ret_files);
/* Prints the notes about a version's configuration in `file`, which calls the base `base_name`.
 * `base` is the subject of the registered base. */
void register_tell_config(const struct command_context *context, const char *base,
                          const char *file, const char *base_name);

#define REGISTER_HOSTED_ARGUMENT "PROVIDER:ID"

/* Was the option "hosted" given? The directory is then optional. */
static inline bool register_is_hosted(const struct command_context *context)
{
    return context_text(context, "hosted") != NULL;
}

/* Reads the folder into run->manifest, and sets the event's artifact with this `role` and the
 * payload's `hosted` and `files_root`. Errors, reported: TALLY_E_INVALID, TALLY_E_LEVEL, those
 * of folder_read() and contents_take(). */
TALLY_NODISCARD enum tally_err register_hosted(struct workflow_run *run, const char *role);

/* Connect the registration of a data set with other data sets: add the digests of its files,
 * the names of those that it overlaps, and its file list. Call it once the event has its
 * artifact. Below feature level 5 it adds nothing. Errors, reported: TALLY_E_LEVEL,
 * TALLY_E_NO_MEMORY, and those of the client. */
TALLY_NODISCARD enum tally_err data_set_take(struct workflow_run *run);
/* From feature level 7 on, data_set_take() also gives a local event an expected head, so that
 * the ledger denies it if another registration has overtaken the comparison. This function then
 * compares again without reading the files, and removes the event's id. Errors: as above. */
TALLY_NODISCARD enum tally_err data_set_compare_again(struct workflow_run *run);
/* Print the notes of data_set_take() for an event that a remote caller has finished, and warn
 * of overlaps that it does not name. It needs the files in run->manifest. Errors: as above. */
TALLY_NODISCARD enum tally_err data_set_warn(struct workflow_run *run);
/* Remove that expected head, for a caller that cannot try again. It ignores other events. */
void data_set_accept_races(struct workflow_run *run);

#endif
