/* organisation - The people, data and models of the simulated organisation, and what they do.
 *
 * main.c has the calendar. The structures hold what the organisation knows from its own
 * actions, and the oracle derives the expected answers from them alone. After a denial they
 * stay as they were, so that the history can go on. Everything lives until the process ends.
 * Not thread-safe. */
#ifndef AGEING_ORGANISATION_H
#define AGEING_ORGANISATION_H

#include "ageing/recorder.h"

enum {
    YEAR_DAYS = 365,
    MONTHS = 12,
    APPROVAL_DAYS = 400, /* the lifetime of an approval */
    GRACE_DAYS = 14,     /* for withdrawn data */
    PEOPLE_MAX = 200,
    MODELS_MAX = 300,
    REPLICAS = 2, /* of each deployment */
};

#define HOSTED_MODEL "openai:gpt-4o-2024-08-06"

/* ---- staff.c ---- */

/* Positions in `staff`. A person's successor takes the same position. */
enum position {
    TESTER,     /* the service that evaluates */
    MONITOR,    /* the service that observes endpoints */
    PIPELINE,   /* the service that promotes by recipe */
    CONSULTANT, /* gets temporary roles, and never leaves */
    ADMINS,
    REVIEWERS = ADMINS + 2,  /* two approvers who stop, release and override */
    STEWARD = REVIEWERS + 2, /* looks after data, and is responsible for the services */
    DEPLOYER,
    TEAMS, /* the rest are pairs of an author and an approver */
};
extern struct actor staff[PEOPLE_MAX];

/* Give everyone a name and a key. This needs no ledger. */
void staff_name(unsigned count);
/* Register everyone but the admins, who are in the genesis. */
void staff_register(void);
struct actor *staff_author(unsigned team);
struct actor *staff_approver(unsigned team);
void staff_replace(struct actor *person);
/* A month's departures, key rotations and temporary roles. `month` counts from the start. */
void staff_change(unsigned month);
void staff_delegate(void);

/* ---- administration.c ---- */

/* Open the ledger. `folder` receives the files that a real node needs; it may be NULL. */
void administration_begin(uint32_t level, uint64_t time_ms, const char *folder);
void administration_end(void);
/* Complete the folder now; see recorder_withhold(). */
void administration_withhold(void);
const char *administration_policy_digest(void);
void administration_change_policy(void);
void administration_replace_node(void);
void administration_upgrade(void);

/* ---- inputs.c ---- */

/* A registered base, data set, training code or version. */
struct input {
    char subject[NAME_SIZE], root[HEX_SIZE];
    struct recorded registration;
};

enum series_kind {
    SERIES_SEPARATE, /* unrelated data sets of one file */
    SERIES_GROWING,  /* each edition is derived from the last, and adds a file */
    SERIES_REVISED,  /* each edition is derived from the last, and replaces a file */
};

/* The editions of a data set. Set the first three members, and zero the others. */
struct series {
    const char *name;
    enum series_kind kind;
    unsigned files; /* that a registration lists */
    unsigned editions;
    struct input newest;
};

/* An input that is not registered yet. Its root follows from its name. */
struct input input_named(const char *subject);
/* Turn it into the hosted model with these prompts, or with none for NULL. Returns the members
 * that its registration's payload needs. */
const char *input_host(struct input *input, const char *prompts);
/* The member 'artifacts' of a registration, as `tally register` would compute it. */
const char *input_weights(const struct input *input, const char *role);
const char *input_hosted_weights(const struct input *input, const char *role,
                                 const char *prompts);
/* An item of the member 'refs'. */
const char *reference(const char *relation, const struct recorded *event);

struct input inputs_register_base(const char *name);
struct input inputs_register_hosted_base(void);
struct input inputs_register_code(void);
void inputs_register_edition(struct series *series);
struct recorded inputs_withdraw(const struct input *data, uint64_t effective_ms);
/* Withdraw a part of the newest edition, and register and exempt a cleaned edition. */
void inputs_clean(struct series *series);

/* ---- models.c ---- */

/* The organisation has one model of each kind. Further ones are retrained or unchanged. */
enum model_kind {
    MODEL_CONTINUAL, /* trained further from its last version, on new data */
    MODEL_WEEKLY,    /* these three are retrained from their base on a growing data set */
    MODEL_MONTHLY,
    MODEL_QUARTERLY,
    MODEL_CLEANED,   /* retrained on each cleaned edition of the main data set */
    MODEL_ASSISTANT, /* hosted; its prompts change, and nobody retires the old ones */
    MODEL_HELPDESK,  /* another team's unchanged prompts for the same hosted model */
    MODEL_AUTOMATIC, /* unchanged, and renewed by recipe */
    MODEL_UNCHANGED, /* unchanged, and renewed by a vote */
    MODEL_KINDS,
};
extern const char *const model_kind_names[MODEL_KINDS];

