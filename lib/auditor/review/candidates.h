/* candidates - Lists the people whose roles may let them take a step.
 *
 * The lists only spare the ledger needless questions. They can have too many people, so the
 * caller asks the real rules about each (forecast.h). Results live in the region. Errors: those
 * of history_read(). One thread for each client. */
#ifndef REVIEW_CANDIDATES_H
#define REVIEW_CANDIDATES_H

#include "auditor/review/dossier.h"
#include "auditor/status/staff.h"

/* Set the first three members, and zero the rest. */
struct candidates {
    struct cluster cluster;
    struct region *region;
    struct tally_diag *diag;

    bool is_read;
    struct staff staff;
    struct history_policy policy;
};

struct candidate_step {
    enum event_type type;
    const char *subject;
    bool consents; /* the person votes for the event or signs it too, and is not its actor */
};

/* Lists the names of the active principals for a step, without "principal/". */
TALLY_NODISCARD enum tally_err candidates_for(struct candidates *candidates,
                                              struct candidate_step step,
                                              struct dossier_texts *ret_names);
/* Finds a valid key of the principal with this name. Without one, the signer has no name. */
TALLY_NODISCARD enum tally_err candidates_signer(struct candidates *candidates,
                                                 const char *name,
                                                 struct tally_signer *ret_signer);

#endif
