/* test_set_stops - Keeps, for each test set and each of its sources, the list of quarantines
 * and withdrawals that may concern it (state/test_sets.h).
 *
 * A set is watched from the first evaluation on it, or on a set that is derived from it, at
 * feature level 7. It then watches the content keys that its direct sources lack, and inherits
 * the stops of those sources. A list may have too many stops, because it only tells an answer
 * when a search is needless (eligibility/stopped_data.h). It must never lack one, so every rule
 * that attaches a finding to a key, or adds an overlap to a data set, reports that here.
 *
 * Errors are those of the entries. */
#ifndef ARTIFACTS_TEST_SET_STOPS_H
#define ARTIFACTS_TEST_SET_STOPS_H

#include "governance/state/test_sets.h"

/* Watch a registered data set and its sources, unless they are watched already. */
TALLY_NODISCARD enum tally_err test_set_stops_watch(const struct entries *entries,
                                                    const char *path);
/* The quarantine or withdrawal of this record is now stored under this content key. */
TALLY_NODISCARD enum tally_err test_set_stops_attach(const struct entries *entries,
                                                     const struct tally_hash *key,
                                                     uint64_t index);
/* The findings under this key now concern the data set. */
TALLY_NODISCARD enum tally_err test_set_stops_overlap(const struct entries *entries,
                                                      const char *path,
                                                      const struct tally_hash *key);

/* The sources of the data set have changed. If it is watched, mark its list and those of the
 * sets that are derived from it as incomplete, and void the summaries that may rely on them. */
TALLY_NODISCARD enum tally_err test_set_stops_abandon(const struct entries *entries,
                                                      const char *path);

#endif
