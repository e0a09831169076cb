/* licences - Stores the licences that registrations state for bases and data sets (entry.h).
 *
 *   key                  value
 *   'K' path             struct stated_licence of this base or data set
 *   'K' 0, content key   the first struct stated_licence for this content (content.h) */
#ifndef GOVERNANCE_STATE_LICENCES_H
#define GOVERNANCE_STATE_LICENCES_H

#include "governance/state/registration.h"

/* Strings are never NULL. */
struct stated_licence {
    uint64_t index;      /* of the registration; 0: no licence is stated */
    const char *subject; /* that was registered */
    const char *text;
};

TALLY_NODISCARD enum tally_err licence_of_subject(const struct entries *entries,
                                                  const char *path,
                                                  struct stated_licence *ret_licence);
TALLY_NODISCARD enum tally_err licence_of_content(const struct entries *entries,
                                                  const struct tally_hash *content,
                                                  struct stated_licence *ret_licence);
/* Store the licence of a new subject, also for each of its own content keys that has none yet.
 * An empty text stores nothing. */
TALLY_NODISCARD enum tally_err licence_put(const struct entries *entries, const char *path,
                                           const struct registration *registration,
                                           const char *text);

#endif
