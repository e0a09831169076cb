/* defaults - The `take` and `find` callbacks of workflow rows, and the look-ups that they
 * share.
 *
 * Each callback fills in the fields that the command's options left unset. Errors, reported:
 * those of the client, TALLY_E_NOT_FOUND, TALLY_E_INVALID, TALLY_E_NO_MEMORY. One thread. */
#ifndef DEFAULTS_DEFAULTS_H
#define DEFAULTS_DEFAULTS_H

#include "client/read/history.h"
#include "client/read/search.h"
#include "client/workflow/workflow.h"

/* ---- people.c ---------------------------------------------------------------------------- */

/* The kind of an organisation, from the form of its subject. */
enum tally_err find_organisation_kind(struct workflow_run *run);
/* The principal's current unit, site and responsible person. */
enum tally_err find_principal_facts(struct workflow_run *run);
/* The key that a rotation replaces: the key of --key. */
enum tally_err find_own_key(struct workflow_run *run);
/* The credential id, if --public-key is the file of a passkey. It refuses a file that was made
 * for another principal or ledger. */
enum tally_err take_passkey(struct workflow_run *run);
/* The event that set the present root keys. */
enum tally_err find_root_keys(struct workflow_run *run);
/* The ledger's newest recovery. */
enum tally_err find_recovery(struct workflow_run *run);
/* The scopes of --scope and the event types of --events. */
enum tally_err take_delegation(struct workflow_run *run);
/* The service's only current delegation. */
enum tally_err find_delegation(struct workflow_run *run);
/* The compiled policy of --file, its version number and the digest of its predecessor. */
enum tally_err find_policy(struct workflow_run *run);

/* ---- training.c -------------------------------------------------------------------------- */

/* The registrations of what a run uses: --base, --trained-on, --code. */
enum tally_err find_run_inputs(struct workflow_run *run);
/* The compute that a run used: --flop, --energy, --duration. */
enum tally_err find_effort(struct workflow_run *run);
/* The display name: the last segment of the subject. */
enum tally_err find_name(struct workflow_run *run);
/* The registrations of the data sets of --tested-on. */
enum tally_err find_tested_on(struct workflow_run *run);
/* The manifest root of the directory of --tests. It also sets run->test_folder. */
enum tally_err take_test_folder(struct workflow_run *run, const char *path,
                                struct tally_hash *ret_hash);
/* The same for a folder that a remote caller has listed. Its root must be the test digest. */
enum tally_err take_test_list(struct workflow_run *run, const struct tally_manifest *folder);
/* Name the data sets that hold the evaluation's tests, or only warn of them. It refuses a pass
 * whose tests cannot be compared with the training data. */
enum tally_err find_test_data(struct workflow_run *run);
/* Give the warnings of find_test_data() for the finished result in run->event. Each output is
 * NULL, or else a data set that the result should name, and why it must not count as a pass.
 * Errors are not reported, and their cause is in run->diag. */
enum tally_err find_test_data_fault(struct workflow_run *run, const char **ret_unnamed,
                                    const char **ret_refusal);
/* Warn if the evaluation's tests, or these test sets, are training data of the version. `found`
 * is a training set that is already known to have some of them, or NULL. */
void find_warn_of_training_data(struct workflow_run *run,
                                const struct tally_approvals_result *version,
                                const struct history *sets, const char *found);
/* The evaluation that --suite or --event selects. */
enum tally_err find_retracted(struct workflow_run *run);

/* ---- bases.c ----------------------------------------------------------------------------- */

enum { FIND_ADVICE_SIZE = 1024 };

/* Is it ORG/NAME[@REVISION] or NAME@REVISION, and no subject? `bare` also accepts NAME. */
bool find_is_hub_id(const char *text, bool bare);
/* The subject of a base, from its name, its subject or its hub id. Only a hub id is looked up;
 * the error is `absent` unless it identifies one base. */
enum tally_err find_base(struct workflow_run *run, const char *text, enum tally_err absent,
                         char ret_base[LIMIT_SUBJECT_SIZE + 1]);
/* The base that a hub id identifies; or "", with the cause and the remedy in `advice`. */
enum tally_err find_base_by_id(struct workflow_run *run, const char *id,
                               char ret_base[LIMIT_SUBJECT_SIZE + 1],
                               char advice[FIND_ADVICE_SIZE]);
/* The only base that has the directory's files; or "" if none has them. */
enum tally_err find_base_by_files(struct workflow_run *run, const char *directory,
                                  char ret_base[LIMIT_SUBJECT_SIZE + 1]);

/* ---- findings.c -------------------------------------------------------------------------- */

