/* ask - Asks the nodes whether an artifact may run, and verifies the answer.
 *
 * Invariant: a yes is verified only if a recent status proof of it satisfies the whole trust
 * file. Whether an unverified yes is acceptable depends on the gate and the trust file alone,
 * and never on what a node says. The client's rules for threads apply. */
#ifndef GATE_ASK_H
#define GATE_ASK_H

#include "client/gate/result.h"
#include "client/read/cluster.h"

/* How a caller that remembers earlier answers takes part in a call. */
struct gate_memory {
    /* Returns true if the caller knows a newer no than this witnessed yes. The call then waits.
     * It is NULL for a caller that remembers nothing. */
    bool (*is_reversed)(void *context, const struct gate_result *yes);
    void *context;
    bool saw_no; /* set by the call, even if it fails: a server gave or proved a no */
};

/* Works like tally_gate_check(), without the cache and the files. The names in `question` are
 * NULL or not empty. */
TALLY_NODISCARD enum tally_err gate_ask(struct cluster cluster, const struct tally_gate *gate,
                                        const struct tally_question *question,
                                        struct gate_memory *memory,
                                        struct gate_result **ret_result,
                                        struct tally_diag *diag);

#endif
