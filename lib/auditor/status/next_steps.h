/* next_steps - Builds the commands that 'tally show' suggests, by filling the steps of
 * remedies.h with names from the ledger.
 *
 * The names come from unverified responses. docs/reference/check.md defines the JSON. One
 * thread for each client. */
#ifndef STATUS_NEXT_STEPS_H
#define STATUS_NEXT_STEPS_H

#include "client/read/catalog.h"
#include "client/read/history.h"
#include "output/output.h"
#include "program/region.h"

struct next_steps_query {
    struct cluster cluster;
    const char *version;                 /* its subject */
    bool is_archived;                    /* its model */
    const struct history_policy *policy; /* the one in force */
    struct arena *arena;                 /* for what is read from the node */
    struct region *region;               /* holds the steps */
    struct tally_diag *diag;
};

struct next_step {
    const char *cause;   /* the word for what it resolves, such as the reason of a no */
    uint64_t index;      /* of the cause's record; 0 if it has none */
    const char *command; /* for a POSIX shell */
    const char *purpose; /* what the command achieves */
    bool is_alternative; /* it can replace the previous step */
};

struct next_steps {
    struct next_step *items; /* the most urgent first */
    size_t count;
    const char **needs; /* the unmet requirements of a new approval */
    size_t needs_count;
};

/* Finds the steps for the version's state and its answer in an environment. Errors: those of
 * the client, and TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err next_steps_find(const struct next_steps_query *query,
                                               const struct catalog_state *state,
                                               const struct tally_answer *answer,
                                               struct next_steps *ret_steps);
/* Finds the steps for a cause that has no environment and no record. Errors:
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err next_steps_of_cause(const struct next_steps_query *query,
                                                   const char *cause,
                                                   struct next_steps *ret_steps);
/* Prints the needs and the steps. */
void next_steps_print(struct output *output, const struct next_steps *steps);
/* Sets `needs` and `steps` in a JSON object, unless they are empty. */
void next_steps_put_json(struct json_t *object, const struct next_steps *steps);

/* Returns the command of a step with its placeholders filled. `values` is an object of strings,
 * which are quoted for a POSIX shell where that is needed. */
const char *next_steps_fill(const char *command, const struct json_t *values,
                            struct region *region);

#endif
