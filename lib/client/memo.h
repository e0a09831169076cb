/* client/memo - A cache of the responses that one command needs, and a list of those it lacks.
 *
 * auditor/log/rehearsal.h explains its purpose. While a memo is open, client_perform() first
 * asks it for each lookup (barrier.h), and for each check without a proof. A memo is filled
 * only from the nodes, after it was opened, so a cached response is as current as a scope
 * requires. Its responses can be from different moments, in any order. One thread. */
#ifndef CLIENT_MEMO_H
#define CLIENT_MEMO_H

#include <stdbool.h>
#include <stddef.h>
#include <tally/client.h>
#include <tally/err.h>

struct memo;
struct result;
struct rpc_request;

enum { MEMO_SIZE_MAX = 64 * 1024 * 1024 }; /* bytes of requests and responses */

/* Opens the client's memo. Returns NULL if it has one already, or memory runs out. */
struct memo *memo_open(struct tally_client *client);
void memo_close(struct memo *memo); /* NULL is accepted */

/* During a rehearsal nothing is sent. A read that the memo lacks is noted, and gets an empty
 * list, TALLY_E_NOT_FOUND if it is not a list, or TALLY_E_BUSY if it is a check. Any other
 * request gets TALLY_E_BUSY. The status is an exception, and is fetched at once, because the
 * feature level decides which other reads are needed. Outside a rehearsal, a lacking read is
 * sent as usual. */
void memo_rehearse(struct memo *memo, bool on);
/* Returns true if the client has a memo, and its node accepts several requests at once. */
bool memo_pipelines(const struct tally_client *client);
bool memo_rehearses(const struct tally_client *client);
/* Returns true during a rehearsal that has lacked a read, or has met an error. */
bool memo_is_partial(const struct tally_client *client);
/* Records that the current rehearsal has met an error, and tells whether the last one has. */
void memo_note_error(struct tally_client *client);
bool memo_has_error(const struct memo *memo);
/* Performs the noted reads together, and returns their number. If one fails with an error for
 * which tally_err_retry() holds, it keeps that error, and the unanswered ones stay lacking. In
 * an outage the failed read is the first, which is therefore waited for only once. */
size_t memo_fetch(struct memo *memo);
/* Returns false if a further rehearsal is pointless: the memo is full, a read has failed in
 * that way, or the node accepts only one request at a time. */
bool memo_can_grow(struct memo *memo);
/* Forgets all responses. */
void memo_forget(struct memo *memo);

/* For client_perform(). Returns true, and sets *ret_err, if the memo has dealt with the
 * request. */
bool memo_answer(struct memo *memo, const struct rpc_request *request,
                 struct result **ret_result, enum tally_err *ret_err, struct tally_diag *diag);

#endif
