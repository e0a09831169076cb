/* gate_files - The part of a gate that looks at the files behind a yes.
 *
 * Invariant: a gate that has the files never says yes to barred weights only because their
 * registration lists no digests; and a strict one not because it lists the wrong ones. If the
 * digests cannot be proven, the yes is unverified or an error. No such gate says yes to a
 * version whose behaviour key is not that of the files. The client's rules for threads
 * apply. */
#ifndef GATE_GATE_FILES_H
#define GATE_GATE_FILES_H

#include "client/gate/result.h"

/* Where the answers come from. */
struct gate_source {
    /* Answers one question, without looking at the gate's files. */
    enum tally_err (*decide)(const void *context, const struct tally_gate *gate,
                             const struct tally_question *question,
                             struct gate_result **ret_result, struct tally_diag *diag);
    const void *context;
    bool has_nodes; /* `decide` also answers for a gate without a trust file */
};

/* Answers the question, and repeats it with the weight digests that the registrations lack.
 * Errors: those of `decide` and of weights_read(); TALLY_E_INVALID if the files are not those
 * of the question. */
TALLY_NODISCARD enum tally_err gate_files_decide(struct gate_source source,
                                                 const struct tally_gate *gate,
                                                 const struct tally_question *question,
                                                 struct gate_result **ret_result,
                                                 struct tally_diag *diag);

#endif
