/* grounds - what a new record rests on: whose signatures, and what made those count. It is kept
 * as the record's basis, and read when a key is said to be stolen (doubt.h). */
#ifndef GOVERN_GROUNDS_H
#define GOVERN_GROUNDS_H

#include <tally/err.h>

struct batch;
struct event;
struct facts;
struct govern;

/* facts->basis; NULL when nobody will ask. Errors: as entries. */
TALLY_NODISCARD enum tally_err grounds_gather(struct govern *govern, const struct batch *batch,
                                              const struct event *event, struct facts *facts);
/* Store the basis of an allowed event. */
TALLY_NODISCARD enum tally_err grounds_change(const struct govern *govern,
                                              const struct event *event,
                                              const struct facts *facts);

#endif
