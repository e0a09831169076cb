/* tracker_internal - The state that the threads of tracker.h share. */
#ifndef MODELS_TRACKER_INTERNAL_H
#define MODELS_TRACKER_INTERNAL_H

#include <pthread.h>

#include "client/reach.h"
#include "gate/models/answer_state.h"
#include "gate/models/tracker.h"
#include "program/region.h"

/* A question with its own hashes. The names are borrowed. */
struct asked {
    struct tally_question question; /* for asked_question() only */
    struct tally_hash root, base_root, weights[TALLY_QUESTION_WEIGHTS_MAX];
};

/* Returns the question, which points into `asked`. */
const struct tally_question *asked_question(struct asked *asked);

struct followed {
    /* These never change. */
    struct region *region; /* owns this structure */
    struct tally_question given;
    struct tally_gate_files artifact;

    /* The lock guards the rest. */
    struct tally_gate_files base;
    unsigned holders;
    bool in_check;
    bool bars_extras;             /* it has had an answer, or an extra checker got none */
    struct asked asked;           /* the question of the last answer, which needs no files */
    struct tally_hash behaviour;  /* of the artifact, or zeros */
    struct tally_hash other_root; /* that of the last result */
    struct answer_state state;
    struct known known;
    uint64_t heard_size[REACH_NODES_MAX]; /* the records of each listener's last answer */
};

struct tracker {
    struct tracker_options options;

    pthread_mutex_t lock;   /* guards the rest, and is never held during I/O */
    pthread_cond_t changed; /* a check may be due earlier */
    struct followed **items;
    size_t count, capacity;
    const char *urls[REACH_NODES_MAX]; /* of the listeners */
    size_t urls_count, urls_named;
    size_t extras; /* extra checkers that are running */
    bool objected; /* the last confirmation failed, and not because of an outage */
    size_t silent; /* listeners whose node did not respond in their last round */
};

/* The caller of these two functions holds the lock. */
void followed_release(struct followed *followed);
void tracker_doubt_all(struct tracker *tracker, bool forgets_position);

/* Starts a listener for each of these URLs, separated by commas, that has none yet. The caller
 * holds the lock. */
void listeners_add(struct tracker *tracker, const char *urls);

#endif
