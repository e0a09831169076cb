/* origins - Searches the ledger for what a version was made from, where it does not say so.
 *
 * Outputs and copies are found by their hashes, which prove the link. A likely origin needs a
 * person's confirmation; a registration and a review use the same test for it. Each search
 * takes a fixed number of requests, and its results are unverified responses that live in the
 * arena. Errors, not reported: those of search_add(). One thread. */
#ifndef REGISTER_ORIGINS_H
#define REGISTER_ORIGINS_H

#include <tally/manifest.h>

#include "client/read/history.h"

struct origins {
    struct cluster cluster;
    struct arena *arena;
    struct tally_diag *diag;     /* may be NULL */
    const struct event *version; /* its registration, which need not be recorded */
    uint64_t before;             /* only the records below this index count; 0: all */
    bool is_remote;              /* local file lists must not be read */
};

/* Find the start of a run of the version's model. *ret_started is NULL if there is none. */
TALLY_NODISCARD enum tally_err origins_run_named(const struct origins *origins, const char *run,
                                                 const struct history_event **ret_started);

/* Find the completions of any model's runs whose output is the version's folder, or that folder
 * without a few files that hold no weights, such as a model card, or whose saved list has the
 * folder's weights (run_output_find()). If the version's model has none, compare its newest
 * runs, whose lists may also be beside their receipts. *ret_uncompared is the newest of those
 * if it cannot be compared, and otherwise NULL. */
TALLY_NODISCARD enum tally_err origins_outputs(const struct origins *origins,
                                               const struct tally_manifest *folder,
                                               struct history *ret_completed,
                                               const struct history_event **ret_uncompared);
/* Has the version's model got no other version since this record? */
TALLY_NODISCARD enum tally_err origins_is_first_since(const struct origins *origins,
                                                      uint64_t index, bool *ret_is_first);

/* Find the oldest other versions, retracted ones too, that have exactly the version's weights.
 * The weights of its base are left out of the comparison. */
TALLY_NODISCARD enum tally_err origins_copies(const struct origins *origins,
                                              struct history *ret_copies);

/* Remove the versions whose registration was retracted. */
TALLY_NODISCARD enum tally_err origins_drop_retracted(const struct origins *origins,
                                                      struct history *versions);

/* What is known of the version's inputs, including those that it inherits. */
struct origins_known {
    bool has_source, has_data;
    bool has_copies; /* another version has its weights */
};
/* Find the start of a run that probably produced the version, or else the registration of a
 * version from which it was probably converted. *ret_origin is NULL if there is neither. */
TALLY_NODISCARD enum tally_err origins_likely(const struct origins *origins,
                                              struct origins_known known,
                                              const struct history_event **ret_origin);

#endif
