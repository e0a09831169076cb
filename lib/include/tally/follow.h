/* tally/follow.h - Follows the log without trusting the node that supplies it.
 *
 * The function is thread-safe, but only one thread may use a client at a time. Arguments are
 * borrowed for the duration of the call. */
#ifndef TALLY_FOLLOW_H
#define TALLY_FOLLOW_H

#include <stddef.h>
#include <stdint.h>
#include <tally/client.h>
#include <tally/err.h>
#include <tally/verify.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The position of a follower that verifies. A zeroed position is the beginning of the log. */
struct tally_verified_cursor {
    /* The position, as for tally_client_follow(). */
    struct tally_log_cursor position;
    /* The number of records up to the last one that was verified, or 0 if it is unknown. */
    uint64_t size;
    /* The Merkle root of those records. Every later record must continue this tree. */
    struct tally_hash root;
};

/* Works like tally_client_follow(), but returns only records that are in the log, under a
 * checkpoint that the trust file's members have signed and that continues the cursor's tree. It
 * does not wait for outside witnesses. Two receipts prove any number of consecutive records.
 *
 * A node can delay records, but cannot change, repeat or invent one. It cannot omit one either,
 * unless the query has a subject or a type: nothing proves that no other record matches.
 * For the same reason, a node that hides the first of two recoveries can make TALLY_E_LOST move
 * the cursor back too little.
 *
 * After a stop among the records, this process accepts no earlier yes for what it concerns.
 *
 * `trust` is the contents of the trust file. As with tally_receipt_verify(), the caller decides
 * whether to use one that has expired; see tally_expiry_warning().
 *
 * The cursor changes only with TALLY_OK and TALLY_E_LOST. The errors are those of
 * tally_client_follow() and tally_receipt_verify(), and:
 *
 * Errors:
 *   TALLY_E_LOST        As for tally_client_follow(). The recovery's record is verified.
 *   TALLY_E_PROOF       The node's records are not those of the log.
 *   TALLY_E_SPLIT_VIEW  The log does not continue the cursor's tree.
 *   TALLY_E_TIMEOUT     Too few members have cosigned the records so far. Try again.
 *   TALLY_E_STALE       The node has records that a recovery dropped. */
TALLY_API TALLY_NODISCARD enum tally_err tally_client_follow_verified(
    struct tally_client *client, const void *trust, size_t trust_size,
    const struct tally_log_query *query, struct tally_verified_cursor *cursor,
    const struct tally_log_result **ret_result, struct tally_diag *diag);

#ifdef __cplusplus
}
#endif
#endif
