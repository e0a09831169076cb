/* inputs - what has become of that which some bytes are built on.
 *
 * A mark is read, never spread: to know whether bytes are tainted, the marks of all that they
 * are built on are looked at. So revoking a base with a million adapters is one put, and takes
 * effect with the next record. */
#ifndef STANDING_INPUTS_H
#define STANDING_INPUTS_H

#include "governance/eligibility/legacy/words.h"
#include "governance/policy/policy_decide.h"
#include "governance/state/legacy/mark.h"

struct inputs {
    struct lineage lineage;
    enum policy_input base, data; /* the worst of them; 0: there is none */
    bool deprecated;              /* something in it is */
};

/* Judge what is in inputs->lineage by words that reach so far. */
TALLY_NODISCARD enum tally_err inputs_judge(const struct entries *entries, enum reach reach,
                                            struct inputs *inputs);
/* All that these bytes are built on, judged; `house` is that of REACH_HOME. */
TALLY_NODISCARD enum tally_err inputs_of(const struct entries *entries,
                                         const struct tally_hash *root, enum reach reach,
                                         uint64_t house, struct inputs *ret_inputs);
/* Is something in it revoked? */
bool inputs_tainted(const struct inputs *inputs);
/* Is something in it withdrawn or in quarantine? */
bool inputs_withdrawn(const struct inputs *inputs);

#endif
