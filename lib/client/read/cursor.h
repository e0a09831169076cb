/* cursor - Follows the log across recoveries, with a check of each recovery. One thread. */
#ifndef READ_CURSOR_H
#define READ_CURSOR_H

#include "client/read/history.h"

/* Receives each recovery that a node reports, before the cursor relies on it. */
struct recovery_check {
    history_visit *visit; /* or NULL */
    void *context;
};

/* Works like cursor_read(), and also returns the first error of `check`. */
TALLY_NODISCARD enum tally_err cursor_read_checked(struct cluster cluster,
                                                   const struct tally_log_query *query,
                                                   struct recovery_check check,
                                                   struct tally_log_cursor *cursor,
                                                   const struct tally_log_result **ret_result,
                                                   struct tally_diag *diag);

#endif
