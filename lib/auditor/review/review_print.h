/* review_print - Prints a review as the text of `tally pending`, which docs/reference/review.md
 * describes. One thread. */
#ifndef REVIEW_REVIEW_PRINT_H
#define REVIEW_REVIEW_PRINT_H

#include "auditor/review/decided.h"

struct output;

/* What the caller knows of the pending items that a review does not have. */
enum review_others { REVIEW_OTHERS_NONE, REVIEW_OTHERS_LISTED, REVIEW_OTHERS_UNKNOWN };

/* Print a request that has `facts` as a review page, and any other as an entry of a list.
 * `query` is the one that read the review, and review_advise() must have run. If the query is
 * `summarised`, the text begins with the answer and folds the details. Errors: those of looking
 * up people's names (review_names.h); the text is then complete, but shows ids in place of
 * names. */
TALLY_NODISCARD enum tally_err review_print(struct output *output,
                                            const struct review_query *query,
                                            const struct review *review,
                                            enum review_others others, struct tally_diag *diag);
/* Print a decision, the review page as it was then, and what has happened since. The errors are
 * the same. */
TALLY_NODISCARD enum tally_err decided_print(struct output *output,
                                             const struct decided_review *decided,
                                             bool summarised, struct tally_diag *diag);

#endif
