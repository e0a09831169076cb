/* group_values - The list of a result's values, and the statistics over its groups: the lowest
 * and the highest value, and the gap and the ratio within each attribute.
 *
 * A statistic is an ordinary metric with the name METRIC/STATISTIC. It is derived only if every
 * group has a value, and it is rounded only towards the worse side: a gap up, and a ratio down.
 * Groups that seem to be of different attributes are not compared, however they are named.
 * Errors, reported: TALLY_E_INVALID, TALLY_E_NO_MEMORY. One thread. */
#ifndef WORKFLOW_GROUP_VALUES_H
#define WORKFLOW_GROUP_VALUES_H

#include "base/arena.h"
#include "base/limits.h"
#include "client/command_context.h"
#include "formats/event/metric.h"

/* The names are percent-encoded, and live as long as the list's arena. */
struct group_value {
    struct metric metric;
    const char *former_group; /* as in struct results_metric */
    bool is_left_out;         /* of the event, as a value that is missing or not finite is */
    bool is_derived;
    /* Of a statistic over only some groups: 1 if the true value can be higher, and -1 if it can
     * be lower. It is 0 for an exact value. */
    int open_side;
};

struct group_values {
    const struct command_context *context;
    const char *path; /* of the file, for messages */
    struct arena *arena;
    bool is_failure;   /* a statistic that cannot be derived is then left out, with a note */
    bool is_selected;  /* the user has named the metrics */
    bool is_partial;   /* statistics cover the groups that have values; they are not recorded */
    const char *doubt; /* as in struct results */
    bool is_ambiguous; /* likewise */
    struct group_value *items;
    uint32_t count;
};

/* What the groups of one metric have, without values that are derived or left out. */
struct group_range {
    uint32_t count;     /* of groups; the next two members are valid unless it is 0 */
    uint32_t low, high; /* positions in the list; they differ if `count` is above 1 */
    bool has_overall;
};
struct group_range group_values_range(const struct group_values *values, const char *name);
/* Set *ret_group to a group of the list that has no value of the metric, or to NULL. A metric
 * that the user has named need not apply to a group that the file does not list with it. */
enum tally_err group_values_lacking(const struct group_values *values, const char *name,
                                    const char **ret_group);

/* Append a value, whose names must outlive the list. */
enum tally_err group_values_append(struct group_values *values, struct group_value value);
/* Return whether `wanted`, a name in a policy or an option, means the metric `name`. As in
 * metrics_name(), "acc" means "acc,none" too. */
bool group_values_means(const char *wanted, const char *name);

/* Return whether a name has the form METRIC/STATISTIC, where the list has groups of METRIC but
 * no metric of that whole name. */
bool group_values_can_derive(const struct group_values *values, const char *name);
/* Return the size of METRIC in a name of the form METRIC/STATISTIC, or else of the name. */
size_t group_values_metric_size(const char *name);
/* Append the statistics that `names`, the value of --derive, lists. */
enum tally_err group_values_derive(struct group_values *values, const char *names);

/* The first two attributes of some groups, such as "sex" for sex=F, and "sex,age" for
 * sex=F,age=old. Each is "" until it is seen. A bare label such as F or >=65 has none. */
struct group_attributes {
    char first[LIMIT_METRIC_NAME_SIZE + 1], other[LIMIT_METRIC_NAME_SIZE + 1];
};
void group_attributes_add(struct group_attributes *seen, const char *group);

#endif
