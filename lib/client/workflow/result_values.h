/* result_values - The suite, test digest and metrics of one task in a result file, as an event
 * would hold them. It needs no ledger.
 *
 * Errors, reported: TALLY_E_INVALID, TALLY_E_TOO_LARGE, TALLY_E_LEVEL, TALLY_E_NO_MEMORY, and
 * those of results_read_selected(). One thread. */
#ifndef WORKFLOW_RESULT_VALUES_H
#define WORKFLOW_RESULT_VALUES_H

#include "artifact/results/results.h"
#include "base/limits.h"
#include "client/command_context.h"
#include "client/workflow/group_values.h"

struct group_limits;
struct json_t;

struct result_values {
    /* The caller sets these members, and zeroes the others. */
    const struct command_context *context; /* receives the errors that the file causes */
    const char *path;
    const char *suite;  /* of --suite, or NULL */
    const char *select; /* of --select, or NULL */
    const char *derive; /* of --derive, or NULL */
    bool
        is_for_remote; /* the values must not change between releases, for the sake of --once */
    bool is_failure;   /* the user typed a verdict that can never count as a pass */
    bool may_attach;   /* the user typed values, so a file that cannot be read is no error */
    bool screens_names; /* names that may be free text are refused, or left out of a failure */
    const char *remedy; /* the option for a verdict that never passes */
    uint32_t level;     /* the feature level that the metrics must fit */
    bool is_monitoring; /* the values of an incomplete run can then prove a breach */
    bool omits_faults;  /* in a trial: leave out what a failure would leave out */
    /* Asked before a fault that a failure may have is refused, such as free text or NaN; may be
     * NULL. If the other values fail, it sets `is_failure` and returns true. */
    bool (*turns_out_failed)(void *owner);
    /* Asked unless the result is a failure without groups; may be NULL. */
    struct group_limits (*find_limits)(void *owner, const struct result_values *values);
    void *owner;

    struct arena *arena;
    struct results results;
    const struct results_task *task; /* the selected one, which has the test digest */
    bool has_near_name;       /* a metric was refused, because the policy has a similar name */
    struct group_values list; /* of that task, as far as it was read */
};

/* Parse the file. If it is no result file, `results.format` is RESULTS_OTHER and `results.why`
 * has the reason. Close `arena` afterwards, also after an error. */
enum tally_err result_values_read(struct result_values *values);
/* Select the task of a result file, and return its metrics as the JSON array of an event's
 * payload, which the caller frees. The array is empty only for a failure. */
enum tally_err result_values_metrics(struct result_values *values, struct json_t **ret_metrics);
/* Derive the suite from the name of the selected task, or from `unnamed` if it has none. */
enum tally_err result_values_suite(const struct result_values *values, const char *unnamed,
                                   char ret_suite[LIMIT_NAME_SIZE + 1]);

/* Percent-encode what an event cannot hold, such as non-ASCII letters. Returns false if the
 * result is empty or too long. */
bool result_name_encode(const char *name, char to[LIMIT_METRIC_NAME_SIZE + 1]);
/* Returns true, with a warning, if the name of the tool or the model must not be recorded. */
bool result_omits_name(const struct result_values *file, const char *what, const char *name);

#endif
