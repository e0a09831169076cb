/* dossier_work - The state and the helpers that the dossier*.c files share. Errors are those of
 * the client, and TALLY_E_NO_MEMORY. */
#ifndef REVIEW_DOSSIER_WORK_H
#define REVIEW_DOSSIER_WORK_H

#include <tally/client.h>

#include "client/read/history.h"
#include "review/dossier.h"

enum { DOSSIER_SCAN_MAX = 2000 }; /* records that one search reads */

struct dossier_work {
    struct cluster cluster;
    struct arena *arena;
    struct tally_diag *diag;
    struct json_t *dossier;
    const struct event *source; /* the version that its prompts are for, or NULL */
};

/* A version with the weights of the dossier's version, or that version itself. */
struct dossier_name {
    struct history history;
    const struct event *registered;
};

/* ---- dossier.c ---- */

/* Set a member of an object, unless the text is NULL or empty. */
void dossier_set(struct json_t *object, const char *key, const char *text);
/* Append a value to the list with this key, which is created if needed, and release it. */
void dossier_append(struct json_t *object, const char *key, struct json_t *value);
/* {by, time, event} of a record. */
struct json_t *dossier_act(const struct history_event *item);
/* Read the events of a subject, and find the one that registered a version, a base or a data
 * set; *ret_registered is NULL if there is none. */
TALLY_NODISCARD enum tally_err dossier_subject(const struct dossier_work *work,
                                               const char *subject, struct history *ret_history,
                                               const struct event **ret_registered);
/* Read the events of the run that a version's registration names; none if it names none. */
TALLY_NODISCARD enum tally_err dossier_run(const struct dossier_work *work,
                                           const struct event *registered,
                                           struct history *ret_history);
/* Visit at most DOSSIER_SCAN_MAX events of a type below a subject (NULL: any), newer parts of
 * the log first. *ret_cut tells whether there are more. */
TALLY_NODISCARD enum tally_err dossier_scan(const struct dossier_work *work,
                                            const char *subject, enum event_type type,
                                            history_visit *visit, void *context, bool *ret_cut);
/* Do the artifacts of two registrations have the same root, or the same primary weights? */
bool dossier_same_weights(const struct event *a, const struct event *b);

/* ---- dossier_inputs.c ---- */

/* Add `base`, `data` and `sources`. `known` is NULL if only the records are at hand. */
TALLY_NODISCARD enum tally_err dossier_inputs_add(struct dossier_work *work,
                                                  const struct event *registered,
                                                  const struct tally_approvals_result *known);

/* ---- dossier_results.c ---- */

enum { DOSSIER_DECIMAL_SIZE = 512 };
/* {"value": 93, "exponent": -2} as "0.93"; plain digits where that is shorter. */
void dossier_decimal(const struct json_t *decimal, char to[DOSSIER_DECIMAL_SIZE]);
/* Add `results` and `other_results`, as the node has judged them. Below feature level 5, and
 * with an older node, the version's own records take the place of `known->judged`. */
TALLY_NODISCARD enum tally_err dossier_results_add(struct dossier_work *work,
                                                   const struct history *history,
                                                   const struct tally_approvals_result *known);
/* Add `same_weights`, `setbacks` and `runs`, after the results. */
TALLY_NODISCARD enum tally_err dossier_history_add(struct dossier_work *work,
                                                   const struct dossier_name *own,
                                                   const struct tally_approvals_result *known);

/* ---- dossier_training.c ---- */

/* Set the member `training` of a diff. */
TALLY_NODISCARD enum tally_err dossier_training_add(const struct dossier_source *source,
                                                    const struct json_t *from,
                                                    const struct json_t *to,
                                                    struct json_t *diff);

#endif
