/* Builds the view on which a policy decides: the facts about the subject, the persons, the
 * results and the votes (view.h). The policy reads nothing else.
 *
 * Everything refers to a person by a position in one list of limited size, so the persons who
 * can permit the event come first: the actor, the signers and the voters. Those who recorded
 * baselines come last. If the list overflows, the further persons are left out.
 *
 * The thresholds are applied after the baselines are known, and then decide which votes have
 * lost their evidence. legacy/view_parts.h has the steps that older feature levels replace. */
#include "governance/rules/view.h"

#include <stdio.h>

#include "base/assert.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/event_values.h"
#include "formats/event/feature.h"
#include "formats/event/outcome.h"
#include "governance/authority/person.h"
#include "governance/eligibility/ancestry.h"
#include "governance/eligibility/corrected.h"
#include "governance/eligibility/premises.h"
#include "governance/eligibility/stopped_data.h"
#include "governance/policy/policy_clauses.h"
#include "governance/policy/policy_monitor.h"
#include "governance/rules/artifacts/input_evidence.h"
#include "governance/rules/artifacts/named_authors.h"
#include "governance/rules/artifacts/usage.h"
#include "governance/rules/legacy/assertions.h"
#include "governance/rules/legacy/view_parts.h"
#include "governance/rules/release/requests.h"
#include "governance/state/data_files.h"
#include "governance/state/in_use.h"
#include "governance/state/results.h"

const char *view_text(struct view_maker *maker, struct bytes bytes, enum tally_err *err)
{
    const char *text = (const char *)arena_copy(maker->entries->arena, bytes).data;

    if (text == NULL) *err = TALLY_E_NO_MEMORY;
    return text == NULL ? "" : text;
}

/* ---- results --------------------------------------------------------------------------- */

/* Add what thresholds need to a result that has this number. */
static enum tally_err put_metrics(const struct view_maker *maker, const struct result *result,
                                  uint32_t number, struct policy_result *to)
{
    struct measurement measurement;
    bool retracted = true;
    enum tally_err err = measurement_get(maker->entries, result, number, &measurement);

    to->test_digest = measurement.test_digest;
    to->metrics = measurement.metrics;
    to->metrics.exact_names =
        !level_has(maker->facts->governance.level, FEATURE_METRIC_NAME_VARIANTS);
    if (err != TALLY_OK || !to->retracted ||
        !(to->measured || to->verdict == POLICY_VERDICT_PASSED))
        return err;
    err = compromise_check_retracted(maker->entries, &maker->facts->compromises, &result->event,
                                     &retracted);
    to->may_fail = !retracted || measurement.contested;
    return err;
}

enum tally_err view_read_result(struct view_maker *maker, const struct tally_hash *root,
                                uint32_t number, struct policy_result *to,
                                struct result *ret_stored)
{
    struct result result;
    bool retracted;
    enum tally_err err = compromise_check_result(maker->entries, &maker->facts->compromises,
                                                 root, number, &result, &retracted);

    if (err != TALLY_OK) return err;
    const char *by = view_text(maker, result.by.items[0], &err);

    *to = (struct policy_result){.kind = (enum policy_evidence_kind)result.kind,
                                 .suite = view_text(maker, result.suite, &err),
                                 .verdict = (enum policy_verdict)result.verdict,
                                 .measured = result.measured,
                                 .retracted = retracted,
                                 .time_ms = result.time_ms,
                                 .index = result.index};
    *ret_stored = result;
    maker->crowded = false;
    if (err == TALLY_OK) err = view_person(maker, by, &to->by);
    if (err == TALLY_OK)
        err = view_parties(maker, result.by.items, result.by.count, &to->behind);
    if (maker->crowded) to->by = POLICY_NOBODY;
    if (err != TALLY_OK || !level_has(maker->facts->governance.level, FEATURE_THRESHOLDS))
        return err;
    return put_metrics(maker, &result, number, to);
}

/* From feature level 5 on, artifacts with the same behaviour share a list of results. */
static enum tally_err find_list(const struct view_maker *maker, const char *version,
                                const struct tally_hash *root, struct tally_hash *ret_list)
{
    struct registration registration = {.root = *root};
    const enum tally_err err = !level_has(maker->facts->governance.level, FEATURE_BEHAVIOUR)
                                   ? TALLY_OK
                                   : registration_get(maker->entries, version, &registration);

    *ret_list = *registration_results(&registration);
    return err;
}

enum tally_err view_add_baselines(struct view_maker *maker, const struct tally_hash *list,
                                  uint8_t in_use)
{
    const struct entries *entries = maker->entries;
    struct policy_view *view = &maker->to->view;
    struct result stored;
    uint32_t count = 0;
    enum tally_err err = results_count(entries, list, &count);

    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        struct policy_result result;

        err = view_read_result(maker, list, count - 1 - i, &result, &stored);
        if (err != TALLY_OK || result.metrics.count == 0) continue;
        result.in_use = in_use;
        err = ARENA_APPEND(entries->arena, maker->baselines, view->baselines_count, result);
    }
    view->baselines = maker->baselines;
    return err;
}

