/* outbox - A durable first-in, first-out file of signed batches that are not yet
 * recorded.
 *
 * A batch is on disk before outbox_add() returns, and outbox_done() removes the oldest batches.
 * The file also stores the newest verified checkpoint, so that a ledger that has lost records
 * is detected even after a restart.
 *
 * The file has a 512-byte header, followed by frames. A frame has the batch's size (u32), a
 * time (u64), the `loose` flag (u8), the batch, and a checksum: the first 8 bytes of the
 * SHA-256 of the preceding fields. Numbers are big-endian. A batch with a note is preceded by a
 * zero byte, the note's size (u32) and the note, which the frame's size includes. No batch
 * begins with a zero byte, so a release that knows no notes refuses to send it.
 *
 * After a crash, a truncated last frame is dropped; its batch had not been accepted. A batch
 * that was already recorded may be sent again, which is harmless because appends are
 * idempotent.
 *
 * Only one thread may use an outbox at a time. The file is locked for one process, and a forked
 * child does not share the lock. */
#ifndef RECORDER_OUTBOX_H
#define RECORDER_OUTBOX_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/verify.h>

#include "base/bytes.h"

#define OUTBOX_REFUSED ".refused"

struct outbox;

/* The size and root of a tree; size 0: none. */
struct outbox_seen {
    uint64_t size;
    struct tally_hash root;
};

struct outbox_batch {
    struct bytes bytes;
    uint64_t time_ms;  /* when the batch was accepted, since 1970 */
    bool loose;        /* its events may be regrouped into other batches */
    struct bytes note; /* of an event that was drafted offline; otherwise empty */
};

/* Returns the length of `path` without the ending OUTBOX_REFUSED. */
size_t outbox_stem_size(const char *path);

/* Opens the outbox for a ledger, creating the file if necessary. `size_max` limits the file's
 * growth; an existing file may be larger.
 *
 * The errors are TALLY_E_IO, TALLY_E_NO_MEMORY and these:
 *   TALLY_E_BUSY          Another process is using the file.
 *   TALLY_E_WRONG_LEDGER  The file belongs to a different ledger.
 *   TALLY_E_CORRUPT       A frame in the middle is damaged. The file is left unchanged.
 *   TALLY_E_MALFORMED     The file is not an outbox. */
TALLY_NODISCARD enum tally_err outbox_open(const char *path, const struct tally_hash *ledger_id,
                                           uint64_t size_max, struct outbox **ret_outbox,
                                           struct tally_diag *diag);
void outbox_close(struct outbox *outbox); /* keeps pending batches; NULL is accepted */

/* Appends a batch. Errors: TALLY_E_BUSY (the file is full), TALLY_E_TOO_LARGE (with its note),
 * TALLY_E_IO. After an error, the batch is not in the outbox. */
TALLY_NODISCARD enum tally_err outbox_add(struct outbox *outbox,
                                          const struct outbox_batch *batch,
                                          struct tally_diag *diag);
/* Removes the `count` oldest batches, which are recorded, and stores the checkpoint `seen`. */
void outbox_done(struct outbox *outbox, uint32_t count, const struct outbox_seen *seen);
/* Saves a batch that the ledger refused in a second outbox, PATH.refused. If this outbox
 * already is such a file, the batch is appended to its own end. */
TALLY_NODISCARD enum tally_err outbox_refuse(struct outbox *outbox,
                                             const struct outbox_batch *batch,
                                             struct tally_diag *diag);
/* Moves the batches that `selects` to PATH.refused, and keeps the order of the others. It lifts
 * the size limit. After an error or a crash, some batches may be in the files twice. Errors:
 * those of outbox_add(). */
typedef bool outbox_select(void *context, const struct outbox_batch *batch);
TALLY_NODISCARD enum tally_err outbox_refuse_some(struct outbox *outbox, outbox_select *selects,
                                                  void *context, struct tally_diag *diag);
/* Discards the stored checkpoint, so that the ledger's current history is trusted. */
TALLY_NODISCARD enum tally_err outbox_forget(struct outbox *outbox, struct tally_diag *diag);
uint64_t outbox_waiting(const struct outbox *outbox); /* the size of the pending frames */

/* Calls `visit` for each batch in a file, oldest first. Another process may be using the file.
 * `ret_ledger_id`, `ret_seen` and `visit` may be NULL. If `visit` returns an error, the
 * function stops and returns it. The other errors are those of outbox_open(), and
 * TALLY_E_NOT_FOUND. */
typedef enum tally_err outbox_visit(void *context, const struct outbox_batch *batch);
TALLY_NODISCARD enum tally_err outbox_read(const char *path, struct tally_hash *ret_ledger_id,
                                           struct outbox_seen *ret_seen, outbox_visit *visit,
                                           void *context, struct tally_diag *diag);

#endif
