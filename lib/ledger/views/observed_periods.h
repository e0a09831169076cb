/* observed_periods - The view of when an artifact was observed running at an endpoint, when it
 * was observed stopped, and when it was not observed.
 *
 * It needs only events. It says what gates and other observers claimed, so an observed stop may
 * annotate an exception, but must never remove one. Aliases have no observations.
 *
 *   running       At least one observation of the artifact is in effect. It counts from the
 *                 earlier of its stated and its recorded time, until its end is recorded. A
 *                 replica that was killed without a report therefore stays running.
 *   stopped       Every observation was ended by a report about its replica: a stop, or another
 *                 artifact in its place. It lasts until the artifact is observed, rolled out,
 *                 activated or restored there again.
 *   not observed  Any other time, such as before the first observation, or after a deployer's
 *                 record discarded one.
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
    /* The record with which the first stopped time began, also before the range; or zeros. */
    struct service_record stop;
};

/* An artifact that has been observed at an endpoint. It never moves. */
struct observed_artifact {
    struct tally_hash root;
    uint32_t observations_count;          /* that are in effect */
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

/* Divides the time from `from_ms` until just before `until_ms`, which must not be later than
 * the events reach. `endpoint` is endpoint/<name>, or NULL for an alias. */
struct observed_time observed_periods_time(const struct observed_periods *periods,
                                           const char *endpoint, const struct tally_hash *root,
                                           uint64_t from_ms, uint64_t until_ms);
/* Adds `part` to `*sum`, which keeps the earlier stop. */
void observed_time_add(struct observed_time *sum, struct observed_time part);

#endif
