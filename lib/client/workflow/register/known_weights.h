/* known_weights - Finds the earlier subject whose weights a version has, and judges whether the
 * inputs that the version names can have made those weights.
 *
 * A registration and a review use the same search (docs/reference/model-folders.md, "Weights
 * that are registered already"). The results are unverified responses that live in the arena of
 * `origins`. Errors, not reported: those of search_add(). One thread. */
#ifndef REGISTER_KNOWN_WEIGHTS_H
#define REGISTER_KNOWN_WEIGHTS_H

#include "client/workflow/register/origins.h"

struct known_weights {
    /* The oldest base or version with the weights that is not retracted. NULL: they are new. */
    const struct history_event *holder;
    /* If not NULL, only this source has the holder's weights, and the version converts it. */
    const char *converted;
    bool is_declared; /* the registration says so, as an import does */
};

/* Hosted versions and prompts have no holder. */
TALLY_NODISCARD enum tally_err known_weights_find(const struct origins *origins,
                                                  struct known_weights *ret_known);

/* The same with fewer requests, if the caller knows that no subject shares the weights. */
TALLY_NODISCARD enum tally_err known_weights_find_converted(const struct origins *origins,
                                                            struct known_weights *known);

/* Find the holder of some of the version's primary digests. *ret_holder is NULL without one. */
TALLY_NODISCARD enum tally_err known_weights_find_part(const struct origins *origins,
                                                       const struct tally_hash *digests,
                                                       uint32_t count,
                                                       const struct history_event **ret_holder);

/* A claim that the hashes disprove: the weights are those of `holder`, not made by `input`. */
struct false_input {
    const char *input; /* a version, a run or a data set; NULL: there is no such claim */
    const char *holder;
    bool is_ancestor; /* the work of `input` began with the holder's weights */
};

TALLY_NODISCARD enum tally_err known_weights_judge(const struct origins *origins,
                                                   const struct known_weights *known,
                                                   struct false_input *ret_claim);

#endif
