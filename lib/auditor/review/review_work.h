/* review_work - The steps of review_read(), and the state that they share.
 *
 * Errors: those of the client, TALLY_E_NO_MEMORY. One thread. */
#ifndef REVIEW_REVIEW_WORK_H
#define REVIEW_REVIEW_WORK_H

#include "auditor/review/review.h"

struct authorities;

struct review_work {
    const struct review_query *query;
    struct tally_client
        *client;            /* only for the store and the names; `records` reads the rest */
    struct records records; /* its arena is reset before each step of each request */
    struct region *region;  /* the review's, for all that must outlive a step */
    const struct documents *store;   /* NULL: every document is missing */
    const char *me;                  /* principal/<id> of the person who asks; "" for anyone */
    uint32_t level;                  /* the ledger's feature level; 0: not asked yet */
    const struct dossier_act *asked; /* the request of a decided review; otherwise NULL */
    const struct authorities *authorities; /* NULL if nothing has survived a compromise */
    /* The response from which the list was made, if the dossier needs the same; or NULL. */
    const struct tally_approvals_result *known;
};

/* Adds something to a request. */
typedef enum tally_err review_step(const struct review_work *work,
                                   struct review_request *request);

/* Like review_read(), but through `past` (past_cluster.h), and for the request `asked` even if
 * it was stuck. The query must be `unrequested`, so that the review has exactly one request. */
TALLY_NODISCARD enum tally_err review_read_past(
    struct tally_client *client, struct cluster past, const struct dossier_act *asked,
    const struct review_query *query, struct review **ret_review, struct tally_diag *diag);

/* Fill in the lists of a review from the node's list of requests (review_list.c). */
TALLY_NODISCARD enum tally_err review_list(struct review_work *work, struct review *review);
/* Set the `group` of the requests, and reorder them (review_groups.c). */
TALLY_NODISCARD enum tally_err review_group_conversions(const struct review_work *work,
                                                        struct review *review);
/* Add the warnings that follow from a request's `metrics` and `demands` (review_units.c). */
void review_warn_of_units(const struct review_work *work, struct review_request *request);
/* Add `facts`, `last_approval`, `active` and `diff` to a request, with the warnings that follow
 * from them (review_facts.c). */
TALLY_NODISCARD enum tally_err review_add_facts(const struct review_work *work,
                                                struct review_request *request);
/* Add the warning `unnamed_input` to a request that has `facts` (review_origin.c). */
TALLY_NODISCARD enum tally_err review_add_likely_origin(const struct review_work *work,
                                                        struct review_request *request);
/* Replace *version, which is in use, by its form that is most similar to the requested version
 * and may run too, if the query has `forms` (review_same_form.c). */
TALLY_NODISCARD enum tally_err review_choose_form(const struct review_work *work,
                                                  const struct review_request *request,
                                                  const char **version);
/* Add the warnings `compromised_record` to a request that has `facts` (review_compromise.c). */
TALLY_NODISCARD enum tally_err review_add_compromises(const struct review_work *work,
                                                      struct review_request *request);
/* Add the `reason` to a request. If it has `facts`, also add its `documents`, and those of its
 * discussion, its results and its retractions (review_documents.c). */
TALLY_NODISCARD enum tally_err review_add_documents(const struct review_work *work,
                                                    struct review_request *request);

/* Append a warning, whose texts must live as long as the review. */
void review_warn(const struct review_work *work, struct review_request *request,
                 struct review_warning warning);
/* Copy a text into the review. Returns NULL if it is NULL or empty. */
const char *review_optional_text(const struct review_work *work, const char *text);

#endif
