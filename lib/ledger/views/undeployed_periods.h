/* undeployed_periods - The view of the service periods that no deployment covers: those behind
 * an alias, and those in which an artifact was observed at an endpoint where it was not live.
 *
 * Like service_periods.h, it needs only events, and does not say whether the artifact was
 * allowed to run. Together, the two views cover everything that served except for rollouts that
 * nobody observed. An alias without an environment serves nothing, and has no periods. All
 * replicas of one artifact at one endpoint share a period. Times are those of the records.
 *
 * The periods of an endpoint are complete if none of its deployments and observations is
 * missing since its registration. Those of an alias are complete from any of its events on, if
 * no later one is missing. One thread. */
#ifndef VIEWS_UNDEPLOYED_PERIODS_H
#define VIEWS_UNDEPLOYED_PERIODS_H

#include "ledger/views/observed_periods.h"

enum undeployed_kind { UNDEPLOYED_ALIAS, UNDEPLOYED_OBSERVED };

enum undeployed_end {
    UNDEPLOYED_NOT_ENDED, /* it serves after the last event that was added */
    UNDEPLOYED_MOVED,     /* the alias was set to another version */
    UNDEPLOYED_REMOVED,   /* the alias was removed */
    UNDEPLOYED_STOPPED,   /* the last observation was ended by a stop */
    UNDEPLOYED_REPLACED,  /* it was ended by the observation of another artifact */
    UNDEPLOYED_DISCARDED, /* it was ended by an activation, a rollback or a retirement */
    UNDEPLOYED_DEPLOYED,  /* the artifact went live there, and continues in a service_period */
};

struct undeployed_period {
    enum undeployed_kind kind;
    const char *subject;     /* endpoint/<name>, or model/<name> for an alias */
    const char *alias;       /* its name; NULL for an observation */
    const char *environment; /* its name; NULL for an observation, whose events lack it */
    const char *version;     /* NULL for an observation, which identifies only an artifact */
    struct tally_hash manifest_root;
    /* An observed period also begins when a deployment ends and a replica keeps serving. */
    struct service_record from;
    struct service_record until; /* zeros for UNDEPLOYED_NOT_ENDED */
    enum undeployed_end end;
    const char *successor; /* the version of UNDEPLOYED_MOVED; otherwise NULL */
    uint32_t replicas;     /* the most observations at one time; 0 for an alias */
};

/* Set `arena`, which holds everything, and zero the rest. The memory grows with the periods of
 * both views, and not with repeated observations. */
struct undeployed_periods {
    struct arena *arena;
    uint32_t count;
    struct undeployed_period **items; /* in the order of their addition; they never move */
    struct observed_periods observed; /* of the same events */

    /* The rest belongs to undeployed_periods.c. */
    MAP_OF(struct undeployed_period *) aliases; /* the open period of each, or NULL */
};

/* The types that the view reads about models, about endpoints, and both. They end with 0. */
extern const enum event_type undeployed_alias_types[];
extern const enum event_type undeployed_endpoint_types[];
bool undeployed_reads(enum event_type type);

/* Adds an allowed event, and ignores it unless undeployed_reads() holds. The events of one
 * subject must come in the order of the log. Errors: TALLY_E_NO_MEMORY, after which the view
 * must not be used. */
TALLY_NODISCARD enum tally_err undeployed_periods_add(struct undeployed_periods *periods,
                                                      struct service_record record,
                                                      const struct event *event);

#endif
