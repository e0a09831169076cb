/* receipt - Writes and verifies receipts, which are proof files that contain their record.
 *
 * tally_receipt_verify() in tally/receipt.h verifies a single receipt. To verify many, keep a
 * struct receipt_judge: it checks a shared trust file, checkpoint or batch signature only once.
 * It also remembers the membership changes that its receipts have proven (trust_chain.h).
 * Every stop whose receipt is verified enters the process's memory of stops (stop_memory.h).
 * Thread-safe, but a judge belongs to one thread at a time. */
#ifndef RECEIPT_RECEIPT_H
#define RECEIPT_RECEIPT_H

#include <stdint.h>
#include <tally/err.h>
#include <tally/receipt.h>
#include <tally/verify.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "formats/note/tlogproof.h"
#include "formats/note/trust.h"
#include "formats/receipt/trust_chain.h"
#include "formats/record/proof_extra.h"
#include "formats/stops/stop_memory.h"

/* Everything that a receipt consists of. */
struct receipt_parts {
    uint64_t index;                /* of the record */
    struct proof_extra extra;      /* the record, its signers' keys, its batch path */
    uint32_t path_count;           /* <= TALLY_PROOF_HASHES_MAX */
    const struct tally_hash *path; /* inclusion of the record under the checkpoint */
    struct bytes checkpoint;       /* signed note */
};

/* Write the proof file into the arena. Nothing is verified. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err receipt_format(const struct receipt_parts *parts,
                                              struct arena *arena, struct bytes *ret_file);

/* Decode the extra data of a proof file into the arena. Errors: TALLY_E_MALFORMED,
 * TALLY_E_TOO_LARGE, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err receipt_read_extra(const struct tlogproof *proof,
                                                  struct arena *arena,
                                                  struct proof_extra *ret_extra,
                                                  struct tally_diag *diag);
/* Write a copy of a proof file that carries the newest of these links, as many as the limits
 * of proof_extra.h allow. Errors: as above. */
TALLY_NODISCARD enum tally_err receipt_add_chain(struct bytes file, const struct bytes *links,
                                                 size_t links_count, struct arena *arena,
                                                 struct bytes *ret_file);

struct receipt_judge;

/* Parse a trust file. Errors: as tally_receipt_verify(). */
TALLY_NODISCARD enum tally_err receipt_judge_open(struct bytes trust,
                                                  struct receipt_judge **ret_judge,
                                                  struct tally_diag *diag);
void receipt_judge_close(struct receipt_judge *judge); /* NULL is accepted */
/* Choose whether the judge accepts receipts that lack only outside witnesses, as those from
 * nodes do. A new judge does not. Such a receipt has `unwitnessed` set. */
void receipt_judge_assume_outsiders(struct receipt_judge *judge, bool assume);
/* As tally_receipt_verify(), with the judge's trust file. The result borrows from the judge. */
TALLY_NODISCARD enum tally_err receipt_judge(struct receipt_judge *judge, struct bytes proof,
                                             const uint8_t *manifest_root,
                                             enum tally_verdict *ret_verdict,
                                             struct tally_receipt **ret_receipt,
                                             struct tally_diag *diag);

/* What a single receipt is verified against. */
struct receipt_verifier {
    struct bytes trust;
    bool assume_outsiders;
    struct trust_memo *memo; /* only saves time; must be NULL unless `assume_outsiders` */
};
/* As tally_receipt_verify(). The result borrows nothing, not even from the memo. */
TALLY_NODISCARD enum tally_err receipt_verify(struct receipt_verifier by, struct bytes proof,
                                              const uint8_t *manifest_root,
                                              enum tally_verdict *ret_verdict,
                                              struct tally_receipt **ret_receipt,
                                              struct tally_diag *diag);

/* Return the trust file of the receipt's judge, with the changes that it has followed. */
const struct trust *receipt_trust(const struct tally_receipt *receipt);
const struct trust_chain *receipt_chain(const struct tally_receipt *receipt); /* as a chain */
/* Return the extra data of the receipt's proof file. It lives as long as the receipt. */
const struct proof_extra *receipt_extra(const struct tally_receipt *receipt);
/* Return the policy that accepted the receipt's checkpoint, and the witnesses that cosigned it.
 * The result is valid until the judge verifies another receipt. */
struct trust_signed receipt_signed(const struct tally_receipt *receipt);
/* After TALLY_E_QUORUM: how many known witnesses had cosigned. */
uint32_t receipt_judge_cosigners(const struct receipt_judge *judge);
/* Return the time of the newest recovery that the receipt's judge knows, or 0. */
uint64_t receipt_recovered_ms(const struct tally_receipt *receipt);
uint64_t receipt_judge_recovered_ms(const struct receipt_judge *judge); /* the same */
/* Return the judge's ledger and that recovery, for stop_remember_record(). */
struct stop_position receipt_judge_history(const struct receipt_judge *judge);
/* Return the judge's trust file, with the membership changes that it has followed. */
const struct trust *receipt_judge_trust(const struct receipt_judge *judge);

#endif
