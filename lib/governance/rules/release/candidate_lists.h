/* candidate_lists - Maintains, from feature level 7 on, the bounded lists in which a check
 * finds the versions to judge: those of an artifact (state/shortlist.h), and those of a hosted
 * model (state/application.h).
 *
 * A list holds only names. It decides nothing about a version, and a check that names a version
 * finds it even if a list has dropped it. Errors are those of the entries. */
#ifndef RELEASE_CANDIDATE_LISTS_H
#define RELEASE_CANDIDATE_LISTS_H

#include "governance/rules/govern.h"

/* For an allowed promotion, after its approval is stored. */
govern_const_step candidate_lists_approve;
/* List an item of facts->endpoint, if it is a hosted version that is live or being rolled out.
 * `path` is that of the endpoint. */
TALLY_NODISCARD enum tally_err candidate_lists_deploy(const struct facts *facts,
                                                      const char *path,
                                                      const struct served *item);

#endif
