/* tally/status.h - may these bytes run here, as of a moment ago? Answered offline.
 *
 * A receipt shows that something was recorded, not that nothing came after it. A status proof
 * shows the present: what a ledger's state had to say of some bytes in an environment when its
 * members cosigned a checkpoint. tally_client_check() gives one when its query asks for it.
 * Here the question is answered anew, by the function that decides about deployments, from the
 * proven entries alone: no node's word counts.
 *
 * A proof grows old: compare `time_ms` with the clock. The functions use no network and no
 * files, and only tally_status_verify() reads the clock. Safe on hostile input. Thread-safe. */
#ifndef TALLY_STATUS_H
#define TALLY_STATUS_H

#include <stddef.h>
#include <stdint.h>
#include <tally/client.h>
#include <tally/eligibility.h>
#include <tally/err.h>
#include <tally/receipt.h>

#ifdef __cplusplus
extern "C" {
#endif

/* What was proven. Texts are never NULL. */
struct tally_status {
    struct tally_check_result answer; /* its `proof` is empty */
    uint64_t time_ms;                 /* the answer is as of then: ledger time, ms since 1970 */
    uint64_t config_version;          /* who the members were then */
    uint64_t policy_version;          /* of the policy in force then; 0: none was */
    uint8_t policy_digest[32];
    const struct tally_receipt *receipt; /* the checkpoint: size, root, cosigners */
    const struct tally_answer *details;  /* `answer` with its reason, inputs and warnings */
};

/* Answer a question by a status proof.
 *   trust, proof  contents of the two files
 *   query         with manifest_root and environment; an endpoint has to be named by its
 *                 environment. A proof answers what it was made for: the same bytes,
 *                 environment, model and version
 *
 *   TALLY_OK              proven; now look at (*ret_status)->answer.answer
 *   TALLY_E_MISMATCH      good, and made for another question
 *   TALLY_E_PROOF         a receipt, which shows the past; or its entries are not those that
 *                         the ledger had
 *   TALLY_E_STALE         the members changed since the trust file was made: bring it to
 *                         today with 'tally trust update'; or it had expired by `time_ms`;
 *                         or the answer was a yes that has ended by this machine's clock
 *   TALLY_E_INVALID       `query`
 *   others                as tally_receipt_verify() */
TALLY_API TALLY_NODISCARD enum tally_err
tally_status_verify(const void *trust, size_t trust_size, const void *proof, size_t proof_size,
                    const struct tally_check_query *query, struct tally_status **ret_status,
                    struct tally_diag *diag);

/* The same for a complete question, at a given time. Every proof of feature level 4 answers any
 * choice of `base_root` and `strict`.
 *   now_ms         milliseconds since 1970. It only decides whether a yes has ended; the answer
 *                  is that of (*ret_status)->time_ms
 *   TALLY_E_LEVEL  `base_root` or `strict` is set, and the proof is of feature level 3 */
TALLY_API TALLY_NODISCARD enum tally_err tally_status_verify_at(
    const void *trust, size_t trust_size, const void *proof, size_t proof_size,
    const struct tally_question *question, uint64_t now_ms, struct tally_status **ret_status,
    struct tally_diag *diag);

/* NULL is accepted. */
TALLY_API void tally_status_free(struct tally_status *status);

/* All records about one subject. A log that somebody gives may lack some: add them up in their
 * order, from the first, and compare. */
struct tally_story {
    uint64_t records;  /* events that name exactly this subject, denied ones too */
    uint8_t chain[32]; /* zeros at first; then SHA-256(chain before || leaf hash) */
};
/* One more record: its bytes, as tally_client_log() gives them. */
TALLY_API void tally_story_add(struct tally_story *story, const uint8_t *record, size_t size);
/* What a proof of tally_client_subject_proof() says of this subject, as of *ret_time_ms (ledger
 * time; NULL: not wanted). Errors: as tally_status_verify(). */
TALLY_API TALLY_NODISCARD enum tally_err
tally_story_verify(const void *trust, size_t trust_size, const void *proof, size_t proof_size,
                   const char *subject, struct tally_story *ret_story, uint64_t *ret_time_ms,
                   struct tally_diag *diag);

#ifdef __cplusplus
}
#endif
#endif
