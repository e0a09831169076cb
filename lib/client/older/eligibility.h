/* older/eligibility - Presents the responses of nodes that predate feature level 4 as the
 * structures of tally/eligibility.h. The client's rules for threads apply. */
#ifndef OLDER_ELIGIBILITY_H
#define OLDER_ELIGIBILITY_H

#include <tally/eligibility.h>

#include "base/arena.h"

struct result;

/* Builds an answer in the arena from its `check` part, which is all that such a node sends.
 * Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err older_answer(struct tally_check_result check,
                                            struct arena *arena,
                                            struct tally_answer *ret_answer);
/* Answers a serving query with the request `live`. Errors: those of client_perform(), and
 * TALLY_E_MALFORMED if `live` cannot express the query. */
TALLY_NODISCARD enum tally_err older_serving(struct tally_client *client,
                                             const struct tally_serving_query *query,
                                             struct result **ret_result,
                                             struct tally_diag *diag);

#endif