enum tally_err view_add_version_in_use(struct view_maker *maker, const char *version,
                                       uint8_t in_use)
{
    struct hashes *lists = &maker->lists_in_use;
    struct subject_state state;
    struct tally_hash list;
    enum tally_err err = subject_state_of(maker->entries, version, &state);

    if (err == TALLY_OK) err = find_list(maker, version, &state.manifest_root, &list);
    if (err == TALLY_OK)
        err = ARENA_APPEND(maker->entries->arena, lists->items, lists->count, list);
    return err == TALLY_OK ? view_add_baselines(maker, &list, in_use) : err;
}

/* Can a relative limit apply? Otherwise one version in use is enough, to show its values. */
static bool compares(const struct view_maker *maker)
{
    for (uint32_t i = 0; i < maker->policy->rules_count; i++) {
        const struct policy_rule *rule = &maker->policy->rules[i];

        for (uint32_t k = 0; k < rule->clauses_count; k++) {
            if (rule->clauses[k].type != POLICY_CLAUSE_EVIDENCE) continue;
            const struct thresholds *limits = &rule->clauses[k].evidence.thresholds;

            for (uint32_t n = 0; n < limits->count; n++)
                if (threshold_is_relative(limits->items[n].kind)) return true;
        }
    }
    return maker->facts->recipe != NULL;
}

/* Add the versions in use and their results, if the version has results to compare with them.
 * Call it last, so that their recorders take no other person's position in the list. */
static enum tally_err gather_baselines(struct view_maker *maker)
{
    const uint32_t level = maker->facts->governance.level;
    struct policy_view *view = &maker->to->view;
    const struct bytes environment = text_bytes(view->environment);
    struct names versions;
    enum tally_err err;

    if (!level_has(level, FEATURE_ALL_SERVING_BASELINES)) return legacy_view_baseline(maker);
    /* The premises of an approval say whether it had a predecessor, even without results. */
    const bool for_premises = level_has(level, FEATURE_PREMISES) &&
                              view->event == policy_event_of(EVENT_STAGE_TRANSITIONED);
    uint32_t options = 0;

    if (view->results_count == 0 && !for_premises) return TALLY_OK;
    if (level_has(level, FEATURE_RETIRED_VERSIONS_NO_BASELINE))
        options |= IN_USE_WITHOUT_RETIRED;
    /* Nobody reviews an automatic approval, so ending the predecessor must not lift a limit. */
    if (for_premises && view->by_recipe) options |= IN_USE_WITH_FORMER;
    err = in_use_find_all(maker->entries, view->subject, environment,
                          compares(maker) ? POLICY_IN_USE_MAX + 1 : 1, options, &versions);
    if (err != TALLY_OK || versions.count == 0) return err;
    view->version_in_use = versions.items[0];
    if (view->results_count == 0) return TALLY_OK;
    /* A comparison with only some of the versions could pass wrongly, so none is made. */
    view->too_many_in_use = versions.count > POLICY_IN_USE_MAX;
    if (view->too_many_in_use) return TALLY_OK;
    view->versions_in_use = versions.items;
    view->versions_in_use_count = versions.count;
    for (uint32_t i = 0; i < versions.count && err == TALLY_OK; i++)
        err = view_add_version_in_use(maker, versions.items[i], (uint8_t)i);
    return err;
}

/* Add the data of the result that was added last, which has this number. */
static enum tally_err put_test_data(struct view_maker *maker, const struct tally_hash *results,
                                    const struct test_data_list *list,
                                    const struct result *stored, uint32_t number)
{
    struct inquiry inquiry = facts_inquiry(maker->facts);
    struct policy_result *to = &maker->to->results[maker->to->view.results_count - 1];
    enum tally_err err =
        usage_training_data(maker->facts, results, list, number, &to->training_data);

    to->names_data = number < list->count && list->items[number].named;
    if (err != TALLY_OK || to->retracted || to->of_other_model) return err;
    struct stopped_data stop = {.set = NULL};
    struct tally_hash tests = to->test_digest;
    struct names sets;

    err = test_data_get_sets(maker->entries, stored, number, list, &sets);
    if (err == TALLY_OK && stored->standing != RESULT_UNKNOWN && to->metrics.count == 0)
        err = test_digest_get(maker->entries, &stored->event, &tests);
    if (err == TALLY_OK)
        err = stopped_data_find(&inquiry, maker->event->subject, stored, &tests, sets, &stop);
    to->stopped_data = stop.set;
    return err;
}

/* Add the origin of the result that was added last, and the record that retracted it. */
static enum tally_err put_origin(struct view_maker *maker, const struct result *stored,
                                 uint64_t model)
{
    struct facts_view *view = maker->to;
    const uint32_t at = view->view.results_count - 1;
    struct policy_result *to = &view->results[at];
    bool retracted = false;
    enum tally_err err = result_reuses_report(maker->entries, stored, &view->result_reuses[at]);

    if (stored->may_coincide) view->result_reuses[at] = false;
    view->result_retractions[at] = 0;
    view->result_passed[at] = stored->standing == RESULT_PASS;
    if (!level_has(maker->facts->governance.level, FEATURE_OWN_MODEL_EVIDENCE)) return err;
    to->of_other_model = stored->owning_subject != model;
    to->of_copy = !hash_equal(&stored->root, &maker->facts->facts.subject.manifest_root);
    if (err != TALLY_OK || !to->retracted) return err;
    return retracted_get(maker->entries, &stored->event, &retracted,
                         &view->result_retractions[at]);
}

enum tally_err view_add_results(struct view_maker *maker, const struct tally_hash *list)
{
    struct test_data_list tested;
    uint32_t count = 0;
    uint64_t model = 0;
    enum tally_err err = results_count(maker->entries, list, &count);

