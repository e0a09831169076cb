/* ingress - Checks that a batch is authentic and detects retries, before any rule is
 * evaluated. */
#ifndef GOVERN_INGRESS_H
#define GOVERN_INGRESS_H

#include "formats/record/batch.h"
#include "governance/state/entry.h"

/* Authenticate a batch that passed batch_check(). Every signer's key must be enrolled; a
 * revoked key passes here and is denied by the rules. Each event's actor must have signed
 * exactly once with the meaning that the event type requires, and any principal on whose behalf
 * it acts must have signed too. Alternatively, no event has an actor and the root keys signed
 * each one.
 *   TALLY_E_MALFORMED                     an event or a key requires a higher feature level
 *   TALLY_E_SIGNATURE                     as ingress_client_data()
 *   TALLY_E_UNKNOWN_KEY, TALLY_E_SIGNERS  the diagnostic names the key or the principal */
TALLY_NODISCARD enum tally_err ingress_authentic(const struct entries *entries,
                                                 const struct batch *batch);

/* The part of ingress_authentic() that does not depend on the events. Errors: TALLY_E_SIGNATURE
 * if a passkey's client data does not have the form that the feature level requires. */
TALLY_NODISCARD enum tally_err ingress_client_data(const struct entries *entries,
                                                   const struct batch *batch);

/* Return the first feature level that supports the keys of all signers; 0 for Ed25519. */
uint32_t ingress_signers_level(const struct batch *batch);
/* Return the first feature level that supports the event. The type of a truncated event is
 * unknown. */
uint32_t ingress_event_level(const struct event *event);
/* Is it a key.enrolled or key.rotated whose new key is not Ed25519? */
bool ingress_enrols_typed_key(const struct event *event);

enum ingress_ids {
    INGRESS_NEW,      /* no event id of the batch is in use or occurs twice */
    INGRESS_KNOWN,    /* all ids are in use, by identical events */
    INGRESS_CONFLICT, /* anything else */
};
/* Is the batch a retry? */
TALLY_NODISCARD enum tally_err ingress_known(const struct entries *entries,
                                             const struct batch *batch,
                                             enum ingress_ids *ret_known);

#endif
