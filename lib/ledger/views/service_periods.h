/* service_periods - The view of what was live at each endpoint, from when, and until when.
 *
 * It needs only deployment events and no state, so they can come from a node's lists, from a
 * replay or from a pack. It says what deployers recorded: neither whether the version was
 * allowed to run, nor what was observed. For the present, read the state (place.h).
 *
 * The periods of an endpoint are complete if no event of it is missing since its registration,
 * or since an event for which service_replaces_all() holds. One thread. */
#ifndef VIEWS_SERVICE_PERIODS_H
#define VIEWS_SERVICE_PERIODS_H

#include "base/map.h"
#include "formats/event/event.h"

/* The record that began or ended a period. */
struct service_record {
    uint64_t index, time_ms;
};

enum service_start {
    SERVICE_ACTIVATED, /* its rollout was activated */
    SERVICE_RESTORED,  /* it was the target of a rollback */
};

enum service_end {
    SERVICE_NOT_ENDED,   /* it is live after the last event that was added */
    SERVICE_REPLACED,    /* the activation of another version replaced everything */
    SERVICE_REDEPLOYED,  /* the same version continues in a new period */
    SERVICE_ROLLED_BACK, /* a rollback took it down */
    SERVICE_RETIRED,     /* it was taken down without a successor */
};

struct service_period {
    const char *endpoint;   /* endpoint/<name> */
    const char *deployment; /* the name that the deployer gave it */
    struct tally_hash manifest_root;
    const char *version; /* NULL if it is not known */
    enum service_start start;
    enum service_end end;
    struct service_record from;
    struct service_record until; /* zeros for SERVICE_NOT_ENDED */
    /* `version` may be wrong. A rollback names only an artifact, and if several approved
     * versions have it, the rules choose among them by the state. */
    bool is_inferred;
    uint32_t cause;                         /* the DeploymentFault of SERVICE_ROLLED_BACK */
    const struct service_period *successor; /* that the record `until` began, or NULL */
};

/* Periods in the order in which they began. The periods themselves never move. */
struct service_list {
    uint32_t count;
    struct service_period **items;
};

/* What one deployment event did. */
struct service_change {
    enum event_type type;
    struct service_record record;
    struct tally_hash manifest_root; /* that the event names */
    const char *rolled_out;          /* service_periods_version() of that artifact */
    uint32_t cause;                  /* the DeploymentFault of a failure or a rollback */
    struct service_period *began;    /* or NULL */
    struct service_list ended;
};

struct service_endpoint {
    struct service_list live;      /* the periods that have not ended */
    MAP_OF(const char *) versions; /* by manifest root in hexadecimal */
};

/* Set `arena`, which holds everything, and zero the rest. */
struct service_periods {
    struct arena *arena;
    /* Set this to list a period too many as live, rather than end one on the strength of an
     * inferred or unknown version. */
    bool keeps_ambiguous;
    struct service_list all;
    MAP_OF(struct service_endpoint) endpoints; /* by subject */
    struct service_change last;                /* of the newest event that was not ignored */
};

/* The types of the events that the view reads, and of those that begin a period. Both lists end
 * with 0. */
extern const enum event_type service_types[];
extern const enum event_type service_start_types[];

/* Adds an allowed event. The events of an endpoint must come in the order of the log, except
 * that a rollout need only keep its order among the events about its artifact. An event is
 * ignored unless service_is_deployment() holds. A new period gets the result of
 * service_periods_version(). Errors, here and below: TALLY_E_NO_MEMORY, after which the view
 * must not be used. */
TALLY_NODISCARD enum tally_err service_periods_add(struct service_periods *periods,
                                                   struct service_record record,
                                                   const struct event *event);
/* Likewise, for a caller that knows which version the event made live. `version` may be NULL,
 * and is copied. */
TALLY_NODISCARD enum tally_err service_periods_add_as(struct service_periods *periods,
                                                      struct service_record record,
                                                      const struct event *event,
                                                      const char *version);

/* Lists what is live at an endpoint. The list is valid until the next event is added. */
struct service_list service_periods_live(const struct service_periods *periods,
                                         const char *endpoint);
/* Returns the version as which an artifact was last rolled out at an endpoint, or NULL. */
const char *service_periods_version(const struct service_periods *periods, const char *endpoint,
                                    const struct tally_hash *root);

/* Is it one of `service_types`, or the failure of a rollout, which changes no period? */
bool service_is_deployment(enum event_type type);
/* Returns the manifest root that the event makes live, or NULL if it begins no period. */
const struct tally_hash *service_made_live(const struct event *event);
/* Does the event end every earlier period of its endpoint? */
bool service_replaces_all(const struct event *event);

#endif
