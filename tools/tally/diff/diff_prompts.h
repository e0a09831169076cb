/* diff_prompts - Compares the weights of two versions of which at least one consists of
 * prompts, and so runs on the weights of another subject. One thread. */
#ifndef DIFF_DIFF_PROMPTS_H
#define DIFF_DIFF_PROMPTS_H

#include "client/read/cluster.h"
#include "diff/diff_side.h"

struct tally_client;

/* Finds the registration of the weights; NULL unless `registered` is such a version. Errors:
 * those of history_event(). */
TALLY_NODISCARD enum tally_err diff_prompts_source(struct cluster cluster,
                                                   const struct event *registered,
                                                   struct arena *arena,
                                                   const struct event **ret_source,
                                                   struct tally_diag *diag);
/* Returns the member `weights` of a diff; NULL without memory. */
struct json_t *diff_prompts_weights(const struct diff_side *from, const struct diff_side *to);
/* Returns the member `runs_on` of a diff, without a comparison; NULL if it has none. */
struct json_t *diff_prompts_runs_on(const struct diff_side *from, const struct diff_side *to);
/* Removes from `files` those that the other version has, or may have, through its source. */
void diff_prompts_trim(const struct diff_side *from, const struct diff_side *to,
                       const struct json_t *runs_on, struct json_t *files);
/* Replaces the diff's `weights` if the comparison of its sources found them to be the same. */
void diff_prompts_settle(struct json_t *diff);

#endif
