/* jobs - The CI jobs that a version's registration, run, results and request name.
 *
 * A job document is a statement of the event's actor. Only a signer for jobs checks it, and the
 * ledger cannot tell whether one did, so every output names that actor. The list lives in the
 * caller's region, and its texts are inert. One thread. */
#ifndef REVIEW_JOBS_H
#define REVIEW_JOBS_H

#include "auditor/review/dossier.h"

struct output;

enum review_job_step { JOB_OF_RUN, JOB_OF_REGISTRATION, JOB_OF_RESULT, JOB_OF_REQUEST };

/* The job of one event. */
struct review_job {
    struct dossier_act act; /* the event, and the commitment to its job document */
    const char *subject;    /* of the event */
    enum review_job_step step;
    const char *suite; /* of a result, or else its kind; NULL for the other steps */
    /* review_jobs_read() sets the rest. Only a present document has the texts. */
    const char *state; /* as document_view_state_word() */
    const char *url;   /* NULL unless the document has a well-formed https:// URL */
    const char *text;  /* that URL, or else what the document says */
};

struct review_jobs {
    struct review_job *items; /* in the order of the steps */
    size_t count;
};

/* Lists the events that name a job, without reading the documents. `request` may be NULL.
 * Errors: those of the client, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err review_jobs_find(struct records records,
                                                const struct dossier *dossier,
                                                const struct dossier_act *request,
                                                struct region *region,
                                                struct review_jobs *ret_jobs);
/* Reads their documents, unless they are erased. Without a store, they are unreadable. Errors:
 * likewise. */
TALLY_NODISCARD enum tally_err review_jobs_read(struct records records,
                                                const struct documents *store,
                                                struct region *region,
                                                struct review_jobs *jobs);

/* Adds the member "jobs" to an object, unless the list is empty. */
void review_jobs_put_json(struct json_t *object, const struct review_jobs *jobs);
/* Prints each job once, with the steps that name it. */
void review_jobs_print(struct output *output, const struct review_jobs *jobs);

#endif
