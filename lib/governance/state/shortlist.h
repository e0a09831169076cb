/* shortlist - Stores the versions of an artifact that a check judges first, from feature level
 * 7 on (entry.h). The entry exists only once a version was left out. The complete list stays in
 * the entries of stage.h.
 *
 *   key                                                     value
 *   'E' "artifact/", manifest root in hex, 0, environment   struct shortlist */
#ifndef GOVERNANCE_STATE_SHORTLIST_H
#define GOVERNANCE_STATE_SHORTLIST_H

#include "governance/state/cap.h"
#include "governance/state/value.h"

/* A longer path, which only a hostile proof can list, would not fit into a key. */
enum { VERSION_SIZE_MAX = sizeof "model//version/" - 1 + 2 * LIMIT_NAME_SIZE };

#define SHORTLIST_MAX CAP(8, 2) /* versions of one model on one base */

struct shortlist {
    bool is_stored;        /* otherwise no version was left out */
    struct names versions; /* the preferred one first */
    /* When the last approval that was left out expires. UINT64_MAX: one never does. */
    uint64_t omitted_until_ms;
};

TALLY_NODISCARD enum tally_err shortlist_get(const struct entries *entries,
                                             const struct tally_hash *root,
                                             struct bytes environment,
                                             struct shortlist *ret_shortlist);
TALLY_NODISCARD enum tally_err shortlist_put(const struct entries *entries,
                                             const struct tally_hash *root,
                                             struct bytes environment,
                                             const struct shortlist *shortlist);

#endif
