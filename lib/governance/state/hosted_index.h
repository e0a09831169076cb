/* hosted_index - Lists the approved versions of a hosted model, whatever their files are, in an
 * entry that a status proof can contain (entry.h).
 *
 *   key                                                  value
 *   'E' "hosted/", hosted_digest() in hex, 0, environment   names, the newest approval last
 *
 * From feature level 6 on, the path of an endpoint in place of the environment lists the
 * versions that were deployed there, which approvals of other teams therefore cannot displace.
 *
 * Only versions of feature level 5 are hosted, so the entries do not exist below it. */
#ifndef GOVERNANCE_STATE_HOSTED_INDEX_H
#define GOVERNANCE_STATE_HOSTED_INDEX_H

#include "governance/state/value.h"

enum { HOSTED_INDEX_MAX = 32 }; /* the versions with older approvals are dropped */

TALLY_NODISCARD enum tally_err hosted_index_get(const struct entries *entries,
                                                const struct tally_hash *digest,
                                                struct bytes environment,
                                                struct names *ret_versions);
/* Notes an approval or a deployment. It does nothing if `identifier` is NULL. */
TALLY_NODISCARD enum tally_err hosted_index_add(const struct entries *entries,
                                                const char *identifier,
                                                struct bytes environment, const char *version);

#endif
