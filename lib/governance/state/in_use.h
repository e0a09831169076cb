/* in_use - Stores which versions of a model serve, or are approved, in an environment, in order
 * to find the version in use (entry.h).
 *
 * Each model and environment has two doubly linked lists, the newest version first. A change
 * therefore writes a few small entries, however many versions the model has.
 *
 *   key                                  value
 *   'L' list u8, 0, model, 0, environment    the link that points to the newest version
 *   'L' list u8, 0, version, 0, environment  the link of this version */
#ifndef GOVERNANCE_STATE_IN_USE_H
#define GOVERNANCE_STATE_IN_USE_H

#include "governance/state/value.h"

/* The values are stored. */
enum in_use_list { IN_USE_SERVING = 's', IN_USE_APPROVED = 'a' };

/* Make the version the newest of a list. IN_USE_SERVING counts the calls, one for each endpoint
 * or alias, and keeps the version until in_use_remove() was called as often. Both functions
 * ignore an empty version or environment. */
TALLY_NODISCARD enum tally_err in_use_add(const struct entries *entries, enum in_use_list which,
                                          const char *version, struct bytes environment);
TALLY_NODISCARD enum tally_err in_use_remove(const struct entries *entries,
                                             enum in_use_list which, const char *version,
                                             struct bytes environment);

/* Advance *cursor to the next older version in the list of the model of `version`. "" stands for
 * both the start and the end. */
TALLY_NODISCARD enum tally_err in_use_next(const struct entries *entries,
                                           enum in_use_list which, const char *version,
                                           struct bytes environment, const char **cursor);

/* Find the version in use that `version` is compared with: the newest other version of its
 * model that serves, or else the newest approved one that is neither retired nor revoked.
 * *ret_version is NULL if there is none. */
TALLY_NODISCARD enum tally_err in_use_find(const struct entries *entries, const char *version,
                                           struct bytes environment, const char **ret_version);

#endif
