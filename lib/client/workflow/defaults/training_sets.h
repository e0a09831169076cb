/* training_sets - Reads the data sets among a version's inputs, and tells which of them have
 * only files that count as training data.
 *
 * It follows governance/eligibility/training_data.c. Errors, not reported: TALLY_E_NO_MEMORY,
 * and those of the client, whose text is in run->diag. One thread. */
#ifndef DEFAULTS_TRAINING_SETS_H
#define DEFAULTS_TRAINING_SETS_H

#include "base/map.h"
#include "client/read/history.h"
#include "client/workflow/workflow.h"

struct training_set {
    const struct event *registration; /* null until it has been read */
    bool is_source_only; /* only data sets name it, so a part of it may be held out */
    bool is_converted;   /* one of those has none of its files, and so may have any part */
};

/* Set the first two members, and zero the others. All else lives in the run's arena. */
struct training_sets {
    struct workflow_run *run;
    const struct tally_approvals_result *version;
    bool is_read;
    MAP_OF(struct training_set) by_subject;
};

/* Read the registrations, unless that has been done. */
TALLY_NODISCARD enum tally_err training_sets_read(struct training_sets *sets);
/* Set the flags of the sets that have been read. */
TALLY_NODISCARD enum tally_err training_sets_classify(struct training_sets *sets);

/* Does the ledger know that two registrations have a file in common? */
bool training_sets_overlap(const struct event *one, const struct event *other);
/* Does a registration name this data set as a source? */
bool training_sets_derives(const struct event *registration, const char *source);

#endif
