/* view - what a policy is asked with: persons, approvals and facts about the subject. */
#ifndef GOVERN_VIEW_H
#define GOVERN_VIEW_H

#include "governance/rules/govern.h"

/* What the policy in force, or one that is being published, needs to know is facts->view. When
 * there are more persons than it holds, the event is facts->facts.governed.too_many; from
 * feature level 3 on the last ones are left out, and a test by one of them is nobody's. */
TALLY_NODISCARD enum tally_err view_gather(const struct govern *govern,
                                           const struct batch *batch, const struct event *event,
                                           struct facts *facts, const struct policy *policy);

/* ---- one view in the making; what the files of view_gather() share ---- */

struct view_maker {
    const struct entries *entries;
    const struct govern *govern;
    const struct event *event;
    const struct policy *policy;
    struct facts *facts;
    struct facts_view *to;
    const char *version; /* the one that the event is about; NULL: none */
    struct about about;  /* of the subject */
    struct about judged; /* of the version */
    struct about model;  /* of the model that subject or version belongs to */
    bool crowded;        /* somebody found no place among the persons */
};

/* A text in the arena; "" and *err without memory. */
const char *view_text(struct view_maker *maker, struct bytes bytes, enum tally_err *err);
/* Where this principal stands in the list; POLICY_NOBODY when it is not registered, or there is
 * no place left: then the facts say so. */
TALLY_NODISCARD enum tally_err view_person(struct view_maker *maker, const char *id,
                                           uint8_t *ret_place);
/* A principal, and the person who answers for it, into a set. */
TALLY_NODISCARD enum tally_err view_party(struct view_maker *maker, const char *id,
                                          uint64_t *set);
/* The same for several. */
TALLY_NODISCARD enum tally_err view_parties(struct view_maker *maker, const struct bytes *ids,
                                            uint32_t count, uint64_t *set);

/* Do all results that the request lists still stand? Approvers judged them together: when one
 * falls, their approvals do. After view_results(). */
bool view_evidence_stands(const struct facts *facts);

/* view_request.c: results about the bytes of the version, and who gave them. */
TALLY_NODISCARD enum tally_err view_results(struct view_maker *maker);
/* What a request, and the approvals that a transition relies on, add. After view_results. */
TALLY_NODISCARD enum tally_err view_request(struct view_maker *maker);

#endif
