/* older/validity - Stands in for the request `validity` with a node that lacks it. One
 * thread. */
#ifndef OLDER_VALIDITY_H
#define OLDER_VALIDITY_H

#include "client/read/validity.h"

/* Works like validity_read(), as far as the log tells. It lists no stage.transitioned. */
TALLY_NODISCARD enum tally_err older_validity(struct cluster cluster, enum event_type type,
                                              const char *subject, uint64_t now_ms,
                                              struct arena *arena,
                                              struct validity_list *ret_list,
                                              struct tally_diag *diag);

#endif
