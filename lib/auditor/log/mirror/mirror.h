/* mirror - A folder with a verified copy of a log, its replayed state and its indexes.
 *
 * The copy is a tile folder (folder.h), and its subfolder `state` has the rest. A record is
 * visible to readers only after the mirror has verified its signatures and its decision, and
 * has reached the root hash of a checkpoint that covers it. A process may be killed at any
 * point. See docs/internals/decisions/replay-state-sqlite.md.
 *
 * A command extends the mirror with mirror_update(), and a server with follow.h. Any number of
 * threads read it meanwhile, each through a reader of its own. */
#ifndef MIRROR_MIRROR_H
#define MIRROR_MIRROR_H

#include "auditor/log/audit/audit.h"
#include "auditor/log/mirror/folder.h"
#include "formats/merkle/merkle.h"

struct mirror;

struct mirror_options {
    struct output *output; /* for notes; it must outlive the mirror */
    /* Created if its parent exists. NULL: a private folder under $TMPDIR, which mirror_close()
     * deletes. */
    const char *directory;
    uint32_t threads; /* that decode records and verify signatures; 0: one for each core */
    bool shared;      /* a new directory is readable by everybody, not only by its owner */
};

/* Opens and locks the folder. Nothing is visible until the first update, or until a follower
 * has opened the saved state. Errors: those of tile_folder_open(). */
TALLY_NODISCARD enum tally_err mirror_open(const struct mirror_options *options,
                                           struct mirror **ret_mirror, struct tally_diag *diag);
/* Close its follower, its readers and their replays first. NULL is accepted. */
void mirror_close(struct mirror *mirror);
/* Deletes the folder if it is a private one, for a process that exits while threads still use
 * the mirror. Stop its follower first. */
void mirror_remove(struct mirror *mirror);
struct tile_folder *mirror_folder(const struct mirror *mirror);

/* Deletes the private folders that killed processes of this user have left under $TMPDIR. */
void mirror_sweep(void);

/* Copies and verifies the records that an open source of any kind has beyond the copy. After
 * TALLY_OK, readers see the source's checkpoint. *ret_result is as from audit_run(): its counts
 * are those of this call, and `resumed` records had been verified before. result->err is
 * TALLY_OK for a failure that is no fault of the log, but result->diag always has the cause.
 * Errors: those of audit_run() and export_extend(), such as TALLY_E_SPLIT_VIEW (the log does
 * not extend the copy) and TALLY_E_STALE (it is shorter); TALLY_E_LOST (a recovery dropped
 * records of the copy). */
TALLY_NODISCARD enum tally_err mirror_update(struct mirror *mirror, struct source *source,
                                             struct audit_result *ret_result);

/* Returns the number of visible records, or 0. Thread-safe. */
uint64_t mirror_size(struct mirror *mirror);
/* Likewise, but first waits until it differs from `size`, for at most `timeout_ms`. */
uint64_t mirror_wait(struct mirror *mirror, uint64_t size, uint64_t timeout_ms);

/* The numbers of records that a mirror has fetched, and has replayed. */
struct mirror_progress {
    uint64_t copied, verified;
};
/* Returns how far the mirror is, for a progress bar. Thread-safe. */
struct mirror_progress mirror_progress_of(struct mirror *mirror);

/* ---- readers ---- */

/* A reader sees the log up to one verified checkpoint, however far the mirror advances. It
 * belongs to one thread at a time, opens in under a millisecond, holds no lock between calls,
 * and caches a few MiB.
 *
 * Every function below can fail with TALLY_E_IO, TALLY_E_NO_MEMORY, TALLY_E_CORRUPT (the folder
 * is damaged; the next update repairs it) and TALLY_E_STALE (the state was rebuilt, or
 * the copy was replaced after a recovery). Close the reader and its replays then, and open
 * another later. */
struct mirror_reader;

/* Errors: TALLY_E_BUSY (nothing is visible yet; `diag` has the progress), and the follower's
 * error while the nodes' log contradicts the copy. */
TALLY_NODISCARD enum tally_err mirror_reader_open(struct mirror *mirror,
                                                  struct mirror_reader **ret_reader,
                                                  struct tally_diag *diag);
/* Moves the reader to the newest verified checkpoint, which extends its previous one. Its
 * replays stay valid. Errors: as for mirror_reader_open(). */
TALLY_NODISCARD enum tally_err mirror_reader_refresh(struct mirror_reader *reader,
                                                     struct tally_diag *diag);
void mirror_reader_close(struct mirror_reader *reader); /* NULL is accepted */

/* Returns the reader's checkpoint, valid until the next refresh. The source of the copy checked
 * it against its trust file, if it had one. It may lack outside witnesses. */
const struct export_checkpoint *mirror_checkpoint(const struct mirror_reader *reader);
uint64_t mirror_reader_size(const struct mirror_reader *reader);
/* Returns the nodes of the checkpoint's tree, for merkle_prove_inclusion(),
 * merkle_prove_consistency() and merkle_root_at(). Its errors go to `diag`. They
 * are read from the tiles unchecked, so verify a proof against the checkpoint. */
struct merkle_reader mirror_tree(struct mirror_reader *reader, struct tally_diag *diag);
/* Returns the proofs of the membership changes, as source_links() does, in the arena. */
struct links mirror_links(const struct mirror_reader *reader, struct arena *arena);

