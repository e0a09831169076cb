/* result_list - Adds a result to its list, and removes those that it makes needless, from
 * feature level 7 on.
 *
 * A new result examines only its own kind and suite (result_fates.h), unless the list is full.
 * A result that leaves the list is added to the marks (state/result_marks.h), and moves to the
 * archive of its test unless a newer one repeats it. The last slots then fill the gaps. Errors
 * are those of the entries. */
#ifndef ARTIFACTS_RESULT_LIST_H
#define ARTIFACTS_RESULT_LIST_H

#include "governance/rules/artifacts/result_fates.h"

#define RESULTS_LISTED_MAX   CAP(RESULTS_MAX, 8)
#define RESULT_SERIES_MAX    CAP(64, 3) /* of one recorder in a list */
#define RESULTS_ARCHIVED_MAX CAP(8, 2)  /* of one series in an archive */

/* Choose facts->result_slot for facts->result. If there is none, it denies a result other than
 * a failure. */
govern_step result_list_gather;
/* Store facts->result with the data that it was measured on. */
TALLY_NODISCARD enum tally_err result_list_add(const struct event *event, struct facts *facts,
                                               const struct test_data *data);
/* Mark that the event retracts a result that has left this list. */
TALLY_NODISCARD enum tally_err result_list_retract(const struct event *event,
                                                   const struct facts *facts,
                                                   const struct tally_hash *list);

#endif
