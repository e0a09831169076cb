/* warnings - Collects the warnings about a version: adverse facts that do not end its approval.
 * Results live in the inquiry's arena; errors are those of the entries.
 * docs/reference/eligibility.md lists the warning types. */
#ifndef ELIGIBILITY_WARNINGS_H
#define ELIGIBILITY_WARNINGS_H

#include <tally/eligibility.h>

#include "governance/eligibility/verdict.h"

struct warnings {
    uint32_t count;
    struct tally_warning *items;
    uint64_t stale_ms; /* the next time at which an evaluation becomes stale; 0: never */
};

/* Add a warning, unless there is one of this type for the same record. The texts are borrowed.
 */
void warnings_add(struct inquiry *inquiry, struct warnings *warnings, const char *type,
                  uint64_t index, const char *text);
/* warnings_add() with the arguments of inquiry_text(). */
#define WARNINGS_PRINTF(inquiry, warnings, type, index, ...)                                   \
    warnings_add(inquiry, warnings, type, index, inquiry_text(inquiry, __VA_ARGS__))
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

#endif
