/* pack_eligibility - A copy of what a status proof tells about the stops of a version, from
 * edition 6 on.
 *
 * It is as of the pack's checkpoint. pack_stops.c uses it to confirm or to question what it
 * infers from the records. One thread. */
#ifndef PACK_PACK_ELIGIBILITY_H
#define PACK_PACK_ELIGIBILITY_H

#include "program/region.h"

struct entries;
struct findings;
struct verdict;

/* A revocation, a quarantine, a withdrawal of data or a failure that has not ended. */
struct pack_open_finding {
    uint64_t index;       /* of its record */
    bool is_binding;      /* otherwise it only gives a warning */
    uint64_t deadline_ms; /* of a withdrawal; 0: the proof does not tell */
};

/* A stopping rollback that concerns the version in the environment, even if it has ended. */
struct pack_rollback {
    uint64_t index;     /* of its record */
    bool is_everywhere; /* otherwise it reaches only its own endpoint */
};

struct pack_eligibility {
    const char **inputs; /* the established ones, and the version itself */
    struct pack_open_finding *findings;
    struct pack_rollback *rollbacks; /* see pack_eligibility_add_rollbacks() */
    uint32_t inputs_count, findings_count, rollbacks_count;
    uint64_t approval_index; /* of the newest approval, even if it was withdrawn; 0: none */
    uint64_t lifetime_ms;    /* of that approval; 0: it does not expire */
    uint64_t lost_index;     /* a result that it needs, and that no longer counts; or 0 */
    bool is_compromised;     /* it depends on a compromised key */
};

/* Copy the eligibility of a verdict into the region. */
struct pack_eligibility *pack_eligibility_copy(const struct verdict *verdict,
                                               struct region *region);
/* Add the rollbacks among the findings that are attached to the version's own weights. */
void pack_eligibility_add_rollbacks(const struct entries *entries,
                                    const struct verdict *verdict,
                                    const struct findings *findings, struct region *region,
                                    struct pack_eligibility *to);
/* Return the open finding with this record, or NULL. `eligibility` may be NULL. */
struct pack_open_finding *pack_eligibility_finding(const struct pack_eligibility *eligibility,
                                                   uint64_t index);

#endif
