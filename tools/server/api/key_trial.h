/* key_trial - Asks the nodes which rules would deny an event that a given key signs.
 *
 * The event is never signed or recorded. Errors: those of the client. One thread. */
#ifndef API_KEY_TRIAL_H
#define API_KEY_TRIAL_H

#include <tally/client.h>

#include "crypto/hash.h"

struct json_t;

/* The caller sets the first three members, and zeroes the others. */
struct key_trial {
    struct tally_client *client;
    struct tally_hash ledger_id;
    struct tally_diag *diag;
    const struct tally_key_result *key;     /* the selected key, or NULL */
    const struct tally_ask_result *dry_run; /* its one dry run, or NULL */
};

/* Selects the key for the next dry run. TALLY_E_UNKNOWN_KEY: it was never enrolled. */
TALLY_NODISCARD enum tally_err key_trial_select(struct key_trial *trial,
                                                const struct tally_hash *key_id);
/* Evaluates a draft (draft.h) with the key's principal as its actor, and releases the draft. */
TALLY_NODISCARD enum tally_err key_trial_event(struct key_trial *trial, struct json_t *draft);
/* Evaluates a note, for the rules about signers that every event has to pass. */
TALLY_NODISCARD enum tally_err key_trial_note(struct key_trial *trial);

/* Returns whether there is a dry run in which this rule failed. */
bool key_trial_failed(const struct key_trial *trial, uint16_t rule);
/* Returns NULL, or a static clause if the dry run shows a fault of the key itself. */
const char *key_trial_fault(const struct key_trial *trial);
/* Releases the key and the dry run. */
void key_trial_end(struct key_trial *trial);

#endif
