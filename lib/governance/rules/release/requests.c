/* Decides whether an approval request is still open, whether a vote for it counts, and who may
 * comment on it (requests.h).
 *
 * From feature level 3 on, a vote is judged by the policy's view of the transition to which it
 * leads, and a newer policy ends a request. From level 4 on, so does a later approval or
 * withdrawal, so that old votes can neither renew an approval nor bring one back. From level 5
 * on, so do a request that replaces it, and a rejection or a withdrawal for a version of the
 * model with the same behaviour. These ends, like expiry, are derived on each reading. */
#include "governance/rules/release/requests.h"

#include "base/scoped.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "governance/authority/person.h"
#include "governance/rules/artifacts/rollbacks.h"
#include "governance/rules/legacy/promotions.h"
#include "governance/state/application.h"
#include "governance/state/content.h"
#include "governance/state/in_use.h"

/* ---- versions with the same behaviour -------------------------------------------------- */

static enum tally_err is_twin(const struct entries *entries, const struct registration *version,
                              const char *other, bool *ret_twin)
{
    struct registration registration;
    const enum tally_err err = registration_get(entries, other, &registration);

    *ret_twin = err == TALLY_OK && registration_same_behaviour(version, &registration);
    return err;
}

/* A hosted application owns its manifest root, but a twin with that root can own the identifier
 * instead. */
static enum tally_err keys_of_twins(struct arena *arena, const struct registration *version,
                                    struct hashes *keys)
{
    const struct identifier id = identifier_of(version);
    const enum tally_err err = hashes_add_all(arena, keys, registration_own(version));

    if (err != TALLY_OK || id.count == 0) return err;
    return hashes_add(arena, keys, version->is_application ? &id.keys[0] : &version->root);
}

enum tally_err twins_newest_finding(const struct entries *entries, const char *version,
                                    struct bytes environment, uint32_t kinds,
                                    uint64_t *ret_index)
{
    struct hashes keys = {.count = 0};
    struct registration registration;
    enum tally_err err = registration_get(entries, version, &registration);

    *ret_index = 0;
    if (err == TALLY_OK) err = keys_of_twins(entries->arena, &registration, &keys);
    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++) {
        struct content content;

        err = content_get(entries, &keys.items[i], &content);
        for (uint32_t k = content.findings.count; k > 0 && err == TALLY_OK; k--) {
            const struct finding *finding = &content.findings.items[k - 1];
            bool twin = false;

            if ((kinds >> finding->kind & 1) != 0 && finding->index > *ret_index &&
                subject_same_top(finding->subject, version) &&
                bytes_equal(text_bytes(finding->label), environment))
                err = is_twin(entries, &registration, finding->subject, &twin);
            if (twin) *ret_index = finding->index;
        }
    }
    return err;
}

enum tally_err twins_approved(const struct entries *entries, const char *version,
                              struct bytes environment, struct names *ret_twins)
{
    struct registration registration;
    const char *other = "";
    enum tally_err err = registration_get(entries, version, &registration);

    *ret_twins = (struct names){.count = 0};
    while (err == TALLY_OK) {
        struct stage stage = {.approved = false};
        bool twin = false;

        err = in_use_next(entries, IN_USE_APPROVED, version, environment, &other);
        if (err != TALLY_OK || other[0] == '\0') break;
        err = is_twin(entries, &registration, other, &twin);
        if (twin) err = stage_get(entries, other, environment, &stage);
        if (err == TALLY_OK && stage.approved)
            err = names_add(entries->arena, ret_twins, other);
    }
    return err;
}

/* ---- votes ----------------------------------------------------------------------------- */

/* Gather the policy's view of the transition to which a request or a vote leads. */
static enum tally_err view_transition(const struct event *event, struct facts *facts)
{
    struct event transition = *event;

    transition.type = EVENT_STAGE_TRANSITIONED;
    transition.refs_count = 0;
    transition.bytes = (struct bytes){0};
    return view_gather(&transition, facts, &facts->in_force->policy);
}

/* A request that accepts no more votes is replaced instead of repeated. This must not change
 * the decision about the event. */
static enum tally_err gather_repeated(const struct event *event, struct facts *facts)
{
    const bool too_many = facts->facts.governed.too_many;
    const enum tally_err err = view_transition(event, facts);

    facts->facts.governed.too_many = too_many;
    if (err == TALLY_OK) facts->repeats = view_evidence_stands(facts);
    return err;
}

/* Evaluate the transition as if only this person had voted. Its actor is not known yet. */
enum tally_err votes_gather(const struct event *event, struct facts *facts)
{
    struct policy_view *view = &facts->view.view;
    const struct policy_approval vote = {.meaning = POLICY_MEANING_APPROVE,
                                         .time_ms = facts->govern->time_ms};
    enum tally_err err;

