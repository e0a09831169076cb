/* trust_chain - A trust file in memory that follows the ledger's membership changes. A memo
 * keeps one between verifications.
 *
 * A link is the proof of a Config (config_proof.h) or of a recovery (recovery_proof.h). Each
 * link that the trusted keys signed changes the file as `tally trust update` would: the new
 * voters take the place of the old ones, and the old policy becomes part of the file's history
 * (formats/note/trust_history.h). Links need no trusted source, and never lead back to earlier
 * members. A chain belongs to one thread at a time, unless nobody changes it. */
#ifndef RECEIPT_TRUST_CHAIN_H
#define RECEIPT_TRUST_CHAIN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>

#include "base/buffer.h"
#include "base/bytes.h"
#include "formats/note/trust.h"

struct trust_chain;

/* Parse a trust file as an editor may have saved it. Errors: TALLY_E_MALFORMED (also if the
 * file names no ledger), TALLY_E_WRONG_LEDGER (its ledger id and origin disagree),
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err trust_chain_open(struct bytes file,
                                                struct trust_chain **ret_chain,
                                                struct tally_diag *diag);
/* Drop a reference; the last one frees the chain. NULL is accepted. */
void trust_chain_close(struct trust_chain *chain);

/* Return the newest known members. Following a link changes the content, but not the
 * address. */
const struct trust *trust_chain_now(const struct trust_chain *chain);
/* Return the time of the newest known recovery in milliseconds since 1970, or 0. */
uint64_t trust_chain_recovered_ms(const struct trust_chain *chain);
/* Is a recovery known that kept `size` records at this time? */
bool trust_chain_has_recovery(const struct trust_chain *chain, uint64_t size, uint64_t time_ms);
/* Return the lines of the history, for the functions of trust_history.h. They are borrowed. */
struct bytes trust_chain_history(const struct trust_chain *chain);

/* Follow one link. Returns false, with nothing changed, if the link is not newer than the file
 * or cannot be followed. trust_chain_trouble() then describes the first link of this ledger
 * that could not be followed since the last success, and otherwise returns "". */
bool trust_chain_follow(struct trust_chain *chain, struct bytes link);
const char *trust_chain_trouble(const struct trust_chain *chain);

/* The newest Config and the newest recovery (0: none) that a trust file has. */
struct trust_position {
    uint64_t config_version, recovered_ms;
};
/* Return the least position at which trust_chain_follow() ignores a link as not newer. The link
 * is not verified. If it cannot be read, no trust file has the returned position. */
struct trust_position trust_link_position(struct bytes link);
/* Return how many links at the start of a list a trust file at `known` would ignore. It needs
 * all later ones, because a recovery can take it back to an earlier Config version. */
size_t trust_links_known(const struct trust_position *links, size_t count,
                         struct trust_position known);

/* Choose whether trust_chain_check() accepts a checkpoint that lacks only outside witnesses,
 * and marks it as `unwitnessed`. A new chain does not. */
void trust_chain_assume_outsiders(struct trust_chain *chain, bool assume);

/* A verified checkpoint, and the current or former policy that accepted it. */
struct trust_signed {
    const struct trust *trust;
    const struct trust_checkpoint *found;
};
/* Verify a checkpoint. Use trust_chain_covers() on every record that relies on it. The result
 * is valid until the next call that changes the chain. Errors: those of
 * trust_check_checkpoint(), TALLY_E_SPLIT_VIEW (the file has another root for this size),
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err trust_chain_check(struct trust_chain *chain, struct bytes note,
                                                 struct trust_signed *ret_signed,
                                                 struct tally_diag *diag);
/* Find the current or former members that signed a checkpoint, even if it lacks outside
 * witnesses or contradicts the file. This attributes a checkpoint, and is no reason to trust
 * it. *ret_recovered_ms is the time of the last recovery before those members, or 0. The
 * lifetime and the other errors are as above. */
TALLY_NODISCARD enum tally_err trust_chain_signers(struct trust_chain *chain, struct bytes note,
                                                   struct trust_signed *ret_signed,
                                                   uint64_t *ret_recovered_ms,
                                                   struct tally_diag *diag);
/* Were the signers of the last verified checkpoint members when this record was made? Errors:
 * TALLY_E_QUORUM (they had been replaced), TALLY_E_LOST (a recovery dropped the record). */
TALLY_NODISCARD enum tally_err trust_chain_covers(const struct trust_chain *chain,
                                                  uint64_t index, uint64_t time_ms,
                                                  struct tally_diag *diag);
/* After TALLY_E_QUORUM: how many of the current witnesses had cosigned. */
uint32_t trust_chain_cosigners(const struct trust_chain *chain);

/* ---- memo ------------------------------------------------------------------------------ */

/* Remembers the last trust file that was parsed and the last checkpoint that was
 * verified with it.
 *
 * Invariant: a call has the same result as it would have with an empty memo. A chain is reused
 * only for exactly the same bytes of the file, the links and the checkpoint, so the links of
 * one proof never affect another. Nothing here depends on a clock.
 *
 * A memo belongs to one thread at a time. The chains that it returns are shared, so the caller
 * must not change them. They stay valid until trust_chain_close(), which any thread may
 * call. */

/* A zeroed structure is an empty memo. The fields are private. */
struct trust_memo {
    struct buffer *file;
    struct trust_chain *parsed;  /* `file`, without any link */
    struct buffer *links;        /* each link follows its size */
    struct trust_chain *checked; /* `parsed` after `links`; it has accepted its note */
    struct trust_signed by;      /* borrows from `checked` */
};
void trust_memo_clear(struct trust_memo *memo);
bool trust_memo_has_checkpoint(const struct trust_memo *memo); /* NULL is accepted */

/* Works like trust_chain_open(). `memo` may be NULL. */
TALLY_NODISCARD enum tally_err trust_memo_parse(struct trust_memo *memo, struct bytes file,
                                                struct trust_chain **ret_chain,
                                                struct tally_diag *diag);

/* Follows the links from the file of the last trust_memo_parse(), which must have succeeded.
 * Then works like trust_chain_check() with outside witnesses assumed present. *ret_signed
 * borrows from *ret_chain. */
TALLY_NODISCARD enum tally_err trust_memo_check(
    struct trust_memo *memo, const struct bytes *links, size_t links_count, struct bytes note,
    struct trust_chain **ret_chain, struct trust_signed *ret_signed, struct tally_diag *diag);

#endif
