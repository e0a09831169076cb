/* rpc_answer - eligibility answers in responses: the part of rpc.h that converts between the
 * structures of tally/eligibility.h and their protobuf messages.
 *
 * Messages are `void` here, as in proto.h. Results live in `arena` and borrow from the input.
 * Thread-safe. */
#ifndef CLIENT_RPC_ANSWER_H
#define CLIENT_RPC_ANSWER_H

#include <tally/eligibility.h>

#include "base/arena.h"

/* A CheckResponse and a ServingResponse; NULL without memory. */
void *rpc_answer_message(const struct tally_answer *answer, struct arena *arena);
void *rpc_serving_message(const struct tally_serving_result *result, struct arena *arena);

/* The reverse. Errors: TALLY_E_MALFORMED, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err rpc_answer_read(const void *message, struct arena *arena,
                                               struct tally_answer *ret_answer,
                                               struct tally_diag *diag);
TALLY_NODISCARD enum tally_err rpc_serving_read(const void *message, struct arena *arena,
                                                struct tally_serving_result *ret_result,
                                                struct tally_diag *diag);

/* The answer of a node that gives only `check`. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err rpc_answer_of_check(const struct tally_check_result *check,
                                                   struct arena *arena,
                                                   struct tally_answer *ret_answer);

#endif
