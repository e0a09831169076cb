/* gate_files - The part of a gate that looks at the files behind a yes.
 *
 * Invariant: a gate that has the files never says yes to barred weights only because their
 * registration lists no digests; and a strict one not because it lists the wrong ones. If the
 * digests cannot be proven, the yes is unverified or an error. No such gate says yes to a
 * version whose behaviour key is not that of the files. The client's rules for threads
 * apply. */
#ifndef GATE_GATE_FILES_H
#define GATE_GATE_FILES_H

#include <tally/gate.h>

#include "artifact/weights.h"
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

/* ---- prompts --------------------------------------------------------------------------- */

/* The part of a gate that finds a version which consists of prompts.
 *
 * The manifest root of such a version follows from those of its files and of the weights, which
 * a question gives as its artifact and its base. The client's rules for threads apply. */

/* Works like gate_files_decide(). If that gives no yes and the artifact may be prompts for the
 * base, it also asks about that version, whose question is then in the result. */
TALLY_NODISCARD enum tally_err gate_prompts_decide(struct gate_source source,
                                                   const struct tally_gate *gate,
                                                   const struct tally_question *question,
                                                   struct gate_result **ret_result,
                                                   struct tally_diag *diag);

/* ---- folder ---------------------------------------------------------------------------- */

/* Compares the files that a gate was given with what their registration lists.
 * Thread-safe: no shared state. */

/* The files of the artifact or of its base, during one call. Set `files` and `behaviour`. */
struct gate_folder {
    const struct tally_gate_files *files;
    bool hosted; /* they belong to a hosted model, whose digests do not come from files */
    bool read;   /* `weights` has every digest, and not only `name` */
    struct weight_digests weights;
    struct tally_hash behaviour; /* the key of the files; zeros: it is not known */
    /* The manifest root of the weights, if the files are prompts for them; otherwise zeros. */
    struct tally_hash prompts_for;
    /* The most digests that a registration omitted, and that it listed but the files lack. */
    size_t omitted, invented;
};

/* Returns the path of an ignored file that a loader may use although no digest covers it, or
 * NULL. A copy has no such files. */
const char *gate_folder_unchecked_file(const struct gate_folder *folder);

#endif
