/* kept_authors - Names the authors of a version's weights in its registration.
 *
 * Whoever is an author of a training run, or of the first registration of some weights, stays
 * an author of each later version with those weights. Unlike an input, a name changes no other
 * version, so it is also added for a remote caller. One thread. */
#ifndef REGISTER_KEPT_AUTHORS_H
#define REGISTER_KEPT_AUTHORS_H

#include "client/workflow/register/origins.h"
#include "client/workflow/workflow.h"

/* What the search for a link (links.h) has found about the weights of origins->version. */
struct weights_past {
    const struct origins *origins;
    const struct event *prior;   /* the event that must be built again, or NULL */
    const struct event *started; /* of the run that the version names, or NULL */
    const char *run;             /* the subject of the run whose inputs it declares, or NULL */
    bool is_unproved;            /* `run` is instead one that cannot be ruled out */
    struct history outputs;      /* the completions of runs that have made the weights */
    struct history copies;       /* the versions with the weights that are not retracted */
    struct event oldest;         /* retracted or not; its subject is NULL without any copy */
};

/* Add the missing authors to run->event, which origins->version must equal. Errors, reported:
 * TALLY_E_INVALID if there are too many, TALLY_E_NO_MEMORY, and those of the client. For an
 * event that the caller has built, give `ret_refusal`, which then gets the text of the first
 * error, in the run's arena. */
TALLY_NODISCARD enum tally_err kept_authors_take(struct workflow_run *run,
                                                 const struct weights_past *past,
                                                 const char **ret_refusal);
/* Only searches. *ret_names lists the missing authors, separated by commas. It is "" if there
 * are none, or if the ledger cannot name authors. Errors, not reported: those of the client. */
TALLY_NODISCARD enum tally_err kept_authors_find(const struct weights_past *past,
                                                 const char **ret_names);

#endif
