/* accounts_state - Copies a server's bound and blocked accounts into a snapshot's copy of the
 * server's state, and back. One thread. */
#ifndef SNAPSHOT_ACCOUNTS_STATE_H
#define SNAPSHOT_ACCOUNTS_STATE_H

#include "server/serve/settings.h"

/* Saves the accounts file, merged with the server's own copy. If one of the two is unusable, it
 * warns and saves the other. Errors, not reported: those of accounts_write(). */
TALLY_NODISCARD enum tally_err accounts_state_save(struct output *output,
                                                   const struct server_settings *server,
                                                   const char *copy, struct tally_diag *diag);
/* Merges the saved accounts into the server's own copy and its accounts file, so that changes
 * after the snapshot stay, and makes the accounts wait for the operator. The file may belong to
 * another user, so a failure to change it causes only a warning. `config` is the path of the
 * server's configuration. Errors, reported: those of accounts_read() and accounts_write(). */
TALLY_NODISCARD enum tally_err accounts_state_restore(struct output *output, const char *copy,
                                                      const struct server_settings *server,
                                                      const char *config);

#endif
