/* replaced_approvals - The approvals that are probably no longer needed, for 'tally status'.
 *
 * A withdrawal stops every gate that still serves the version, and denies a rollback to it. An
 * approval is therefore listed only if all of these hold:
 *
 *   - It is in force.
 *   - A version of its model that was registered and approved later serves in its environment,
 *     and may run there. A rollout or an overdue observation does not count.
 *   - It has not been the model's newest approval there for REPLACED_DAYS.
 *   - Its artifact has not served anywhere for as long (recent_service.h).
 *
 * The results are unverified responses. One thread. */
#ifndef STATUS_REPLACED_APPROVALS_H
#define STATUS_REPLACED_APPROVALS_H

#include "output/output.h"
#include "program/region.h"

struct json_t;
struct overview_serving;

enum { REPLACED_DAYS = 14 };

struct replaced_approval {
    const char *version, *environment;
    const char *successor; /* the version that serves in its place */
    uint64_t approved_ms;
};

struct replaced_approvals {
    bool is_known; /* they could be read */
    uint32_t count;
    struct replaced_approval *items;
    uint32_t unexamined; /* older approvals, which a limit on the work has left out */
};

/* Reads those of the environments in which something serves. The result lives in the region. */
struct replaced_approvals replaced_approvals_read(const struct overview_serving *serving,
                                                  struct region *region);
/* Adds the released members to the JSON of the status. */
void replaced_approvals_json(const struct replaced_approvals *replaced, struct json_t *status);
/* Prints notes on standard error. */
void replaced_approvals_print(struct output *output, const struct replaced_approvals *replaced);

#endif
