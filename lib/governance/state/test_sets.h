/* test_sets - Stores what is known about the sources of the data sets on which evaluations were
 * measured, so that neither an evaluation nor an answer reads every edition of a test set
 * (entry.h). These entries exist from feature level 7 on. Answers read only the first.
 *
 *   key                                        value
 *   'S' 32 zeros, 'q', SHA-256 of a path       struct test_set_stops
 *   'J' "watchers", 0, key                     the number of data sets that watch the key, u64
 *   'J' "watchers", 0, key, number u64         the path of one of them
 *   'J' "small sources", 0, hash of the sets   struct small_sources */
#ifndef GOVERNANCE_STATE_TEST_SETS_H
#define GOVERNANCE_STATE_TEST_SETS_H

#include "governance/state/cap.h"
#include "governance/state/value.h"

#define TEST_SET_STOPS_MAX CAP(256, 2)

/* The quarantines and withdrawals that may concern a data set or its sources, ended or not.
 * rules/artifacts/test_set_stops.h maintains them. */
struct test_set_stops {
    bool is_watched;  /* the entry exists */
    bool is_complete; /* it is watched, no model generated a source, and the list has room */
    uint32_t count;
    struct test_set_stop {
        uint64_t index;        /* of the finding's record */
        struct tally_hash key; /* one of the content keys that have the finding */
    } *items;
};
TALLY_NODISCARD enum tally_err test_set_stops_get(const struct entries *entries,
                                                  const char *path,
                                                  struct test_set_stops *ret_stops);
TALLY_NODISCARD enum tally_err test_set_stops_put(const struct entries *entries,
                                                  const char *path,
                                                  const struct test_set_stops *stops);

TALLY_NODISCARD enum tally_err watchers_add(const struct entries *entries,
                                            const struct tally_hash *key, const char *path);
/* Append the data sets that watch the key to `paths`, even if they are there already. */
TALLY_NODISCARD enum tally_err watchers_append(const struct entries *entries,
                                               const struct tally_hash *key,
                                               struct names *paths);

enum { SMALL_SOURCE_FILE_BYTES = 8 };

/* The sources of some test sets that have so few files that a training data set can be seen to
 * contain them all. */
struct small_sources {
    bool truncated; /* the test sets have too many sources, and none is stored */
    uint32_t count;
    struct small_source {
        const char *path;
        uint32_t test_set;                     /* the number of the set that derives from it */
        uint8_t file[SMALL_SOURCE_FILE_BYTES]; /* the start of the key of one of its files */
    } *items;
};
TALLY_NODISCARD enum tally_err small_sources_get(const struct entries *entries,
                                                 const struct names *sets,
                                                 struct small_sources *ret_sources,
                                                 bool *ret_found);
TALLY_NODISCARD enum tally_err small_sources_put(const struct entries *entries,
                                                 const struct names *sets,
                                                 const struct small_sources *sources);

#endif
