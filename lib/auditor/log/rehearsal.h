/* rehearsal - Fetches what a function will read before it runs, in few round trips.
 *
 * A review or a status makes hundreds of reads, but few of them depend on each other. The
 * function that makes them is first *rehearsed*: it runs against a memo (client/memo.h), which
 * notes each read and document that it lacks, and gives an empty result. All of those are then
 * fetched together, and the function is rehearsed again, until it lacks nothing. That takes one
 * round trip for each level of dependency. Finally the function runs for real, and finds its
 * responses in the memo.
 *
 * Only that last run counts, and it never gets an invented result: it sends whatever the memo
 * lacks. A rehearsal therefore affects only speed. The reads are in a scope (client/terms.h),
 * but their order is arbitrary, so code that drafts an event must not be rehearsed. One
 * thread. */
#ifndef LOG_REHEARSAL_H
#define LOG_REHEARSAL_H

#include "client/read/cluster.h"

struct documents;

/* A rehearsal must not print, store or sign anything, and must free what it has read.
 * cluster_tolerate() lets it go on after a step that lacked a read. */
typedef enum tally_err rehearsed_read(void *context, bool is_rehearsal);

/* Rehearses `read`, runs it for real, and returns the result of that run. `documents` may be
 * NULL. If the cluster is a substitute, or a call of this function encloses this one, `read` is
 * only run for real. */
TALLY_NODISCARD enum tally_err rehearse_and_read(struct cluster cluster,
                                                 struct documents_client *documents,
                                                 rehearsed_read *read, void *context);

/* Returns `store`, which may be NULL. During a rehearsal it returns NULL for a store that is no
 * server, because nothing is gained by reading and comparing its documents repeatedly. */
const struct documents *rehearsal_store(struct cluster cluster, const struct documents *store);

#endif