/* The time of a withdrawal: the current time. */
enum tally_err find_now(struct workflow_run *run);
/* The kind of an override, from --for and --entirely; and the finding that it names. */
enum tally_err take_override(struct workflow_run *run);
enum tally_err find_objection(struct workflow_run *run);
/* The record with which the ledger reached a feature level, or UINT64_MAX. */
enum tally_err find_level_start(struct workflow_run *run, uint32_t level, uint64_t *ret_index);
/* Does an event of the history end this finding entirely? Compromised keys are not detected. */
bool find_has_ended(const struct history *history, const struct event *finding);
/* A withdrawal or a quarantine in the history of one data set that has not ended, or NULL. */
const struct history_event *find_open_data_finding(const struct history *history);
/* The field that --licence or --kind corrects; and the registration of the subject. */
enum tally_err take_correction(struct workflow_run *run);
enum tally_err find_corrected(struct workflow_run *run);
/* The fields of a retraction; and the registration that it takes back. */
enum tally_err take_mistake(struct workflow_run *run);
enum tally_err find_mistake(struct workflow_run *run);

/* ---- approvals.c ------------------------------------------------------------------------- */

/* The fields that a request is bound to: artifact, stages, results and the policy in force. */
enum tally_err find_request(struct workflow_run *run);
/* The open request that is approved or rejected, and the fields that are copied from it. */
enum tally_err find_approved(struct workflow_run *run);
enum tally_err find_rejected(struct workflow_run *run);
/* The caller's own vote or request; with --approval, the transition that approved the
 * version. */
enum tally_err find_withdrawn(struct workflow_run *run);
/* The open request, if there is one, with its approvals. */
enum tally_err find_promoted(struct workflow_run *run);
/* The event that approved a version for the endpoint's environment, and its manifest root. */
enum tally_err find_transition(struct workflow_run *run, const char *version);

/* The open request that a question is about; for an answer, also the question. */
enum tally_err find_asked(struct workflow_run *run);
enum tally_err find_question(struct workflow_run *run);

/* The terms of a recipe, from --file. */
enum tally_err find_recipe(struct workflow_run *run);
/* The event that proposed the recipe. */
enum tally_err find_proposal(struct workflow_run *run);

/* ---- deployments.c ----------------------------------------------------------------------- */

enum tally_err find_started(struct workflow_run *run);
/* The deployment that is in progress. */
enum tally_err find_under_way(struct workflow_run *run);
enum tally_err find_alias(struct workflow_run *run);
/* The previous segment of the same kind of log. The period ends at the current time. */
enum tally_err find_previous_segment(struct workflow_run *run);

/* Turn --root and --hosted into the manifest root of the application that they name, if they
 * name one. */
enum tally_err take_served(struct workflow_run *run);
/* The same, or the manifest root of the version of --version. */
enum tally_err take_version(struct workflow_run *run);
/* The live deployment that the options name, or the only one; else an observed artifact. */
enum tally_err find_retired(struct workflow_run *run);
/* The live deployment that the options name, or the only one; and what was live before it.
 * With --once, sets run->repeated if the rollback that the options name is recorded. */
enum tally_err find_rolled_back(struct workflow_run *run);
/* Sets `to_root` to the default target, from the events at the endpoint of `from`. */
enum tally_err find_rollback_target(struct workflow_run *run, const struct tally_serving *from);
/* Sets run->repeated if the rollback in run->event has been recorded meanwhile. A failed search
 * changes nothing, because a stop must go on. */
void find_concurrent_rollback(struct workflow_run *run);
/* The only live artifact. The period ends at the current time. */
enum tally_err find_monitored(struct workflow_run *run);

/* Check that the options fit together, and that the feature level supports them. */
enum tally_err take_observed(struct workflow_run *run);
/* The current time. Sets run->unchanged if a stop or a replica's event changes nothing. */
enum tally_err find_observed(struct workflow_run *run);

/* Name the incident of a stop's --incident: in the payload if it has that field, and otherwise
 * as the cause of the event. An id that would get the stop refused only causes a warning. */
enum tally_err find_incident(struct workflow_run *run);
/* Name the emergency of --emergency, which this principal opened, as the cause of the event. */
enum tally_err find_emergency(struct workflow_run *run);
/* How often the emergency that is closed was used. */
enum tally_err find_uses(struct workflow_run *run);

/* ---- records.c --------------------------------------------------------------------------- */

/* The event that names the documents to be destroyed, and their hashes. */
enum tally_err find_committed(struct workflow_run *run);
/* The only open erasure.requested event, and those of its documents that remain. */
enum tally_err find_requested(struct workflow_run *run);
/* The size and root of the log in the directory of --log. */
enum tally_err find_exported(struct workflow_run *run);

/* ---- lookup.c ---------------------------------------------------------------------------- */

/* The candidate events, of which the command must select one. */
enum { FIND_CHOICES_MAX = 32 };
struct find_choice {
    uint32_t count;
    const struct history_event *items[FIND_CHOICES_MAX]; /* the first ones */
    bool incomplete; /* older events were not searched, so the user must name one */
};
void find_add(struct find_choice *choice, const struct history_event *item);
/* Is this principal's subject that of the command's signer? */
bool find_is_signer(const struct workflow_run *run, const char *actor);
/* Is `name` the event's hash in hexadecimal, or the index of its record? */
bool find_is_named(const struct history_event *item, const char *name);
/* Require a single candidate, items[0]. If there are several, list each as a value of `option`
 * and return TALLY_E_INVALID. Without any, return TALLY_E_NOT_FOUND with the text `nothing`. */
