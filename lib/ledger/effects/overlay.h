/* overlay - The state entries that an event would write, views of the state without and with
 * them, and the two answers that a question then has. Nothing is written to the store.
 *
 * Everything lives in the arena of overlay_build(), and belongs to one thread. */
#ifndef LEDGER_EFFECTS_OVERLAY_H
#define LEDGER_EFFECTS_OVERLAY_H

#include "base/map.h"
#include "formats/record/batch.h"
#include "governance/eligibility/eligibility.h"
#include "store/store.h"

struct answer_reads;
struct applied;
struct facts;
struct govern;

struct overlay_write {
    struct entry_key key;
    struct bytes before, after; /* the data of `before` is NULL for a new entry */
};

struct overlay {
    struct overlay_write *writes; /* none if the event is denied or already recorded */
    MAP_OF(size_t) positions;     /* in `writes`, by key_text() */
    uint32_t count;
    /* The fingerprints (storage/answer_reads.h) of the writes that can change an answer. */
    uint32_t *readable;
    uint32_t readable_count;
    uint64_t time_ms;  /* of the event's record */
    uint64_t later_ms; /* when a delayed policy that the event publishes takes effect; or 0 */
    bool is_reusable;  /* overlay_of_decision() has completed it */
    uint64_t block;    /* if so, the last block of the state on which it was decided */
    /* The remarks on the decision found that every undeployed version keeps its yes. */
    bool ends_no_yes;
};

/* Apply an event that `govern` has decided on the stored state at `applied`. `facts` are those
 * of the decision, or NULL if it is a denial. They and `govern` are restored afterwards, except
 * for the lists that the facts point to. The overlay lives in govern's arena. Errors: those of
 * overlay_build(), after which the overlay is not reusable. */
TALLY_NODISCARD enum tally_err overlay_of_decision(
    struct store *store, const struct applied *applied, struct govern *govern,
    const struct event *event, struct facts *facts, struct overlay *ret_overlay);
/* Decide the batch's only event and apply it. `decided` is NULL or an earlier overlay of that
 * event, which is borrowed instead if it is reusable and no block has been flushed since.
 * Errors: those of ledger_ask(); TALLY_E_BUSY if a block was flushed meanwhile. */
TALLY_NODISCARD enum tally_err overlay_build(struct store *store, const struct batch *batch,
                                             const struct overlay *decided, uint64_t time_ms,
                                             struct arena *arena, struct overlay *ret_overlay,
                                             struct tally_diag *diag);
/* The write with this key, or NULL. */
const struct overlay_write *overlay_find(const struct overlay *overlay,
                                         const struct entry_key *key);

/* Set the first three members, and zero the others. */
struct overlay_view {
    const struct overlay *overlay;
    const struct entries *stored;
    bool after;   /* show the state with the event */
    bool touched; /* an entry that the event writes was read */
    bool stale;   /* another event has since changed such an entry for answers */
    /* The fingerprints of the entries that were read, with repeats, in the arena of
     * `stored`. */
    uint32_t *reads;
    uint32_t reads_count;
    bool uncacheable; /* memory ran out, or storage/answer_reads.h does not mark one of them */
};
/* Read-only entries with the arena and the diagnostic of view->stored. */
struct entries overlay_entries(struct overlay_view *view);

struct answer_pair {
    bool computed; /* false: the answers are the same, and are not set */
    bool touched;  /* the answer reads an entry that the event writes; implies `computed` */
    struct tally_answer before, after;
};

/* Set the first five members, and zero the others. */
struct answer_pairs {
    struct store *store;
    const struct overlay *overlay;
    struct answer_reads *answer_reads; /* or NULL */
    struct arena *arena;               /* holds the last pair, and is reset for the next */
    struct tally_diag *diag;
    /* The replicas of an endpoint repeat a question, so the last pair is reused. */
    struct tally_hash question;
    uint64_t time_ms;
    struct answer_pair pair;
};

/* Set pairs->pair for a question that has a root, an environment, a time, and perhaps a model
 * and an endpoint. A question about a version needs no root.
 * With `always`, both answers are computed even if they are the same. Errors: those of
 * consistent_read(); TALLY_E_BUSY also if the overlay is out of date. */
TALLY_NODISCARD enum tally_err answer_pairs_find(struct answer_pairs *pairs,
                                                 const struct eligibility_question *question,
                                                 bool always);

#endif
