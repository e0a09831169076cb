/* check - Helpers shared by the node's eligibility queries, which are declared in
 * ledger/ledger.h. Thread-safe if each thread has its own arena. */
#ifndef LEDGER_ANSWERS_CHECK_H
#define LEDGER_ANSWERS_CHECK_H

#include "governance/eligibility/eligibility.h"
#include "governance/state/serving.h"
#include "store/store.h"

/* Return NULL for a string that the request omitted, which decodes as "". */
static inline const char *check_named(const char *text)
{
    return text == NULL || text[0] == '\0' ? NULL : text;
}

/* The name of the endpoint's environment, in the entries' arena. TALLY_E_NOT_FOUND: the
 * endpoint is not registered. */
TALLY_NODISCARD enum tally_err check_environment_of(const struct entries *entries,
                                                    const char *endpoint,
                                                    const char **ret_environment);

/* The model to which the question about an endpoint's item is limited; NULL means any model. */
TALLY_NODISCARD enum tally_err check_model_of(const struct entries *entries,
                                              const struct endpoint *endpoint,
                                              const struct served *served,
                                              const char **ret_model);

/* Does the endpoint have an allowed deployment.started event?
 * Errors: those of ledger_read_list() and of the entries. */
TALLY_NODISCARD enum tally_err check_ever_deployed(struct store *store,
                                                   const struct entries *stored,
                                                   const char *endpoint, bool *ret_ever);

/* Answer from a consistent state, at question->time_ms or the time of the newest record,
 * whichever is later. The answer lives in `arena`. Errors: as consistent_read(). */
TALLY_NODISCARD enum tally_err check_answer(struct store *store, struct arena *arena,
                                            const struct eligibility_question *question,
                                            struct tally_answer *ret_answer,
                                            struct tally_diag *diag);

#endif
