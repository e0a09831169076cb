/* next_steps - Builds the commands that 'tally show' suggests, by filling the steps of
 * remedies.h with names from the ledger.
 *
 * The names come from unverified responses. docs/reference/check.md defines the JSON. One
 * thread for each client. */
#ifndef STATUS_NEXT_STEPS_H
#define STATUS_NEXT_STEPS_H

#include "client/read/history.h"
#include "output/output.h"

struct next_steps_query {
    struct cluster cluster;
    const char *version;                 /* its subject */
    bool is_archived;                    /* its model */
    const struct history_policy *policy; /* the one in force */
    uint64_t now_ms;
    struct arena *arena;
    struct tally_diag *diag;
};

/* Adds `steps`, `next` and `needs` to the version's state in an environment (catalog.h), unless
 * they would be empty. Errors: those of the client, and TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err next_steps_add(const struct next_steps_query *query,
                                              const char *environment,
                                              const struct tally_answer *answer,
                                              struct json_t *state);
/* Adds to `object` the `steps` of a cause that has no environment and no record. Errors:
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err next_steps_add_cause(const struct next_steps_query *query,
                                                    const char *cause, struct json_t *object);
/* Prints the `steps` of an object. */
void next_steps_print(struct output *output, const struct json_t *object);

/* Returns a new JSON string with the command of a step, or NULL without memory. `values` is an
 * object of strings, which are quoted for a POSIX shell where that is needed. */
struct json_t *next_steps_fill(const char *command, const struct json_t *values);

#endif
