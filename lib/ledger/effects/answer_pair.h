/* answer_pair - Answers one question without and with an event, and avoids the work where the
 * event cannot change the answer. It belongs to one thread. */
#ifndef LEDGER_EFFECTS_ANSWER_PAIR_H
#define LEDGER_EFFECTS_ANSWER_PAIR_H

#include "governance/eligibility/eligibility.h"
#include "ledger/effects/overlay.h"

struct answer_pair {
    bool computed; /* false: the answers are the same, and are not set */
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

/* Set pairs->pair for a question that has a root, an environment, a time and perhaps a model.
 * With `always`, both answers are computed even if they are the same. Errors: those of
 * consistent_read(); TALLY_E_BUSY also if the overlay is out of date. */
TALLY_NODISCARD enum tally_err answer_pairs_find(struct answer_pairs *pairs,
                                                 const struct eligibility_question *question,
                                                 bool always);

#endif
