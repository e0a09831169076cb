/* warnings - Collects the warnings about a version: adverse facts that do not end its approval.
 * Results live in the inquiry's arena; errors are those of the entries.
 * docs/spec/eligibility.md lists the warning types. */
#ifndef ELIGIBILITY_WARNINGS_H
#define ELIGIBILITY_WARNINGS_H

#include <tally/eligibility.h>

#include "governance/eligibility/verdict.h"

struct warnings {
    uint32_t count;
    struct tally_warning *items;
    struct tally_cause *causes; /* one for each item */
    uint64_t stale_ms; /* the next time at which an evaluation becomes stale; 0: never */
};

/* Add a warning whose type is the kind of the cause, unless there is one of this type for the
 * same record. The text is borrowed, and the cause is copied. */
void warnings_add(struct inquiry *inquiry, struct warnings *warnings, struct tally_cause cause,
                  const char *text);
/* warnings_add() with the arguments of inquiry_text(). */
#define WARNINGS_PRINTF(inquiry, warnings, cause, ...)                                         \
    warnings_add(inquiry, warnings, cause, inquiry_text(inquiry, __VA_ARGS__))
/* Add unacknowledged_recovery, which applies to every version of the ledger. */
void warnings_of_recovery(struct inquiry *inquiry, struct warnings *warnings);
/* Add the findings that do not end the approval: outside_finding and data_withdrawal. */
void warnings_of_findings(struct inquiry *inquiry, const struct verdict *verdict,
                          struct warnings *warnings);
/* Add, for approvers, the rejections of its sources and of its weights with other files. */
void warnings_of_relatives(struct inquiry *inquiry, const struct verdict *verdict,
                           struct warnings *warnings);
/* Add what was reported about the version: incidents, breaches, rollbacks, rejections and so
 * on. The version need not be approved. */
TALLY_NODISCARD enum tally_err warnings_of_history(struct inquiry *inquiry,
                                                   const struct verdict *verdict,
                                                   struct warnings *warnings);
/* Add a warning if the policy in force would deny the promotion, or finds its results too
 * old. */
TALLY_NODISCARD enum tally_err warnings_of_terms(struct inquiry *inquiry,
                                                 const struct verdict *verdict,
                                                 struct warnings *warnings);

/* The age limit of one evidence clause, from which stale_evaluation follows. */
struct age_limit {
    const struct requirement *clause; /* its span_ms is the maximum age */
    struct result pass;               /* whose age decides whether the clause still holds */
    uint64_t stale_ms;                /* the first time at which that result is too old */
};
struct age_limits {
    uint32_t count;
    struct age_limit *items;
};
/* List the limits that warnings_of_terms() applies to an approved version, whether or not they
 * have passed. A clause that would not hold at any age has none. */
TALLY_NODISCARD enum tally_err warnings_age_limits(struct inquiry *inquiry,
                                                   const struct verdict *verdict,
                                                   struct age_limits *ret_limits);

#endif
