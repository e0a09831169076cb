/* recheck - Judges a new evaluation by the thresholds that the current approvals of its
 * artifact had to meet, so that a typed verdict cannot hide a miss after an approval. */
#ifndef GOVERN_RECHECK_H
#define GOVERN_RECHECK_H

#include "governance/state/entry.h"

struct event;
struct govern;

/* Ordered so that the later value prevails. */
enum recheck {
    RECHECK_NONE,    /* no threshold applies */
    RECHECK_MET,     /* it can clear an earlier failure, even without a typed verdict */
    RECHECK_LACKING, /* it lacks a metric, so it clears no failure */
    RECHECK_MISSED,  /* it is a failed evaluation */
};

/* Judge an evaluation.recorded event. With RECHECK_MISSED, *ret_text (in the arena) names the
 * metric, its value and the limit; otherwise it is "". */
TALLY_NODISCARD enum tally_err recheck_evaluation(const struct govern *govern,
                                                  const struct event *event,
                                                  enum recheck *ret_recheck,
                                                  const char **ret_text);

#endif