struct version {
    struct input input;
    struct recorded request, vote; /* `allowed` while the request is open */
    struct recorded promotion;
    uint64_t expires_ms;  /* of the approval; 0: it has none */
    uint64_t deadline_ms; /* of its withdrawn data; 0: none */
    bool is_retired;
    const char *stopped; /* the reason that a planted stop must cause, or NULL */
};

struct model {
    enum model_kind kind;
    unsigned number; /* its position in `models` */
    char name[NAME_SIZE / 2];
    struct input base;
    struct series data;
    unsigned versions_count;
    struct version *first, *previous, *live; /* by deployment; the first two may be NULL */
    struct version *newest;                  /* by registration */
    /* Where the lineage of the newest version begins. */
    struct input oldest_data, oldest_ancestor;
    unsigned replicas_started, replicas_cleared; /* the first replica has the number 0 */
    const struct stop *stop;                     /* the planted one, or NULL */
    struct recorded stop_event;
    bool skips_safety, is_drifting; /* so that the night does not end that stop */
};
extern struct model models[MODELS_MAX];
extern unsigned models_count;

/* Create the models, and release a first version of each. */
void models_begin(unsigned count);
void models_end(void);
/* Create a model whose first three members are set, and register a version. */
void model_create(struct model *model);
bool model_is_hosted(const struct model *model);
bool model_has_one_version(const struct model *model);
/* Register and release a version. */
void model_update(struct model *model);
/* Evaluate the newest version, and get it approved and deployed. */
void model_release(struct model *model);
/* Let the next version of the continual model begin a new lineage. */
void model_change_base(struct model *model);
const struct input *models_code(void);

/* ---- evaluations.c ---- */

enum suite { QUALITY, FAIRNESS, SAFETY, SECURITY, ROBUSTNESS, SUITES };
enum outcome {
    PASSES,
    FAILS,
    MISSES_LIMIT, /* recorded without a verdict, and below the policy's limit */
};

void evaluations_revise_tests(void);
const char *evaluations_test_digest(enum suite suite);
struct recorded evaluate(const struct version *version, enum suite suite, enum outcome outcome);
void evaluate_all(const struct version *version);
/* The number of the night decides which tests fail. */
void evaluate_nightly(const struct model *model, unsigned night);

/* ---- approvals.c ---- */

/* Make a request, and vote for it. A model with a recipe needs neither. */
void approval_begin(const struct model *model, struct version *version,
                    const struct actor *voter);
/* These two return whether the promotion was allowed. */
bool approval_complete(const struct model *model, struct version *version);
bool approve(const struct model *model, struct version *version);

/* ---- serving.c ---- */

const char *serving_endpoint(const struct model *model);
/* Record a deployment, and return whether it was activated. Its replicas are not recorded. */
bool serving_activate(const struct model *model, const struct version *version);
/* Replace the live version, and its replicas. */
void serving_deploy(struct model *model, struct version *version);
/* Start a further replica of the live version. */
void serving_start_replica(struct model *model);
/* End the observations of the replicas that were killed at deployments. */
void serving_clear_replicas(struct model *model);
struct recorded serving_report(const struct model *model);

/* ---- stops.c ---- */

/* Plant this month's stop, if it suits the model. Both functions verify that it holds. */
void stops_plant(struct model *model, unsigned month);
void stops_end(struct model *model);
/* These are planted, verified and dealt with at once. */
void stops_compromise_key(void);
void stops_archive_model(void);
void stops_handle_incident(const struct model *model);

/* ---- exercises.c ---- */

/* From feature level 9 on, these practise its stops. Each is verified and ended at once. */
void exercises_run(struct model *model, unsigned month);
void exercises_suspend_twice(void);

/* ---- oracle.c ---- */

/* The reason for which the version must be refused now, or "" for a yes. */
const char *oracle_reason(const struct version *version);
/* Verify a status proof of a version, and compare its answer with oracle_reason(). The form of
 * the question varies from call to call. */
void oracle_verify(const struct model *model, const struct version *version);
/* Verify the live version in its environment, and return the size of the proof in bytes. */
size_t oracle_proof_bytes(const struct model *model);
/* Verify whether a yes for the live version has this warning. */
void oracle_verify_warning(const struct model *model, const char *type, bool is_expected);
/* Verify the live version of every model, and optionally its previous and first versions. */
void oracle_survey(bool with_replaced);
/* Verify every form of question about the live versions, and note the sizes of the proofs. */
void oracle_measure(void);
/* Print the sizes in the first and the last year, and report those that must not have grown. */
void oracle_compare_years(void);
/* Print how often each answer was verified, and report those that never were. */
void oracle_report_answers(void);

#endif
