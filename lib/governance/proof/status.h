/* status - an answer about the present together with all that it rests on.
 *
 * A node answers by its entries and notes which ones it was asked for. Who has only these, and
 * a proof that they are the ledger's, comes to the same answer by the same function
 * (tally/status.h). What the function asks for and the proof lacks is an error, never "there is
 * none". Thread-safe, with an arena of one's own. */
#ifndef STATUS_STATUS_H
#define STATUS_STATUS_H

#include "governance/eligibility/legacy/standing.h"
#include "governance/state/entry.h"
#include "map/map_proof.h"
#include "record/proof_extra.h"

struct status_answer {
    struct standing standing;
    uint64_t config_version, members_version; /* in force; that changed the members last */
    uint64_t policy_version;                  /* in force; 0: none is */
    struct tally_hash policy_digest;
};
/* Errors: as standing_find(). */
TALLY_NODISCARD enum tally_err status_find(const struct entries *entries,
                                           const struct standing_question *question,
                                           struct status_answer *ret_answer);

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
