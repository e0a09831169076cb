/* request_row - Describes an approval request: its votes, and whether it can still complete.
 *
 * Results live in the arena of the checker's entries, and errors are those of the entries. Only
 * the checker's thread may call it. */
#ifndef LEDGER_ANSWERS_REQUEST_ROW_H
#define LEDGER_ANSWERS_REQUEST_ROW_H

#include "ledger/answers/approval_check.h"

/* The state of a version, of its stage and of a request for it. */
struct request_subject {
    struct subject_state subject_state;
    struct stage stage;
    struct request request;
};

/* Fill the members of `row` that describe the request. The caller has set row->version, and
 * row->stuck to "". `votes` has space for REQUEST_APPROVALS_MAX. approval_check_try() judges
 * the votes and the results that the request lists. */
TALLY_NODISCARD enum tally_err request_row_fill(const struct approval_check *checker,
                                                const struct tally_hash *name,
                                                const struct request_subject *subject,
                                                struct tally_approval *row,
                                                struct tally_vote *votes);

#endif
