/* sign_drop - The options --withdraw and --decline of `tally sign`, which take a waiting event
 * off the server. One thread. */
#ifndef EVENTS_SIGN_DROP_H
#define EVENTS_SIGN_DROP_H

#include "cli/cli.h"
#include "pending/waiting.h"

/* Drops the event with this hash, and prints the result. Errors, printed: TALLY_E_CONFLICT (the
 * ledger has allowed the event), and those of waiting_drop(). */
TALLY_NODISCARD enum tally_err sign_drop(struct cli *cli, const struct waiting_source *source,
                                         struct tally_hash hash);

#endif
