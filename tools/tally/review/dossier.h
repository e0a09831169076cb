/* dossier - Collects, as JSON, the facts about a version that an approver needs.
 *
 * The facts are unverified responses of a node. What is absent is left out. One thread.
 *
 * An INPUT is {subject, state, inherited {how, from}}. One that the version does not name
 * itself has `inherited`, where `how` is:
 *   "source"      it is an input of the version `from`, which this one is made from;
 *   "derived"     the data set `from` is derived from it;
 *   "attributed"  the ledger attributes it to the same weights, or to those of an input.
 *
 * `runs` has the evaluations of the version's artifact and of its weights:
 * [{kind, suite, misses, last_miss, passed_after_misses, omitted, runs [RESULT, oldest first]}]
 * `misses` counts the runs with `missed`, and `omitted` the older runs that are not listed.
 * A suite has `partial`: true if it may have still older runs, which neither number includes.
 * A RESULT is {kind, suite, result, by, time, event, metrics, suite_digest, version, the
 * DOSSIER_RESULT_DETAILS, and the fields of struct tally_version_result}. Here it can also have
 * `missed` (why it is a miss, as text) and `retracted` {by, time, cause}. `version` is set if
 * the run was recorded under another name.
 *
 * `setbacks` is [{type, by, time, event, cause, environment, version}], oldest first. The type
 * is "rejected", "request_withdrawn", "approval_withdrawn", "quarantined" or "revoked". A
 * quarantine can have `released` {by, time, event}.
 *
 * `same_weights` is [{version, manifest_root}]: the other names that those two lists cover.
 * For prompts, those include the version that they are for, whose `config` they also have.
 * `inputs_incomplete` says why the version may have inputs that are not listed.
 * `data_class` is the word for the class of its data, and `data_classes` has each data set's.
 * `limits` is [text]: sentences that say which of these lists may be incomplete, and why.
 *
 * A request's `model_card` has `template`: true if it is an unfilled template. */
#ifndef REVIEW_DOSSIER_H
#define REVIEW_DOSSIER_H

#include <tally/client.h>
#include <tally/err.h>

#include "diff/records.h"

struct documents;
struct json_t;

/* The fields of an evaluation's payload that a RESULT repeats. A row here puts a field into the
 * JSON, into the API's schema, and on the text page.
 * Each row is an expression: X(type in the schema, key, label on the page, its description) */
#define DOSSIER_RESULT_DETAILS(X)                                                              \
    X(NUMBER, "samples", "samples", "The number of samples."),                                 \
        X(TEXT, "measured_model", "measured model", "The model that the result file names.")

/* {version, registered_by, registered, event, manifest_root, kind, hosted, location, pickle,
 * config, base {subject, state}, data and sources [{subject, state}], rejections [{by, time,
 * event, cause}], results and other_results [{kind, suite, result, by, time, event, metrics,
 * version, and the fields of struct tally_version_result}], results_omitted, authors,
 * licences}; what is absent is left out. `results` has one result for each kind and suite,
 * judged for `environment`, which may be NULL. `data` and `sources` include inherited inputs,
 * and `sources` the other bases of those. json_decref() it. Errors: of the client,
 * TALLY_E_NOT_FOUND, TALLY_E_NO_MEMORY.
 * Only `with_history` adds `runs`, `setbacks` and `same_weights`, which take a search of the
 * ledger. The older version of a comparison does not need them. */
TALLY_NODISCARD enum tally_err dossier_read(struct tally_client *client, const char *version,
                                            const char *environment, bool with_history,
                                            struct arena *arena, struct json_t **ret_dossier,
                                            struct tally_diag *diag);
/* Read the dossiers of two versions, and compare them with diff_read(); `from` may be NULL.
 * TALLY_E_NOT_FOUND: one is not registered. */
TALLY_NODISCARD enum tally_err dossier_diff(struct tally_client *client, const char *from,
                                            const char *to, const struct documents *store,
                                            bool restricted, struct json_t **ret_diff,
                                            struct tally_diag *diag);
/* Add `state` to an object of out_json_subject(): a list of texts with what is recorded against
 * a base, a data set or a version, and with the state of a version in each environment. */
void dossier_add_state(struct tally_client *client, struct arena *arena, struct json_t *object);
/* Append {type, text} to `warnings` for each suite that was passed after misses. */
void dossier_warn(const struct json_t *dossier, struct json_t *warnings);
/* Is this model card a template of Hugging Face's libraries to which nobody has added text? */
bool dossier_card_is_template(const char *text);
/* Append the differences from another version to a list of texts, such as "rank: 8 -> 16".
 * `inputs` is that member of their diff. */
void dossier_compare(const struct json_t *dossier, const struct json_t *other,
                     const struct json_t *inputs, struct json_t *changes);

/* The use of a version's model in an environment. */
struct dossier_usage {
    /* {version, endpoint} of the other version that is live at an endpoint there, or else of
     * the last approved one that may run; or NULL. The caller releases it. */
    struct json_t *active;
    /* The version is live or has an alias there, or no other serves or was approved later. */
    bool itself;
};
/* *ret_usage is also set after an error. Errors: as history_read. */
TALLY_NODISCARD enum tally_err dossier_active(struct records records, const char *version,
                                              const char *environment,
                                              struct dossier_usage *ret_usage);
/* Ask whether the version of a stage.transitioned event may run in its environment now. Release
 * the answer with free_result(). Errors: those of the client. */
TALLY_NODISCARD enum tally_err dossier_check(struct records records,
                                             const struct event *approved,
                                             const struct tally_answer **ret_answer);

#endif