    if (err != TALLY_OK || count == 0) return err;
    err = test_data_get(maker->entries, list, &tested);
    if (err == TALLY_OK) err = owning_subject_of(maker->entries, maker->event->subject, &model);
    /* If the list of persons overflows, the results that are read last lose their recorders. */
    const bool newest_first =
        level_has(maker->facts->governance.level, FEATURE_CROWDED_EVENTS_DECIDED);

    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        const uint32_t number = newest_first ? count - 1 - i : i;
        const uint32_t at = maker->to->view.results_count;
        struct result stored;

        err = view_read_result(maker, list, number, &maker->to->results[at], &stored);
        if (err != TALLY_OK) return err;
        maker->to->result_events[at] = stored.event;
        maker->to->view.results_count++;
        maker->to->view.evaluators |= maker->to->results[at].behind;
        err = put_origin(maker, &stored, model);
        if (err == TALLY_OK) err = put_test_data(maker, list, &tested, &stored, number);
    }
    return err;
}

/* Add the results for the version's artifact, and the principals that recorded them. */
static enum tally_err gather_results(struct view_maker *maker)
{
    const struct subject_state *subject = &maker->facts->facts.subject;
    const char *version = maker->event->subject;

    if (event_subject_kind(version, NULL) != SUBJECT_VERSION || !subject->registered)
        return TALLY_OK;
    const enum tally_err err = find_list(maker, version, &subject->manifest_root, &maker->list);

    return err == TALLY_OK ? view_add_results(maker, &maker->list) : err;
}

/* ---- requests -------------------------------------------------------------------------- */

/* Did a result of the same kind and suite fail after record `index`? From feature level 3 on,
 * retracting that failure does not help: a vote never regains its evidence. */
static bool failed_since(const struct facts *facts, const struct policy_result *result,
                         uint64_t index)
{
    const struct facts_view *view = &facts->view;
    const bool for_good = level_has(facts->governance.level, FEATURE_VOTES_LAPSE_FOR_GOOD);

    for (uint32_t i = 0; i < view->view.results_count; i++) {
        const struct policy_result *other = &view->results[i];
        const bool failed =
            other->verdict == POLICY_VERDICT_FAILED || other->limits == POLICY_LIMITS_MISSED;

        if (other->index <= index || !failed) continue;
        if (other->retracted && !for_good) continue;
        if (other->kind == result->kind && strcmp(other->suite, result->suite) == 0)
            return true;
    }
    return false;
}

/* Does this result of the request's evidence still count? */
static bool stands(const struct facts *facts, uint32_t position)
{
    const struct policy_result *result = &facts->view.results[position];

    return !result->retracted && !failed_since(facts, result, result->index);
}

/* Since the vote in this record, was no earlier result retracted, and none followed by a
 * failure? This includes the results that the request does not list. */
static bool view_vote_stands(const struct facts *facts, uint64_t vote_index)
{
    const struct facts_view *view = &facts->view;

    if (!level_has(facts->governance.level, FEATURE_VOTES_DEPEND_ON_ALL_RESULTS)) return true;
    for (uint32_t i = 0; i < view->view.results_count; i++) {
        const struct policy_result *result = &view->results[i];
        const bool seen = result->index < vote_index;

        /* Neither a failure nor another model's result was a reason to approve. */
        if (result->of_other_model || result->verdict == POLICY_VERDICT_FAILED) continue;
        if (seen && view->result_retractions[i] > vote_index) return false;
        if (failed_since(facts, result, seen ? vote_index : result->index)) return false;
    }
    return true;
}

bool view_evidence_stands(const struct facts *facts)
{
    const struct request *request = &facts->request;

    for (uint32_t i = 0; i < request->evidence_count; i++) {
        bool stood = false;

        for (uint32_t k = 0; k < facts->view.view.results_count && !stood; k++)
            stood = hash_equal(&request->evidence[i], &facts->view.result_events[k]) &&
                    stands(facts, k);
        if (!stood) return false;
    }
    return true;
}

/* Has the tier or the data class risen, or have the inputs changed, since a voter saw them? */
static bool changed_since_vote(const struct facts_view *now, const struct reviewed *seen)
{
    if (seen->tier == 0) return false; /* the vote does not say what it saw */
    if (seen->tier < now->view.tier) return true;
    if (!hash_equal(&seen->inputs, &now->reviewed.inputs)) return true;
    return now->reviewed.data_class > POLICY_CLASS_PUBLIC &&
           now->reviewed.data_class > seen->data_class;
}

static enum tally_err add_approval(struct view_maker *maker, const struct approval *approval)
{
    struct facts_view *to = maker->to;
    enum tally_err err = TALLY_OK;
    const char *by = view_text(maker, approval->by, &err);
    uint8_t position = POLICY_NOBODY;
    struct ledger_key key;
    bool found = false, compromised = false, kept = true;

