/* approval_check - Computes what a version still needs before it can be approved for an
 * environment.
 *
 * It evaluates the approval step with the current votes as a dry run, using the same rules as
 * apply, and changes no state. Results live in the arena of the checker's entries, and errors
 * are those of the entries. Only one thread may use a checker. */
#ifndef ANSWERS_APPROVAL_CHECK_H
#define ANSWERS_APPROVAL_CHECK_H

#include <tally/client.h>

#include "governance/rules/govern.h"

struct approval_check {
    struct govern govern; /* with the policy in force */
    struct governance governance;
    struct tally_hash digest; /* of that policy; zeros: none is in force */
    struct facts *facts;
    struct policy_misses *misses;
    /* One for each demand of the approval that was tried last. A later try leaves the array
     * alone, and makes a new one. */
    struct tally_demand_facts *demand_facts;
    const char *person;         /* principal/<id> of the requester, or NULL */
    struct principal principal; /* the requester; zeros if not registered */
};

/* Open a checker on `entries`, where `index` is the next record and `now_ms` its time. `person`
 * may be NULL or "". Call approval_check_close() even after an error. */
TALLY_NODISCARD enum tally_err approval_check_open(const struct entries *entries,
                                                   uint64_t index, uint64_t now_ms,
                                                   const char *person,
                                                   struct approval_check *ret_checker);
void approval_check_close(struct approval_check *checker);

/* Complete `approval` with its requirements, the number of missing votes, whether it is waiting
 * for the person, which `votes` no longer count, and whether it can never succeed. The caller
 * has filled the other fields. */
TALLY_NODISCARD enum tally_err approval_check_try(struct approval_check *checker,
                                                  struct tally_approval *approval,
                                                  struct tally_vote *votes);

/* After approval_check_try() at feature level 5, the clauses and results that an approval would
 * keep. */
TALLY_NODISCARD enum tally_err approval_check_terms(const struct approval_check *checker,
                                                    struct terms *ret_terms);

/* Describe how a policy that is published but not yet in force will end the open request of
 * `approval`. *ret_text is NULL if none will, or if the request expires first. */
TALLY_NODISCARD enum tally_err approval_check_lapse(const struct approval_check *checker,
                                                    const struct tally_approval *approval,
                                                    const char **ret_text);

/* After approval_check_try(), append the tier that chooses the gate and the warnings for
 * approvers to the demands. A notice lacks nothing. */
TALLY_NODISCARD enum tally_err approval_check_add_notices(struct approval_check *checker,
                                                          struct tally_approval *approval);

/* ---- the row of a request ---------------------------------------------------------------- */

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
