/* known_stops - Compares status proofs with the stops that this process has verified
 * (formats/stops/stop_memory.h).
 *
 * Invariant: a proof that precedes a verified stop lets nothing run that the stop concerns. A
 * proof about anything else may lag. The functions need a result with a `status`, and belong
 * to the thread that has the result. */
#ifndef GATE_KNOWN_STOPS_H
#define GATE_KNOWN_STOPS_H

#include "gate/check/result.h"

struct content;

/* The main entries of the contents that a proof shows. They belong to the result. Errors:
 * TALLY_E_NO_MEMORY. */
struct proven_contents {
    uint32_t count;
    struct content *items;
};
TALLY_NODISCARD enum tally_err known_stops_contents(const struct gate_result *proven,
                                                    struct proven_contents *ret_contents);

/* Remembers a proven no, and the findings in its proof. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err known_stops_add(const struct gate_result *proven);

/* Errors: TALLY_E_STALE if the proof precedes a stop of something on which its answer depends,
 * and TALLY_E_NO_MEMORY. An answer that is itself a stop always passes. Other noes do not,
 * because they let an unregistered base or the other identity of a model run. */
TALLY_NODISCARD enum tally_err known_stops_check(const struct gate_result *proven,
                                                 struct tally_diag *diag);

#endif
