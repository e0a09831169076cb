/* view - Builds the input of a policy decision (struct policy_view): the persons, the approvals
 * and the facts about the subject. */
#ifndef GOVERN_VIEW_H
#define GOVERN_VIEW_H

#include "governance/rules/govern.h"

/* Fill facts->view for the policy in force, or for one that is being published. If there are
 * more persons than a view holds, facts->facts.governed.too_many is set. From feature level 3
 * on, the last persons are left out instead, and their results are attributed to nobody. */
TALLY_NODISCARD enum tally_err view_gather(const struct govern *govern,
                                           const struct batch *batch, const struct event *event,
                                           struct facts *facts, const struct policy *policy);

/* ---- shared by the files that implement view_gather() ---- */

struct view_maker {
    const struct entries *entries;
    const struct govern *govern;
    const struct event *event;
    const struct policy *policy;
    struct facts *facts;
    struct facts_view *to;
    const char *version;                   /* the one that the event is about; NULL: none */
    struct about about;                    /* of the subject */
    struct about judged;                   /* of the version */
    struct about model;                    /* of the model that subject or version belongs to */
    uint64_t votes[REQUEST_APPROVALS_MAX]; /* the records of the view's last approvals */
    uint32_t votes_count;
    bool crowded; /* a principal did not fit into the list of persons */
};

/* Copy a string into the arena. If memory runs out, set *err and return "". */
const char *view_text(struct view_maker *maker, struct bytes bytes, enum tally_err *err);
/* Find or add this principal in the list of persons. *ret_position is its index, or
 * POLICY_NOBODY if it is not registered or the list is full; the facts record a full list. */
TALLY_NODISCARD enum tally_err view_person(struct view_maker *maker, const char *id,
                                           uint8_t *ret_position);
/* Add a principal and its responsible person to a set. */
TALLY_NODISCARD enum tally_err view_party(struct view_maker *maker, const char *id,
                                          uint64_t *set);
/* The same for several. */
TALLY_NODISCARD enum tally_err view_parties(struct view_maker *maker, const struct bytes *ids,
                                            uint32_t count, uint64_t *set);

/* Do all results that the request lists still count? Approvers judged them together, so if one
 * stops counting, their votes do too. Call it on a complete view. */
bool view_evidence_stands(const struct facts *facts);
/* Since the vote in this record, was no earlier result retracted, and none followed by a
 * failure? Below feature level 5 only the listed results matter, and it is always true. */
bool view_vote_stands(const struct facts *facts, uint64_t vote_index);

/* Add the results for the version's artifact, and the principals that recorded them
 * (view_request.c). */
TALLY_NODISCARD enum tally_err view_results(struct view_maker *maker);
/* Add the versions in use and their results, if the version has results to compare with them.
 * Call it last, so that their recorders take no other person's position in the list. */
TALLY_NODISCARD enum tally_err view_baselines(struct view_maker *maker);
/* Add the facts about the request, and the votes that a transition relies on. Call it after
 * view_results(). */
TALLY_NODISCARD enum tally_err view_request(struct view_maker *maker);
/* Judge the results by the thresholds of the matching rules, and mark the votes that have
 * lapsed with their evidence. Call it after view_baselines(). */
void view_apply_limits(struct view_maker *maker);

#endif
