/* gate - tally_gate_check() for a cluster whose functions a test may have replaced, and what a
 * watch and `tally check` need of the gate. The client's rules for threads apply. */
#ifndef GATE_GATE_H
#define GATE_GATE_H

#include <tally/enforcement.h>
#include <tally/gate.h>

#include "client/read/cluster.h"

/* What lies behind the error of a check. */
struct gate_trace {
    bool saw_no;                 /* a server had already answered no */
    bool outage;                 /* the servers were only unreachable, or had no quorum */
    struct tally_diag objection; /* that of client_take_objection(), or "" */
};

/* Works like tally_gate_check(), and always fills in `ret_trace`, unless it is NULL. It is for
 * showing an answer, so without a trust file it gives an unverified yes. */
TALLY_NODISCARD enum tally_err gate_check(struct cluster cluster, const struct tally_gate *gate,
                                          const struct tally_question *question,
                                          struct gate_trace *ret_trace,
                                          struct tally_gate_result **ret_result,
                                          struct tally_diag *diag);

/* Why a gate must not let an artifact run, even if the ledger says yes. */
struct gate_withheld {
    enum tally_err err;
    struct tally_diag why;
};
/* Returns the cause for a gate without a trust file and without TALLY_WAIVE_PROOF, or NULL. */
const struct gate_withheld *gate_without_proof(const struct tally_gate *gate, unsigned waivers);

/* How a caller repeats the question of an earlier result, usually without the files. */
struct gate_repeat {
    bool watching;                /* a mismatch is only a warning, even if strict */
    struct tally_hash other_root; /* that of the result, or zeros */
    /* Unless it is NULL, a yes and an outage become this error. A no stays a no. */
    const struct gate_withheld *withheld;
};
/* gate_check() and tally_gate_assess() for such a question. */
TALLY_NODISCARD enum tally_err gate_check_again(struct cluster cluster,
                                                const struct tally_gate *gate,
                                                const struct tally_question *question,
                                                struct gate_repeat repeat,
                                                struct gate_trace *ret_trace,
                                                struct tally_gate_result **ret_result,
                                                struct tally_diag *diag);
TALLY_NODISCARD enum tally_err gate_assess(struct cluster cluster,
                                           const struct tally_gate *gate,
                                           const struct tally_question *question,
                                           struct gate_repeat repeat,
                                           struct tally_assessment *ret_assessment,
                                           struct tally_gate_result **ret_result,
                                           struct tally_diag *diag);

/* A check reads weight digests only after a yes, and only those that the yes lacks. This
 * function reads all that any later check of the gate's files could need, in the form of a
 * question's `weights`. Errors: those of weights_read(), and TALLY_E_INVALID (too many). */
struct gate_digests {
    struct tally_hash weights[TALLY_QUESTION_WEIGHTS_MAX];
    size_t weights_count;
    struct tally_hash behaviour; /* the artifact's key, or zeros */
};
TALLY_NODISCARD enum tally_err gate_read_digests(const struct tally_gate *gate,
                                                 struct gate_digests *ret_digests,
                                                 struct tally_diag *diag);

/* Fails with TALLY_E_WARNING if a loader may use an ignored file, which no digest covers. A
 * copy has no such files. */
TALLY_NODISCARD enum tally_err gate_require_covered(const struct tally_gate_files *files,
                                                    struct tally_diag *diag);

#endif
