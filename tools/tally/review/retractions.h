/* retractions - The part of a dossier (dossier.h) about retracted registrations that have
 * content of its version or of an input.
 *
 * `retractions` is [{subject, content_of, model, inputs, input_states, licence, data_class,
 * signers, void, index, by, time, event, reason_digest, reason}], oldest first, and is absent
 * if it is empty. The facts are unverified responses. Errors: those of the client,
 * TALLY_E_NO_MEMORY. One thread. */
#ifndef REVIEW_RETRACTIONS_H
#define REVIEW_RETRACTIONS_H

#include "diff/records.h"
#include "output/output.h"

struct documents;

/* Add the list without the `reason` of its items. */
TALLY_NODISCARD enum tally_err dossier_retractions_add(
    struct records records, const struct tally_approvals_result *known, struct json_t *dossier);
/* Add each `reason` as a view (document_view.h). `store` may be NULL. */
TALLY_NODISCARD enum tally_err dossier_retractions_explain(struct records records,
                                                           const struct documents *store,
                                                           struct json_t *dossier);
void dossier_retractions_print(struct output *output, const struct json_t *dossier);

#endif