    if (err == TALLY_OK) err = key_get(maker->entries, approval->key_id.bytes, &found, &key);
    if (err == TALLY_OK)
        err = compromise_check_record(maker->entries, &maker->facts->compromises,
                                      approval->index, &compromised);
    if (err == TALLY_OK) err = view_person(maker, by, &position);
    if (err == TALLY_OK && position != POLICY_NOBODY &&
        level_has(maker->facts->governance.level, FEATURE_VOTES_NEED_KEPT_ROLES))
        err = votes_kept(maker, approval, position, &kept);
    if (err != TALLY_OK || position == POLICY_NOBODY) return err;
    /* A rotation also revokes the key, but casts no doubt on what it has signed. */
    const bool revoked = found && key.revoked && !key.rotated;
    const bool unsound = compromised || !found || revoked;
    const bool outdated = changed_since_vote(to, &approval->reviewed);
    const enum policy_lapse lapse = outdated ? POLICY_LAPSE_FACTS : POLICY_LAPSE_VOTER;

    ASSERT(maker->votes_count < REQUEST_APPROVALS_MAX); /* a promotion lists no more */
    maker->votes[maker->votes_count++] = approval->index;
    to->approvals[to->view.approvals_count++] =
        (struct policy_approval){.person = position,
                                 .meaning = POLICY_MEANING_APPROVE,
                                 .stale = unsound || outdated || !kept,
                                 .time_ms = approval->time_ms,
                                 .lapse = unsound ? POLICY_LAPSE_KEY : lapse};
    return TALLY_OK;
}

/* Add the facts about the request, and the votes that a transition relies on. Call it after
 * gather_results(). */
static enum tally_err gather_request(struct view_maker *maker)
{
    const struct facts *facts = maker->facts;
    struct policy_view *view = &maker->to->view;
    const bool named = facts->facts.stage.request == DECIDE_REQUEST_OPEN;
    const struct parties *by = &facts->request.by;
    enum tally_err err = TALLY_OK;

    if (maker->event->type != EVENT_STAGE_TRANSITIONED || !named) return TALLY_OK;
    view->requested_ms = facts->request.time_ms;
    view->requesters = 0; /* set from the request; the executors are the deployers */
    err = view_parties(maker, by->items, by->count, &view->requesters);
    for (uint32_t i = 0; i < facts->approvals_count && err == TALLY_OK; i++)
        err = add_approval(maker, &facts->approvals[i]);
    return err;
}

/* Judge the results by the thresholds of the matching rules, and mark the votes that have
 * lapsed with their evidence. Call it after gather_baselines(). */
static void apply_limits(struct view_maker *maker)
{
    struct facts_view *to = maker->to;

    ASSERT(maker->votes_count <= to->view.approvals_count);
    struct policy_approval *votes =
        &to->approvals[to->view.approvals_count - maker->votes_count];

    if (level_has(maker->facts->governance.level, FEATURE_LIMITS_MARK_RESULTS))
        policy_apply_limits(maker->policy, &to->view, to->results);
    const bool listed_stand = maker->votes_count == 0 || view_evidence_stands(maker->facts);

    for (uint32_t i = 0; i < maker->votes_count; i++) {
        /* A vote counts only while its evidence does: the results that the request lists,
         * those that have left the list of results, and all others. */
        if (listed_stand && maker->votes[i] > maker->lapse_index &&
            view_vote_stands(maker->facts, maker->votes[i]))
            continue;
        if (votes[i].lapse != POLICY_LAPSE_KEY) votes[i].lapse = POLICY_LAPSE_EVIDENCE;
        votes[i].stale = true;
    }
}

/* ---- persons --------------------------------------------------------------------------- */

/* A long lineage can have more authors than the list has positions. The policy only excludes
 * authors, so from feature level 7 on they are listed only if they take part in another way. */
static bool is_lineage_author(const struct view_maker *maker, const char *id)
{
    const struct names *authors = &maker->facts->usage.authors;

    if (!level_has(maker->facts->governance.level, FEATURE_LINEAGE_AUTHORS_UNLISTED) ||
        !stages_about(maker->event->type))
        return false;
    for (uint32_t i = 0; i < authors->count; i++) /* principal/<id> or giver/<id> */
        if (!author_is_named(authors->items[i]) &&
            strcmp(text_last_segment(authors->items[i]), text_last_segment(id)) == 0)
            return true;
    return false;
}

enum tally_err view_person(struct view_maker *maker, const char *id, uint8_t *ret_position)
{
    struct facts_view *to = maker->to;
    const uint32_t position = to->view.persons_count;
    struct policy_person *person;
    enum tally_err err;
    bool found, known = true;

    *ret_position = POLICY_NOBODY;
    for (uint32_t i = 0; i < position; i++) {
        if (strcmp(to->persons[i].id, id) != 0) continue;
        *ret_position = (uint8_t)i;
        return TALLY_OK;
    }
    err = principal_get(maker->entries, id, &found, &to->person);
    if (err == TALLY_OK && found)
        err = compromise_check_principal(maker->entries, &maker->facts->compromises,
                                         &to->person, &known);
    if (err != TALLY_OK || !found) return err;
    if (position == POLICY_PERSONS_MAX) {
        maker->crowded = true;
        maker->facts->facts.governed.too_many =
            !level_has(maker->facts->governance.level, FEATURE_CROWDED_EVENTS_DECIDED);
        return TALLY_OK;
    }
    ASSERT(position < POLICY_PERSONS_MAX); /* a set of persons has one bit for each */
    person = &to->persons[position];
    *person = (struct policy_person){
        .id = view_text(maker, text_bytes(id), &err),
        .unit = view_text(maker, to->person.unit, &err),
        .site = view_text(maker, to->person.site, &err),
        .roles = roles_over(maker->policy, &to->person, maker->event->subject, to->view.now_ms),
        .kind = (enum policy_actor)to->person.kind,
        .active = known && !to->person.suspended};
    to->is_admin[position] = person_is_admin(&to->person, to->view.now_ms);
    to->responsible[position] = view_text(maker, to->person.responsible, &err);
    if (person->kind < POLICY_ACTOR_HUMAN || person->kind > POLICY_ACTOR_ROBOT)
        person->kind = POLICY_ACTOR_ROBOT;
    if (is_lineage_author(maker, id)) to->view.authors |= UINT64_C(1) << position;
    if (named_authors_have(&to->authors, id)) to->view.named_authors |= UINT64_C(1) << position;
    to->view.persons_count++;
    *ret_position = (uint8_t)position;
    return err;
}

