/* data_files - The files through which data sets can overlap, and the reader of the file lists
 * of registered data sets.
 *
 * Unrelated data sets often have the same documentation, schema or marker files, so these are
 * left out. docs/reference/model-folders.md, "Data sets", lists them. Errors are not reported.
 * One thread. */
#ifndef REGISTER_DATA_FILES_H
#define REGISTER_DATA_FILES_H

#include "client/documents/documents.h"
#include "client/workflow/workflow.h"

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

/* The number of digests in a registration that can be those of files. */
uint32_t data_files_listed(const struct event_artifact *data);
/* The position of the one with this number, as data_files_find(). */
size_t data_files_find_listed(const struct data_files *files, const struct event_artifact *data,
                              uint32_t number);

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

#endif
