/* timeline - Follows a report's replay from the start of its interval to the end of the log,
 * and lists everything that served, with the times in which a check said no to it.
 *
 * Deployments, aliases and observations are one list here. It begins with the replay's state,
 * so the start of a period that precedes the interval can be too late. --model and
 * --environment apply. Errors are those of a kind (report.h). One thread. */
#ifndef APPROVALS_TIMELINE_H
#define APPROVALS_TIMELINE_H

#include "auditor/report/refusals.h"
#include "auditor/report/report.h"
#include "ledger/views/service_replay.h"

/* What the end of a period says about the use of its version. */
enum timeline_end {
    TIMELINE_NO_END, /* it lasts or continues in another, or only a gate claims an end */
    TIMELINE_REPLACED,
    TIMELINE_ROLLED_BACK,
    TIMELINE_TAKEN_DOWN, /* without a successor */
};

struct timeline_period {
    const char *place;       /* endpoint/<name> or model/<name>@<alias> */
    const char *environment; /* its name */
    const char *version;     /* NULL if the artifact is not registered */
    struct tally_hash root;
    struct service_record from, until; /* `until` is zeros while it lasts */
    enum timeline_end end;
    const char *why; /* it ended; or NULL */
    /* Exactly one of these is set. */
    const struct service_period *deployed;
    const struct undeployed_period *undeployed;
};

static inline bool timeline_is_only_observed(const struct timeline_period *period)
{
    return period->undeployed != NULL && period->undeployed->kind == UNDEPLOYED_OBSERVED;
}

/* A check gives only its first reason for a no, so the timeline keeps each kind apart. */
enum timeline_no {
    TIMELINE_ANY_NO,     /* as a check gave it */
    TIMELINE_UNAPPROVED, /* there was no approval, or it was withdrawn or had expired */
    TIMELINE_STOPPED,    /* another reason applied, with or without an approval */
    TIMELINE_NOS,
};

/* What was observed during a refusal. A state that began with the log's newest record has no
 * duration, but sets its flag. */
struct timeline_observed {
    struct observed_time time;
    bool was_running, was_stopped, was_overdue;
    const char *text;      /* completes "it was"; NULL for an alias */
    uint64_t confirmed_ms; /* of the last silence, or of a replica that still runs; or 0 */
};

/* Set the first three members, and zero the rest. */
struct timeline {
    struct report *report;
    /* Is called like `before` of a struct replay_observer. */
    enum tally_err (*before)(void *context, const struct replay_item *item);
    void *context;

    /* After timeline_finish(), in the order of their beginnings. */
    size_t count;
    struct timeline_period *periods;
    struct service_replay service; /* has the deployments of the newest batch */

    /* The rest belongs to timeline.c. */
    struct answers *answers;
    struct undeployed_periods undeployed;
    struct undeployed_periods history; /* from genesis, for the observations */
    struct refusals refusals[TIMELINE_NOS];
};

/* Returns the name that --environment gives, or NULL. */
const char *timeline_only_environment(const struct report *report);
/* Is a subject of a model, or NULL, in this environment inside the report's scopes? */
bool timeline_in_scope(const struct report *report, const char *subject,
                       const char *environment);

/* In an audit, call this for every record from genesis on. */
TALLY_NODISCARD enum tally_err timeline_learn(struct timeline *timeline,
                                              const struct replay_item *item);
/* Begins with report->replay, and becomes its observer. */
TALLY_NODISCARD enum tally_err timeline_begin(struct timeline *timeline);
/* Call this after each later record was pushed. */
TALLY_NODISCARD enum tally_err timeline_follow(struct timeline *timeline,
                                               const struct replay_item *item);
/* Call this once the replay has the last record. */
TALLY_NODISCARD enum tally_err timeline_finish(struct timeline *timeline);
void timeline_close(struct timeline *timeline);

/* Lists the refusals of one kind in a period, cut to from_ms <= time < until_ms. */
struct row_refusals timeline_refusals(const struct timeline *timeline,
                                      const struct timeline_period *period,
                                      enum timeline_no kind, uint64_t from_ms,
                                      uint64_t until_ms, struct region *region);
/* Returns the newest word about a period that is only observed and has not ended; otherwise
 * zeros. */
struct observed_last timeline_last_word(const struct timeline *timeline,
                                        const struct timeline_period *period);
struct timeline_observed timeline_observed(const struct timeline *timeline,
                                           const struct timeline_period *period,
                                           const struct row_refusal *refusal,
                                           struct region *region);

#endif