/* A responsible person is a party only by signing or by giving a delegation, and then has an id
 * of its own among the parties. */
enum tally_err view_party(struct view_maker *maker, const char *id, uint64_t *set)
{
    char giver[LIMIT_SUBJECT_SIZE + 1];
    const char *principal = id;
    uint8_t position;

    if (party_is_giver(id)) {
        (void)snprintf(giver, sizeof giver, "principal/%s", id + strlen(PARTY_GIVER));
        principal = giver;
    }
    if (!level_has(maker->facts->governance.level, FEATURE_RESPONSIBLE_PERSON_SIGNS))
        return legacy_view_party(maker, principal, set);
    if (principal[0] == '\0') return TALLY_OK;
    const enum tally_err err = view_person(maker, principal, &position);

    if (err == TALLY_OK && position != POLICY_NOBODY) *set |= UINT64_C(1) << position;
    return err;
}

enum tally_err view_parties(struct view_maker *maker, const struct bytes *ids, uint32_t count,
                            uint64_t *set)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        const char *id = view_text(maker, ids[i], &err);

        if (err == TALLY_OK) err = view_party(maker, id, set);
    }
    return err;
}

/* A passkey's signature on an enrolment is only the consent of its owner. From feature level 6
 * on, that holds for the quorum too, which views the enrolment as a policy.published. */
static bool only_consents(const struct view_maker *maker, const struct ledger_key *key)
{
    const bool for_quorum =
        maker->event->type == EVENT_POLICY_PUBLISHED && !maker->facts->facts.trust.by_passkey &&
        level_has(maker->facts->governance.level, FEATURE_PASSKEY_CONSENT_OUTSIDE_QUORUM);

    return (maker->event->type == EVENT_KEY_ENROLLED || for_quorum) &&
           pubkey_is_passkey(pubkey_bytes(&key->public_key));
}

/* A signature on the event itself is an approval of it. */
static enum tally_err add_signers(struct view_maker *maker)
{
    struct facts_view *to = maker->to;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < maker->facts->signers_count && err == TALLY_OK; i++) {
        const struct enrolled_signer *signer = &maker->facts->signers[i];
        uint8_t position = POLICY_NOBODY;

        if (only_consents(maker, &signer->key)) continue;
        err = view_person(maker, signer->key.principal, &position);
        if (err != TALLY_OK || position == POLICY_NOBODY) continue;
        to->approvals[to->view.approvals_count++] =
            (struct policy_approval){.person = position,
                                     .meaning = (enum policy_meaning)signer->meaning,
                                     .stale = signer->key.revoked,
                                     .time_ms = to->view.now_ms};
    }
    return err;
}

/* Voters are listed before the other parties, which the policy can only exclude. */
static enum tally_err add_voters(struct view_maker *maker)
{
    const struct facts *facts = maker->facts;
    enum tally_err err = TALLY_OK;

    if (maker->event->type != EVENT_STAGE_TRANSITIONED ||
        !level_has(facts->governance.level, FEATURE_CROWDED_EVENTS_DECIDED))
        return TALLY_OK;
    for (uint32_t i = 0; i < facts->approvals_count && err == TALLY_OK; i++) {
        const char *by = view_text(maker, facts->approvals[i].by, &err);
        uint8_t position;

        if (err == TALLY_OK) err = view_person(maker, by, &position);
    }
    return err;
}

static bool is_breach(const struct view_maker *maker)
{
    if (maker->event->type != EVENT_MONITORING_REPORTED) return false;
    return maker->event->monitoring.outcome == OUTCOME_BREACH ||
           policy_monitor(maker->policy, &maker->to->view, NULL) == POLICY_REPORT_BREACH;
}

/* The weights may have a higher tier than their model. Another team can raise it, and must not
 * deny or hide a breach in that way, so a report keeps the lowest tier at which it is a breach.
 * An approval also needs the makers of the weights. */
static enum tally_err put_weights(struct view_maker *maker)
{
    const struct usage *usage = &maker->facts->usage;
    struct policy_view *view = &maker->to->view;
    enum tally_err err = TALLY_OK;

    while (view->tier != 0 && usage->tier > (uint32_t)view->tier && !is_breach(maker))
        view->tier++;
    if (!stages_about(maker->event->type)) return TALLY_OK;
    if (!level_has(maker->facts->governance.level, FEATURE_FINDING_AUTHORITY))
        return legacy_view_weights(maker);
    /* With the feature, view_person() marks an author of the lineage who takes part. */
    if (!level_has(maker->facts->governance.level, FEATURE_LINEAGE_AUTHORS_UNLISTED))
        err = legacy_view_lineage_authors(maker);
    if (err != TALLY_OK || maker->event->type != EVENT_STAGE_TRANSITIONED) return err;
    const struct inquiry inquiry = facts_inquiry(maker->facts);

