/* replay_internal - State and functions shared by the files that implement the replay. */
#ifndef REPLAY_REPLAY_INTERNAL_H
#define REPLAY_REPLAY_INTERNAL_H

#include "ledger/ledger_internal.h"
#include "ledger/replay/saved.h"
#include "ledger/replay/walk_cache.h"

/* Consecutive Void records with the same block and reason. For some reasons, at least one of
 * the records must contain the evidence. */
struct replay_void_run {
    bool open, shown;
    uint8_t reason;
    struct tally_hash block_hash;
    uint64_t first; /* record index */
};

enum replay_kind {
    REPLAY_TEMPORARY,
    REPLAY_SAVED,
    REPLAY_WITH_HISTORY, /* saved, too */
    REPLAY_PRIVATE,
};

enum { REPLAY_FLUSH_RECORDS = 1024 }; /* approximate interval of flushes */

struct ledger_replay {
    struct replay_sink sink;
    struct replay_observer observer; /* zeros: none */
    replay_facts_fn *visit_facts;    /* may be NULL */
    void *facts_context;
    struct store *store;
    struct ledger *ledger; /* NULL before genesis */
    struct arena *arena;   /* one batch */
    struct facts facts;
    struct walk_cache *walks; /* may be NULL */
    char name[LIMIT_NAME_SIZE + 1];
    const struct replay_item *pending[LIMIT_BLOCK_EVENTS]; /* the batch that is not complete */
    uint32_t pending_count;
    size_t pending_size; /* bytes of its events */
    struct replay_void_run voids;
    uint64_t term, fault;
    uint64_t flushed; /* records at the last flush */
    uint64_t saved;   /* records at the last save */
    uint64_t kept;    /* records at the last version of the state tree that was chosen */
    enum replay_kind kind;
    struct replay_origin origin; /* of a private replay */
    struct store *past;          /* likewise: the store under its overlay */
    uint64_t aged;               /* likewise: records at the last store_overlay_age() */
    enum record_kind last;
    uint8_t after_recovery; /* the enum record_kind that a recovery requires next; 0: any */
};

/* Report that a record does not continue the pending batch. Returns TALLY_E_MISMATCH. */
enum tally_err replay_fail_batch(const struct ledger_replay *replay, struct tally_diag *diag);
/* Make pending writes visible to readers of the store. */
TALLY_NODISCARD enum tally_err replay_flush(struct ledger_replay *replay,
                                            struct tally_diag *diag);
/* saved.c: call this between batches. A replay with history marks its state if that is due. A
 * private one discards the writes that its store has since marked. A temporary one moves a
 * large state tree to disk. */
TALLY_NODISCARD enum tally_err replay_pass_mark(struct ledger_replay *replay,
                                                struct tally_diag *diag);
/* event.c: add one event of a batch, and evaluate the batch after its last event.
 * Errors: as replay_push; replay->fault is the offending record. */
TALLY_NODISCARD enum tally_err replay_event(struct ledger_replay *replay,
                                            const struct replay_item *item,
                                            struct tally_diag *diag);
/* why.c: pass the decision on event number `position` of the pending batch to the sink, if
 * the sink requested it. */
TALLY_NODISCARD enum tally_err replay_why(struct ledger_replay *replay,
                                          const struct batch *batch, uint32_t position,
                                          struct tally_diag *diag);

#endif