    /* The root keys are no person, and the rules deny their votes and requests. */
    if (facts->in_force->version == 0 || facts->facts.root.authorised) return TALLY_OK;
    if (event->type == EVENT_APPROVAL_REQUESTED && facts->repeats)
        return gather_repeated(event, facts);
    if (event->type != EVENT_APPROVAL_GRANTED ||
        !level_has(facts->governance.level, FEATURE_VOTES_CHECKED_WHEN_GIVEN) ||
        facts->facts.stage.request != DECIDE_REQUEST_OPEN)
        return TALLY_OK;
    err = view_transition(event, facts);
    if (err != TALLY_OK || facts->facts.governed.too_many) return err;
    view->deployers = 0;
    view->unknown |= FACT_ACTOR_KIND;
    facts->facts.stage.evidence_fallen = !view_evidence_stands(facts);
    facts->facts.stage.vote_void = !policy_vote_counts(&facts->in_force->policy, view, &vote);
    return TALLY_OK;
}

enum tally_err votes_roles_kept(struct view_maker *maker, const struct approval *approval,
                                uint8_t position, uint64_t *ret_roles)
{
    const struct policy_person *person = &maker->to->persons[position];
    struct principal *principal = &maker->to->person;
    uint64_t roles = 0;
    enum tally_err err = compromise_principal_get(maker->entries, &maker->facts->compromises,
                                                  person->id, principal);

    for (uint32_t i = 0; i < principal->roles_count && err == TALLY_OK; i++) {
        const struct held_role *role = &principal->roles[i];
        bool kept;

        if (!role_covers(role->scope, maker->event->subject)) continue;
        /* Below feature level 6, an expired grant counts if any grant of its role is live. */
        if (level_has(maker->facts->governance.level, FEATURE_ROLE_RENEWALS_TRACKED) &&
            !role_is_live(role, maker->to->view.now_ms))
            continue;
        err = compromise_role_kept(maker->entries, &maker->facts->compromises, approval->by,
                                   role, approval->index, true, &kept);
        if (kept) roles |= role_bit(maker->policy, role);
    }
    roles &= person->roles; /* drop the roles that have expired */
    *ret_roles = principal->reinstated_index <= approval->index ? roles : 0;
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

bool votes_has_lapsed(const struct policy_view *view, const struct policy_approval *vote)
{
    return vote->stale || !view->persons[vote->person].active;
}

bool votes_is_counted(const struct facts *facts, uint64_t index)
{
    const struct policy *policy = facts->facts.governed.policy;
    const struct policy_view *view = &facts->view.view;

    if (policy == NULL || view->approvals_count < facts->approvals_count) return false;
    /* In the view, the listed votes follow the signatures. */
    const uint32_t first = view->approvals_count - facts->approvals_count;

    for (uint32_t i = 0; i < facts->approvals_count; i++) {
        const struct policy_approval *vote = &view->approvals[first + i];

        if (facts->approvals[i].index != index) continue;
        return !votes_has_lapsed(view, vote) && policy_vote_counts(policy, view, vote);
    }
    return false;
}

enum tally_err votes_mark_counted(struct facts *facts)
{
    struct request *request = &facts->request;

    request->has_counted = true;
    request->counted = 0;
    for (uint32_t i = 0; i < request->approvals_count; i++) {
        struct approval vote;
        const enum tally_err err = approval_at(facts->entries, &request->name, i, &vote);

        if (err != TALLY_OK) return err;
        if (votes_is_counted(facts, vote.index)) request->counted |= UINT32_C(1) << i;
    }
    return TALLY_OK;
}

/* ---- open requests --------------------------------------------------------------------- */

/* An approval or its withdrawal ends every older request. Otherwise the votes on a second old
 * request could renew the approval or bring it back. So do a request that replaces it, and a
 * rejection, a withdrawal or a stopping rollback of a version with the same behaviour. `index`
 * is that of the request's record. */
static enum tally_err is_superseded(const struct entries *entries, uint32_t level,
                                    const char *version, const struct request *request,
                                    uint64_t index, bool *ret_superseded)
{
    struct stage stage = {.approved = false};
    struct indexes rollbacks;
    uint64_t refusal = 0;
    enum tally_err err;

    if (!level_has(level, FEATURE_ONE_OPEN_REQUEST))
        return legacy_request_superseded(entries, level, version, request, index,
                                         ret_superseded);
    /* An approval and its withdrawal both clear stage.request. */
    err = stage_get(entries, version, request->environment, &stage);
    *ret_superseded = !hash_equal(&stage.request, &request->name);
    if (err != TALLY_OK || *ret_superseded) return err;
    err = twins_newest_finding(entries, version, request->environment,
                               1U << FINDING_REJECTION | 1U << FINDING_APPROVAL_WITHDRAWN,
                               &refusal);
    *ret_superseded = refusal > index;
    if (err != TALLY_OK || !level_has(level, FEATURE_STOPPING_ROLLBACKS)) return err;
    TRY(rollbacks_against(entries, version, request->environment, &rollbacks));
    *ret_superseded |= rollbacks.count > 0 && rollbacks.items[rollbacks.count - 1] > index;
    return TALLY_OK;
}

enum tally_err requests_end(const struct govern *govern, uint32_t level, const char *version,
                            const struct request *request, enum request_end *ret_end)
{
    struct event_position position = {.index = 0};
    struct policy_note published = {.index = 0};
    bool found = false, superseded = false;
    enum tally_err err = TALLY_OK;

    *ret_end = REQUEST_END_CLOSED;
    if (request->state != REQUEST_OPEN) return TALLY_OK;
    if (level_has(level, FEATURE_POLICY_ENDS_REQUESTS))
        err = event_position_get(&govern->entries, &request->name, &found, &position);
    if (err == TALLY_OK)
        err = is_superseded(&govern->entries, level, version, request, position.index,
                            &superseded);
    /* A policy that was published after the request invalidates it, even if it has the same
     * content as an older one, unless it only cancelled a pending policy. */
    if (err == TALLY_OK && found && govern->policy.version > 0)
        err = policy_note_get(&govern->entries, govern->policy.version, &published);
    if (superseded)
        *ret_end = REQUEST_END_SUPERSEDED;
    else if (request->expires_ms != 0 && govern->time_ms >= request->expires_ms)
        *ret_end = REQUEST_END_EXPIRED;
    else if (published.index - published.unchanged_for > position.index)
        *ret_end = REQUEST_END_POLICY;
    else
        *ret_end = REQUEST_END_NONE;
    return err;
}

enum tally_err requests_gather_named(const struct event *event, struct facts *facts)
{
    struct request *request = &facts->request;
    enum request_end end;
    bool found = false;
    enum tally_err err =
        request_get(facts->entries, &event->transition.request, &found, request);

    facts->facts.stage.request = DECIDE_REQUEST_ABSENT;
    if (err != TALLY_OK || !found) return err;
    if (!facts->subject_found || request->list != facts->subject.list) return TALLY_OK;
    err = requests_end(facts->govern, facts->governance.level, event->subject, request, &end);
    if (end == REQUEST_END_NONE)
        facts->facts.stage.request = DECIDE_REQUEST_OPEN;
    else if (end == REQUEST_END_POLICY)
        facts->facts.stage.request = DECIDE_REQUEST_OTHER;
    else
        facts->facts.stage.request = DECIDE_REQUEST_OVER;
    return err;
}

bool requests_policy_same(const struct govern *govern, const struct tally_hash *digest)
{
    return govern->policy.version > 0 ? hash_equal(digest, &govern->policy.digest)
                                      : hash_is_zero(digest);
}

/* ---- comments -------------------------------------------------------------------------- */

/* Any role counts, because each policy has its own names for those who review. */
static bool takes_part(const struct event *event, const struct facts *facts)
{
    const struct parties *requesters = &facts->request.by;

    for (uint32_t i = 0; i < requesters->count; i++)
        if (bytes_equal(requesters->items[i], text_bytes(event->actor))) return true;
    for (uint32_t i = 0; i < facts->actor.roles_count; i++) {
        const struct held_role *role = &facts->actor.roles[i];

        if (role_covers(role->scope, event->subject) &&
            role_is_live(role, facts->facts.time_ms))
            return true;
    }
    return false;
}

enum tally_err comments_gather(const struct event *event, struct facts *facts)
{
    struct decide_stage *stage = &facts->facts.stage;
    uint64_t count = 0;

    if (event->type != EVENT_APPROVAL_COMMENTED) return TALLY_OK;
    enum tally_err err = requests_gather_named(event, facts);

    if (err != TALLY_OK || stage->request == DECIDE_REQUEST_ABSENT) return err;
    err = comments_get(facts->entries, &facts->request.name, event->actor, &count);
    stage->comment_forbidden =
        facts->actor.kind != POLICY_ACTOR_HUMAN || !takes_part(event, facts);
    stage->comments_full = count >= REQUEST_COMMENTS_MAX;
    return err;
}

enum tally_err comments_change(const struct event *event, const struct facts *facts)
{
    const struct entries *entries = facts->entries;
    const struct tally_hash *request = &facts->request.name;
    uint64_t count = 0;

    if (event->type != EVENT_APPROVAL_COMMENTED) return TALLY_OK;
    const enum tally_err err = comments_get(entries, request, event->actor, &count);

    return err == TALLY_OK ? comments_put(entries, request, event->actor, count + 1) : err;
}
