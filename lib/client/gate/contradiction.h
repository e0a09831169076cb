/* contradiction - Separates a yes that contradicts the trust file, which no gate accepts, from
 * one that only cannot be verified. The client's rules for threads apply. */
#ifndef GATE_CONTRADICTION_H
#define GATE_CONTRADICTION_H

#include <tally/status.h>

#include "client/read/cluster.h"
#include "formats/receipt/trust_chain.h"

/* A node's yes, and what came of its proof. */
struct claimed_yes {
    const struct tally_question *question;
    bool sent_proof;
    const struct tally_status *status; /* what the proof shows; NULL unless it is valid */
    enum tally_err defect;             /* why the proof is missing or unusable, or TALLY_OK */
};

/* Returns an error if the yes contradicts the file. That is either its defect, and `diag` is
 * unchanged, or TALLY_E_STALE or TALLY_E_PROOF. */
TALLY_NODISCARD enum tally_err contradiction_of_yes(const struct trust_chain *chain,
                                                    const struct claimed_yes *yes,
                                                    struct tally_diag *diag);
/* Returns true if the file has saved a newer checkpoint than that of a proof. */
bool contradiction_predates(const struct trust_chain *chain,
                            const struct tally_receipt *receipt);
/* Checks that a node which sent no proof belongs to the file's ledger. Errors:
 * TALLY_E_WRONG_LEDGER, TALLY_E_SIGNATURE, TALLY_E_MALFORMED, and those of the client. */
TALLY_NODISCARD enum tally_err contradiction_of_node(struct cluster cluster,
                                                     const struct trust *trust,
                                                     struct tally_diag *diag);

#endif
