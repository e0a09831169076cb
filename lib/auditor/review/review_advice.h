/* review_advice - Chooses the commands that the text of a review advises.
 *
 * A command is advised to a person only if the ledger allows it in a dry run with that person's
 * key (forecast.h). A reader who is nobody in particular gets the commands that the state of
 * each item calls for. One thread for each client. */
#ifndef REVIEW_REVIEW_ADVICE_H
#define REVIEW_REVIEW_ADVICE_H

#include "auditor/review/review.h"

struct review_reader {
    /* The key of the query's person, which never signs. NULL: any valid key of theirs. */
    const struct tally_signer *signer;
    bool cannot_sign;    /* the query names nobody, although the reader has a key */
    const char *options; /* for the end of each command: "", or options after a space */
};

/* Sets the advice of every item. From a list, it also removes the tasks and the expiring
 * approvals and grants that need nothing from the person, unless the query has `all`. Errors:
 * those of the client. */
TALLY_NODISCARD enum tally_err review_advise(struct cluster cluster,
                                             const struct review_query *query,
                                             struct review_reader reader, struct review *review,
                                             struct tally_diag *diag);

#endif
