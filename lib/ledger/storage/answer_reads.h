/* answer_reads - A cache of the state entries that the answers for serving artifacts have read.
 *
 * A dry run uses it to skip every answer that an event cannot change. The cache holds
 * fingerprints of keys, never answers. Each flush marks the entries that it writes, which
 * invalidates the sets that contain them. A collision of fingerprints only causes an answer to
 * be computed again. Until its first use, the cache has no memory and marks nothing.
 *
 * Only the entries of governance/state/shown.h are marked, so a set must contain no others. The
 * apply thread calls answer_reads_mark() and answer_reads_flushed(). The other functions are
 * thread-safe. */
#ifndef STORAGE_ANSWER_READS_H
#define STORAGE_ANSWER_READS_H

#include <tally/verify.h>

#include "store/store.h"

struct answer_reads;

/* The entries that the answer to one question has read. */
struct cached_reads {
    struct tally_hash question;
    uint32_t flushes;           /* answer_reads_begin() before the first entry was read */
    uint64_t from_ms, until_ms; /* the times for which the set holds; until_ms 0: no end */
    const uint32_t *keys;       /* fingerprints */
    uint32_t count;
};

/* Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err answer_reads_open(struct answer_reads **ret_cache);
void answer_reads_close(struct answer_reads *cache); /* NULL is accepted */

uint32_t answer_reads_fingerprint(struct bytes key);

/* Call these before and after each store_put() of state entries. */
void answer_reads_mark(struct answer_reads *cache, const struct store_put *puts, size_t count);
void answer_reads_flushed(struct answer_reads *cache);

/* Return the `flushes` of a set whose entries are about to be read. */
uint32_t answer_reads_begin(struct answer_reads *cache);
/* Store a copy of the set. Without memory, it is not stored. */
void answer_reads_keep(struct answer_reads *cache, const struct cached_reads *set);
/* Is it certain that the answer to the question, at this time, reads none of these keys? */
bool answer_reads_disjoint(struct answer_reads *cache, const struct tally_hash *question,
                           uint64_t time_ms, const uint32_t *keys, uint32_t count);

#endif
