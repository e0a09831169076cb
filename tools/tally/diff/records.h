/* records - Reads from a node the registrations and the runs that the diff and the review are
 * about.
 *
 * The results are unverified responses, and live in the arena. Errors are those of
 * history_read(). One thread. */
#ifndef DIFF_RECORDS_H
#define DIFF_RECORDS_H

#include "client/read/history.h"

enum { RECORDS_SCAN_MAX = 2000 }; /* records that one search reads */

struct records {
    struct cluster cluster;
    struct arena *arena;
    struct tally_diag *diag;
};

/* Read the events of a subject, and find the one that registered a version, a base or a data
 * set; *ret_registered is NULL if there is none. */
TALLY_NODISCARD enum tally_err records_of_subject(struct records records, const char *subject,
                                                  struct history *ret_history,
                                                  const struct event **ret_registered);
/* Read the events of the run that a version's registration names; none if it names none. */
TALLY_NODISCARD enum tally_err records_of_run(struct records records,
                                              const struct event *registered,
                                              struct history *ret_history);
/* Visit at most RECORDS_SCAN_MAX events of a type below a subject (NULL: any), newer parts of
 * the log first. *ret_cut tells whether there are more. */
TALLY_NODISCARD enum tally_err records_scan(struct records records, const char *subject,
                                            enum event_type type, history_visit *visit,
                                            void *context, bool *ret_cut);
/* Find the registration of the weights that a version's prompts are for; NULL if it has
 * none. */
TALLY_NODISCARD enum tally_err records_of_source(struct records records,
                                                 const struct event *registered,
                                                 const struct event **ret_source);

#endif
