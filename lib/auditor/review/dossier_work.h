/* dossier_work - What the files that fill a dossier share.
 *
 * Errors are those of the client, and TALLY_E_NO_MEMORY. One thread. */
#ifndef REVIEW_DOSSIER_WORK_H
#define REVIEW_DOSSIER_WORK_H

#include "auditor/review/dossier.h"
#include "base/map.h"

/* A version with the weights of the dossier's version, or that version itself. */
struct dossier_name {
    struct history history; /* from records_of_subject() */
    const struct event *registered;
};

/* A run or a setback, and the name under which it was recorded. */
struct dossier_record {
    const struct history_event *item;
    const struct dossier_name *name;
};

struct dossier_work {
    struct records
        records;           /* its arena holds the events, to which the dossier must not point */
    struct region *region; /* holds the dossier */
    struct dossier *dossier;
    struct dossier_name own;    /* the dossier's version */
    const struct event *source; /* the version that its prompts are for, or NULL */
    const struct tally_approvals_result *known; /* what the node's views know of the version */
    bool counts_runs;                           /* as in struct dossier_query */
};

/* ---- the parts of a dossier, in the order in which they are filled ---- */

/* Fill `base`, `sources`, `data` and `inputs_incomplete`, or only the first. */
TALLY_NODISCARD enum tally_err dossier_inputs_add(struct dossier_work *work, bool only_base);
/* Fill the `evidence` of these inputs, which are sorted with the nearest first. */
TALLY_NODISCARD enum tally_err dossier_evidence_add(struct dossier_work *work,
                                                    struct dossier_inputs *inputs);
/* Fill `retractions`, except for the `reason` of each. */
TALLY_NODISCARD enum tally_err dossier_retractions_add(struct dossier_work *work);
/* Fill `results` and `other_results`, as the node has judged them. Below feature level 5,
 * the version's own records take the place of `known->judged`. */
TALLY_NODISCARD enum tally_err dossier_results_add(struct dossier_work *work);
/* Fill `history`. It needs the results. */
TALLY_NODISCARD enum tally_err dossier_history_add(struct dossier_work *work);
/* Fill `history.suites` from the runs of these names, of which the first is the version's. */
TALLY_NODISCARD enum tally_err dossier_suites_add(struct dossier_work *work,
                                                  const struct dossier_name *names,
                                                  size_t names_count);

/* ---- copying into the dossier's region ---- */

/* Return a copy of a text, or NULL if it is NULL or empty. */
const char *dossier_text(const struct dossier_work *work, const char *text);
/* Return a copy of an array of texts. */
struct dossier_texts dossier_texts_of(const struct dossier_work *work, const char *const *texts,
                                      size_t count);
/* Return the word in a field of an event's payload, or "" if the field is absent. */
const char *dossier_word(const struct dossier_work *work, const struct event *event,
                         const char *field);
/* Return the subject of an event, or NULL if that is the dossier's version. */
const char *dossier_other_name(const struct dossier_work *work, const struct event *event);
/* Return the act of a record with the cause that its event states. */
struct dossier_decision dossier_decision_of(const struct dossier_work *work,
                                            const struct history_event *item);
/* Return the result in a record. `judged` is NULL unless the node has judged it. */
struct dossier_result dossier_result_of(const struct dossier_work *work,
                                        const struct history_event *item,
                                        const struct tally_version_result *judged);
/* Append a printf-style sentence to the dossier's `limits`. */
#define dossier_limit(work, ...)                                                               \
    dossier_texts_add(&(work)->dossier->limits, (work)->region, __VA_ARGS__)

/* ---- dossier_history.c ---- */

/* Return the manifest root of a name's artifact. */
const struct tally_hash *dossier_name_root(const struct dossier_name *name);
/* Compare two struct dossier_record for qsort(), so that the older one comes first. */
int dossier_record_order(const void *a, const void *b);

/* ---- recent_runs.c ---- */

/* The evaluations of one name that a review examines. */
struct recent_runs {
    struct history history;
    bool cut;              /* the name has other, older ones */
    MAP_OF(bool) complete; /* if it is cut, the set of the suites that have none of those */
};
/* Read all evaluations of a name if it has at most `most`. Otherwise read that many, the newest
 * of each suite among the dossier's results, the newest failures and retracted runs, and those
 * that the node has judged. They live in the arena. */
TALLY_NODISCARD enum tally_err recent_runs_read(const struct dossier_work *work,
                                                const struct dossier_name *name, uint32_t most,
                                                struct recent_runs *ret_runs);

#endif
