/* stages - approval.* and stage.transitioned: requests for approval, and stages of versions.
 *
 * In an environment a version is `registered`, then `approved`; what is live there is what
 * deployments say. The one step, from registered to approved, is a stage.transitioned; what it
 * takes is the policy's to say, what it binds is decided here. */
#ifndef GOVERN_STAGES_H
#define GOVERN_STAGES_H

#include <stdbool.h>
#include <tally/err.h>

#include "event/event.h"

struct facts;
struct failures;
struct govern;

#define STAGE_REGISTERED "registered"
#define STAGE_APPROVED   "approved"

/* The request that an event names. */
enum decide_request {
    DECIDE_REQUEST_NONE,   /* it names none */
    DECIDE_REQUEST_ABSENT, /* there is none like that about this subject */
    DECIDE_REQUEST_OVER,   /* rejected, withdrawn, expired or carried out */
    DECIDE_REQUEST_OTHER,  /* it is for other bytes, stages, another environment or policy */
    DECIDE_REQUEST_OPEN,
};

/* What an event's type does not look at stays zero. */
struct decide_stage {
    bool environment_known;
    bool stage_same;  /* the version is in from_stage there, and from it to_stage is a step */
    bool policy_same; /* policy_digest is that of the policy in force, or both are none */
    bool evidence_known; /* all that a request lists are results about its bytes */
    enum decide_request request;
    bool approvals_full;
    bool approvals_known; /* all that a transition relies on are of its request and hold */
    bool own;             /* approval.withdrawn: its actor gave it */
    /* approval.granted, from feature level 3 on: */
    bool vote_void;       /* it would not count */
    bool evidence_fallen; /* a result that the request lists does not stand any more */
};

/* approval.*, stage.transitioned */
static inline bool stages_about(enum event_type type)
{
    return type >= EVENT_APPROVAL_REQUESTED && type <= EVENT_STAGE_TRANSITIONED;
}

TALLY_NODISCARD enum tally_err stages_gather(struct govern *govern, const struct event *event,
                                             struct facts *facts);
void stages_decide(const struct decide_stage *stage, const struct event *event,
                   struct failures *failures);
TALLY_NODISCARD enum tally_err stages_change(struct govern *govern, const struct event *event,
                                             struct facts *facts);

#endif
