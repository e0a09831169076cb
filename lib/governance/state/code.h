/* code - Stores the first name of each artifact that is registered as code (entry.h), so that
 * another name has the same authors and incidents. The entries exist from feature level 5 on,
 * and no answer reads them.
 *
 *   key                         value
 *   'J' 'c', 0, manifest root   the path of the code */
#ifndef GOVERNANCE_STATE_CODE_H
#define GOVERNANCE_STATE_CODE_H

#include "governance/state/value.h"

/* The first code with the artifact of `path`, or else `path` itself. */
TALLY_NODISCARD enum tally_err code_first_get(const struct entries *entries, const char *path,
                                              const char **ret_first);
/* Make `path` the first code with this artifact, unless there is one. */
TALLY_NODISCARD enum tally_err code_first_add(const struct entries *entries, const char *path,
                                              const struct tally_hash *root);

#endif