enum tally_err find_choose(struct workflow_run *run, const struct find_choice *choice,
                           const char *option, const char *nothing);
/* Report the error of a query that was given run->diag, and return it. */
enum tally_err find_checked(struct workflow_run *run, enum tally_err err);

/* A copy of what a node knows of a subject. */
struct found_subject {
    struct tally_hash registered, head, root; /* see struct tally_subject_result */
    bool has_root;
};
/* Query a subject. Errors are not reported, so that the caller can explain
 * TALLY_E_NOT_FOUND. */
enum tally_err find_subject(struct cluster cluster, const char *subject,
                            struct found_subject *ret_found, struct tally_diag *diag);
/* The same with the usual messages. */
enum tally_err find_registered(struct workflow_run *run, const char *subject,
                               struct found_subject *ret_found);
/* Read the allowed event with this hash into the run's arena. */
enum tally_err find_event(struct workflow_run *run, const struct tally_hash *hash,
                          struct history_event *ret_item);
/* Would the ledger answer yes to this check? */
enum tally_err find_may_run(struct workflow_run *run, const struct tally_check_query *query,
                            bool *ret_may_run);
/* Read the history of a subject, for one event type (0: all), into the run's arena. */
enum tally_err find_history(struct workflow_run *run, const char *subject, uint32_t type,
                            struct history *ret_history);
/* Make a dry run of run->event as it is so far, with its actor's signature alone. Free the
 * result with free_result(). Errors, not reported: those of draft_encode() and the client. */
TALLY_NODISCARD enum tally_err find_forecast(const struct workflow_run *run,
                                             const struct tally_ask_result **ret_result,
                                             struct tally_diag *diag);
/* Is the principal with this name a service or a robot? Errors are reported. */
enum tally_err find_is_machine(struct workflow_run *run, const char *name,
                               bool *ret_is_machine);
/* Like search_first(), search_add() and search_without_results(); errors are reported. */
enum tally_err find_first(struct workflow_run *run, const struct history_search *search,
                          const struct history_event **ret_item);
enum tally_err find_more(struct workflow_run *run, const struct history_search *search,
                         uint32_t most, struct history *history, bool *ret_cut);
enum tally_err find_without_results(struct workflow_run *run, const char *subject,
                                    struct history *ret_history);
/* Add the event that find_is_named() accepts, if there is one. It can have any subject. */
enum tally_err find_named(struct workflow_run *run, const char *name, struct history *history);
/* The manifest root that a subject is registered with. */
enum tally_err find_root(struct workflow_run *run, const char *subject,
                         struct tally_hash *ret_root);
/* The feature level of the ledger. */
enum tally_err find_level(struct workflow_run *run, uint32_t *ret_level);
/* TALLY_E_LEVEL if the ledger is below the level that `option` needs. */
enum tally_err find_require_level(struct workflow_run *run, uint32_t level, const char *option);
/* The subject of the model of a version. Returns `to`. */
const char *find_model(const char *subject, char to[LIMIT_SUBJECT_SIZE + 1]);
/* "credit-scorer/7" for model/credit-scorer/version/7, as people type it. Returns `to`. */
const char *find_short_version(const char *subject, char to[LIMIT_SUBJECT_SIZE + 1]);
/* Append a reference to the event that registered a subject. */
enum tally_err find_refer(struct workflow_run *run, const char *rel, const char *subject);
/* A reference to an event, as JSON. */
struct json_t *find_ref(const char *rel, const uint8_t event_hash[32]);
/* Append a reference to the event. With `once`, one that it already has is not repeated. */
enum tally_err find_add_ref(struct workflow_run *run, const char *rel,
                            const struct tally_hash *event_hash, bool once);
/* Make this the event's only reference. */
enum tally_err find_set_ref(struct workflow_run *run, const char *rel,
                            const struct history_event *item);
/* Insert a hash into a payload field that is an ascending list, unless it is there. */
enum tally_err find_add_hash(struct workflow_run *run, const char *field,
                             const uint8_t hash[32]);

/* ---- retries ----------------------------------------------------------------------------- */

/* Set the payload's policy, also on a retry, which skips find_policy(). Errors are reported. */
TALLY_NODISCARD enum tally_err find_compiled(struct workflow_run *run,
                                             struct tally_hash *ret_digest);
/* Does --from name another live version than the one that run->before rolls back? Errors, not
 * reported: those of the client. */
TALLY_NODISCARD enum tally_err find_other_live(struct workflow_run *run, bool *ret_other);
/* Set run->completes for a retried stop that looks up its target or its subject's head. Errors,
 * reported: TALLY_E_TIMEOUT. */
TALLY_NODISCARD enum tally_err find_completes(struct workflow_run *run);
/* Can the options contradict what run->earlier looked up? An omitted option that selects an
 * event contradicts nothing. Options that cannot be compared only cause a warning, except in an
 * override, and in a rollback after a timeout. Errors are reported. */
TALLY_NODISCARD enum tally_err find_may_differ(struct workflow_run *run, bool *ret_differs);

#endif
