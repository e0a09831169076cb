/* weights - Stores facts about a set of weights, independently of the artifact that contains
 * them (entry.h).
 *
 * The rules of feature level 3 read these entries. They are also maintained at lower levels, so
 * that an upgrade only changes the rules.
 *
 *   key                     value
 *   'f' manifest root       the artifact's weights (32); if absent, the root identifies them
 *   'f' weights, 1 u8       struct weights
 *   'f' weights, owner u64  struct owner_assertion */
#ifndef ENTRY_WEIGHTS_H
#define ENTRY_WEIGHTS_H

#include "governance/state/legacy/assertion.h"
#include "governance/state/subject.h"

struct weights {
    uint8_t tier;       /* the strictest of the models that they were registered for; 0: none */
    struct bytes model; /* the model with that tier, which may have changed; or empty */
    bool registered;    /* false if they are only the output of a run */
    uint32_t makers_count;
    struct bytes makers[ABOUT_AUTHORS_MAX]; /* who trained them, or registered them first */
};

/* Derive the stored identifier from an artifact's alias "weights". It cannot equal a manifest
 * root, so an author cannot make assertions about another artifact by giving its root as the
 * alias. */
void weights_named(const struct tally_hash *alias, struct tally_hash *ret_weights);
/* Read the identifier of the weights in an artifact. */
TALLY_NODISCARD enum tally_err weights_in(const struct entries *entries,
                                          const struct tally_hash *root,
                                          struct tally_hash *ret_weights);
TALLY_NODISCARD enum tally_err weights_in_put(const struct entries *entries,
                                              const struct tally_hash *root,
                                              const struct tally_hash *weights);
/* Zeros if nothing is stored for them. */
TALLY_NODISCARD enum tally_err weights_get(const struct entries *entries,
                                           const struct tally_hash *weights, bool *ret_found,
                                           struct weights *ret_weights);
TALLY_NODISCARD enum tally_err weights_put(const struct entries *entries,
                                           const struct tally_hash *name,
                                           const struct weights *weights);

/* Find the strictest tier that currently applies to the weights. */
TALLY_NODISCARD enum tally_err weights_tier(const struct entries *entries,
                                            const struct weights *weights, uint8_t *ret_tier);

/* The status that one owning subject (owning_subject_of()) asserts for the weights. */
struct owner_assertion {
    struct assertion assertion;
    uint64_t withdrawn_ms; /* when their withdrawal as data takes effect; 0: not withdrawn */
};
TALLY_NODISCARD enum tally_err owner_assertion_get(const struct entries *entries,
                                                   const struct tally_hash *weights,
                                                   uint64_t owning_subject,
                                                   struct owner_assertion *ret_by_owner);
TALLY_NODISCARD enum tally_err owner_assertion_put(const struct entries *entries,
                                                   const struct tally_hash *weights,
                                                   uint64_t owning_subject,
                                                   const struct owner_assertion *by_owner);

#endif
