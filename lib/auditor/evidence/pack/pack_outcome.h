/* pack_outcome - Everything that a status proof holds against a version, from edition 7 on.
 *
 * An answer has only its first reason, so a retirement hides a withdrawn approval, an expiry or
 * a compromised key, and a no has no warnings. The outcome has all of them. Only then can a
 * pack call the end of a version ordinary.
 *
 * The page has these texts, so a change needs a new edition. Everything is in the pack's
 * region. One thread. */
#ifndef PACK_PACK_OUTCOME_H
#define PACK_PACK_OUTCOME_H

#include "auditor/evidence/pack/pack.h"
#include "governance/policy/policy_summary.h"

struct inquiry;
struct verdict;

/* A stop, or another fact that a reader must not miss. */
struct pack_exception {
    const char *kind; /* an identifier; docs/spec/formats.md lists them */
    const char *text; /* a clause about the version, such as "it is revoked" */
    bool is_stop;     /* it forbids running at the checkpoint */
    uint64_t index;   /* of the newest record with this text, which the pack may lack; or 0 */
    uint64_t time_ms; /* of that record, or of an expiry; 0: not known */
    uint32_t count;   /* of the records with this text */
    bool control_worked; /* it is service under a stop, which the replicas ended in time */
};

/* In the order in which they were added. Zero it to begin. */
struct pack_exceptions {
    struct pack_exception *items;
    uint32_t count;
    MAP_OF(uint32_t) positions; /* 1 + the position, by text */
    MAP_OF(bool) known;         /* by kind and record */
};

/* The record that retired a version, which can also be a revocation or a retraction. */
struct pack_retirement {
    const struct pack_record *record; /* NULL: the version has none, or the pack lacks it */
    const char *text;                 /* such as "it was retired for its age" */
    bool is_ordinary;                 /* its cause is a replacement or age */
};

struct pack_outcome {
    struct pack_retirement retirement;
    bool is_ordinary; /* that retirement is ordinary, and no other stop applies */
    struct pack_exceptions exceptions;

    /* The newest approval in the environment, even if it was withdrawn. */
    uint64_t approval_index, approval_ms; /* 0: there was never one */
    struct promotion_facts facts;         /* its tier, actor and ancestors, as far as proven */
    bool by_kind;                         /* rules are proven to have matched by the kind */
};

/* Compute the outcome of a verdict. Errors: those of the inquiry's entries, but not
 * TALLY_E_PROOF. */
TALLY_NODISCARD enum tally_err pack_outcome_find(const struct pack *pack,
                                                 struct inquiry *inquiry,
                                                 const struct verdict *verdict,
                                                 const struct pack_outcome **ret_outcome);
/* Add an exception, unless the list has one of its kind for its record. The time is that of the
 * record, unless it is set. */
void pack_exceptions_add(const struct pack *pack, struct pack_exceptions *list,
                         struct pack_exception exception);
/* Is it red on the page and in the verifier? Other exceptions are amber. */
bool pack_is_grave(const struct pack_exception *exception);
/* Is the list not empty, and has it only expiries? Those alone need no attention. */
bool pack_only_expiries(const struct pack_exceptions *list);
/* The exception for a rollback with this DeploymentFault. */
struct pack_exception pack_rollback_exception(const struct pack *pack, uint64_t index,
                                              uint32_t fault);
/* The word for a DeploymentFault. */
const char *pack_fault_word(uint32_t fault);
/* Interpret a record about a version. The result is zeros if it does not retire it. */
struct pack_retirement pack_retirement_of(const struct pack *pack,
                                          const struct pack_record *record);
/* The exception for a retirement that is not ordinary. */
struct pack_exception pack_retirement_exception(struct pack_retirement retirement);
/* Is the exception the reason that the answer gives? The reason `retired` has no cause, so it
 * tells none. */
bool pack_answer_tells(const struct pack_verdict *verdict,
                       const struct pack_exception *exception);

#endif
