/* proof_cache - A cache of status proof files, and the checkpoint that checks share.
 *
 * A file is a function of its checkpoint and its state entries, which are therefore its key.
 * The caller reads the entries from the current state for every request, so the cache cannot
 * make an answer stale. It holds at most 16 MiB, and is emptied when it is full or the shared
 * checkpoint changes. Thread-safe. Running out of memory ends the process. */
#ifndef JOBS_PROOF_CACHE_H
#define JOBS_PROOF_CACHE_H

#include <tally/verify.h>

#include "base/buffer.h"

enum { PROOF_CACHE_SHARED_MS = 5000 };

struct proof_cache;

struct proof_cache *proof_cache_open(void);
void proof_cache_close(struct proof_cache *cache); /* NULL is accepted */

/* Returns the stored file, which the caller must release, or NULL. */
struct buffer *proof_cache_get(struct proof_cache *cache, const struct tally_hash *key);
/* Stores a copy of the file. */
void proof_cache_put(struct proof_cache *cache, const struct tally_hash *key,
                     struct bytes file);

/* Makes the newest checkpoint the shared one for PROOF_CACHE_SHARED_MS, unless there still is
 * one. Times are those of the monotonic clock. */
void proof_cache_share(struct proof_cache *cache, struct bytes checkpoint, uint64_t now_ms);
/* Returns the shared checkpoint, which the caller must release, or NULL. */
struct buffer *proof_cache_shared(struct proof_cache *cache, uint64_t now_ms);

#endif
