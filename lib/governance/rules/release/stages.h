/* stages - Implements the rules for approval.* and stage.transitioned events: approval
 * requests, votes and promotions.
 *
 * In each environment a version is first `registered` and then `approved`; deployment events
 * separately determine what is live. The only transition, from registered to approved, is a
 * stage.transitioned event. The policy defines the requirements for it. This module checks that
 * it matches its request, artifact, environment and policy. */
#ifndef GOVERN_STAGES_H
#define GOVERN_STAGES_H

#include "governance/rules/module.h"

#define STAGE_REGISTERED "registered"
#define STAGE_APPROVED   "approved"

/* The request that an event names. */
enum decide_request {
    DECIDE_REQUEST_NONE,   /* it names none */
    DECIDE_REQUEST_ABSENT, /* this subject has no such request */
    DECIDE_REQUEST_OVER,   /* rejected, withdrawn, expired or already used */
    DECIDE_REQUEST_OTHER,  /* it is for another artifact, stage, environment or policy */
    DECIDE_REQUEST_OPEN,
};

/* Fields that the event type does not need stay zero. */
struct decide_stage {
    bool environment_known;
    bool stage_same;     /* the version is in from_stage, and may move to to_stage */
    bool policy_same;    /* policy_digest is that of the policy in force, or both are none */
    bool evidence_known; /* every listed result is about the request's artifact */
    enum decide_request request;
    bool approvals_full;
    bool approvals_known; /* every vote that it relies on is valid and for its request */
    bool own;             /* approval.withdrawn: the actor may make this withdrawal */
    uint64_t answer_cost; /* stage.transitioned: in bytes (answer_budget.h); 0: not measured */
    /* approval.granted, from feature level 3 on: */
    bool vote_void;       /* it would not count */
    bool evidence_fallen; /* a result that the request lists no longer counts */
    /* approval.commented (requests.h): */
    bool comment_forbidden, comments_full;
};

/* approval.* except approval.commented, and stage.transitioned */
static inline bool stages_about(enum event_type type)
{
    return type >= EVENT_APPROVAL_REQUESTED && type <= EVENT_STAGE_TRANSITIONED;
}

govern_step stages_gather;
void stages_decide(const struct decide_stage *stage, const struct event *event,
                   struct failures *failures);
govern_step stages_change;

#endif
