/* group_limits - Adapts the values of groups to the limits that will judge them.
 *
 * - A monitored metric that exists only by group gets its worst value as the overall one.
 * - A group also gets its former name if a limit or the baseline uses that name.
 * - If derived values make the list too long for an event, only the groups that decide stay.
 * - A `max_gap` that compares groups of different attributes causes a warning.
 * - So do a limit on a statistic that was not derived, and drift that an overall value hides.
 *
 * No step makes a list meet a limit that one of its values misses. One thread. */
#ifndef WORKFLOW_GROUP_LIMITS_H
#define WORKFLOW_GROUP_LIMITS_H

#include "client/workflow/group_values.h"
#include "client/workflow/metric_names.h"
#include "governance/policy/policy.h"

/* Who will read the values. Everything is borrowed. */
struct group_limits {
    /* The policy in force and a pending one; either may be NULL. */
    const struct policy *policy, *pending;
    struct metrics baseline; /* of the previous result of the suite, if there is one */
    bool is_unknown;         /* they could not be read, so any limit may apply */
    bool is_monitoring;
    uint32_t kind;       /* of the monitoring or of the evidence, as in a clause; 0: any */
    const char *suite;   /* of an evaluation; NULL: any */
    const char *subject; /* of the event or its model; NULL: any */
};

/* Errors, reported: TALLY_E_INVALID, TALLY_E_NO_MEMORY. The list can still be too long. */
enum tally_err group_limits_apply(const struct group_limits *limits,
                                  struct group_values *values);
/* metric_names_respell() for the limits that are in force for the subject. */
struct near_name group_limits_respell(const struct group_limits *limits,
                                      struct group_values *values);
/* Return whether the values, even with gaps, miss an absolute limit of the policy in force. Of
 * a rule's conditions, only `subjects` is considered. `samples` is 0 if it is unknown. */
bool group_limits_missed(const struct group_limits *limits, const struct group_values *values,
                         uint64_t samples);

#endif
