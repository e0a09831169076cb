/* validity - The part of ledger_validity() that a reader of a replay needs. One thread. */
#ifndef VIEWS_VALIDITY_H
#define VIEWS_VALIDITY_H

#include "formats/event/event.h"
#include "governance/state/value.h"

/* Has the event in record `index` stopped counting? It is a quarantine, which a further one can
 * replace; a release, which can depend on a compromised key; or an attestation of a base or a
 * data set. Errors: those of the entries. */
TALLY_NODISCARD enum tally_err record_is_undone(const struct entries *entries,
                                                const struct event *event, uint64_t index,
                                                uint64_t time_ms, bool *ret_undone);

#endif
