/* check - What the node's eligibility queries (ledger/ledger.h) share: facts about endpoints,
 * answers and consistent reads. Thread-safe if each thread has its own
 * arena. */
#ifndef ANSWERS_CHECK_H
#define ANSWERS_CHECK_H

#include "governance/eligibility/eligibility.h"
#include "governance/state/entry.h"
#include "governance/state/serving.h"
#include "ledger/ledger.h"
#include "ledger/state_tree/state_tree.h"
#include "ledger/storage/codec.h"
#include "store/store.h"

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

/* Like eligibility_answer(), but in a trap (base/trap.h). */
TALLY_NODISCARD enum tally_err check_trapped(const struct entries *entries,
                                             const struct eligibility_question *question,
                                             struct eligibility *ret_eligibility);

/* Note, in the entries' arena, what a proof of these subjects' records must contain. */
TALLY_NODISCARD enum tally_err check_note_subjects(const struct entries *stored,
                                                   const char *const *subjects, uint32_t count,
                                                   struct status_notes **ret_notes);

/* ---- consistent reads ---- */

/* Reads several state entries consistently while blocks are being applied.
 *
 * The store has no snapshots, so a reader can see some entries from before a flush and others
 * from after it. If a flush happened while the reader ran, every entry that it read is read
 * again. The reader runs again only if one of them changed, so unrelated writes do not delay
 * it. Thread-safe if each thread has its own arena. */

/* Computes a result from `entries`, which are at least as new as `applied`. It can be called
 * several times, and only the last call counts. It runs in a trap (base/trap.h). */
typedef enum tally_err consistent_reader(const struct entries *entries,
                                         const struct applied *applied, void *context);

/* Run the reader with entries that use `arena`. Returns the reader's error, an error of the
 * store, or TALLY_E_BUSY if its entries changed during each of several attempts. */
TALLY_NODISCARD enum tally_err consistent_read(struct store *store, struct arena *arena,
                                               consistent_reader *reader, void *context,
                                               struct tally_diag *diag);

#endif
