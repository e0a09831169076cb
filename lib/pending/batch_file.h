/* batch_file - A pending file with several administrative events, which each key signs once.
 *
 * The file is a .pending file (pending/pending.h) whose Batch may have more than one event. A
 * signer must be able to read all that a signature covers, so the events are few, and of types
 * that have no documents but a principal's name. One thread at a time. */
#ifndef PENDING_BATCH_FILE_H
#define PENDING_BATCH_FILE_H

#include <tally/client.h>

#include "pending/pending.h"
#include "program/region.h"

enum { BATCH_FILE_EVENTS_MAX = 32 };

struct batch_file {
    struct region *region; /* borrowed; holds the events and the public keys */
    uint32_t count;
    struct bytes encoded[BATCH_FILE_EVENTS_MAX];
    struct event *events;
    /* The first event, which lists the signers of all, and the signatures of the whole batch.
     * It is only for pending_missing() and the functions that report its result. */
    struct pending signing;
    /* A delegation that the actor has signed in advance, and that the last signer records after
     * the events; or NULL. It travels through a server, but is no part of the .pending file. */
    const struct batch_file *sequel;
};

/* Begins a file without signatures; it borrows the events' bytes. Errors: those of
 * event_decode() and batch_check_event(), and TALLY_E_MALFORMED for an unsuitable type or
 * number of events. */
TALLY_NODISCARD enum tally_err batch_file_new(const struct bytes *events, uint32_t count,
                                              struct region *region,
                                              struct batch_file *ret_file,
                                              struct tally_diag *diag);
/* Is this a pending file with more than one event? */
bool batch_file_has_several(const char *path, struct region *region);
/* Reads a file and verifies its signatures; missing ones are not an error. Errors: those of
 * disk_read(), pending_parse() and batch_file_new(). */
TALLY_NODISCARD enum tally_err batch_file_read(const char *path, struct region *region,
                                               struct batch_file *ret_file,
                                               struct tally_diag *diag);
/* Parses the content of any .pending file: several administrative events, or one event of any
 * type. The result borrows from `text`. Errors: as above. */
TALLY_NODISCARD enum tally_err batch_file_parse(struct bytes text, struct region *region,
                                                struct batch_file *ret_file,
                                                struct tally_diag *diag);
/* Writes the file durably, with mode 0600. Errors: TALLY_E_IO, TALLY_E_NO_MEMORY, and
 * TALLY_E_CONFLICT if it exists and `replaces` is false. */
TALLY_NODISCARD enum tally_err batch_file_write(const char *path, const struct batch_file *file,
                                                bool replaces, struct tally_diag *diag);

/* Signs all events with `key`, unless that key has signed. Errors: TALLY_E_SIGNERS (the events
 * do not require this key), and those of the signer. */
TALLY_NODISCARD enum tally_err batch_file_sign(struct batch_file *file,
                                               const struct tally_signer *key,
                                               struct tally_diag *diag);
bool batch_file_is_signed(const struct batch_file *file);
/* Do both have the same events? */
bool batch_file_same(const struct batch_file *a, const struct batch_file *b);
/* Returns the encoded Batch. Its `data` is NULL if memory runs out. */
struct bytes batch_file_batch(const struct batch_file *file);
/* Likewise for the content of the .pending file. */
struct bytes batch_file_encode(const struct batch_file *file);
/* Adds the signatures that only `other` has, and borrows them. Both have the same events. */
void batch_file_merge(struct batch_file *file, const struct batch_file *other);

/* A node judges one event against the present ledger, so it also reports rules that an earlier
 * event of the batch will satisfy. Returns the outcome of events[at] without those rules; it is
 * `allowed` if no other rule has failed. */
struct tally_outcome batch_file_outcome(const struct event *events, uint32_t at,
                                        const struct tally_outcome *alone,
                                        struct region *region);

#endif
