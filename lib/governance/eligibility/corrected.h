/* corrected - Applies the corrections of a licence or of the kind of an environment.
 *
 * A correction replaces what was stated before it, unless it depends on a compromised key. Such
 * a correction may still be genuine, so it counts where it permits less. Errors are those of
 * the entries. */
#ifndef GOVERNANCE_ELIGIBILITY_CORRECTED_H
#define GOVERNANCE_ELIGIBILITY_CORRECTED_H

#include "governance/state/licences.h"

struct corrected_licences {
    struct names texts;  /* that apply: at least one, and each must be accepted */
    struct names former; /* that the correction in the record `index` replaced */
    uint64_t index;      /* 0: none replaced any */
};
/* `stated` must have the corrections of its subject, even if it is the licence of content. */
TALLY_NODISCARD enum tally_err corrected_licences(const struct entries *entries,
                                                  const struct stated_licence *stated,
                                                  struct corrected_licences *ret_licences);

enum { KIND_PRODUCTION = 4 }; /* of EnvironmentKind in event.proto */

/* The EnvironmentKind of an environment after its corrections below the record `before`. */
TALLY_NODISCARD enum tally_err corrected_kind(const struct entries *entries,
                                              const struct setting *environment,
                                              uint64_t before, uint8_t *ret_kind);
/* The same after all corrections, for the environment with this name. */
TALLY_NODISCARD enum tally_err corrected_kind_of(const struct entries *entries,
                                                 struct bytes environment, uint8_t *ret_kind);

#endif
