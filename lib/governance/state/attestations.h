/* attestations - Stores the attestations of bases and data sets, from feature level 8 on
 * (entry.h). Only promotions read them, so they are outside the state tree.
 *
 * A series is the attestations of one subject and kind with the same check, recorder and
 * verdict. Each links to the one before it, so a reader needs only the newest of each series,
 * unless that one has stopped counting.
 *
 *   key                                    value
 *   'J' "attested" record u64              struct attestation
 *   'J' "series", 0, list                  u64: the number of series of a subject and kind
 *   'J' "series", 0, list, number u32      u64: the newest record of that series
 *   'J' "series-number", 0, series         u64: 1 + its number
 *
 * `list` and `series` are hashes of the values that identify them. */
#ifndef STATE_ATTESTATIONS_H
#define STATE_ATTESTATIONS_H

#include "governance/state/entry.h"

struct attestation {
    uint64_t index;          /* of its record; 0: there is none */
    uint64_t previous_index; /* of the one before it in its series; 0: it is the first */
    struct tally_hash event;
    uint8_t kind, verdict; /* AttestationKind, enum policy_verdict */
    const char *check;     /* "" unless it checks data */
    const char *recorder;  /* principal/<id> */
};

/* Make an attestation the newest of its series. Its `previous_index` is ignored. */
TALLY_NODISCARD enum tally_err attestation_add(const struct entries *entries,
                                               const char *subject,
                                               struct attestation attestation);
/* Zeros if that record is no stored attestation. */
TALLY_NODISCARD enum tally_err attestation_get(const struct entries *entries, uint64_t index,
                                               struct attestation *ret_attestation);

/* The series of one subject and kind. */
struct attestation_list {
    struct tally_hash name;
    uint64_t count;
};
TALLY_NODISCARD enum tally_err attestation_list_get(const struct entries *entries,
                                                    const char *subject, uint8_t kind,
                                                    struct attestation_list *ret_list);
/* Read the newest record of the series with this number, which is below list->count. */
TALLY_NODISCARD enum tally_err attestation_list_newest(const struct entries *entries,
                                                       const struct attestation_list *list,
                                                       uint64_t number, uint64_t *ret_index);

#endif
