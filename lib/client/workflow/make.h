/* make - Builds an event as tally_workflow_stage_with() does, for a caller that stands between
 * the workflow and the ledger. One thread. */
#ifndef WORKFLOW_MAKE_H
#define WORKFLOW_MAKE_H

#include <tally/documents.h>

#include "client/workflow/workflow.h"

struct make_terms {
    const struct cluster_calls *calls;
    const struct tally_hash *ledger_id; /* NULL: a node is asked if it is needed */
    tally_note *routine;                /* may be NULL */
    /* Receives the complete run before its documents are stored, and reports its own errors.
     * `stop` says that the event is a stop with documents. May be NULL. */
    enum tally_err (*built)(struct workflow_run *run, bool stop);
};

/* If `ret_staged` is NULL, the documents are stored. Errors: as tally_workflow_make(). */
TALLY_NODISCARD enum tally_err make_with(struct tally_client *client,
                                         const struct tally_workflow *workflow,
                                         const struct make_terms *terms, char **ret_event,
                                         struct tally_staged **ret_staged,
                                         struct tally_diag *diag);
/* A client that works through a server stores its documents there. `client` may be NULL. */
void make_follow_server(struct documents_client *documents, const struct tally_client *client);

#endif
