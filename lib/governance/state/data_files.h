/* data_files - Stores which files data sets list and evaluations use (entry.h). These entries
 * exist from feature level 5 on, and no eligibility answer reads them.
 *
 *   key                  value
 *   'G' path             the content keys of the files that this data set lists
 *   'G' 0, content key   the path of the first data set that listed this file
 *   'G' "newest"         from level 7 on, struct newest_data
 *   'J' 't', 0, event    from level 6 on, the test digest of an evaluation without metrics */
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

/* The records of the newest registrations of data sets; 0 if there is none at level 7. */
struct newest_data {
    uint64_t any;
    uint64_t large; /* it may have more files than it lists */
};
TALLY_NODISCARD enum tally_err newest_data_get(const struct entries *entries,
                                               struct newest_data *ret_newest);
TALLY_NODISCARD enum tally_err newest_data_put(const struct entries *entries,
                                               const struct newest_data *newest);

/* Add the first data set that the test digest identifies, as its root or as its only file. */
TALLY_NODISCARD enum tally_err data_sets_identified(const struct entries *entries,
                                                    const struct tally_hash *digest,
                                                    struct names *sets);
/* *digest is unchanged if none is stored. */
TALLY_NODISCARD enum tally_err test_digest_get(const struct entries *entries,
                                               const struct tally_hash *event,
                                               struct tally_hash *digest);
TALLY_NODISCARD enum tally_err test_digest_put(const struct entries *entries,
                                               const struct tally_hash *event,
                                               const struct tally_hash *digest);

#endif
