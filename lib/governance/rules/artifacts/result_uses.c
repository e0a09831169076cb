#include "governance/rules/artifacts/result_uses.h"

#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "governance/eligibility/corrected.h"
#include "governance/eligibility/requirements.h"
#include "governance/eligibility/verdict.h"
#include "governance/rules/release/requests.h"
#include "governance/state/in_use.h"

/* ---- the users of a list ---- */

static enum tally_err add_user(struct arena *arena, struct list_marks *marks,
                               struct list_user user)
{
    for (uint32_t i = 0; i < marks->users_count; i++)
        if (strcmp(marks->users[i].version, user.version) == 0 &&
            strcmp(marks->users[i].environment, user.environment) == 0)
            return TALLY_OK;
    return ARENA_APPEND(arena, marks->users, marks->users_count, user);
}

static enum tally_err add_approved(const struct entries *entries, const struct hashes *roots,
                                   const char *environment, struct list_marks *marks)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < roots->count && err == TALLY_OK; i++) {
        struct names versions;

        err = verdict_versions(entries, &roots->items[i], text_bytes(environment), &versions);
        for (uint32_t k = 0; k < versions.count && err == TALLY_OK; k++)
            err = add_user(entries->arena, marks,
                           (struct list_user){versions.items[k], environment});
    }
    return err;
}

/* Earlier levels have no index of requests, so try the environments that the policy names. */
enum tally_err result_uses_marks(const struct event *event, const struct facts *facts,
                                 const struct tally_hash *list, struct list_marks *ret_marks)
{
    const struct entries *entries = facts->entries;
    const struct policy *policy = &facts->in_force->policy;
    struct approved_artifacts approved;
    enum tally_err err = list_marks_get(entries, list, ret_marks);

    if (err != TALLY_OK || ret_marks->is_stored) return err;
    err = approved_with_results(entries, &(struct registration){.root = *list}, &approved);
    for (uint32_t i = 0; err == TALLY_OK && i < approved.environments.count; i++)
        err = add_approved(entries, &approved.roots, approved.environments.items[i], ret_marks);
    if (facts->in_force->version == 0 ||
        event_subject_kind(event->subject, NULL) != SUBJECT_VERSION)
        return err;
    for (uint32_t i = 0; i < policy->environments_count && err == TALLY_OK; i++)
        err = add_user(entries->arena, ret_marks,
                       (struct list_user){event->subject, policy->environments[i]});
    return err;
}

/* Is it a request, a vote on a request, or a promotion? */
static bool uses_results(const struct event *event)
{
    if (event->type == EVENT_APPROVAL_GRANTED) return !hash_is_zero(&event->transition.request);
    return event->type == EVENT_APPROVAL_REQUESTED || event->type == EVENT_STAGE_TRANSITIONED;
}

enum tally_err result_uses_change(const struct event *event, const struct facts *facts)
{
    struct registration version;
    struct list_marks marks;

    if (!level_has(facts->governance.level, FEATURE_RESULT_ARCHIVES) || !uses_results(event))
        return TALLY_OK;
    enum tally_err err = registration_get(facts->entries, event->subject, &version);

    if (err == TALLY_OK)
        err = result_uses_marks(event, facts, registration_results(&version), &marks);
    if (err != TALLY_OK) return err;
    const uint32_t known = marks.users_count;

    err = add_user(facts->entries->arena, &marks,
                   (struct list_user){event->subject, event->environment});
    if (err != TALLY_OK || (marks.is_stored && marks.users_count == known)) return err;
    return list_marks_put(facts->entries, registration_results(&version), &marks);
}

/* ---- what they need ---- */

enum tally_err result_uses_roles(const struct event *event, const struct facts *facts,
                                 struct names *roles)
{
    const struct result *result = &facts->result;
    struct list_marks marks;
    enum tally_err err = result_uses_marks(event, facts, &result->list, &marks);

    for (uint32_t i = 0; err == TALLY_OK && i < marks.users_count; i++) {
        const struct list_user *user = &marks.users[i];
        struct terms terms;

        err = terms_get(facts->entries, user->version, text_bytes(user->environment), &terms);
        for (uint32_t k = 0; err == TALLY_OK && k < terms.requirements.count; k++) {
            const struct requirement *clause = &terms.requirements.items[k];

            if (clause->evidence_kind == result->kind)
                err = names_add_all(facts->entries->arena, roles, &clause->by);
        }
    }
    return err;
}

