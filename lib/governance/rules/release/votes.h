/* votes - does a person's yes to a request count? From feature level 3 on.
 *
 * When a vote is given, only this person is asked about: role, exclusions, and the results that
 * the request lists; never how many others voted, or how long that takes. Until a transition
 * uses the vote it can lose its ground, and is then gone for good. Afterwards the approval
 * stands by itself. */
#ifndef GOVERN_VOTES_H
#define GOVERN_VOTES_H

#include "governance/rules/view.h"

/* approval.granted: facts->facts.stage.vote_void says that it would not count. Uses facts->view
 * as room. */
TALLY_NODISCARD enum tally_err votes_gather(const struct govern *govern,
                                            const struct batch *batch,
                                            const struct event *event, struct facts *facts);
/* Has the person at this place of the view kept, since the vote, a role that makes it count? */
TALLY_NODISCARD enum tally_err votes_kept(struct view_maker *maker,
                                          const struct approval *approval, uint8_t place,
                                          bool *ret_kept);

#endif
