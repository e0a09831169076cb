/* eligibility - Decides whether an artifact may run in an environment.
 *
 * Nodes, status proofs, reports and the deployment rules all call the same function, so they
 * agree. It only reads the state, and it has no clock: the time is part of the question.
 * docs/spec/eligibility.md defines the answer. Below feature level 4 the verdict comes
 * from legacy/legacy.h.
 *
 * Ownership  Everything in an answer lives in entries->arena.
 * Errors     Those of the entries (state/entry.h), unless a function documents others.
 * Threads    Thread-safe if each thread has its own arena. */
#ifndef ELIGIBILITY_ELIGIBILITY_H
#define ELIGIBILITY_ELIGIBILITY_H

#include <tally/eligibility.h>

#include "governance/state/entry.h"

struct eligibility_question {
    struct tally_hash root;   /* of the artifact */
    struct bytes environment; /* its name */
    /* endpoint/<name> instead of `environment`, or NULL. Call status_resolve() first, because
     * eligibility_answer() reads it only for a rollback, and for a question about any
     * prompt. */
    const char *endpoint;
    const char *version; /* only as model/<m>/version/<v>; NULL: as any version */
    const char *model;   /* only as a version of model/<m>; NULL: of any model */
    const struct tally_hash *base_root; /* only on the base with this root; NULL: on any */
    bool strict;                        /* a warning makes the answer a no */
    uint64_t time_ms;                   /* not earlier than the newest record */
    /* Weight digests of the artifact and its base, as in struct tally_question. */
    const struct tally_hash *weights;
    uint32_t weights_count;
    /* eligibility_answer() sets these two from `weights` (hosted.h). */
    const struct tally_hash *hosted;
    bool any_prompt;
    /* Answer by the rules of the newest level although the ledger is at a lower level. */
    bool next_level;
    /* Judge the ended findings again, so that the answer's records include them and what ended
     * them. `provable` overrides it, but replay_prove_answer() then adds the older findings of
     * `version` to the proof. */
    bool with_history;
    bool with_classes; /* replay_prove_answer() also proves the data class of `version` */
    /* It also proves whether these records depend on a compromised key. */
    const uint64_t *judged;
    uint32_t judged_count;
    /* Read only entries that a status proof can contain. At level 4 this changes nothing but
     * `same_weights`. At level 3 the answer then names no inputs and has at most one warning,
     * and TALLY_E_LEVEL refuses `base_root`, `strict`, and `weights` for an approved artifact
     * that has no digest. */
    bool provable;
};

struct eligibility {
    struct tally_answer answer; /* check.size is 0, and check.proof is empty */
    /* The first later time at which the verdict or the warnings can change without a new
     * record; 0: there is none. */
    uint64_t changes_ms;
    /* Indexes of the records that the answer depends on, ascending: registrations, approvals,
     * findings, and whatever ended or cleared a finding. */
    const uint64_t *records;
    uint32_t records_count;
};

/* Answer the question. The entries that are read do not depend on `base_root` and `strict`, so
 * one status proof serves every choice of these two. They include those of the same question
 * without `weights`. */
TALLY_NODISCARD enum tally_err eligibility_answer(const struct entries *entries,
                                                  const struct eligibility_question *asked,
                                                  struct eligibility *ret_eligibility);

/* Do the question's `version` and `model` allow this version to answer it? */
bool eligibility_accepts(const struct eligibility_question *question, const char *version);

/* TALLY_E_NOT_FOUND, with a diagnostic, if no environment with this name is registered. */
TALLY_NODISCARD enum tally_err eligibility_environment(const struct entries *entries,
                                                       struct bytes environment);

/* The typed warnings for the approvers of a version: rejections, incidents, breaches and
 * rollbacks that concern its weights, and the lack of weight digests. They are the same at
 * every feature level. *ret_causes has one cause for each; `ret_causes` may be NULL. */
TALLY_NODISCARD enum tally_err eligibility_review(const struct entries *entries,
                                                  const char *version, struct bytes environment,
                                                  uint64_t time_ms,
                                                  const struct tally_warning **ret_warnings,
                                                  const struct tally_cause **ret_causes,
                                                  size_t *ret_count);

/* The finding that blocks a new approval of a registered version. Its texts live in the arena
 * of the entries. */
struct obstacle {
    const char *text;  /* a sentence; NULL if there is no such finding */
    bool is_final;     /* it is a revocation, so waiting does not help */
    uint64_t record;   /* 0 below feature level 4 */
    const char *input; /* through which it reaches the version; "" if there is none */
    const char *suite; /* of a failed result; otherwise "" */
};
TALLY_NODISCARD enum tally_err eligibility_obstacle_find(const struct entries *entries,
                                                         const char *version, uint64_t time_ms,
                                                         struct obstacle *ret_obstacle);

/* Does the artifact with this root contain the weights with this digest? */
TALLY_NODISCARD enum tally_err eligibility_contains(const struct entries *entries,
                                                    const struct tally_hash *root,
                                                    const struct tally_hash *digest,
                                                    bool *ret_contains);

#endif
