/* warnings - Gives the warnings of a command for an event that its caller has built.
 *
 * The warnings are those of the workflows, which are called with the finished event in place of
 * options. Nothing changes that event. They rest on unverified responses. One thread. */
#ifndef WORKFLOW_WARNINGS_H
#define WORKFLOW_WARNINGS_H

#include "client/workflow/group_values.h"
#include "client/workflow/workflow.h"

struct warnings_query {
    const struct event *event;
    const struct tally_manifest *files; /* of the event's artifact or tests; or NULL */
    const char *config_file;            /* the path of a version's configuration; or NULL */
    bool is_recorded;                   /* the ledger has allowed the event */
    bool ran_again;                     /* the statement of ran_again.h */
};

/* What a command would not record as it is. The members live as long as the run. */
struct warnings_objection {
    const char *refusal; /* why; NULL if there is no objection */
    /* With a refusal of an evaluation: its metrics in order, with the policy's case. */
    struct group_values respelled;
    struct json_t *authors; /* all that a version must name, if it lacks some; or NULL */
};

/* Report the warnings as notes. `run` has only a remote context, a cluster, an arena and a
 * ledger id, and needs workflow_end() afterwards. The search for a stop can take some seconds.
 * Errors, reported: TALLY_E_INVALID (the files are not the artifact's), TALLY_E_NO_MEMORY, and
 * those of the client. */
TALLY_NODISCARD enum tally_err warnings_tell(struct workflow_run *run,
                                             const struct warnings_query *query,
                                             struct warnings_objection *ret_objection);
/* Return open_stops_warnings(), restored_roles_warnings(), the other endpoints that a rollback
 * stops, or units_warnings(), for an event and its dry run, which may be NULL. */
struct json_t *warnings_of_event(struct cluster cluster, const struct event *event,
                                 const struct tally_ask_result *foreseen);
/* Report those warnings. */
void warnings_tell_units(const struct workflow_run *run, const struct event *event,
                         const struct tally_ask_result *foreseen);

#endif
