/* wording - Recovers fields from the sentences of older releases, which did not send or store
 * those fields.
 *
 * This is the only C module that searches Tally's own sentences. It is called where a response
 * or a file is decoded, and only if that lacks the fields, so all other code reads fields. The
 * phrases are those of released programs, and do not follow today's texts.
 *
 * Results live in the arena, or borrow from the input. Thread-safe. */
#ifndef OLDER_WORDING_H
#define OLDER_WORDING_H

#include <tally/eligibility.h>

#include "base/arena.h"
#include "client/rpc/error_cause.h"

/* ---- answers up to release 0.7 ---- */

/* Is `why` the text of a no for a withdrawn approval? */
bool wording_is_withdrawal(enum tally_err code, const char *why);
/* Sets `cause` and `warning_causes` from the answer's other members, none of which may be NULL.
 * Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err wording_read_causes(struct arena *arena,
                                                   struct tally_answer *answer);

/* ---- dry runs and requirements ---- */

/* Set `miss`, `miss_of_approval`, `remark_facts` and `why_parts` from the sentences of a dry
 * run, in the arena. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err wording_read_dry_run(struct tally_ask_result *result,
                                                    struct arena *arena);
/* Set the facts of a requirement from its sentences, in the arena. Their `rule` is 0. Errors:
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err wording_read_demand(const struct tally_demand *demand,
                                                   struct arena *arena,
                                                   struct tally_demand_facts *ret_facts);

/* ---- errors up to release 0.7 ---- */

/* Returns the cause of a node's error, which is never RPC_ERROR_UNSTATED. */
enum rpc_error_cause wording_error_cause(enum tally_err code, const char *message);

/* ---- records, which have no field of their own for these facts ---- */

/* Does the signed field `measured_model`, which may be NULL, have the warning that
 * take_measured_model() appends? */
bool wording_doubts_measured_model(const char *measured_model);
/* Does the signed field `verifier` say that `tally attest` trusted a public key, and so did not
 * verify the certificate of the first signature? */
bool wording_verified_by_key(const char *verifier);

#endif
