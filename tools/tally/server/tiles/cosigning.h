/* cosigning - Collects the cosignatures of outside witnesses for the members' notes, and
 * publishes those notes that then satisfy the whole trust file as the folder's `checkpoint`.
 *
 * Each witness has a thread, and one more thread publishes. No function waits for a witness,
 * except that cosigning_close() waits for the requests in flight. submit_rounds.h and
 * submit_policy.h make the decisions. Thread-safe. */
#ifndef TILES_COSIGNING_H
#define TILES_COSIGNING_H

#include <stdio.h>

#include "base/buffer.h"
#include "formats/note/cosignature.h"
#include "formats/note/trust.h"
#include "log/mirror/folder.h"
#include "output/output.h"
#include "server/tiles/cosigning_policy.h"

/* The pointers must stay valid until cosigning_close(). */
struct cosigning_options {
    struct output *output; /* for messages */
    struct tile_folder *folder;
    const char *ca_file;  /* NULL: the system's authorities */
    uint64_t interval_ms; /* between offers; the first backoff is no longer */
    uint64_t timeout_ms;  /* of one request */
    uint64_t resubmit_ms; /* see struct cosigning_timing */
};

struct cosigning;

/* Starts to serve the outside witnesses that have a URL in `trust`, which is copied.
 * *ret_cosigning is NULL if there are none. Errors: TALLY_E_INVALID (too many of them, a URL,
 * or an unreadable `ca_file`), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err cosigning_open(const struct cosigning_options *options,
                                              const struct trust *trust,
                                              struct cosigning **ret_cosigning,
                                              struct tally_diag *diag);
/* Returns a hash of the outside witnesses and of the quorums of those that have a URL. If it
 * changes, open a new `struct cosigning`. A change of the members does not change it. */
struct tally_hash cosigning_digest(const struct trust *trust);
/* Notes the time of the ledger's newest recovery, or 0. Call it before each offer. */
void cosigning_recovered(struct cosigning *cosigning, uint64_t recovered_ms);
/* Offers the folder's `latest` note, and the trust file of the members that signed it. Call it
 * after each successful update from the cluster, even if nothing is new. It copies what it
 * needs. Errors: those of trust_check_members(). */
TALLY_NODISCARD enum tally_err cosigning_offer(struct cosigning *cosigning,
                                               const struct trust *trust, struct bytes note,
                                               struct tally_diag *diag);
/* Writes metrics in the Prometheus text format. NULL is accepted. */
void cosigning_metrics(struct cosigning *cosigning, FILE *out);
/* NULL is accepted. */
void cosigning_close(struct cosigning *cosigning);

/* ---- rounds ---------------------------------------------------------------------------- */

/* The scheduler that decides which checkpoint each outside witness is sent,
 * and when a cosigned checkpoint is published.
 *
 * A round collects cosignatures for one note. Cosignatures of different sizes cannot be
 * combined, and a witness never goes back to a smaller size. If every witness took the newest
 * note, slow witnesses of a fast log might therefore never sign the same one. So the oldest
 * round, the target, stays open until it or a later round has the quorum, and each witness is
 * sent the open rounds in order. The newest round is always open too, so a slow witness delays
 * no other. A witness that has passed the target without cosigning it keeps one later round
 * open.
 *
 * The scheduler does no I/O and reads no clock; times are monotonic milliseconds. Sets of peers
 * are bit masks. It is not thread-safe. */

#define COSIGNING_NEVER UINT64_MAX

struct cosigning_round {
    uint64_t number;     /* unique, and not 0 */
    uint64_t size;       /* of the tree */
    struct buffer *note; /* the members' note */
    uint64_t quorums;    /* bit s is set if the members and the set s of peers are a quorum */
    uint32_t cosigned;   /* the set of peers that have an entry in `cosignatures` */
    uint8_t cosignatures[TRUST_SUBMITTED_MAX][COSIGNATURE_BYTES];
    uint64_t opened_ms;  /* or when it became the target */
    uint64_t publish_ms; /* the end of the grace period; 0: there is no quorum yet */
    bool published;
    uint32_t published_set; /* the value of `cosigned` at that time */
};

/* Set `timing` and `count`, and zero the rest. */
struct cosigning_rounds {
    struct cosigning_timing timing;
    uint32_t count; /* of peers, at most TRUST_SUBMITTED_MAX */
    struct cosigning_peer peers[TRUST_SUBMITTED_MAX];
    uint64_t kept[TRUST_SUBMITTED_MAX]; /* the number of the round that each peer keeps open */
    uint32_t open_count;
    struct cosigning_round
        open[TRUST_SUBMITTED_MAX + 2]; /* in order; the first is the target */
    uint64_t changes;                  /* counts the rounds that were opened or closed */
};

/* Opens a round with the `size`, `note` and `quorums` of `round`, unless its tree is no larger
 * than that of the newest round. The scheduler takes its own reference to the note. */
void cosigning_rounds_offer(struct cosigning_rounds *rounds,
                            const struct cosigning_round *round, uint64_t now_ms);

/* Returns the round that a peer must be sent now. Otherwise it returns NULL, and *ret_wake_ms
 * is the time to ask again if nothing else changes. */
const struct cosigning_round *cosigning_rounds_pick(const struct cosigning_rounds *rounds,
                                                    uint32_t peer, uint64_t now_ms,
                                                    uint64_t *ret_wake_ms);
/* Adds a verified cosignature to the round with this number, if that round is still open. */
void cosigning_rounds_cosigned(struct cosigning_rounds *rounds, uint32_t peer, uint64_t number,
                               const uint8_t cosignature[COSIGNATURE_BYTES]);

/* Advances the rounds; call it after every change. It returns a round that must be published
 * now, and counts it as published. The sizes of these rounds never decrease. Otherwise it
 * returns NULL, and *ret_wake_ms is the time to call again if nothing else changes. */
const struct cosigning_round *cosigning_rounds_step(struct cosigning_rounds *rounds,
                                                    uint64_t now_ms, uint64_t *ret_wake_ms);
/* Releases the notes. */
void cosigning_rounds_free(struct cosigning_rounds *rounds);

#endif
