/* result - Builds the results of a gate, from a status proof or from a node's response.
 *
 * A result owns everything that it points to. It belongs to one thread at a time. */
#ifndef GATE_RESULT_H
#define GATE_RESULT_H

#include <tally/gate.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "formats/receipt/trust_chain.h"

enum {
    /* The maximum age of a proof that a server has just returned. It covers the tolerated clock
     * skew and a node's minute between checkpoints. */
    STATUS_NEW_MS = 10 * 60 * 1000,
    STATUS_FUTURE_MS = 5 * 60 * 1000, /* the tolerated clock skew */
};

/* A node's response, and the function that frees it. */
struct gate_reply {
    const struct tally_answer *answer; /* may be NULL */
    void (*free)(const void *answer);
};
void gate_reply_free(struct gate_reply *reply); /* sets `answer` to NULL */

/* The public struct comes first, so a pointer to it can be cast to this struct. */
struct gate_result {
    struct tally_gate_result public;
    struct arena *arena;
    struct tally_question question;
    struct tally_answer answer;
    struct tally_status *status;
    struct gate_reply reply;
    enum tally_err defect; /* why the answer is not verified, as an error */
    struct tally_diag unverified, warning;
};
void gate_result_free(struct gate_result *result); /* NULL is accepted */
/* Stores the result in *ret_result if `err` is TALLY_OK, and frees it otherwise. */
static inline enum tally_err gate_result_return(struct gate_result *result, enum tally_err err,
                                                struct gate_result **ret_result)
{
    if (err == TALLY_OK)
        *ret_result = result;
    else
        gate_result_free(result);
    return err;
}

/* Copies a question and all that it points to into the arena. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err gate_question_copy(const struct tally_question *question,
                                                  struct arena *arena,
                                                  struct tally_question *ret_copy);
/* Returns the question with a node's unverified lookups in the place of its endpoint. The
 * result borrows from both arguments. */
struct tally_question gate_question_looked_up(const struct tally_question *question,
                                              const struct tally_answer *reply);

/* Makes an unverified result without a proof, which takes over the response. Errors:
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err gate_result_of_reply(const struct tally_question *question,
                                                    struct gate_reply *reply,
                                                    enum tally_err defect, const char *why,
                                                    struct gate_result **ret_result);

/* Makes a result from a status proof. The caller must still check its age and, before it acts
 * on a yes, `status->receipt->unwitnessed` and known_stops_check(). A no is remembered.
 *
 * `reply` supplies the root if the question has only a version, and the lookups for an endpoint
 * below feature level 5. The result is unverified unless the proof confirms them. `reply` may
 * be NULL if the question has a root, and `memo` may be NULL. The errors are those of
 * tally_status_verify_at(). */
TALLY_NODISCARD enum tally_err gate_result_of_proof(const struct tally_question *question,
                                                    const struct tally_answer *reply,
                                                    struct bytes trust, struct trust_memo *memo,
                                                    struct bytes proof,
                                                    struct gate_result **ret_result,
                                                    struct tally_diag *diag);

/* Returns true if the file has saved a newer checkpoint than that of a proof. */
bool gate_predates_trust_file(const struct trust_chain *chain,
                              const struct gate_result *proven);

/* Marks a result as unverified. */
void gate_result_doubt(struct gate_result *result, enum tally_err defect, const char *why);
/* Turns the ledger's answer into the gate's own no, whose text the caller sets. The proof is
 * dropped, because it still verifies as that answer. The result borrows the strings. */
void gate_result_overrule(struct gate_result *result, enum tally_err no, const char *reason,
                          struct tally_cause cause, const char *unverified);
/* If the question is strict, applies mismatch_refuse() to the answer and its proven status. */
void gate_result_refuse_mismatch(struct gate_result *result);
/* Attaches a copy of a proof. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err gate_result_keep_proof(struct gate_result *result,
                                                      struct bytes proof);
/* Adds the warnings, the inputs and the earlier end that a node's yes has beyond those of the
 * proven yes, and takes over the response. */
void gate_result_add_details(struct gate_result *result, struct gate_reply *reply);

static inline bool gate_is_yes(const struct gate_result *result)
{
    return result->answer.check.answer == TALLY_OK;
}

/* Returns true for the errors of a node that may have an answer, but cannot prove it. */
static inline bool gate_is_unprovable(enum tally_err err)
{
    return err == TALLY_E_LEVEL || err == TALLY_E_TOO_LARGE;
}

#endif
