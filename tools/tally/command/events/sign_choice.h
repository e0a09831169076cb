/* sign_choice - Finds the waiting event that the user of `tally sign` means, from the beginning
 * of its hash or by offering a list.
 *
 * The server resolves a prefix, and with the help of any actor it can produce a second event
 * that has the same prefix. A prefix therefore only selects what is shown, and the caller must
 * sign nothing unless a person confirms that. Errors are printed. One thread. */
#ifndef EVENTS_SIGN_CHOICE_H
#define EVENTS_SIGN_CHOICE_H

#include "cli/cli.h"
#include "pending/waiting.h"

/* Is the word a hash, or the beginning of one? */
bool sign_choice_is_hash(const char *word);
/* Finds the hash that begins with `prefix`. It asks the server unless that is a whole hash.
 * Errors: TALLY_E_NOT_FOUND, TALLY_E_INVALID (it is too short or ambiguous), and those of
 * waiting_list(). */
TALLY_NODISCARD enum tally_err sign_choice_complete(struct cli *cli,
                                                    const struct waiting_source *source,
                                                    const char *prefix,
                                                    struct tally_hash *ret_hash);
/* Lets a person at a terminal choose among the events that wait for the key's owner, and
 * otherwise only lists them. The command must be connected. Errors: TALLY_E_NOT_FOUND (none
 * waits), TALLY_E_IO (that is unknown), TALLY_E_SIGNERS (none was chosen), and OUTPUT_DONE
 * after the list of a dry run. */
TALLY_NODISCARD enum tally_err sign_choice_offer(struct cli *cli, struct tally_hash *ret_hash);

#endif
