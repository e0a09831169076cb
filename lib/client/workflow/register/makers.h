/* makers - Finds the authors of some weights whom the ledger does not give to a new version.
 *
 * The ledger gives a version the authors of the run that it names, and the makers of its
 * weights (docs/spec/eligibility.md). It does not know the run of an edited folder, and it
 * passes no named author on to a copy. The searches use unverified responses. One thread. */
#ifndef REGISTER_MAKERS_H
#define REGISTER_MAKERS_H

#include "client/workflow/register/origins.h"

/* Principals other than the actor of origins->version, without repetitions. Everything lives in
 * the arena of `origins`. */
struct makers {
    const struct origins *origins;
    const char **names, **runs;
    uint32_t names_count, runs_count;
};

/* Add those whom an event names. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err makers_add_named(struct makers *makers,
                                                const struct event *event);
/* Add the authors of the run with this subject, unless it was added already. Without
 * `with_starters`, the parties of its start are left out, because the ledger has them as
 * makers. Errors, not reported: those of search_add(). */
TALLY_NODISCARD enum tally_err makers_add_run(struct makers *makers, const char *run,
                                              bool with_starters);
/* The same for the run that a version names, if it names one. */
TALLY_NODISCARD enum tally_err makers_add_run_of(struct makers *makers,
                                                 const struct event *version,
                                                 bool with_starters);

#endif
