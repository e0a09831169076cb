/* result_marks - Stores what remains of the results that have left a list, from feature level 7
 * on (entry.h, results.h).
 *
 *   key                          value
 *   'J' "Rl", 0, list            struct list_marks
 *   'J' "Rt", 0, archive         struct test_marks
 *   'J' "Rm", 0, list, u64       the id of a test whose archive may have a miss
 *   'J' "Rf", 0, list, u64       the struct result of the failure in this record, for reports
 *   'J' "Re", 0, event           the archive to which this result was moved
 *
 * Each list has an archive for each test. An archive is another list of results, which is read
 * only when its test matters. No status proof contains the marks. */
#ifndef STATE_RESULT_MARKS_H
#define STATE_RESULT_MARKS_H

#include "governance/state/metric_ranges.h"

/* The hash that identifies a test in every list. */
struct tally_hash test_id_of(uint8_t kind, struct bytes suite, const struct tally_hash *digest);
/* The name of a list's archive for the test with this id. */
struct tally_hash archive_of(const struct tally_hash *list, const struct tally_hash *test_id);
/* Has the name that form? An event can state any manifest root, but must not write to an
 * archive. */
bool is_archive(const struct tally_hash *name);

struct list_marks {
    bool is_stored;           /* the entry exists */
    bool has_lost;            /* an earlier feature level may have replaced results */
    uint64_t failed_index;    /* the newest failure that is not in the list; or 0 */
    uint64_t retracted_index; /* the newest retraction of another result that is not; or 0 */
    uint32_t missed_count;    /* of the tests of missed_test_get() */
    struct names parties;     /* to the results that have left */
    /* The stages that may have an approval or an open request. */
    uint32_t users_count;
    struct list_user {
        const char *version, *environment;
    } *users;
};
TALLY_NODISCARD enum tally_err list_marks_get(const struct entries *entries,
                                              const struct tally_hash *list,
                                              struct list_marks *ret_marks);
TALLY_NODISCARD enum tally_err list_marks_put(const struct entries *entries,
                                              const struct tally_hash *list,
                                              const struct list_marks *marks);

struct test_marks {
    bool is_missed;              /* missed_test_get() lists the test */
    struct metric_ranges ranges; /* of the `passed` and `measured` results that have left */
};
TALLY_NODISCARD enum tally_err test_marks_get(const struct entries *entries,
                                              const struct tally_hash *archive,
                                              struct test_marks *ret_marks);
TALLY_NODISCARD enum tally_err test_marks_put(const struct entries *entries,
                                              const struct tally_hash *archive,
                                              const struct test_marks *marks);

/* A missing entry is TALLY_E_CORRUPT. */
TALLY_NODISCARD enum tally_err missed_test_get(const struct entries *entries,
                                               const struct tally_hash *list, uint32_t number,
                                               struct tally_hash *ret_test_id);
TALLY_NODISCARD enum tally_err missed_test_put(const struct entries *entries,
                                               const struct tally_hash *list, uint32_t number,
                                               const struct tally_hash *test_id);

/* Store or read a failure that has left its list. Its index is 0 if there is none. */
TALLY_NODISCARD enum tally_err former_failure_put(const struct entries *entries,
                                                  const struct result *failure);
TALLY_NODISCARD enum tally_err former_failure_get(const struct entries *entries,
                                                  const struct tally_hash *list, uint64_t index,
                                                  struct result *ret_failure);

/* Store that a result is now in the archive result->list. */
TALLY_NODISCARD enum tally_err result_put_archived(const struct entries *entries,
                                                   const struct result *result);
/* Find the result of an event in a list or in one of its archives. Its index is 0 if it is in
 * none. */
TALLY_NODISCARD enum tally_err result_find(const struct entries *entries,
                                           const struct tally_hash *list,
                                           const struct tally_hash *event,
                                           struct result *ret_result, uint32_t *ret_number);

#endif
