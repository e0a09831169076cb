/* dossier_work - What the files of this folder share. The facts are unverified responses of a
 * node. Errors are those of the client, and TALLY_E_NO_MEMORY. One thread. */
#ifndef REVIEW_DOSSIER_WORK_H
#define REVIEW_DOSSIER_WORK_H

#include "client/read/history.h"
#include "compare/compare.h"
#include "diff/records.h"
#include "review/dossier.h"

struct dossier_work {
    struct records records;
    struct json_t *dossier;
    const struct event *source; /* the version that its prompts are for, or NULL */
};

/* A version with the weights of the dossier's version, or that version itself. */
struct dossier_name {
    struct history history; /* without SEARCH_RESULTS */
    const struct event *registered;
};

/* ---- dossier.c ---- */

/* {by, time, event} of a record. */
struct json_t *dossier_act(const struct history_event *item);

/* The same with the `cause` that its event states. */
struct json_t *dossier_decision(const struct history_event *item, struct arena *arena);
/* Append a printf-style sentence to the object's `limits`. */
#define dossier_limit(object, ...) out_append(object, "limits", json_sprintf(__VA_ARGS__))

/* ---- dossier_results.c ---- */

enum { DOSSIER_DECIMAL_SIZE = 512 };
/* {"value": 93, "exponent": -2} as "0.93"; plain digits where that is shorter. */
void dossier_decimal(const struct json_t *decimal, char to[DOSSIER_DECIMAL_SIZE]);
/* Add `results` and `other_results`, as the node has judged them. Below feature level 5, and
 * with an older node, the version's own records take the place of `known->judged`. */
TALLY_NODISCARD enum tally_err dossier_results_add(struct dossier_work *work,
                                                   const struct tally_approvals_result *known);
/* Add `same_weights`, `setbacks` and `runs`, after the results. */
TALLY_NODISCARD enum tally_err dossier_history_add(struct dossier_work *work,
                                                   const struct dossier_name *own,
                                                   const struct tally_approvals_result *known);

/* ---- recent_runs.c ---- */

/* The evaluations of one name that a review examines. */
struct recent_runs {
    struct history history;
    bool cut;                /* the name has other, older ones */
    struct json_t *complete; /* if it is cut, the set of the suites that have none of those */
};
/* Read all evaluations of a name if it has at most `most`. Otherwise read that many, the newest
 * of each suite among the dossier's results, the newest failures and retracted runs, and those
 * that the node has judged. The caller releases `complete`, even after an error. */
TALLY_NODISCARD enum tally_err recent_runs_read(struct dossier_work *work,
                                                const struct dossier_name *name,
                                                const struct tally_approvals_result *known,
                                                uint32_t most, struct recent_runs *ret_runs);

/* ---- renewal.c ---- */

/* If the version was ever approved there, add `last_approval` to a request that has `facts`;
 * responses.yaml describes it. `in_use` is `itself` of struct dossier_usage.
 * Errors: those of the client, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err renewal_add(struct records records, bool in_use,
                                           struct json_t *request);

/* ---- stopped_prompts.c ---- */

struct documents;

/* Add the warnings `stopped_prompts` to a request that has its `facts` and its `active`, and
 * add to the `limits` of those facts what was not searched. `store` may be NULL.
 * Errors: those of the client, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err stopped_prompts_warn(struct records records,
                                                    const struct documents *store,
                                                    struct json_t *request);

#endif
