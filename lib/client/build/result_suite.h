/* result_suite - Maps the tasks of a result file to suites, so that different tasks never share
 * a suite without the user's choice.
 *
 * The usual suite is the name after its last "/", in lower case, with "-" for a space. If that
 * would lose more of the name, or another task has the same one, the task's suite ends in a
 * hash of its whole name, and the user must confirm a name with --suite. One thread. */
#ifndef BUILD_RESULT_SUITE_H
#define BUILD_RESULT_SUITE_H

#include "client/build/result_values.h"

/* Find the only task, the one of --suite, or the group that aggregates all the others. Errors,
 * reported: TALLY_E_INVALID. */
enum tally_err result_suite_find(const struct result_values *values, uint32_t *ret_index);

#endif
