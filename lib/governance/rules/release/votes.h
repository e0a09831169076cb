/* votes - Decides whether a person's vote for an approval request counts, from feature level 3
 * on.
 *
 * When a vote is cast, the check covers only this person's role and exclusions and the results
 * that the request lists. It ignores the number of other votes and any delay. Until a
 * transition uses the vote, the vote can become invalid, and it then stays invalid. After the
 * transition, these conditions no longer affect the approval. */
#ifndef GOVERN_VOTES_H
#define GOVERN_VOTES_H

#include "governance/rules/view.h"

/* approval.granted: set facts->facts.stage.vote_void if the vote would not count. Uses
 * facts->view as scratch space. */
TALLY_NODISCARD enum tally_err votes_gather(const struct govern *govern,
                                            const struct batch *batch,
                                            const struct event *event, struct facts *facts);
/* The bits of the roles over the event's subject that the person at this index of the view has
 * held ever since the vote; none if the person was suspended in between. */
TALLY_NODISCARD enum tally_err votes_roles_kept(struct view_maker *maker,
                                                const struct approval *approval,
                                                uint8_t position, uint64_t *ret_roles);
/* Has the person at this index of the view held, ever since the vote, a role that makes it
 * count? */
TALLY_NODISCARD enum tally_err votes_kept(struct view_maker *maker,
                                          const struct approval *approval, uint8_t position,
                                          bool *ret_kept);

#endif
