/* retraction - Stores what the retraction of a registration needs besides the registrations
 * (entry.h). The entries exist from feature level 7 on, and no answer reads them.
 *
 *   key                        value
 *   'J' "retracted", 0, path   u64: the newest record that retracted the subject
 *   'J' "stated", 0, path      struct stated_facts of a base or a data set */
#ifndef GOVERNANCE_STATE_RETRACTION_H
#define GOVERNANCE_STATE_RETRACTION_H

#include "governance/state/registration.h"

/* List every subject that was ever retracted, sorted by path. It uses entry_keys(). */
TALLY_NODISCARD enum tally_err retracted_subjects(const struct entries *entries,
                                                  struct names *ret_subjects);
TALLY_NODISCARD enum tally_err retracted_subjects_add(const struct entries *entries,
                                                      const char *path, uint64_t index);

/* The parties of a registration, and the sources that it named itself and did not inherit. */
struct stated_facts {
    struct names parties, sources;
};
/* *stated is unchanged if nothing is stored, as for most registrations below level 7. */
TALLY_NODISCARD enum tally_err stated_facts_get(const struct entries *entries, const char *path,
                                                struct stated_facts *stated);
TALLY_NODISCARD enum tally_err stated_facts_put(const struct entries *entries, const char *path,
                                                const struct stated_facts *stated);

#endif
