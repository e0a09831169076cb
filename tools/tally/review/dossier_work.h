/* dossier_work - The state and the helpers that the dossier*.c files share. Errors are those of
 * the client, and TALLY_E_NO_MEMORY. */
#ifndef REVIEW_DOSSIER_WORK_H
#define REVIEW_DOSSIER_WORK_H

#include "client/read/history.h"
#include "compare/compare.h"
#include "diff/records.h"
#include "review/dossier.h"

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

/* {by, time, event} of a record. */
struct json_t *dossier_act(const struct history_event *item);

static inline struct records dossier_records(const struct dossier_work *work)
{
    return (struct records){work->cluster, work->arena, work->diag};
}

/* ---- dossier_inputs.c ---- */

/* Add `base`, `data` and `sources`. */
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

#endif