    return ancestry_view(&inquiry, &usage->provenance, view);
}

static enum tally_err gather_persons(struct view_maker *maker)
{
    struct policy_view *view = &maker->to->view;
    const struct event *event = maker->event;
    const struct parties *whose = &maker->facts->parties;
    enum tally_err err = view_person(maker, event->actor, &view->actor);

    ASSERT(err != TALLY_OK || view->actor == 0); /* an authenticated actor is registered */
    if (err == TALLY_OK) err = add_signers(maker);
    if (err == TALLY_OK) err = add_voters(maker);
    if (err == TALLY_OK) err = recipes_view(maker);
    if (err == TALLY_OK)
        err = view_parties(maker, whose->items, whose->count, &view->requesters);
    if (err == TALLY_OK && maker->model.owner.size > 0)
        err = view_parties(maker, &maker->model.owner, 1, &view->owners);
    if (err == TALLY_OK) {
        const struct about *made = maker->version != NULL ? &maker->judged : &maker->about;

        err = view_parties(maker, made->authors, made->authors_count, &view->authors);
    }
    if (err == TALLY_OK) err = put_weights(maker);
    if (event->type == EVENT_VERSION_REGISTERED || event->type == EVENT_RUN_STARTED)
        view->authors |= view->requesters;
    if (event->type == EVENT_EVALUATION_RECORDED || event->type == EVENT_RISK_ASSESSED)
        view->evaluators = view->requesters;
    if (event_actor_meaning(event->type) == MEANING_EXECUTE) view->deployers = view->requesters;
    return err;
}

/* ---- the subject ----------------------------------------------------------------------- */

/* Does the policy in force need one of these facts (ASKS_*) for the event? */
static bool asks(const struct view_maker *maker, unsigned facts)
{
    return (maker->facts->in_force->asks[maker->to->view.event] & facts) != 0;
}

/* Find the model that the event is about: that of its subject, or of the version or model that
 * it names. */
static enum tally_err find_model(struct view_maker *maker, bool *ret_ended)
{
    const struct event *event = maker->event;
    const char *path = event->subject;
    char model[LIMIT_SUBJECT_SIZE + 1];
    struct subject_state state = {.ended = false};

    *ret_ended = false;
    if (maker->version != NULL)
        path = maker->version;
    else if (event->type == EVENT_CHANGE_REQUESTED)
        path = event->change_requested.model;
    if (!text_begins(path, "model/")) return TALLY_OK;
    enum tally_err err =
        subject_state_of(maker->entries, subject_top_copy(path, model), &state);

    *ret_ended = state.ended;
    if (err == TALLY_OK) err = about_get(maker->entries, model, strlen(model), &maker->model);
    return err;
}

static bool can_concern_version(enum event_subject_kind kind)
{
    return kind == SUBJECT_VERSION || kind == SUBJECT_ENDPOINT || kind == SUBJECT_REQUEST ||
           kind == SUBJECT_INCIDENT;
}

static bool can_concern_model(enum event_subject_kind kind)
{
    return kind == SUBJECT_MODEL || kind == SUBJECT_RUN || can_concern_version(kind);
}

static bool update_keeps_tier(const struct view_maker *maker)
{
    if (maker->event->type != EVENT_MODEL_UPDATED) return false;
    if (!level_has(maker->facts->governance.level, FEATURE_OWNER_CHANGE_KEEPS_TIER))
        return false;
    return maker->event->model.tier == 0 || maker->event->model.tier == maker->model.tier;
}

static void put_tier(struct view_maker *maker, enum event_subject_kind kind)
{
    struct policy_view *view = &maker->to->view;

    view->tier = (enum policy_tier)maker->model.tier;
    if (maker->event->type == EVENT_MODEL_CREATED)
        view->tier = (enum policy_tier)maker->event->model.tier;
    if (maker->event->type == EVENT_MODEL_UPDATED &&
        maker->event->model.tier > (uint32_t)view->tier)
        view->tier = (enum policy_tier)maker->event->model.tier; /* the stricter of the two */
    view->keeps_tier = update_keeps_tier(maker);
    if (view->tier == 0 && can_concern_model(kind)) view->unknown |= FACT_TIER;
}

static void put_kind(struct view_maker *maker, enum event_subject_kind kind)
{
    struct policy_view *view = &maker->to->view;
    uint32_t number = maker->judged.kind;

    if (maker->event->type == EVENT_VERSION_REGISTERED)
        number = maker->event->version_registered.kind;
    /* A kind that the policy language has no keyword for is treated as unknown. */
    view->kind = number > POLICY_KIND_QUANTISED ? 0 : (enum policy_kind)number;
    if (view->kind == 0 && can_concern_version(kind)) view->unknown |= FACT_KIND;
}

static enum tally_err put_environment(struct view_maker *maker)
{
    struct policy_view *view = &maker->to->view;
    const struct event *event = maker->event;
    struct bytes found = maker->about.environment;
    enum tally_err err = TALLY_OK;

    if (event->environment != NULL) { /* "": it is about none */
        view->environment = event->environment;
        return TALLY_OK;
    }
    if (event->type == EVENT_APPROVAL_REJECTED || event->type == EVENT_APPROVAL_WITHDRAWN)
        found = maker->facts->facts.stage.request == DECIDE_REQUEST_ABSENT
                    ? (struct bytes){0}
                    : maker->facts->request.environment;
    if (found.size > 0) view->environment = view_text(maker, found, &err);
    if (view->environment[0] == '\0') view->unknown |= FACT_ENVIRONMENT;
    return err;
}

