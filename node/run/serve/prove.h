/* prove - Keeps the answers with status proofs that were made for one checkpoint.
 *
 * Servers repeat the same few questions, and an idle ledger keeps its checkpoint for a minute.
 * An answer depends only on the request and the checkpoint, which the caller still selects for
 * each request, so the cache cannot make a read stale. It holds at most 8 MiB, and is emptied
 * when it is full or the checkpoint changes. Thread-safe. */
#ifndef SERVE_PROVE_H
#define SERVE_PROVE_H

#include <stdint.h>

#include "base/buffer.h"

struct proof_cache;

/* Running out of memory ends the process. */
struct proof_cache *proof_cache_open(void);
void proof_cache_close(struct proof_cache *cache); /* NULL is accepted */

/* Returns the stored answer, which the caller must release, or NULL. Times are those of the
 * wall clock. */
struct buffer *proof_cache_get(struct proof_cache *cache, struct bytes checkpoint,
                               struct bytes request, uint64_t now_ms);
/* Holds `answer`, which is valid before `until_ms`. */
void proof_cache_put(struct proof_cache *cache, struct bytes checkpoint, struct bytes request,
                     struct buffer *answer, uint64_t until_ms);

#endif
