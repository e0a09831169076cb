/* rpc_answer - Converts between the structures of tally/eligibility.h and tally/effects.h and
 * their protobuf messages.
 *
 * Messages are `void` pointers, as in proto.h. Results are allocated in `arena` and borrow from
 * the input. The functions are thread-safe. */
#ifndef RPC_RPC_ANSWER_H
#define RPC_RPC_ANSWER_H

#include <tally/client.h>
#include <tally/effects.h>
#include <tally/eligibility.h>

#include "base/arena.h"

/* Build a CheckResponse, a ServingResponse and an Effects message. They return NULL if an
 * allocation fails. */
void *rpc_answer_message(const struct tally_answer *answer, struct arena *arena);
void *rpc_serving_message(const struct tally_serving_result *result, struct arena *arena);
void *rpc_effects_message(const struct tally_effects *effects, struct arena *arena);

/* Convert these messages back. Errors: TALLY_E_MALFORMED, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err rpc_answer_read(const void *message, struct arena *arena,
                                               struct tally_answer *ret_answer,
                                               struct tally_diag *diag);
TALLY_NODISCARD enum tally_err rpc_serving_read(const void *message, struct arena *arena,
                                                struct tally_serving_result *ret_result,
                                                struct tally_diag *diag);
TALLY_NODISCARD enum tally_err rpc_effects_read(const void *message, struct arena *arena,
                                                const struct tally_effects **ret_effects,
                                                struct tally_diag *diag);

/* Builds an answer from the response of an older node, which has only the `check` part. Errors:
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err rpc_answer_of_check(const struct tally_check_result *check,
                                                   struct arena *arena,
                                                   struct tally_answer *ret_answer);

/* ---- inputs ---------------------------------------------------------------------------- */

/* Converts the licences and training data of an approvals result to and from their
 * messages. Results live in the arena and borrow from the argument. Thread-safe. */

struct Tally__ApprovalsResponse;

/* Returns false if memory runs out. */
bool rpc_inputs_fill(struct arena *arena, const struct tally_approvals_result *from,
                     struct Tally__ApprovalsResponse *to);
/* Errors: TALLY_E_MALFORMED, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err rpc_inputs_take(struct arena *arena,
                                               const struct Tally__ApprovalsResponse *from,
                                               struct tally_approvals_result *to,
                                               struct tally_diag *diag);

/* ---- metrics --------------------------------------------------------------------------- */

/* Converts the metrics of an approvals result to and from their messages. Results
 * live in the arena and borrow from the argument. Thread-safe. */

struct Tally__ApprovalsResponse;

/* Complete the approvals that `to` already has. Returns false if memory runs out. */
bool rpc_metrics_fill(struct arena *arena, const struct tally_approvals_result *from,
                      struct Tally__ApprovalsResponse *to);
/* Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err rpc_metrics_take(struct arena *arena,
                                                const struct Tally__ApprovalsResponse *from,
                                                struct tally_approvals_result *to);

#endif
