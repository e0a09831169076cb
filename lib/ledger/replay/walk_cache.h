/* walk_cache - Keeps lineage walks (provenance.h) between the events of a replay.
 *
 * Size          At most 128 walks and 32 MiB, plus the walk that reaches that limit. The least
 *               recently used ones are dropped between events.
 * Invalidation  A walk is dropped once an entry that it read, or found absent, is written.
 * Test mode     With TALLY_CHECK_CACHES=1, each use is walked again, and a difference in the
 *               result or the work aborts the process.
 *
 * Only walks that read the state directly use it, so overlays and status proofs see every read.
 * A node must not use it, because a fault could split the cluster. One thread at a time uses a
 * cache, and has no limit on its work. */
#ifndef REPLAY_WALK_CACHE_H
#define REPLAY_WALK_CACHE_H

#include "ledger/storage/state.h"

struct walk_cache;

/* The state must outlive the cache, and never be discarded. Returns NULL without memory. */
struct walk_cache *walk_cache_open(struct ledger_state *state);
void walk_cache_close(struct walk_cache *cache); /* NULL is accepted */
/* The number of walks that the cache has saved. It is for tests. */
uint64_t walk_cache_hits(const struct walk_cache *cache);

/* Between these calls, the thread's walks use the cache, unless it is NULL. Their results are
 * valid until the next walk_cache_begin(). Callers may change only what
 * current_findings_read() changes. */
void walk_cache_begin(struct walk_cache *cache);
void walk_cache_end(void);

#endif
