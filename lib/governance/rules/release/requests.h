/* requests - Determines whether an approval request is still open. It also judges votes and
 * comments, and finds the decisions about versions with the same behaviour.
 *
 * The rules and the list of pending requests both ask it. From feature level 5 on, a version
 * has at most one open request for an environment: the one that its stage names. Errors and
 * threads are as in govern.h. */
#ifndef RELEASE_REQUESTS_H
#define RELEASE_REQUESTS_H

#include "governance/rules/govern.h"
#include "governance/rules/release/stages.h"
#include "governance/rules/view.h"
#include "governance/state/value.h"

/* If several apply, the first one is reported. */
enum request_end {
    REQUEST_END_NONE,       /* it is open */
    REQUEST_END_CLOSED,     /* it was rejected, withdrawn or used */
    REQUEST_END_SUPERSEDED, /* by a newer request, approval, withdrawal or rejection */
    REQUEST_END_EXPIRED,
    REQUEST_END_POLICY, /* the policy in force was published after it */
};

/* Judge a request of `version` at govern->time_ms, under govern->policy and this feature
 * level. The results that it lists are not examined. */
TALLY_NODISCARD enum tally_err requests_end(const struct govern *govern, uint32_t level,
                                            const char *version, const struct request *request,
                                            enum request_end *ret_end);
/* Load the request that the event names, and set facts->facts.stage.request by its end. */
govern_step requests_gather_named;
/* Is this the digest of the policy in force, or zeros while none is? */
bool requests_policy_same(const struct govern *govern, const struct tally_hash *digest);

/* ---- twins ----------------------------------------------------------------------------- */

/* Finds the decisions about the versions of one model that have the same behaviour.
 *
 * From feature level 5 on, a rejection or a withdrawal of an approval covers all of them. A
 * version is its own twin. Results live in entries->arena; errors are those of the entries. */

/* The record of the newest finding against a twin for this environment; 0 if there is none.
 * `kinds` is a set of 1 << enum finding_kind. */
TALLY_NODISCARD enum tally_err twins_newest_finding(const struct entries *entries,
                                                    const char *version,
                                                    struct bytes environment, uint32_t kinds,
                                                    uint64_t *ret_index);
/* The twins that are approved in the environment. */
TALLY_NODISCARD enum tally_err twins_approved(const struct entries *entries,
                                              const char *version, struct bytes environment,
                                              struct names *ret_twins);

/* ---- votes ----------------------------------------------------------------------------- */

/* Decides whether a person's vote for an approval request counts, from feature level 3
 * on.
 *
 * When a vote is cast, the check covers only this person's role and exclusions and the results
 * that the request lists. It ignores the number of other votes and any delay. Until a
 * transition uses the vote, the vote can become invalid, and it then stays invalid. After the
 * transition, these conditions no longer affect the approval. */

/* approval.granted: set facts->facts.stage.vote_void if the vote would not count. Uses
 * facts->view as scratch space. */
govern_step votes_gather;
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
/* Has this vote of the view lapsed, even if no clause asks for it? */
bool votes_has_lapsed(const struct policy_view *view, const struct policy_approval *vote);
/* Does the promotion list the vote in record `index`, and does the policy accept it? */
bool votes_is_counted(const struct facts *facts, uint64_t index);
/* An allowed stage.transitioned that names a request: set facts->request.counted. */
TALLY_NODISCARD enum tally_err votes_mark_counted(struct facts *facts);

/* ---- comments -------------------------------------------------------------------------- */

/* Implements the rules for approval.commented: questions about an open request, and
 * their answers.
 *
 * A comment changes only its writer's count of comments, which no other rule reads. It thus
 * cannot affect a vote, a request, a separation of duties or eligibility. No policy decides it,
 * so that it works under policies that are older than the type. Errors and threads are as in
 * govern.h. */

govern_step comments_gather;
govern_const_step comments_change;

#endif
