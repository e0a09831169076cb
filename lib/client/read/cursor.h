/* workflow/cursor - Reads the log from a position that survives disaster recoveries.
 *
 * A recovered log reuses the indexes of the lost records, so a position also names the history
 * that it belongs to. The recoveries are unverified responses. One thread for each client. */
#ifndef READ_CURSOR_H
#define READ_CURSOR_H

#include "client/read/cluster.h"

/* Works like tally_client_follow(), on any cluster. */
TALLY_NODISCARD enum tally_err cursor_read(struct cluster cluster,
                                           const struct tally_log_query *query,
                                           struct tally_log_cursor *cursor,
                                           const struct tally_log_result **ret_result,
                                           struct tally_diag *diag);

#endif