/* Decodes a record into the arena. It is checked against the checkpoint.
 * Error: TALLY_E_NOT_FOUND (it is beyond the checkpoint). */
TALLY_NODISCARD enum tally_err mirror_record(struct mirror_reader *reader, uint64_t index,
                                             struct arena *arena, struct replay_item *ret_item,
                                             struct tally_diag *diag);
/* Finds the record of the allowed or denied event with this hash. Error: TALLY_E_NOT_FOUND. */
TALLY_NODISCARD enum tally_err mirror_find_event(struct mirror_reader *reader,
                                                 const struct tally_hash *event_hash,
                                                 uint64_t *ret_index, struct tally_diag *diag);
/* Counts the records whose time is before `time_ms`. That is never inside a batch. */
TALLY_NODISCARD enum tally_err mirror_count_before(struct mirror_reader *reader,
                                                   uint64_t time_ms, uint64_t *ret_count,
                                                   struct tally_diag *diag);

/* ---- indexes ---- */

/* The indexes list allowed and denied events. A truncated event has a subject, the type 0, and
 * nothing else. terms.c extracts the terms; to add an index, add it there and here. */
enum mirror_index {
    MIRROR_SUBJECT,       /* `text` is the event's subject */
    MIRROR_TYPE,          /* `type` is its type */
    MIRROR_INPUT_HASH,    /* it refers to `hash`, as formats/event/event_inputs.h defines */
    MIRROR_INPUT_SUBJECT, /* it refers to the subject `text` in the same sense */
    /* `hash` is that of a document that it names (formats/event/event_documents.h), or that it
     * lists as an erasure. */
    MIRROR_DOCUMENT,
    MIRROR_KEY,     /* it is allowed, and introduces the key whose id is `hash` */
    MIRROR_ADVERSE, /* it has no term, and may begin late; use mirror_find_adverse() */
};

/* Set `index` and the term that it needs. The other members may be zero. */
struct mirror_query {
    enum mirror_index index;
    const char *text;
    bool prefix; /* match every term that begins with `text`, such as "model/m/" */
    const struct tally_hash *hash;
    uint32_t type;     /* enum event_type; with another index, a filter unless it is 0 */
    bool allowed;      /* omit denied events */
    uint64_t from, to; /* only records from <= index < to; a `to` of 0 is the reader's size */
    uint32_t limit;    /* only the first so many; 0: all. A prefix reads all matches anyway. */
};
struct mirror_match {
    uint64_t index;
    uint16_t type;
    bool allowed;
};
struct mirror_matches {
    struct mirror_match *items; /* ascending by index, each record once */
    size_t count;
};
/* Lists the matching records in the arena. The cost depends on the records with this term from
 * query->from on, and not on the size of the log. */
TALLY_NODISCARD enum tally_err mirror_find(struct mirror_reader *reader,
                                           const struct mirror_query *query,
                                           struct arena *arena,
                                           struct mirror_matches *ret_matches,
                                           struct tally_diag *diag);

/* ---- private replays ---- */

/* Opens a private replay with the state after the first `size` records, from 1 to the reader's
 * size. If that is inside a batch, the replay stops before the batch; see replay_size(). At
 * the reader's size, it shares the state that the last update computed. Otherwise it costs a
 * replay of about 1,000 records and a batch at most, and some 5 MiB.
 *
 * Every function of ledger/replay/replay.h works on it, and replay_close() closes it. It writes
 * only to its own memory, and verifies no signatures. `sink` may be NULL; its `signature` is
 * not used, and its `decision` gets only records from replay_size() on.
 *
 * replay_prove_stories() and replay_prove_answer() work while the replay is at the size of one
 * of the last few verified checkpoints, usually 32. Otherwise they fail with TALLY_E_BUSY;
 * refresh the reader, and replay to its size. */
TALLY_NODISCARD enum tally_err mirror_replay_at(struct mirror_reader *reader, uint64_t size,
                                                const struct replay_sink *sink,
                                                struct ledger_replay **ret_replay,
                                                struct tally_diag *diag);
/* Receives a record after it was pushed, like audit_sink.record. The item is valid until the
 * call for the last record of its batch has returned. */
typedef enum tally_err mirror_visit(void *context, const struct replay_item *item);
/* Pushes further records into a private replay until it has at least `size`, which is at most
 * the reader's size, and no batch is incomplete. Its memory stays bounded however far it goes.
 * `visit` may be NULL; its error is returned. After any error, close the replay. */
TALLY_NODISCARD enum tally_err mirror_replay_to(struct mirror_reader *reader,
                                                struct ledger_replay *replay, uint64_t size,
                                                mirror_visit *visit, void *context,
                                                struct tally_diag *diag);

/* ---- failures and breaches ---- */

/* Lists the indexes of the failures and breaches (struct replay_sink) before record `size`, in
 * the arena. If an earlier release saved the state, the first call replays the records of that
 * time, and passes them to `visit`, which may be NULL; its error is returned. */
TALLY_NODISCARD enum tally_err mirror_find_adverse(struct mirror_reader *reader, uint64_t size,
                                                   mirror_visit *visit, void *context,
                                                   struct arena *arena,
                                                   struct mirror_matches *ret_matches,
                                                   struct tally_diag *diag);

#endif
