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
    struct corrections corrections; /* only from licence_of_subject() */
};

TALLY_NODISCARD enum tally_err licence_of_subject(const struct entries *entries,
                                                  const char *path,
                                                  struct stated_licence *ret_licence);
TALLY_NODISCARD enum tally_err licence_of_content(const struct entries *entries,
                                                  const struct tally_hash *content,
                                                  struct stated_licence *ret_licence);
/* Store the licence of a subject, unless it has neither a text nor a correction. */
TALLY_NODISCARD enum tally_err licence_put(const struct entries *entries,
                                           const struct stated_licence *licence);
/* Make it the first licence of each of these content keys that has none yet, on the same
 * condition. */
TALLY_NODISCARD enum tally_err licence_put_first(const struct entries *entries,
                                                 const struct stated_licence *licence,
                                                 struct hashes keys);

/* Replace the first licence of a content key. With the index 0, the key has none. */
TALLY_NODISCARD enum tally_err licence_replace_first(const struct entries *entries,
                                                     const struct tally_hash *content,
                                                     const struct stated_licence *licence);

#endif
