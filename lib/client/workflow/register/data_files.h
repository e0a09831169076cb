/* data_files - The files through which data sets can overlap, and the reader of the file lists
 * of registered data sets.
 *
 * Unrelated data sets often have the same documentation, schema or marker files, so these are
 * left out. docs/reference/model-folders.md, "Data sets", lists them. Only data_files_refuse()
 * reports an error. One thread. */
#ifndef REGISTER_DATA_FILES_H
#define REGISTER_DATA_FILES_H

#include "client/documents/documents.h"
#include "client/workflow/workflow.h"

/* The flag with which a command goes on although a file list is out of reach. */
#define DATA_WAIVER_OPTION "allow-uncompared"

/* The SHA-256 of each data file, ascending and without duplicates. */
struct data_files {
    size_t count;
    struct tally_hash *digests;
};

/* The result lives in the arena. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err data_files_of(const struct tally_manifest *manifest,
                                             struct arena *arena, struct data_files *ret_files);
/* The position of a digest, or files->count if it is not among them. */
size_t data_files_find(const struct data_files *files, const struct tally_hash *digest);
/* Do the two have a file in common? */
bool data_files_meet(const struct data_files *files, const struct data_files *others);

/* The number of digests in a registration that can be those of files. */
uint32_t data_files_listed(const struct event_artifact *data);
/* The position of the one with this number, as data_files_find(). */
size_t data_files_find_listed(const struct data_files *files, const struct event_artifact *data,
                              uint32_t number);
/* Is one of those among the files? */
bool data_files_meet_listed(const struct data_files *files, const struct event_artifact *data);
/* Is the digest one of those, or the manifest root? */
bool data_files_lists(const struct event_artifact *data, const struct tally_hash *digest);

/* Where the full file lists of large data sets are found. It needs no release. */
struct data_lists {
    struct documents store;
    bool has_store;
    bool is_remote; /* the files beside local receipts must not be read */
};
void data_lists_open(struct workflow_run *run, struct data_lists *ret_lists);
/* Read the file list that a registration commits to, or else the one beside its receipt, into
 * the arena. Any error but TALLY_E_NO_MEMORY means that the list is not available. */
TALLY_NODISCARD enum tally_err data_files_read_list(const struct data_lists *lists,
                                                    const struct event *event,
                                                    struct arena *arena,
                                                    struct tally_manifest *ret_list);
/* Find all data files of a registration, or only the listed ones if its list is not available.
 * The result lives in the arena. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err data_files_known(const struct data_lists *lists,
                                                const struct event *event, struct arena *arena,
                                                struct data_files *ret_files,
                                                bool *ret_is_complete);

/* Should the store have the file list of this registration? That is false if the list never
 * existed, was withheld or was erased. Errors: TALLY_E_NO_MEMORY, and those of the client,
 * whose text is in run->diag. */
TALLY_NODISCARD enum tally_err data_files_list_is_due(struct workflow_run *run,
                                                      const struct event *event,
                                                      bool *ret_is_due);
/* Say that the list of a data set is out of reach, and what to do. NULL without memory. */
const char *data_files_unread_text(const struct workflow_run *run, const char *subject);
/* Report that. Returns the error of the store's server, or else TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err data_files_refuse(struct workflow_run *run, const char *subject);

#endif
