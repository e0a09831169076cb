/* answers - Follows the eligibility of everything that serves through a replay, and reports
 * each answer that turns to no, or back to yes.
 *
 * It has no list of the events that can change an answer. It evaluates an answer again when the
 * replay writes an entry that the answer read, or when the answer's `changes_ms`
 * is reached. The work for a record therefore depends on the artifacts that it concerns. Only a
 * change of the ledger-wide state, such as a policy or the feature level, concerns them all.
 *
 * With the option `visit_stop`, it follows the stops of registered versions (stopped.h) in the
 * same way, instead of the answers of what serves.
 *
 * It has no clock. Errors: TALLY_E_NO_MEMORY, and those of eligibility_answer() and of the
 * visitor; after one, it can only be closed. The process stops if there is no memory for an
 * item. One thread. */
#ifndef REPORT_ANSWERS_H
#define REPORT_ANSWERS_H

#include "auditor/report/stopped.h"
#include "ledger/replay/replay.h"

/* An artifact at an endpoint or behind an alias, however many replicas serve it. Its question
 * is that of `tally status`. Texts are never NULL. */
struct answer_item {
    const char *endpoint;    /* endpoint/<name>; "" for an alias */
    const char *alias;       /* model/<name>@<alias>; "" for an endpoint */
    const char *environment; /* its name */
    const char *model;       /* as which it is deployed; "" if it is only observed */
    struct tally_hash root;
};

/* An item may no longer run, may run again, or began to serve although it may not run. */
struct answer_change {
    const struct answer_item *item;
    const char *version; /* as deployed, or else as in the answer; "" if it has none */
    const struct tally_answer *answer;
    /* The last record of the batch that caused it; NULL if time alone did. */
    const struct replay_item *record;
    uint64_t size;    /* the number of records that had taken effect */
    uint64_t basis;   /* the same, when a record last concerned the answer */
    uint64_t time_ms; /* of `record`, or at which the answer changed */
    /* The state that gave the answer. A write of what the visitor reads causes an
     * evaluation. */
    const struct entries *entries;
};

struct answers;
struct answers_options {
    /* The change is valid during the call. The visitor may read the state only through it. */
    enum tally_err (*visit)(void *context, const struct answer_change *change);
    /* Is called like `before` of a struct replay_observer. May be NULL. */
    enum tally_err (*before)(void *context, const struct replay_item *item);
    void *context;
    /* Nothing is evaluated until the log has this many records, or a recovery. The first
     * evaluation visits every no. */
    uint64_t from;
    struct tally_diag *diag; /* may be NULL */
    /* Selects the items that are evaluated. NULL: all are. */
    bool (*follows)(void *context, const struct answer_item *item);
    bool visits_all; /* `visit` gets every evaluation, whether or not the answer has changed */
    /* Replaces `visit`. It is called when a record stops a version, or changes the cause or the
     * time of its stop. The item's `model` is the version, and its `environment` can be
     * STOPPED_ELSEWHERE. */
    enum tally_err (*visit_stop)(void *context, const struct answer_item *item,
                                 const struct stopped *stopped);
    /* Earlier answers of the same replay, which must go on observing it; or NULL. */
    struct answers *beside;
};

/* Becomes the observer of the replay, so that replay_push() visits the changes that time
 * caused before each record. Push no record after answers_close(). */
struct answers *answers_open(struct ledger_replay *replay,
                             const struct answers_options *options);
void answers_close(struct answers *answers); /* NULL is accepted */
/* If the replay was not empty, call this first with the key of each of its endpoints and
 * aliases, and then answers_advance() and answers_follow() with its last record. */
void answers_add_place(struct answers *answers, struct bytes key);
/* With `visit_stop`, this adds all that the replay has. */
TALLY_NODISCARD enum tally_err answers_add_versions(struct answers *answers);
/* Like answers_add_place() for an endpoint, given its subject. */
void answers_add_endpoint(struct answers *answers, const char *endpoint);
/* Likewise for an alias, given the subject of its model and the name of its environment. */
void answers_add_alias(struct answers *answers, const char *model, const char *environment,
                       const char *alias);

/* Visits the changes that a record caused. Call it after each replay_push() that leaves no
 * batch incomplete. After a recovery it visits every no, because the lost records may have made
 * it a yes. With a `record` of NULL, it evaluates the added places at the present time. */
TALLY_NODISCARD enum tally_err answers_follow(struct answers *answers,
                                              const struct replay_item *record);
/* Visits the changes that time causes up to `time_ms`. Call it only between batches. A later
 * record with an earlier time is evaluated at `time_ms`. */
TALLY_NODISCARD enum tally_err answers_advance(struct answers *answers, uint64_t time_ms);
/* Returns how many answers were evaluated so far. */
uint64_t answers_evaluated(const struct answers *answers);

#endif
