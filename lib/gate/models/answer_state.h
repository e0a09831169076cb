/* answer_state - What a gate knows about one question, and when it must ask again.
 *
 * Invariants: only a check gives or renews a yes, which lasts as long as its lease. A node's
 * unproven answer can end a yes or bring a check forward, and nothing else. A no that follows
 * from the files is not checked again until the answer of a node changes, so that an idle gate
 * reads none.
 *
 * The module has no I/O and no threads. Times are in milliseconds, from clock_boot_ms(). */
#ifndef MODELS_ANSWER_STATE_H
#define MODELS_ANSWER_STATE_H

#include <tally/enforcement.h>

#include "base/limits.h"
#include "gate/watch/lease.h"

/* How often a gate asks. */
struct pace {
    uint64_t max_age_ms;
    size_t questions;   /* it has so many, which share its connections */
    bool may_fail_open; /* after a yes has lapsed while its confirmation was waiting */
};

/* The cause of a no (struct tally_cause), in a form that owns nothing and may be copied. */
struct held_cause {
    char kind[32]; /* "" if only the assessment is known */
    char subject[LIMIT_SUBJECT_SIZE + 1], suite[LIMIT_SUBJECT_SIZE + 1];
    uint64_t record, deadline_ms;
};

/* A zeroed state has not been checked, and is due. */
struct answer_state {
    bool has_twin; /* the caller sets it if a stop here overrides the yes of another question */
    bool checked;
    bool had_yes;            /* since the last no, so the next check needs no files */
    bool leased;             /* the yes was still valid when it was last read */
    uint64_t due_ms;         /* of the next check; UINT64_MAX: none is planned */
    struct held_cause cause; /* while the assessment is a no */

    /* The other fields are private. */
    struct lease lease;
    struct tally_assessment yes;    /* the last one that renewed the lease */
    struct tally_assessment latest; /* that yes, or what has followed it */
    uint64_t size;                  /* the records that the last answer reflects */
    uint64_t earliest_ms;           /* of a check that is brought forward */
    uint64_t offer_size;            /* the records of the last node that answered yes */
    struct tally_hash offer;        /* the summary of that yes; zeros after a later no */
    struct tally_hash overruled;    /* a yes that the files have turned into a no, or zeros */
    unsigned mismatches;            /* consecutive checks that found other files */
};

/* Takes the outcome of a check that began at `sent_ms`. `result` is NULL after an error.
 * Returns true if the result is now the question's answer. */
bool answer_state_take(struct answer_state *state, struct pace pace,
                       struct tally_assessment found, const struct tally_gate_result *result,
                       uint64_t sent_ms);
/* Takes the answer in a node's own state. Returns true if that is a new no. */
bool answer_state_hear(struct answer_state *state, const struct tally_answer *answer);
/* Returns lease_timeout_ms() for a check that begins now. */
uint32_t answer_state_timeout_ms(const struct answer_state *state);
/* Has a yes confirmed soon. With `forgets_position`, a proof of fewer records is acceptable. */
void answer_state_doubt(struct answer_state *state, bool forgets_position);
/* Allows further checks of files that had changed. */
void answer_state_retry(struct answer_state *state);
/* Is it a no that overrides the yes of a twin? */
bool answer_state_is_stop(const struct tally_assessment *found);
/* Returns what is known now, after it has ended a yes whose lease has run out. */
const struct tally_assessment *answer_state_read(struct answer_state *state, struct pace pace);

#endif
