/* review_documents - Adds documents and names to the JSON of review_read().
 *
 * Each document is a view (document_view.h). The functions allocate in `arena`, and fail with
 * the errors of the client or TALLY_E_NO_MEMORY. One thread. */
#ifndef REVIEW_REVIEW_DOCUMENTS_H
#define REVIEW_REVIEW_DOCUMENTS_H

#include "client/documents/documents.h"
#include "client/read/cluster.h"

struct json_t;

struct review_source {
    struct cluster cluster;
    const struct documents *store; /* NULL: every document is missing */
    struct arena *arena;
    struct tally_diag *diag;
};

/* Add `reason` to a request. If the request has `facts`, also add `change` {subject, kind, by,
 * time, rationale}, `model_card` (with `proven`), `comments` [{event, type, by, time,
 * comment}], and `documents` to the request itself and to each of its results. Each entry of
 * its `discussion` gets a `comment`. */
TALLY_NODISCARD enum tally_err review_documents_add(const struct review_source *source,
                                                    struct json_t *request);
/* Add `names` (principal/<id> -> name) for the principals that occur in the review. */
TALLY_NODISCARD enum tally_err review_documents_add_names(const struct review_source *source,
                                                          struct json_t *review);

#endif
