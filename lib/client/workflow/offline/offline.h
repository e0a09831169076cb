/* offline - Drafts a registration, a result or a quarantine from remembered facts.
 *
 * While the ledger answers, a draft is built as usual, and what it reads is remembered
 * (facts.h). A draft is offline if a read got no answer, or if it names a subject whose
 * registration is still queued. Its JSON then has the member OFFLINE_MEMBER, which the event's
 * encoder refuses, so nothing but a service with an outbox can sign it. That service keeps the
 * member as the event's note, and calls offline_search() or offline_check_result() before it
 * sends the event.
 *
 * Thread-safe, but only one thread may use a client at a time. */
#ifndef OFFLINE_OFFLINE_H
#define OFFLINE_OFFLINE_H

#include <tally/documents.h>

#include "client/read/cluster.h"
#include "client/workflow/offline/facts.h"
#include "formats/event/event.h"

#define OFFLINE_MEMBER "drafted_offline"

struct offline_terms {
    const struct outbox_home *home;
    tally_note *routine;    /* may be NULL */
    bool may_queue;         /* false: facts are remembered, but not used */
    bool is_stalled;        /* the ledger has just failed to answer, so it gets little time */
    uint64_t documents_max; /* bytes that may wait in the spool; stops get as many again */
};

/* Works like make_with(). The documents of an offline draft go to document_spool.h. If a
 * fact is missing, the error is that of the ledger, and `diag` names the fact. */
TALLY_NODISCARD enum tally_err offline_draft(struct tally_client *client,
                                             const struct tally_workflow *workflow,
                                             const struct offline_terms *terms,
                                             char **ret_event, struct tally_staged **ret_staged,
                                             struct tally_diag *diag);
/* Returns true during an offline_draft() that cannot read the subject's registration. */
bool offline_lacks(const char *subject);
struct json_t;
struct workflow_run;
/* After offline_lacks() returned true, keeps the input of result_model_compare() for the note.
 * It takes ownership of `model`. Errors, reported: TALLY_E_NO_MEMORY, if that is NULL. */
TALLY_NODISCARD enum tally_err offline_defer_model(struct workflow_run *run,
                                                   struct json_t *model);

/* Runs the searches for links that the event's note asks for. Returns TALLY_E_INVALID if they
 * find one or disprove an input, which `diag` names. Any other error means that they could not
 * run. */
TALLY_NODISCARD enum tally_err offline_search(struct cluster cluster, const struct event *event,
                                              struct bytes note, struct tally_diag *diag);
/* Makes the checks that the draft of a result has skipped. Returns TALLY_E_INVALID for a pass
 * that does not name its test data, that misspells a metric of the policy, or whose report is
 * about another model or is old (old_report.h). Any other error means that they could not run.
 * `ret_is_pass` is always set, and is false for a result that may be a failure. `signer`
 * authenticates to a document server, and may be NULL. */
TALLY_NODISCARD enum tally_err offline_check_result(struct cluster cluster,
                                                    const struct event *result,
                                                    struct bytes note,
                                                    const struct tally_signer *signer,
                                                    bool *ret_is_pass, struct tally_diag *diag);

#endif
