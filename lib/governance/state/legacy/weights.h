/* weights - what a ledger keeps of weights, whatever the bytes around them are (entry.h).
 *
 * Rules ask for it from feature level 3 on. It is kept at every level: so an upgrade changes
 * rules, and nothing else.
 *
 *   key                     value
 *   'f' manifest root       the weights in these bytes (32); none: the root stands for them
 *   'f' weights, 1 u8       struct weights
 *   'f' weights, house u64  struct home */
#ifndef ENTRY_WEIGHTS_H
#define ENTRY_WEIGHTS_H

#include "governance/state/legacy/mark.h"
#include "governance/state/subject.h"

struct weights {
    uint8_t tier;       /* the strictest of the models that they were registered for; 0: none */
    struct bytes model; /* the one that had it, whose tier may have changed; empty: none */
    bool registered;    /* not: a run put them out */
    uint32_t makers_count;
    struct bytes makers[ABOUT_AUTHORS_MAX]; /* who trained them, or registered them first */
};

/* What the alias "weights" of an artifact names, as it is kept: a name that no bytes have. Else
 * who gives the bytes of others as his weights would speak of them. */
void weights_named(const struct tally_hash *alias, struct tally_hash *ret_weights);
/* The weights in some bytes. */
TALLY_NODISCARD enum tally_err weights_in(const struct entries *entries,
                                          const struct tally_hash *root,
                                          struct tally_hash *ret_weights);
TALLY_NODISCARD enum tally_err weights_in_put(const struct entries *entries,
                                              const struct tally_hash *root,
                                              const struct tally_hash *weights);
/* Zeros when nothing is known of them. */
TALLY_NODISCARD enum tally_err weights_get(const struct entries *entries,
                                           const struct tally_hash *weights, bool *ret_found,
                                           struct weights *ret_weights);
TALLY_NODISCARD enum tally_err weights_put(const struct entries *entries,
                                           const struct tally_hash *name,
                                           const struct weights *weights);

/* The strictest tier that they have by now. */
TALLY_NODISCARD enum tally_err weights_tier(const struct entries *entries,
                                            const struct weights *weights, uint8_t *ret_tier);

/* What one house (house_of()) says of them. */
struct home {
    struct mark mark;
    uint64_t withdrawn_ms; /* since when they must not be used as data; 0: they may */
};
TALLY_NODISCARD enum tally_err home_get(const struct entries *entries,
                                        const struct tally_hash *weights, uint64_t house,
                                        struct home *ret_home);
TALLY_NODISCARD enum tally_err home_put(const struct entries *entries,
                                        const struct tally_hash *weights, uint64_t house,
                                        const struct home *home);

#endif
