/* copies - Chooses the longest verified log among several directories, for a recovery.
 *
 * Invariant: the checkpoint of every directory is that of a prefix of the chosen log, so the
 * choice drops no record that any of them has or once had. It is not thread-safe. */
#ifndef SOURCE_COPIES_H
#define SOURCE_COPIES_H

#include "log/source/source.h"

/* options->location is "DIR[,DIR]", or the name of one directory that has a comma. Of equally
 * long logs it opens the first. The caller must still audit that log, and close the source even
 * after an error. Its `directory` lives in the arena. It appends {directory, size, verified,
 * taken} to the JSON array `list` for each copy. Errors, reported through output_fail: those of
 * source_open_directory() and audit_run(), TALLY_E_SPLIT_VIEW (the histories differ). */
TALLY_NODISCARD enum tally_err copies_open_longest(struct output *output,
                                                   const struct source_options *options,
                                                   uint32_t threads, struct arena *arena,
                                                   struct json_t *list,
                                                   struct source *ret_source);

#endif
