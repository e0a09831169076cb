#include "governance/rules/release/votes.h"

#include "formats/event/level.h"
#include "governance/authority/person.h"

/* Gather the policy's view of the transition to which a request or a vote leads. */
static enum tally_err view_transition(const struct govern *govern, const struct batch *batch,
                                      const struct event *event, struct facts *facts)
{
    struct event transition = *event;

    transition.type = EVENT_STAGE_TRANSITIONED;
    transition.refs_count = 0;
    transition.bytes = (struct bytes){0};
    return view_gather(govern, batch, &transition, facts, &govern->policy.policy);
}

/* A request that accepts no more votes is replaced instead of repeated. This must not change
 * the decision about the event. */
static enum tally_err gather_repeated(const struct govern *govern, const struct batch *batch,
                                      const struct event *event, struct facts *facts)
{
    const bool too_many = facts->facts.governed.too_many;
    const enum tally_err err = view_transition(govern, batch, event, facts);

    facts->facts.governed.too_many = too_many;
    if (err == TALLY_OK) facts->repeats = view_evidence_stands(facts);
    return err;
}

/* Evaluate the transition as if only this person had voted. Its actor is not known yet. */
enum tally_err votes_gather(const struct govern *govern, const struct batch *batch,
                            const struct event *event, struct facts *facts)
{
    struct policy_view *view = &facts->view.view;
    const struct policy_approval vote = {.meaning = POLICY_MEANING_APPROVE,
                                         .time_ms = govern->time_ms};
    enum tally_err err;

    if (govern->policy.version == 0) return TALLY_OK;
    if (event->type == EVENT_APPROVAL_REQUESTED && facts->repeats)
        return gather_repeated(govern, batch, event, facts);
    if (event->type != EVENT_APPROVAL_GRANTED ||
        facts->governance.level < LEVEL_STATUS_PROOFS ||
        facts->facts.stage.request != DECIDE_REQUEST_OPEN)
        return TALLY_OK;
    err = view_transition(govern, batch, event, facts);
    if (err != TALLY_OK || facts->facts.governed.too_many) return err;
    view->deployers = 0;
    view->unknown |= FACT_ACTOR_KIND;
    facts->facts.stage.evidence_fallen = !view_evidence_stands(facts);
    facts->facts.stage.vote_void = !policy_vote_counts(&govern->policy.policy, view, &vote);
    return TALLY_OK;
}

enum tally_err votes_roles_kept(struct view_maker *maker, const struct approval *approval,
                                uint8_t position, uint64_t *ret_roles)
{
    const struct policy_person *person = &maker->to->persons[position];
    struct principal *principal = &maker->to->person;
    bool found = false, known = false;
    uint64_t roles = 0;
    enum tally_err err = principal_get(maker->entries, person->id, &found, principal);

    if (err == TALLY_OK)
        err = compromise_check_principal(maker->entries, &maker->facts->compromises, principal,
                                         &known);
    for (uint32_t i = 0; i < principal->roles_count && err == TALLY_OK; i++) {
        const struct held_role *role = &principal->roles[i];
        uint64_t since = 0;

        if (!role_covers(role->scope, maker->event->subject)) continue;
        err = role_since_get(maker->entries, approval->by, role, &since);
        if (since <= approval->index) roles |= role_bit(maker->policy, role);
    }
    roles &= person->roles; /* drop the roles that have expired */
    *ret_roles = found && principal->reinstated_index <= approval->index ? roles : 0;
    return err;
}

enum tally_err votes_kept(struct view_maker *maker, const struct approval *approval,
                          uint8_t position, bool *ret_kept)
{
    const struct policy_approval vote = {
        .person = position, .meaning = POLICY_MEANING_APPROVE, .time_ms = approval->time_ms};
    struct policy_person *person = &maker->to->persons[position];
    const uint64_t roles = person->roles;
    const enum tally_err err = votes_roles_kept(maker, approval, position, &person->roles);

    *ret_kept = policy_vote_counts(maker->policy, &maker->to->view, &vote);
    person->roles = roles;
    return err;
}
