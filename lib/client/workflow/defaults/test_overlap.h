/* test_overlap - Compares every file of an evaluation's tests with the version's training data.
 *
 * The ledger knows only the test digest, and the files that registrations list. If the tests
 * have any other file of a training set, the evaluation must name that set as test data, so
 * that the ledger marks it. Errors: as in training_sets.h. One thread. */
#ifndef DEFAULTS_TEST_OVERLAP_H
#define DEFAULTS_TEST_OVERLAP_H

#include "client/workflow/defaults/training_sets.h"
#include "client/workflow/register/data_files.h"

struct tests {
    struct tally_hash digest;
    struct data_files
        files;           /* of its folder, or the digest itself; none if it hashes no file */
    struct history sets; /* the registrations of the data sets that are all test data */
};

/* At most one member is set. Without the first two, the ledger will judge rightly. */
struct test_overlap {
    const struct event *holder; /* the registration that the evaluation must also name */
    const char *unread;         /* a data set whose file list is needed, and out of reach */
    const char *known; /* a training set of which the ledger knows the tests to have a file */
};

/* The sets must have been read. The result lives in the run's arena. */
TALLY_NODISCARD enum tally_err test_overlap_find(struct training_sets *training,
                                                 const struct tests *tests,
                                                 struct test_overlap *ret_overlap);

#endif
