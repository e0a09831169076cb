/* audit_window - One unit of work in the audit pipeline: a run of pages, their decoded records
 * and their signatures.
 *
 * The audit's thread owns the window. The pool's threads own the parts from
 * audit_window_decode() until the wait on `decode` returns, and own the checks from
 * audit_window_verify() until the wait on `verify` returns. */
#ifndef AUDIT_AUDIT_WINDOW_H
#define AUDIT_AUDIT_WINDOW_H

#include "base/pool.h"
#include "ledger/replay/replay.h"
#include "log/source/source.h"

enum {
    /* A batch has at most 4,096 events, so it spans at most two windows. */
    AUDIT_PAGES = 18,
    AUDIT_WINDOW_SIZE = 16 * 1024 * 1024, /* stop reading pages after this many bytes */
    AUDIT_CHECK_SIGNATURES = 32,          /* per pool task */
};
_Static_assert((AUDIT_PAGES - 1) * TILES_WIDTH >= LIMIT_BLOCK_EVENTS,
               "two windows hold a batch");

struct audit_part {
    struct source_page page;
    struct arena *arena;
    struct replay_item *items;
    uint32_t decoded; /* items before the first fault */
    enum tally_err err;
    struct tally_diag diag;
};

/* One pool task, which verifies a range of the window's signatures. */
struct audit_check {
    const struct replay_signature *signatures;
    uint32_t count;
    uint32_t failed;    /* index of the first signature that failed; `count` if all are valid */
    enum tally_err err; /* why it failed */
};

struct audit_window {
    uint64_t first, end; /* range of record indexes */
    struct audit_part parts[AUDIT_PAGES];
    uint32_t parts_count;
    enum tally_err err; /* from reading the page at `end` */
    struct tally_diag diag;
    struct replay_signature *signatures;
    struct arena *keys; /* their public keys */
    size_t signatures_count, signatures_capacity;
    struct audit_check *checks;
    size_t checks_count, checks_capacity;
    struct pool_group decode, verify;
};

/* Reads pages from record `first` until the window is full or the log ends. An error is stored
 * in window->err. */
void audit_window_load(struct audit_window *window, struct source *source, uint64_t first);
/* Starts decoding all pages on the pool. */
void audit_window_decode(struct audit_window *window, struct pool *pool);
/* Queues a signature for verification. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err audit_window_add(struct audit_window *window,
                                                const struct replay_signature *signature);
/* Starts verifying all queued signatures on the pool. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err audit_window_verify(struct audit_window *window,
                                                   struct pool *pool);
/* Returns the first signature that failed, with its error, or NULL. Call
 * it after waiting on `verify`. */
const struct replay_signature *audit_window_failed(const struct audit_window *window,
                                                   enum tally_err *ret_err);
/* Frees the pages and discards the decoded records, but keeps the buffers for reuse. */
void audit_window_clear(struct audit_window *window);
void audit_window_free(struct audit_window *window);

#endif
