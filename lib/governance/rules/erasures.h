/* erasures - erasure.*, hold.*, retention.set, and holds on the subject of any event: what is
 * kept off the ledger, committed to by salted hashes, when it has to be destroyed, and when it
 * must not be. */
#ifndef GOVERN_ERASURES_H
#define GOVERN_ERASURES_H

#include <stdbool.h>
#include <tally/err.h>

struct event;
struct facts;
struct failures;
struct govern;

struct decide_erasure {
    bool known;      /* erasure.requested: an event of this subject committed to all of it;
                       * erasure.executed: the request is one of this subject, for all of it */
    bool there;      /* none of it was destroyed before */
    bool early;      /* for some of it the time in its commitment has not come */
    bool held;       /* a hold covers the subject */
    bool retained;   /* it is to be kept for longer */
    bool holds_full; /* hold.placed: the scope has as many holds as one can have */
    bool shorter;    /* retention.set: the subject is said to be kept for longer already */
};

TALLY_NODISCARD enum tally_err erasures_gather(struct govern *govern, const struct event *event,
                                               struct facts *facts);
void erasures_decide(const struct decide_erasure *erasure, const struct event *event,
                     struct failures *failures);
TALLY_NODISCARD enum tally_err erasures_change(struct govern *govern, const struct event *event,
                                               struct facts *facts);

#endif
