/* lease - Decides how long a watched yes lasts, and what its watcher is told.
 *
 * A confirmation renews the lease. The module has no clock, no I/O and no threads. Times are in
 * milliseconds; `now_ms` and `sent_ms` come from a clock that counts suspension, and `wall_ms`
 * is since 1970. */
#ifndef WATCH_LEASE_H
#define WATCH_LEASE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/gate.h>

enum {
    /* The longest planned turn at one node. A faulty node can add three seconds, so three
     * faulty nodes in a row take less than 30 seconds. */
    LEASE_TURN_MS = 5000,
    LEASE_TURN_MS_MIN = 100,
    LEASE_RETRY_TURNS = 5,            /* a turn is this much shorter after a failure */
    LEASE_GRACE_MS = 2000,            /* after `valid_until_ms`, for a node's no or renewal */
    LEASE_REFUSED_MS = 5000,          /* after lease_is_refusal(), for another node's yes */
    LEASE_REPEAT_MS = 10 * 60 * 1000, /* between notes about one kind of misbehaviour */
    LEASE_NOTES_MAX = 4,              /* unread notes; the oldest makes way */
    LEASE_FAILURE_KINDS = 64,
};

/* A place in the ledger's history. A recovered ledger is newer than the lost one, even if it
 * has fewer records. */
struct lease_position {
    uint64_t recovered_ms, size;
};

/* What a lease needs to know about a yes. */
struct lease_yes {
    bool proven; /* it has a valid status proof, which may cover only a part of the question */
    struct lease_position position; /* if unproven, only the size that the node claims */
    uint64_t valid_until_ms;        /* wall time; 0: none */
    struct tally_hash summary;      /* differs if the watcher must be told */
    struct tally_hash answer;       /* the same, but without whether it is verified */
    bool large;                     /* its status proof exceeds PROOF_LIMIT_SMALL */
};
struct lease_yes lease_yes_of(const struct tally_gate_result *yes);

struct lease {
    uint64_t max_age_ms;
    uint64_t until_ms; /* the end of the lease, unless it is renewed */
    struct lease_yes yes;
    struct lease_position newest; /* of the proven answers so far */
    enum tally_err failure;       /* since the last confirmation; TALLY_OK: none */
    struct tally_diag why;        /* of that failure */
    bool troubled;                /* the watcher was told of a failure, but not of its end */
    bool outage_told;
    bool unchanged; /* nothing since the last confirmation suggests another answer */
    uint64_t quiet_until_ms[LEASE_FAILURE_KINDS]; /* by error code */
    struct tally_diag notes[LEASE_NOTES_MAX];
    size_t notes_count;
};

/* Starts a lease. `cached_age_ms` is NULL, or the age of a yes that came from the cache. */
void lease_begin(struct lease *lease, const struct lease_yes *yes, uint64_t max_age_ms,
                 const uint64_t *cached_age_ms, uint64_t now_ms);

enum lease_news {
    LEASE_REFUSED, /* the yes is older than an earlier one, which counts as a failure */
    LEASE_SAME,
    LEASE_CHANGED,
};
/* Takes a yes for a request that was sent at `sent_ms`. */
enum lease_news lease_confirm(struct lease *lease, const struct lease_yes *yes,
                              uint64_t sent_ms);
/* Returns true if the nodes refuse access, or are too old for the question. The maximum age
 * does not cover such a failure, because waiting does not end it. */
static inline bool lease_is_refusal(enum tally_err err)
{
    return err == TALLY_E_ACCESS || err == TALLY_E_LEVEL;
}
/* Takes the failure of a request that was sent at `sent_ms`. A refusal shortens the lease. */
void lease_fail(struct lease *lease, enum tally_err err, const char *why, uint64_t sent_ms);

/* Takes a node's unproven answer, or NULL if none came. It never renews the lease. */
void lease_hear(struct lease *lease, const struct tally_answer *answer);
/* Returns true if a turn that begins now must confirm the yes. A yes with a large proof waits
 * for half of the maximum age, provided that nodes keep giving the same answer. */
bool lease_is_due(const struct lease *lease, uint64_t now_ms);

/* Returns true if a node with `size` records has a later state than the confirmed one. */
bool lease_precedes(const struct lease *lease, uint64_t size);

/* Returns TALLY_OK and the time until the next deadline, or the error of tally_watch_next(). */
TALLY_NODISCARD enum tally_err lease_check(const struct lease *lease, uint64_t now_ms,
                                           uint64_t wall_ms, uint64_t *ret_left_ms,
                                           struct tally_diag *diag);
/* Returns the time to spend at one node before the next confirmation. */
uint32_t lease_turn_ms(const struct lease *lease, uint64_t wall_ms);
/* Returns the timeout of a confirmation if the gate may fail open. A lapse without a failure
 * counts as an outage, so the first failure must come before the end of the lease. */
uint32_t lease_timeout_ms(const struct lease *lease, uint64_t now_ms);

/* Queues a note for the operator, and takes the oldest one. `ret_note` may be NULL. */
void lease_note(struct lease *lease, const char *what, const char *why);
bool lease_take_note(struct lease *lease, struct tally_diag *ret_note);

#endif
