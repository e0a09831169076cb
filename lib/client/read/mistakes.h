/* mistakes - The list of retracted registrations, which everyday lists and defaults leave out.
 *
 * A retracted subject can never be used again, even if its retraction depends on a compromised
 * key, so the records suffice. They are unverified responses. One thread. */
#ifndef READ_MISTAKES_H
#define READ_MISTAKES_H

#include "client/read/history.h"

/* Read the retractions of `subject` and of the subjects below it (NULL: of the whole ledger)
 * into the arena. Errors: those of history_read(). */
TALLY_NODISCARD enum tally_err mistakes_read(struct cluster cluster, const char *subject,
                                             struct arena *arena, struct history *ret_history,
                                             struct tally_diag *diag);
/* Does an event of the history retract the registration of this subject? */
bool mistakes_have(const struct history *history, const char *subject);
/* Remove the events about retracted subjects from a history. Errors: as above. */
TALLY_NODISCARD enum tally_err mistakes_remove(struct cluster cluster, struct arena *arena,
                                               struct history *history,
                                               struct tally_diag *diag);

#endif