struct search {
    const struct facts *facts;
    const struct result *result;
    struct arena *arena;
    struct inquiry inquiry;
    struct result_uses *uses;
    struct hashes policies; /* the digests that add_former_policy() has searched for */
    uint32_t approvals_count;
    struct found_approval {
        const char *version;
        struct terms terms;
    } *approvals;
};

static enum tally_err add_limits(struct search *search, const struct thresholds *limits)
{
    struct result_uses *uses = search->uses;

    for (uint32_t i = 0; i < uses->limits_count; i++)
        if (thresholds_imply(&uses->limits[i], limits) &&
            thresholds_imply(limits, &uses->limits[i]))
            return TALLY_OK;
    return ARENA_APPEND(search->arena, uses->limits, uses->limits_count, *limits);
}

static bool has_limits_for(const struct policy_clause *clause, const struct result *result)
{
    const struct policy_evidence_need *need = &clause->evidence;

    if (clause->type != POLICY_CLAUSE_EVIDENCE) return false;
    if (need->thresholds.count == 0 || need->kind != result->kind) return false;
    return need->suite[0] == '\0' || bytes_equal(text_bytes(need->suite), result->suite);
}

/* Every rule counts, because a version's tier and environments can change. */
static enum tally_err add_policy(struct search *search, const struct policy *policy)
{
    const struct result *result = search->result;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < policy->rules_count; i++) {
        for (uint32_t k = 0; k < policy->rules[i].clauses_count && err == TALLY_OK; k++) {
            const struct policy_clause *clause = &policy->rules[i].clauses[k];

            if (has_limits_for(clause, result))
                err = add_limits(search, &clause->evidence.thresholds);
        }
    }
    return err;
}

/* If the newer policies turn out to be forged, a request and its votes count again. The misses
 * of its own policy's limits must then still be in the list. */
static enum tally_err add_former_policy(struct search *search, const struct tally_hash *digest)
{
    const struct facts *facts = search->facts;
    const uint64_t newest = facts->governance.newest;

    if (requests_policy_same(facts->govern, digest) || hashes_have(&search->policies, digest))
        return TALLY_OK;
    enum tally_err err = hashes_add(search->arena, &search->policies, digest);

    for (uint64_t back = 0; back < newest && back <= POLICIES_BACK_MAX && err == TALLY_OK;
         back++) {
        struct policy_note note;
        struct policy policy;

        err = policy_note_get(facts->entries, newest - back, &note);
        if (err != TALLY_OK || !hash_equal(&note.digest, digest)) continue;
        err = in_force_decode(facts->entries, newest - back, &policy);
        return err == TALLY_OK ? add_policy(search, &policy) : err;
    }
    return err;
}

static enum tally_err add_request(struct search *search, const char *version,
                                  const struct tally_hash *name, bool *ret_open)
{
    const struct facts *facts = search->facts;
    struct result_uses *uses = search->uses;
    enum request_end end = REQUEST_END_CLOSED;
    struct event_position position = {.index = 0};
    struct request request;
    bool found = false;
    enum tally_err err = request_get(facts->entries, name, &found, &request);

    if (err == TALLY_OK && found)
        err = requests_end(facts->govern, facts->governance.level, version, &request, &end);
    *ret_open = end == REQUEST_END_NONE || end == REQUEST_END_POLICY;
    if (err != TALLY_OK || !*ret_open) return err;
    err = event_position_get(facts->entries, name, NULL, &position);
    if (uses->requested_index == 0 || position.index < uses->requested_index)
        uses->requested_index = position.index;
    for (uint32_t i = 0; i < request.evidence_count && err == TALLY_OK; i++)
        err = hashes_add(search->arena, &uses->listed, &request.evidence[i]);
    for (uint32_t i = 0; i < request.approvals_count && err == TALLY_OK; i++) {
        struct approval vote;

        err = approval_at(facts->entries, name, i, &vote);
        if (err == TALLY_OK) err = indexes_add(search->arena, &uses->votes, vote.index);
    }
    return err == TALLY_OK ? add_former_policy(search, &request.policy_digest) : err;
}

/* An expired approval counts, because its renewal asks who retracted its results. One from
 * below feature level 5 does not name all of them, and they stay in the list anyway. */
