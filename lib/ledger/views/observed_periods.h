/* observed_periods - The view of when an artifact was observed running at an endpoint, when it
 * was observed stopped, and when it was not observed.
 *
 * It needs only events. It says what gates and other observers claimed, so an observed stop may
 * annotate an exception, but must never remove one. Aliases have no observations.
 *
 *   running       At least one observation of the artifact is in effect and not overdue. It
 *                 counts from the earlier of its stated and its recorded time, until its end is
 *                 recorded or it becomes overdue.
 *   stopped       Every observation was ended by a report about its replica: a stop, or another
 *                 artifact in its place. It lasts until the artifact is observed, rolled out,
 *                 activated or restored there again.
 *   not observed  Any other time, such as before the first observation, or after a deployer's
 *                 record discarded one. It includes the time in which every observation is
 *                 overdue, because a silent replica may or may not run.
 *
 * A later record can turn an earlier time into "running", so add the whole log before asking.
 * The answers for an endpoint hold if none of its events (undeployed_endpoint_types) is missing
 * since its registration. Evidence packs depend on the exact results. service_words.h has the
 * sentence. A struct undeployed_periods contains this view, and feeds it. One thread. */
#ifndef VIEWS_OBSERVED_PERIODS_H
#define VIEWS_OBSERVED_PERIODS_H

#include "formats/event/observed_claim.h"
#include "ledger/views/service_periods.h"

/* A stop is late if it is recorded more than this long after the time that it states. */
enum { OBSERVED_LATE_MS = 1000 };

/* How a range of time divides. The first three add up to its length. */
struct observed_time {
    uint64_t running_ms, stopped_ms, unobserved_ms;
    /* The part of `running_ms` in which, according to stops that were recorded late, every
     * replica had already stopped. */
    uint64_t late_ms;
    uint64_t overdue_ms; /* the part of `unobserved_ms` in which it had only overdue ones */
    struct observed_last silence; /* before the last such time; or zeros */
    /* The record with which the first stopped time began, also before the range; or zeros. */
    struct service_record stop;
};

/* An artifact that has been observed at an endpoint. It never moves. */
struct observed_artifact {
    struct tally_hash root;
    uint32_t observations_count;          /* that are in effect */
    struct observed_last last;            /* of those */
    struct observed_artifact *next;       /* in the list `present` */
    struct undeployed_period *undeployed; /* belongs to undeployed_periods.c */

    /* The rest belongs to observed_periods.c. */
    bool is_present;
    bool has_unreported_end; /* since it last began to run */
    uint64_t stated_ms;      /* the latest time that a start or an end of it has stated */
    uint32_t changes_count, changes_capacity;
    struct observed_change *changes; /* in the order of their times */
};

/* Returns whether an observation renews its replica's open observation of the artifact, if
 * there is one. One that states no gate's mode begins again instead. */
bool observed_is_renewal(const struct event_deployment *observation);

/* Receives an observation that was in effect until a time. */
typedef void observed_visit(void *context, const char *replica,
                            const struct observed_claim *claim, uint64_t until_ms);

/* Set `arena`, which holds everything, and zero the rest. The memory grows with the starts and
 * stops of artifacts, and not with repeated observations. */
struct observed_periods {
    struct arena *arena;
    /* Set this if renewals can be missing, as in an evidence pack. Nothing is then overdue. */
    bool lacks_renewals;
    /* If it is set, it receives each observation that an event ends, repeats or displaces. A
     * displaced one continues without a claim. */
    observed_visit *on_end;
    void *context;
    struct service_periods deployments;
    /* Of the newest event that was not ignored: its subject, and a list of the artifacts that
     * had an observation there before it, or have one after it. */
    const char *endpoint;
    struct observed_artifact *present;

    /* The rest belongs to observed_periods.c. */
    MAP_OF(struct observed_endpoint *) endpoints; /* by subject */
    struct observation *unused;                   /* a list */
};

/* Adds an allowed event, and ignores it unless it is an observation or service_is_deployment()
 * holds. The events of one endpoint must come in the order of the log. Errors:
 * TALLY_E_NO_MEMORY, after which the view must not be used. */
TALLY_NODISCARD enum tally_err observed_periods_add(struct observed_periods *periods,
                                                    struct service_record record,
                                                    const struct event *event);

/* Visits the observations that are in effect at an endpoint, and passes `until_ms` on. */
void observed_periods_each(const struct observed_periods *periods, const char *endpoint,
                           observed_visit *visit, void *context, uint64_t until_ms);

/* Returns the newest word about an artifact, after the events that were added. */
struct observed_last observed_periods_last(const struct observed_periods *periods,
                                           const char *endpoint, const struct tally_hash *root);

/* Divides the time from `from_ms` until just before `until_ms`, as if no event followed
 * those that were added. `endpoint` is endpoint/<name>, or NULL for an alias. */
struct observed_time observed_periods_time(const struct observed_periods *periods,
                                           const char *endpoint, const struct tally_hash *root,
                                           uint64_t from_ms, uint64_t until_ms);
/* Adds `part` to `*sum`, which keeps the earlier stop and the later silence. */
void observed_time_add(struct observed_time *sum, struct observed_time part);

#endif