/* From feature level 6 on, a vote is about the facts of the promotion that it saw. */
static bool is_reviewed(const struct view_maker *maker)
{
    return maker->event->type == EVENT_STAGE_TRANSITIONED &&
           level_has(maker->facts->governance.level, FEATURE_VOTES_DEPEND_ON_FACTS);
}

/* Add the findings about the version or run, and about its inputs. */
static enum tally_err put_findings(struct view_maker *maker)
{
    struct input_licences *licences = &maker->to->licences;
    const struct usage *usage = &maker->facts->usage;
    struct policy_view *view = &maker->to->view;
    enum tally_err err = TALLY_OK;

    if (!level_has(maker->facts->governance.level, FEATURE_FINDING_AUTHORITY)) {
        if (asks(maker, ASKS_INPUTS)) err = legacy_view_inputs(maker);
        return err == TALLY_OK ? legacy_view_states(maker) : err;
    }
    if (asks(maker, ASKS_INPUTS | ASKS_STATES))
        err = usage_gather_subject(maker->event, maker->facts);
    if (err == TALLY_OK && (asks(maker, ASKS_LICENCES) || is_reviewed(maker)))
        err = usage_licences(maker->facts, licences);
    view->licences = licences->items;
    view->licences_count = licences->count;
    view->base = usage->base;
    view->data = usage->data;
    view->states |= usage->states;
    if (usage->kind == 0) return err;
    /* Below feature level 6, this also gives a kind to an event that has none. */
    if (!level_has(maker->facts->governance.level, FEATURE_NOTES_HAVE_NO_KIND) ||
        (event_type_info(maker->event->type)->facts & FACT_KIND) != 0)
        view->kind = (enum policy_kind)usage->kind;
    return err;
}

/* From feature level 7 on, an approval event has the class of the version's data. */
static enum tally_err put_class(struct view_maker *maker)
{
    struct facts_view *to = maker->to;

    if (!level_has(maker->facts->governance.level, FEATURE_DATA_CLASSES) ||
        !stages_about(maker->event->type) || !(asks(maker, ASKS_CLASSES) || is_reviewed(maker)))
        return TALLY_OK;
    enum tally_err err = usage_gather_subject(maker->event, maker->facts);

    if (err == TALLY_OK) err = usage_classes(maker->facts, &to->classes);
    if (err == TALLY_OK) input_classes_view(&to->classes.value, &to->view);
    return err;
}

static bool is_stop(const struct event *event)
{
    return event->type == EVENT_APPROVAL_REJECTED || event->type == EVENT_APPROVAL_WITHDRAWN;
}

/* Anybody can raise a class by registering a copy, and must not block a rejection or a
 * withdrawal in that way. The class can therefore only permit one. The view must be complete
 * otherwise. */
static enum tally_err put_class_of_stop(struct view_maker *maker)
{
    struct policy_decision decision;

    if (!asks(maker, ASKS_CLASSES) || !policy_view_valid(&maker->to->view)) return TALLY_OK;
    policy_decide(maker->policy, &maker->to->view, &decision, NULL);
    return decision.allowed ? TALLY_OK : put_class(maker);
}

/* The stage of the version that is the subject. */
static enum tally_err put_states(struct view_maker *maker)
{
    struct policy_view *view = &maker->to->view;
    struct stage stage = {.approved = false};
    enum tally_err err = TALLY_OK;

    if (view->environment[0] != '\0')
        err = stage_get(maker->entries, maker->version, text_bytes(view->environment), &stage);
    if (maker->judged.deprecated) view->states |= 1U << POLICY_STATE_DEPRECATED;
    if (maker->facts->facts.subject.ended && (view->states >> POLICY_STATE_REVOKED & 1) == 0)
        view->states |= 1U << POLICY_STATE_RETIRED;
    if (stage.approved) view->states |= 1U << POLICY_STATE_APPROVED;
    if (stage.live > 0) view->states |= 1U << POLICY_STATE_ACTIVE;
    return err;
}

/* From feature level 4 on a rule matches an environment by its kind, too. */
static enum tally_err put_environment_kind(struct view_maker *maker)
{
    struct policy_view *view = &maker->to->view;
    uint8_t kind = 0;

    if (view->environment[0] == '\0' ||
        !level_has(maker->facts->governance.level, FEATURE_ENVIRONMENT_KINDS))
        return TALLY_OK;
    const enum tally_err err =
        corrected_kind_of(maker->entries, text_bytes(view->environment), &kind);

    view->environment_kind = environment_kind_word(kind);
    return err;
}

static enum tally_err gather_subject(struct view_maker *maker)
{
    const struct event *event = maker->event;
    const struct governance *governance = &maker->facts->governance;
    const enum event_subject_kind kind = event_subject_kind(event->subject, NULL);
    struct policy_view *view = &maker->to->view;
    const uint32_t facts = event_type_info(event->type)->facts;
    const bool publishes = event->type == EVENT_POLICY_PUBLISHED;
    bool model_ended = false;
    enum tally_err err =
        about_get(maker->entries, event->subject, strlen(event->subject), &maker->about);

