/* model_scope - Decides which deployments and incidents concern a model or one of its versions.
 *
 * Those events have an endpoint or an incident as their subject, so the subject index does not
 * find them. A deployment concerns the version that has its artifact. An incident concerns the
 * subject that it is about, the versions that were live at the endpoint that it is about, and a
 * version whose quarantine or revocation names it. Whether any other incident concerns the
 * scope depends on the ledger's state, and is decided as for `tally report changes --model`.
 * The results serve to list history, and play no part in eligibility. One thread. */
#ifndef CONSOLE_MODEL_SCOPE_H
#define CONSOLE_MODEL_SCOPE_H

#include "client/read/history.h"

struct mirror_reader;
struct output;

struct model_scope {
    const char *subject;  /* of the model or the version; not owned */
    struct json_t *roots; /* manifest root in hex -> its newest version in the whole model */
    struct json_t *incidents; /* incident/<id> -> the model or version that it concerns */
    struct json_t *undecided; /* incident/<id> -> the model, if the records show no link */
};

/* Reads the registrations of the model and the ledger's incidents. Call model_scope_free() even
 * after an error. Errors: those of history_read(). */
TALLY_NODISCARD enum tally_err model_scope_read(struct cluster cluster, const char *subject,
                                                struct model_scope *ret_scope,
                                                struct tally_diag *diag);
/* Adds the undecided incidents that concern the scope through its weights, inputs or places.
 * Errors: those of report_pass_mirror(). */
TALLY_NODISCARD enum tally_err model_scope_complete(struct model_scope *scope,
                                                    struct output *output,
                                                    struct mirror_reader *reader,
                                                    struct tally_diag *diag);
/* Returns the model or version in the scope that the event concerns, or NULL. The result lives
 * as long as the scope and the event. */
const char *model_scope_find(const struct model_scope *scope, const struct event *event);
/* Returns the version of the model that has this artifact, or NULL. */
const char *model_scope_version(const struct model_scope *scope, const struct tally_hash *root);
void model_scope_free(struct model_scope *scope);

#endif
