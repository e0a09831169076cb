/* signature_sweep - Decides whether an event still waits for its signatures, and replaces the
 * entry of one that does not with a notice that says why. One thread for each call. */
#ifndef API_SIGNATURE_SWEEP_H
#define API_SIGNATURE_SWEEP_H

#include "pending/batch_file.h"
#include "server/api/call.h"

/* What a dry run says about a file. The call owns the members. */
struct signature_prospect {
    bool is_recorded;     /* the ledger has allowed the event */
    const char *denial;   /* why it would deny the event; or NULL */
    struct json_t *rules; /* the failed rules of that denial */
};

/* Asks whether the missing signatures would get every event recorded now. Errors:
 * TALLY_E_CONFLICT (one is recorded), TALLY_E_DENIED, and those of tally_client_ask(). */
TALLY_NODISCARD enum tally_err signature_sweep_try(struct call *call,
                                                   const struct batch_file *file,
                                                   struct signature_prospect *ret_prospect);
/* Removes the entries that no longer wait, and lists the others in an array of the call.
 * Errors: TALLY_E_IO, and those of the client. */
TALLY_NODISCARD enum tally_err signature_sweep(struct call *call, struct json_t **ret_entries);
/* Returns whether the ledger has allowed the event of a notice after all, from a copy of its
 * file. The notice is then deleted. */
bool signature_sweep_forgets(struct call *call, const struct json_t *notice);

/* A task for runtime_start(), with a struct api. It sweeps until the runtime stops, so that a
 * notification does not depend on somebody's request for the list. */
enum tally_err signature_sweep_repeatedly(void *api);

#endif
