/* tracker - Follows the answers to many questions over a few connections.
 *
 * A watch for each question would need a thread, and a connection to every node. Here one
 * thread checks the questions that have no yes, and another confirms those that have one, so
 * that reading files delays no confirmation. While many questions wait for their first answer,
 * up to seven extra threads check them too. A listener for each node (listeners.c) finds
 * changes. docs/reference/model-stores.md gives the intervals.
 *
 * The functions are thread-safe, and wait for no node and no file. Only the extra threads end,
 * so the process must end with _exit(). */
#ifndef MODELS_TRACKER_H
#define MODELS_TRACKER_H

#include <tally/enforcement.h>

#include "auditor/log/cluster.h"
#include "base/limits.h"
#include "gate/models/answer_state.h"
#include "output/output.h"

/* All that the fields point to is borrowed for the life of the process. */
struct tracker_options {
    struct output *output; /* for notes */
    struct cluster_options cluster;
    const char *cache;   /* or NULL */
    uint64_t max_age_ms; /* above zero */
};

struct tracker;
struct followed; /* one question */

/* What is known about a question at one moment. */
struct known {
    bool checked;      /* the first check has ended; until then, the assessment is a failure */
    bool answered;     /* there has been a yes or a no */
    bool not_deployed; /* a strict yes has this warning, so it lets nothing start */
    struct tally_assessment assessment;
    struct held_cause cause;
    struct tally_hash root;               /* that the answer is about */
    char version[LIMIT_SUBJECT_SIZE + 1]; /* of the last yes */
    struct tally_diag warning;            /* about the last yes, or "" */
};

/* The process stops if a thread cannot be started. */
struct tracker *tracker_open(const struct tracker_options *options);

/* Begins to follow a question that has a manifest root and no weight digests. Its names are
 * borrowed for the life of the process, and the rest is copied. With `has_twin`, a stop
 * overrides the yes of another question, so a lesser no needs a proof and is checked again. */
struct followed *tracker_follow(struct tracker *tracker, const struct tally_question *question,
                                struct tally_gate_files artifact, struct tally_gate_files base,
                                bool has_twin);
/* States that the files may have been repaired, and where those of the base are now, if any. */
void tracker_renew(struct tracker *tracker, struct followed *followed, const char *base);
struct known tracker_read(struct tracker *tracker, struct followed *followed);
/* Ends the use of `followed`. */
void tracker_drop(struct tracker *tracker, struct followed *followed);

#endif
