/* check_repeat - Decides whether a passed data quality check has repeated a failed one.
 *
 * Invariant: it has only if every test that failed has run again, with the same definition and
 * on data in the same place, and has not failed. Other tests may have been added or removed.
 *
 * The name of a failure contains the ids of its failed tests, so that its file is usually not
 * needed. Thread-safe: no shared state. */
#ifndef RESULTS_CHECK_REPEAT_H
#define RESULTS_CHECK_REPEAT_H

#include "artifact/results/data_check.h"

/* Writes the name of a failure, such as "dbt.1a2b3c4d.5e6f7a8b". If the ids do not fit, it has
 * a digest of all tests, such as "dbt.all-1a2b3c4d". */
void check_repeat_name(const struct data_check *failure, char ret_name[LIMIT_NAME_SIZE + 1]);
/* Returns whether the name of a failure shows that `pass` has repeated it. It is false for
 * names that check_repeat_name() did not write. */
bool check_repeat_by_name(const struct data_check *pass, const char *name);
/* Compares the two files. Returns a failed test that `pass` has not repeated, or NULL. */
const struct data_test *check_repeat_missing(const struct data_check *pass,
                                             const struct data_check *failure);

#endif
