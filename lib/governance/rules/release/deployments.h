/* deployments - Implements the rules for alias.* and deployment.* events. endpoints.h applies
 * the events that are allowed. */
#ifndef GOVERN_DEPLOYMENTS_H
#define GOVERN_DEPLOYMENTS_H

#include "governance/rules/module.h"

/* The facts about an alias or a deployment event. A fact that does not concern the event is
 * false, and deployments_decide() says which rules apply. */
struct decide_deploy {
    bool target_same;    /* the target or rollout that it names is the current one */
    bool endpoint_free;  /* deployment.started: nothing else is under way */
    bool full;           /* the endpoint has no capacity for one more */
    bool no_environment; /* the alias or the endpoint belongs to none */
    bool only_observed;  /* deployment.retired: the artifact was observed, but never deployed */
    /* deployment.rolled_back: no earlier approval in the environment names the artifact. */
    bool no_earlier_version;

    /* These describe the version that the event concerns, if there is one. */
    bool version_known, version_ended;
    bool bytes_same; /* the artifact is the one that the version was registered with */
    bool approved;   /* the version is approved in the environment */

    /* From feature level 3 on, a verdict chooses the version of a rollback. `approved` then
     * describes that one, and the other three still describe the one that was approved last. */
    bool chosen_by_verdict;
    uint32_t reasons; /* against it, from feature level 3 on: eligibility/concerns.h */
};

static inline bool deployments_about(enum event_type type)
{
    return type == EVENT_ALIAS_SET || type == EVENT_ALIAS_REMOVED ||
           (type >= EVENT_DEPLOYMENT_STARTED && type <= EVENT_DEPLOYMENT_RETIRED);
}

/* Does this event type put an artifact into service at an endpoint? From feature level 3 on,
 * such events are decided by the same function that answers 'tally check'. */
static inline bool deployments_judged(enum event_type type)
{
    return type == EVENT_DEPLOYMENT_STARTED || type == EVENT_DEPLOYMENT_ACTIVATED ||
           type == EVENT_DEPLOYMENT_ROLLED_BACK;
}

govern_step deployments_gather;
void deployments_decide(const struct decide_deploy *deploy, const struct event *event,
                        struct failures *failures);

#endif
