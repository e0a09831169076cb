/* stop_memory - Remembers the stops that this process has verified, so that an earlier status
 * proof cannot give a yes for what they concern.
 *
 * For each key (stop_keys.h), it keeps the number of records that a proof must cover. A ledger
 * takes 256 KiB from its first stop on, however many follow. Nothing is evicted: keys share
 * counters, so a full memory refuses more of the earlier proofs, and never fewer.
 *
 * The WebAssembly module leaves this memory to its host (tools/verifier/host_memory.c).
 * Thread-safe. A forked process inherits the memory. */
#ifndef STOPS_STOP_MEMORY_H
#define STOPS_STOP_MEMORY_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/verify.h>

/* A point in a ledger's history. A recovery can shorten the log, so its time ranks first. */
struct stop_position {
    struct tally_hash ledger_id;
    uint64_t recovered_ms; /* the time of the newest recovery, or 0 */
    uint64_t size;         /* a number of records */
};

/* Notes that a proof which depends on `key` must reach `position`. A position after a later
 * recovery replaces all that is known of the ledger. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err stop_memory_add(const struct stop_position *position,
                                               uint64_t key);
/* Returns false if no key can refuse a proof at this position. */
bool stop_memory_is_ahead(const struct stop_position *proof);
/* Returns true if a proof at this position precedes a stop of `key`, or a recovery that a stop
 * has followed. */
bool stop_memory_refuses(const struct stop_position *proof, uint64_t key);
/* Forgets every stop. Only tests need this, because they give many ledgers the same id. */
void stop_memory_clear(void);

#endif