    maker->version = kind == SUBJECT_VERSION ? event->subject : maker->facts->version;
    if (kind == SUBJECT_VERSION)
        maker->judged = maker->about;
    else if (err == TALLY_OK && maker->version != NULL)
        err = about_get(maker->entries, maker->version, strlen(maker->version), &maker->judged);
    if (err == TALLY_OK) err = find_model(maker, &model_ended);
    if (err != TALLY_OK) return err;
    if ((facts & FACT_TIER) != 0) put_tier(maker, kind);
    if ((facts & FACT_KIND) != 0) put_kind(maker, kind);
    if ((facts & FACT_ENVIRONMENT) != 0) err = put_environment(maker);
    if (err == TALLY_OK) err = put_environment_kind(maker);
    if (err == TALLY_OK) err = put_findings(maker);
    if (err == TALLY_OK && kind == SUBJECT_VERSION) err = put_states(maker);
    if (event->data_class > POLICY_CLASS_PERSONAL)
        view->unknown |= FACT_DATA_CLASS;
    else
        view->data_class = (enum policy_class)event->data_class;
    if (!publishes && maker->facts->facts.subject.registered)
        view->states |= 1U << POLICY_STATE_REGISTERED;
    if (model_ended) view->states |= 1U << POLICY_STATE_ARCHIVED;
    if (maker->facts->facts.erasure.held) view->states |= 1U << POLICY_STATE_HELD;
    view->unreviewed_breakglass = governance->unreviewed > 0;
    for (uint32_t i = POLICY_SEVERITY_MINOR; i <= POLICY_SEVERITY_CRITICAL; i++) {
        if (governance->incidents[i] > 0) view->incidents |= 1U << i;
    }
    return err;
}

/* ---- fields ---------------------------------------------------------------------------- */

static enum tally_err gather_fields(struct view_maker *maker)
{
    struct facts_view *to = maker->to;
    struct event_value values[POLICY_FIELDS_MAX];
    enum tally_err err = event_values(maker->event->bytes, maker->entries->arena, values,
                                      POLICY_FIELDS_MAX, &to->view.fields_count);

    for (uint32_t i = 0; i < to->view.fields_count && err == TALLY_OK; i++) {
        to->fields[i] = (struct policy_field){
            .name = values[i].name, .text = values[i].text, .number = values[i].number};
    }
    if (err == TALLY_OK &&
        named_authors_offered(maker->event->type, maker->facts->governance.level)) {
        ASSERT(to->view.fields_count < POLICY_FIELDS_MAX); /* these types have fewer */
        to->fields[to->view.fields_count++] = (struct policy_field){
            .name = EVENT_VALUE_AUTHORS, .number = maker->event->authors.count};
    }
    return err == TALLY_OK || err == TALLY_E_NO_MEMORY ? err : TALLY_E_CORRUPT;
}

enum tally_err view_gather(const struct event *event, struct facts *facts,
                           const struct policy *policy)
{
    struct facts_view *to = &facts->view;
    struct view_maker maker = {
        .entries = facts->entries, .event = event, .policy = policy, .facts = facts, .to = to};
    enum tally_err err;

    to->view = (struct policy_view){.event = policy_event_of(event->type),
                                    .subject = event->subject,
                                    .environment = "",
                                    .persons = to->persons,
                                    .approvals = to->approvals,
                                    .fields = to->fields,
                                    .results = to->results,
                                    .now_ms = facts->govern->time_ms};
    legacy_view_set_rules(facts->governance.level, &to->view);
    if (event->type == EVENT_MONITORING_REPORTED) {
        to->view.report_kind = (enum policy_monitoring)event->monitoring.kind;
        to->view.report_metrics = event->metrics;
        to->view.report_metrics.exact_names =
            !level_has(facts->governance.level, FEATURE_METRIC_NAME_VARIANTS);
    }
    to->licences = (struct input_licences){.count = 0};
    to->classes = (struct input_classes){.count = 0};
    err = gather_subject(&maker);
    if (err == TALLY_OK && !is_stop(event)) err = put_class(&maker);
    if (err == TALLY_OK)
        err = named_authors_of_event(event, facts, maker.version, &to->authors);
    if (err == TALLY_OK) err = gather_persons(&maker);
    if (err == TALLY_OK && is_reviewed(&maker)) {
        to->reviewed.tier = (uint8_t)to->view.tier;
        to->reviewed.data_class = to->classes.value.highest;
        premises_inputs_digest(&facts->usage.provenance, &to->view, true, &to->reviewed.inputs);
    }
    if (err == TALLY_OK &&
        (asks(&maker, ASKS_EVIDENCE) || event->type == EVENT_STAGE_TRANSITIONED))
        err = gather_results(&maker);
    if (err == TALLY_OK && event->type == EVENT_STAGE_TRANSITIONED)
        err = input_evidence_view(facts, policy, &facts->usage.provenance, &to->view);
    if (err == TALLY_OK) err = gather_request(&maker);
    if (err == TALLY_OK) err = gather_baselines(&maker);
    if (err == TALLY_OK) err = view_add_archives(&maker);
    if (err == TALLY_OK) apply_limits(&maker);
    if (err == TALLY_OK && event->bytes.size > 0 && asks(&maker, ASKS_FIELDS))
        err = gather_fields(&maker);
    if (err != TALLY_OK || !is_stop(event)) return err;
    return put_class_of_stop(&maker);
}
