/* data_files - Stores which files data sets list (entry.h). Only registrations at feature level
 * 5 write these entries, and no eligibility answer reads them.
 *
 *   key                  value
 *   'G' path             the content keys of the files that this data set lists
 *   'G' 0, content key   the path of the first data set that listed this file */
#ifndef GOVERNANCE_STATE_DATA_FILES_H
#define GOVERNANCE_STATE_DATA_FILES_H

#include "governance/state/value.h"

TALLY_NODISCARD enum tally_err data_files_get(const struct entries *entries, const char *path,
                                              struct hashes *ret_keys);
TALLY_NODISCARD enum tally_err data_files_put(const struct entries *entries, const char *path,
                                              const struct hashes *keys);

/* *ret_path is "" if no data set has listed the file. */
TALLY_NODISCARD enum tally_err data_file_first_get(const struct entries *entries,
                                                   const struct tally_hash *file,
                                                   const char **ret_path);
TALLY_NODISCARD enum tally_err data_file_first_put(const struct entries *entries,
                                                   const struct tally_hash *file,
                                                   const char *path);

#endif
