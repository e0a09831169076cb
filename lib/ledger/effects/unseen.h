/* unseen - Finds what an event stops although the list of what is serving does not show it.
 *
 * A version can run under a gate that records nothing, so the end of any yes may stop a server.
 * A gate that reads the ledger with its key also stops its models when that key is refused,
 * although no answer changes. One thread. */
#ifndef LEDGER_EFFECTS_UNSEEN_H
#define LEDGER_EFFECTS_UNSEEN_H

#include "ledger/effects/overlay.h"
#include "ledger/ledger.h"

/* Set the first four members, and zero the others. */
struct unseen_search {
    struct answer_pairs *pairs;
    const struct ledger_effects_options *options;
    struct arena *arena;   /* receives the result */
    struct arena *scratch; /* is reset for each version */
    MAP_OF(bool) seen;     /* by version and environment */
    struct tally_unseen_stop *items;
    uint32_t count;
    uint64_t total; /* including the stops that were not kept */
    bool expired;   /* the time limit ended the search */
};

/* Notes that an ordinary effect covers this version in an environment. Errors:
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err unseen_exclude(struct unseen_search *search, const char *version,
                                              const char *environment);
/* Call it once, after the ordinary effects are known. `subject` is that of the event. Errors:
 * those of answer_pairs_find(). */
TALLY_NODISCARD enum tally_err unseen_find(struct unseen_search *search, const char *subject);

#endif
