/* words - what was said of some bytes, as far as it reaches.
 *
 * Up to feature level 2 a word lies on exact bytes, whoever said it under whatever name. From
 * level 3 on it lies on the weights in them, so that a changed README washes nothing off; and
 * it ends what was approved before only when it was said at home: by the house (house_of()) of
 * the version, or of the base or data set that the version names. Otherwise somebody could
 * register what others have live under a name of his own, and stop it. */
#ifndef STANDING_WORDS_H
#define STANDING_WORDS_H

#include "event/level.h"
#include "governance/state/legacy/weights.h"

enum reach {
    REACH_BYTES,    /* levels 1 and 2: all words about exactly these bytes */
    REACH_ANYWHERE, /* about the weights, under any name: for what is approved anew */
    REACH_HOME,     /* about the weights, at home: for what was approved before */
};

/* That one, unless the ledger's level knows nothing but exact bytes. */
static inline enum reach reach_at(uint32_t level, enum reach reach)
{
    return level < LEVEL_STANDING ? REACH_BYTES : reach;
}

/* Errors: as entries. `house` is that of REACH_HOME; *ret_home as if it had said all. */
TALLY_NODISCARD enum tally_err words_about(const struct entries *entries,
                                           const struct tally_hash *root, enum reach reach,
                                           uint64_t house, struct home *ret_home);
/* What the bytes are built on, as far as words about it reach; see lineage_add_of(). */
TALLY_NODISCARD enum tally_err words_lineage(const struct entries *entries,
                                             const struct tally_hash *root, enum reach reach,
                                             uint64_t house, struct lineage *ret_lineage);

#endif