static enum tally_err add_stage(struct search *search, const struct list_user *user,
                                bool *ret_is_user)
{
    const struct entries *entries = search->facts->entries;
    struct found_approval approval = {.version = user->version};
    struct subject_state version;
    struct stage stage;
    uint8_t kind = 0;
    enum tally_err err = subject_state_of(entries, user->version, &version);

    if (err != TALLY_OK || version.ended) return err;
    err = stage_get(entries, user->version, text_bytes(user->environment), &stage);
    if (err == TALLY_OK && !hash_is_zero(&stage.request))
        err = add_request(search, user->version, &stage.request, ret_is_user);
    if (err != TALLY_OK || !stage.approved) return err;
    err = terms_get(entries, user->version, text_bytes(user->environment), &approval.terms);
    if (err != TALLY_OK || !approval.terms.complete) return err;
    err = corrected_kind_of(entries, text_bytes(user->environment), &kind);
    if (err != TALLY_OK) return err;
    search->uses->in_production |= kind == KIND_PRODUCTION;
    *ret_is_user = true;
    return ARENA_APPEND(search->arena, search->approvals, search->approvals_count, approval);
}

static enum tally_err add_replacement(struct search *search,
                                      const struct found_approval *approval,
                                      const struct approval_pass *lost)
{
    struct remedy remedy = {.found = false};
    struct provenance provenance;
    struct evidence evidence;
    enum tally_err err =
        provenance_read(search->facts->entries, search->facts->governance.level,
                        approval->version, NULL, NULL, &provenance);

    if (err == TALLY_OK)
        err = evidence_open(&search->inquiry, &provenance, &approval->terms, &evidence);
    if (err == TALLY_OK) err = evidence_replaces(&evidence, lost, &remedy);
    if (err != TALLY_OK || !remedy.found) return err;
    return indexes_add(search->arena, &search->uses->needed, remedy.replacement_index);
}

static bool is_among_newest(const struct search *search, const struct terms *terms)
{
    uint32_t newer = 0;

    for (uint32_t i = search->approvals_count; i > 0 && newer < RESULT_APPROVALS_MAX; i--)
        newer += search->approvals[i - 1].terms.changed_index > terms->changed_index;
    return newer < RESULT_APPROVALS_MAX;
}

static enum tally_err add_approval(struct search *search, const struct found_approval *approval)
{
    const struct result *result = search->result;
    const struct terms *terms = &approval->terms;
    const bool is_new = is_among_newest(search, terms);
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < terms->requirements.count && err == TALLY_OK; i++)
        if (requirement_limits(&terms->requirements.items[i], result->kind, result->suite))
            err = add_limits(search, &terms->requirements.items[i].thresholds);
    for (uint32_t i = 0; i < terms->passes_count && err == TALLY_OK; i++) {
        const struct approval_pass *pass = &terms->passes[i];
        bool is_valid = false;

        if (pass->kind != result->kind || !bytes_equal(text_bytes(pass->suite), result->suite))
            continue;
        err = inquiry_pass_counts(&search->inquiry, &pass->event, pass->index, &is_valid);
        if (err == TALLY_OK)
            err = indexes_add(search->arena, &search->uses->relied, pass->index);
        if (err == TALLY_OK && is_new)
            err = indexes_add(search->arena, &search->uses->needed, pass->index);
        if (err == TALLY_OK && !is_valid) err = add_replacement(search, approval, pass);
    }
    return err;
}

enum tally_err result_uses_find(const struct facts *facts, const struct result *result,
                                struct list_marks *marks, struct result_uses *ret_uses)
{
    struct search search = {.facts = facts,
                            .result = result,
                            .arena = facts->entries->arena,
                            .inquiry = facts_inquiry(facts),
                            .uses = ret_uses};
    uint32_t kept = 0;
    enum tally_err err = TALLY_OK;

    *ret_uses = (struct result_uses){
        .keeps_worst = level_has(facts->governance.level, FEATURE_WORST_MISSES_KEPT)};
    if (facts->in_force->version != 0) err = add_policy(&search, &facts->in_force->policy);
    for (uint32_t i = 0; i < marks->users_count && err == TALLY_OK; i++) {
        bool is_user = false;

        err = add_stage(&search, &marks->users[i], &is_user);
        if (is_user) marks->users[kept++] = marks->users[i];
    }
    marks->users_count = kept;
    for (uint32_t i = 0; i < search.approvals_count && err == TALLY_OK; i++)
        err = add_approval(&search, &search.approvals[i]);
    return err == TALLY_OK && search.inquiry.out_of_memory ? TALLY_E_NO_MEMORY : err;
}
