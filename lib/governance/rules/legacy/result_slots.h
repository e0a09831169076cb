/* result_slots - Chooses the slot for a new result below feature level 7.
 *
 * Each principal may use only a share of the slots, so that no single one can fill them. From
 * feature level 3 on, a result can replace an older one that has no effect any more, and a
 * failure always gets a slot if any slot holds a result that is not a failure. */
#ifndef RULES_LEGACY_RESULT_SLOTS_H
#define RULES_LEGACY_RESULT_SLOTS_H

#include "governance/state/results.h"

/* `about` names the list of an artifact or of its weights. *ret_full: there is no slot. Errors:
 * those of the entries. */
TALLY_NODISCARD enum tally_err legacy_result_slot(const struct entries *entries,
                                                  const struct tally_hash *about,
                                                  const struct result *newer, bool replaces,
                                                  uint32_t *ret_number, bool *ret_full);

#endif
