/* test_holders - Finds the registered data sets that hold the tests of an evaluation without
 * --tested-on.
 *
 * The ledger follows the sources and overlaps of only those data sets that an evaluation names.
 * However, it treats a named data set as if all of its files were tests. A data set that has
 * further files is therefore left out if it is connected with the version's training data, as a
 * download with a training split and a test split is. Errors: as in training_sets.h. One
 * thread. */
#ifndef DEFAULTS_TEST_HOLDERS_H
#define DEFAULTS_TEST_HOLDERS_H

#include "client/workflow/defaults/test_overlap.h"

enum { TEST_HOLDERS_MAX = 16 }; /* more could exceed the ledger's limit for digests of tests */

struct test_holders {
    struct history found; /* their registrations, the oldest first */
    bool cut;             /* there are more than TEST_HOLDERS_MAX */
};

/* Are the tests with this digest all the data of a registration? */
bool test_holders_is_whole(const struct event *registration, const struct tally_hash *digest);
/* Does a registration show that it has the tests, or one of their files? */
bool test_holders_shows(const struct event *registration, const struct tests *tests);
/* With `reads_lists`, it also searches the file lists of the newest large data sets. The result
 * lives in the run's arena. */
TALLY_NODISCARD enum tally_err test_holders_find(struct training_sets *training,
                                                 const struct tests *tests, bool reads_lists,
                                                 struct test_holders *ret_holders);

#endif
