/* metric_names - Compares the names of measured metrics with those that a policy limits.
 *
 * The ledger compares names exactly, and a monitoring report that lacks a limited metric is a
 * breach. A spelling must therefore be settled before anything is recorded. One thread. */
#ifndef WORKFLOW_METRIC_NAMES_H
#define WORKFLOW_METRIC_NAMES_H

#include "client/workflow/group_values.h"

struct wanted_names {
    const char **items; /* they must outlive the list of values */
    uint32_t count;
};

/* A name that the policy wants and the list lacks, and a similar one that the list has. Both
 * are NULL if there is no such pair. */
struct near_name {
    const char *wanted, *found;
};

/* Give a metric the policy's spelling, with a note, if it differs only in case and no other
 * name competes with it. Returns the first near miss that remains. */
struct near_name metric_names_respell(struct wanted_names wanted, struct group_values *values);
/* Report a near miss, and return TALLY_E_INVALID. */
enum tally_err metric_names_refuse(const struct group_values *values, struct near_name near);

#endif
