/* corrections - Defines the corrections of a registration. They are stored with what they
 * correct (licences.h, registration.h). All are kept, because one stops replacing the earlier
 * ones if a key that it depends on turns out to be compromised. */
#ifndef GOVERNANCE_STATE_CORRECTIONS_H
#define GOVERNANCE_STATE_CORRECTIONS_H

#include "governance/state/value.h"

enum { CORRECTIONS_MAX = 64 }; /* of one subject */

/* In the order of their records. */
struct corrections {
    uint32_t count;
    struct correction {
        uint64_t index;      /* of its record */
        const char *licence; /* of a base or a data set; otherwise "" */
        uint8_t kind;        /* EnvironmentKind of an environment; otherwise 0 */
    } *items;
};
/* Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err corrections_add(struct arena *arena,
                                               struct corrections *corrections,
                                               const struct correction *correction);
void value_corrections(struct value_reader *reader, struct corrections *ret_corrections);
void value_put_corrections(struct bytes_writer *writer, const struct corrections *corrections);

#endif
