/* status - an answer about the present together with all that it rests on.
 *
 * A node answers by its entries and notes which ones it was asked for. Who has only these, and
 * a proof that they are the ledger's, comes to the same answer by the same function
 * (tally/status.h). What the function asks for and the proof lacks is an error, never "there is
 * none". Thread-safe, with an arena of one's own. */
#ifndef STATUS_STATUS_H
#define STATUS_STATUS_H

#include "governance/eligibility/eligibility.h"
#include "governance/state/entry.h"
#include "map/map_proof.h"
#include "record/proof_extra.h"

struct status_answer {
    struct eligibility eligibility;
    uint64_t config_version, members_version; /* in force; that changed the members last */
    uint64_t policy_version;                  /* in force; 0: none is */
    struct tally_hash policy_digest;
};
/* The client's question as eligibility_answer() takes it, without a time. The root is zeros if
 * the client gave none, and the endpoint is ignored. The result borrows from `asked` and lives
 * in `arena`. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err status_question(const struct tally_question *asked,
                                               struct arena *arena,
                                               struct eligibility_question *ret_question);
/* Answer from the entries that a proof can contain. Errors: as eligibility_answer(). */
TALLY_NODISCARD enum tally_err status_find(const struct entries *entries,
                                           const struct eligibility_question *question,
                                           struct status_answer *ret_answer);
/* Can the verdict or the warnings have changed by `now_ms`, even without a new record? */
bool status_outdated(const struct status_answer *answer, uint64_t now_ms);

/* Entries as others are shown them, and a note of each that was asked for. */
struct status_notes {
    const struct entries *from; /* NULL: only what is noted is there */
    struct shown_entry items[PROOF_EXTRA_SHOWN_MAX];
    uint32_t count;
};
/* Errors of their get(), beside those of `from`: TALLY_E_PROOF (it is not noted),
 * TALLY_E_TOO_LARGE (too many were asked for). What is noted lives in the arena. */
struct entries status_entries(struct status_notes *notes, struct arena *arena,
                              struct tally_diag *diag);
/* Their places in the map: notes->count leaves, ascending; NULL without memory. */
struct map_leaf *status_leaves(const struct status_notes *notes, struct arena *arena);

#endif
