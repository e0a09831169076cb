/* status_members - Verifies status proofs that come from nodes, which never have the
 * cosignatures of outside witnesses.
 *
 * If the receipt of a result has `unwitnessed` set, its yes must not be acted on. The functions
 * are thread-safe, but a memo belongs to one thread at a time. */
#ifndef PROOF_STATUS_MEMBERS_H
#define PROOF_STATUS_MEMBERS_H

#include <tally/status.h>

#include "base/bytes.h"
#include "formats/receipt/trust_chain.h"
#include "governance/state/entry.h"

/* As tally_status_verify_at(), but with outside witnesses assumed present, and without
 * status_refuse_mismatch(). `memo` only saves time, and may be NULL. */
TALLY_NODISCARD enum tally_err status_verify_members(struct trust_memo *memo,
                                                     struct bytes trust, struct bytes proof,
                                                     const struct tally_question *question,
                                                     uint64_t now_ms,
                                                     struct tally_status **ret_status,
                                                     struct tally_diag *diag);
/* Applies mismatch_refuse() to the answer of a verified proof. */
void status_refuse_mismatch(struct tally_status *status);
/* The entries of a verified proof. They borrow from `status`; reading one that the proof lacks
 * is TALLY_E_PROOF. */
struct entries status_proven_entries(struct tally_status *status, struct tally_diag *diag);
/* Together, these two do the work of tally_story_verify() for many subjects, and have its
 * errors. Outside witnesses are required. The result has no answer; free it with
 * tally_status_free() even after an error. */
struct subject_state;
TALLY_NODISCARD enum tally_err status_verify_entries(struct bytes trust, struct bytes proof,
                                                     struct tally_status **ret_status,
                                                     struct tally_diag *diag);
TALLY_NODISCARD enum tally_err status_proven_subject(struct tally_status *status,
                                                     const char *subject,
                                                     struct subject_state *ret_state,
                                                     struct tally_diag *diag);
/* As tally_story_verify(), but with outside witnesses assumed present. */
TALLY_NODISCARD enum tally_err story_verify_members(struct bytes trust, struct bytes proof,
                                                    const char *subject,
                                                    struct tally_story *ret_story,
                                                    uint64_t *ret_time_ms,
                                                    struct tally_diag *diag);

#endif
