/* history - A plain description of what was recorded and what the rules answered.
 *
 * The search writes it, and the oracle reads nothing else. It includes no header of the
 * product, and holds no conclusion of the rules except decisions and answers.
 *
 * People, roles, subjects and environments are small numbers. A set of them has the bit
 * 1 << number for each member. A position is an index into history.steps. Times are in
 * milliseconds of ledger time. The writer owns everything to which a history points.
 *
 * Each person has one key, together with its successors by rotation. Subjects with the same
 * weights have the same behaviour. An endpoint serves one version at a time, and a model has
 * one alias in each environment. There is at most one recipe, and policies have no delay. */
#ifndef EXPLORER_HISTORY_H
#define EXPLORER_HISTORY_H

#include <stdbool.h>
#include <stdint.h>

enum { HISTORY_STEPS_MAX = 192, HISTORY_QUESTIONS_MAX = 8, HISTORY_SET_MAX = 32 };

/* Subject 0 stands for all that only a global role covers: people, policies and the recipe. */
enum { THE_LEDGER = 0 };
#define EVERY_SUBJECT UINT32_MAX

/* An endpoint; or a version, a base or a data set, which exists from its STEP_REGISTER on. */
struct history_subject {
    int model;       /* 0 unless it is a version */
    int files;       /* equal numbers mean the same manifest root */
    int weights;     /* equal numbers mean the same weights or data; 0 only for THE_LEDGER */
    uint32_t inputs; /* the subjects that its registration or its run names */
    bool is_endpoint;
    int environment; /* of an endpoint */
};

enum cause { CAUSE_SAFETY, CAUSE_FAIRNESS, CAUSE_LICENCE, CAUSE_QUALITY, CAUSES };

/* The comments name the members of a step that are set besides the first six. */
enum step_kind {
    STEP_OTHER, /* any other record, or only the passing of time */
    STEP_UPGRADE,
    STEP_PUBLISH,     /* policy */
    STEP_GRANT,       /* person, role, scope, until_ms */
    STEP_REVOKE_ROLE, /* person, role, scope */
    STEP_SUSPEND,     /* person */
    STEP_REINSTATE,   /* person, target */
    STEP_COMPROMISE,  /* person; target: the first step that an attacker may have signed */
    STEP_APPROVE_RECIPE,
    STEP_WITHDRAW_RECIPE,
    STEP_REGISTER,             /* subject; the signers are its authors */
    STEP_RETRACT_REGISTRATION, /* subject */
    STEP_RETIRE,               /* subject */
    STEP_PASS,                 /* subject, test */
    STEP_FAIL,                 /* subject, test */
    STEP_RETRACT_RESULT,       /* subject, target */
    STEP_REQUEST,              /* subject, environment */
    STEP_VOTE,                 /* subject, environment */
    STEP_REJECT,               /* subject, environment */
    STEP_PROMOTE,              /* subject, environment, by_recipe */
    STEP_WITHDRAW_APPROVAL,    /* subject, environment */
    STEP_DEPLOY,               /* subject: the endpoint; environment, version */
    STEP_ACTIVATE,             /* the same */
    STEP_FAIL_DEPLOYMENT,      /* the same */
    STEP_END_DEPLOYMENT,       /* the same */
    STEP_ROLL_BACK,            /* the same; restored, cause, in_emergency */
    STEP_SET_ALIAS,            /* subject and version, which are equal; environment */
    STEP_REMOVE_ALIAS,         /* the same */
    STEP_QUARANTINE,           /* subject, cause; in_emergency with its environment */
    STEP_QUARANTINE_DATA,      /* subject, cause */
    STEP_QUARANTINE_BASE,      /* subject, cause */
    STEP_REVOKE,               /* subject */
    STEP_REVOKE_BASE,          /* subject */
    STEP_WITHDRAW_DATA,        /* subject; until_ms: the effective date */
    STEP_RELEASE,              /* subject, target */
    STEP_RELEASE_DATA,         /* subject, target */
    STEP_RELEASE_BASE,         /* subject, target */
    STEP_OVERRIDE,             /* subject, target; entirely, or only_for, or neither */
    STEP_KINDS
};

/* What a policy asks of the signers of one kind of step. All zero permits anybody. */
struct history_permit {
    uint32_t actor_roles;  /* the actor needs one of these, unless the set is empty */
    uint32_t signer_roles; /* `signers` people, who may include the actor, need one of these */
    int signers;
};

struct history_policy {
    struct history_permit permits[STEP_KINDS];
    int votes;                /* that a promotion without the recipe needs */
    int recipe_approvals;     /* that one with the recipe needs; 0: no recipe is accepted */
    uint32_t voter_roles;     /* for both */
    bool excludes_authors;    /* from voting */
    bool needs_pass;          /* of any test; the recipe always needs one */
    uint32_t evaluator_roles; /* the recorder of that pass needs one, unless the set is empty */
    uint64_t valid_ms;        /* the lifetime of an approval; 0: unlimited */
    uint64_t grace_ms;        /* for withdrawn data */
};

/* An ordinary check, which is not strict. */
struct history_question {
    int files, environment;
    int model;    /* 0: any */
    int endpoint; /* a subject in that environment, or 0 */
};

struct history_answer {
    bool asked;        /* false if this source was not asked after this step */
    bool yes;          /* a proof that cannot be made or verified is a no */
    int version;       /* of a yes */
    uint64_t until_ms; /* of a yes; 0: no end is known */
    bool rolled_back;  /* that is the reason of a no, or a warning of a yes */
};

enum answer_source { FROM_NODE, FROM_PROOF, FROM_REPLAY, ANSWER_SOURCES };

struct step {
    enum step_kind kind;
    uint64_t time_ms;
    uint64_t drafted_ms; /* when its event was written; 0 without one, and in the genesis */
    int level;           /* the feature level; for an upgrade, the new one */
    int actor;
    uint32_t signers; /* with the actor; empty for the genesis and the root keys */

    int subject, environment, test;
    int version, restored; /* subjects; without an endpoint, `version` equals `subject` */
    enum cause cause;
    int target; /* a position */
    int person, role;
    uint32_t scope;    /* the subjects that the role covers; EVERY_SUBJECT if it is global */
    uint64_t until_ms; /* 0 for a role that never expires */
    int only_for;      /* the version that an override exempts, or 0 */
    bool entirely, by_recipe, in_emergency;
    const struct history_policy *policy;

    /* What the rules said. */
    bool denied;     /* only the last step can be denied, and it then has no answers */
    bool locked_out; /* afterwards, the rules denied a new policy to all who could sign one */
    struct history_answer answers[HISTORY_QUESTIONS_MAX][ANSWER_SOURCES]; /* afterwards */
};

/* The steps include every grant, policy and registration, from the genesis on. */
struct history {
    const struct history_subject *subjects;
    const struct history_question *questions;
    int subjects_count, questions_count, count;
    struct step steps[HISTORY_STEPS_MAX];
};

#endif
