#include "crypto/hash.h"
#include "formats/event/level.h"
#include "governance/eligibility/training_data.h"
#include "governance/policy/policy_clauses.h"
#include "governance/rules/release/votes.h"
#include "governance/rules/view.h"
#include "governance/state/in_use.h"
#include "governance/state/measurements.h"

/* ---- results ---- */

/* Add what thresholds need to a result that has this number. */
static enum tally_err put_metrics(const struct view_maker *maker, const struct result *result,
                                  uint32_t number, struct policy_result *to)
{
    struct measurement measurement;
    bool retracted = true;
    enum tally_err err = measurement_get(maker->entries, result, number, &measurement);

    to->test_digest = measurement.test_digest;
    to->metrics = measurement.metrics;
    to->metrics.exact_names = maker->facts->governance.level < LEVEL_EVIDENCE;
    if (err != TALLY_OK || !to->retracted ||
        !(to->measured || to->verdict == POLICY_VERDICT_PASSED))
        return err;
    err = compromise_check_retracted(maker->entries, &maker->facts->compromises, &result->event,
                                     &retracted);
    to->may_fail = !retracted || measurement.contested;
    return err;
}

/* Read result `number` of an artifact, and add the principals that recorded it. */
static enum tally_err read_result(struct view_maker *maker, const struct tally_hash *root,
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
    if (err != TALLY_OK || maker->facts->governance.level < LEVEL_ELIGIBILITY) return err;
    return put_metrics(maker, &result, number, to);
}

/* From feature level 5 on, artifacts with the same behaviour share a list of results. */
static enum tally_err find_list(const struct view_maker *maker, const char *version,
                                const struct tally_hash *root, struct tally_hash *ret_list)
{
    struct registration registration = {.root = *root};
    const enum tally_err err = maker->facts->governance.level < LEVEL_EVIDENCE
                                   ? TALLY_OK
                                   : registration_get(maker->entries, version, &registration);

    *ret_list = *registration_results(&registration);
    return err;
}

/* Append the results of a version in use that have metrics. */
static enum tally_err add_baselines(struct view_maker *maker, const char *version,
                                    uint8_t in_use, struct policy_result **baselines)
{
    const struct entries *entries = maker->entries;
    struct policy_view *view = &maker->to->view;
    struct subject_state state;
    struct tally_hash list;
    struct result stored;
    uint32_t count = 0;
    bool found;
    enum tally_err err = subject_state_find(entries, version, strlen(version), &found, &state);

    if (err == TALLY_OK) err = find_list(maker, version, &state.manifest_root, &list);
    if (err == TALLY_OK) err = results_count(entries, &list, &count);
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        struct policy_result result;

        err = read_result(maker, &list, count - 1 - i, &result, &stored);
        if (err != TALLY_OK || result.metrics.count == 0) continue;
        *baselines =
            arena_grow(entries->arena, *baselines, view->baselines_count, sizeof result);
        if (*baselines == NULL) return TALLY_E_NO_MEMORY;
        result.in_use = in_use;
        (*baselines)[view->baselines_count++] = result;
    }
    view->baselines = *baselines;
    return err;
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

enum tally_err view_baselines(struct view_maker *maker)
{
    const uint32_t level = maker->facts->governance.level;
    struct policy_view *view = &maker->to->view;
    const struct bytes environment = text_bytes(view->environment);
    struct policy_result *baselines = NULL;
    struct names versions;
    enum tally_err err;

    if (view->results_count == 0 || level < LEVEL_ELIGIBILITY) return TALLY_OK;
    if (level < LEVEL_EVIDENCE) {
        err = in_use_find(maker->entries, view->subject, environment, &view->version_in_use);
        if (err != TALLY_OK || view->version_in_use == NULL) return err;
        return add_baselines(maker, view->version_in_use, 0, &baselines);
    }
    err = in_use_find_all(maker->entries, view->subject, environment,
                          compares(maker) ? POLICY_IN_USE_MAX + 1 : 1, &versions);
    if (err != TALLY_OK || versions.count == 0) return err;
    view->version_in_use = versions.items[0];
    view->too_many_in_use = versions.count > POLICY_IN_USE_MAX;
    if (view->too_many_in_use) return TALLY_OK;
    view->versions_in_use = versions.items;
    view->versions_in_use_count = versions.count;
    for (uint32_t i = 0; i < versions.count && err == TALLY_OK; i++)
        err = add_baselines(maker, versions.items[i], (uint8_t)i, &baselines);
    return err;
}

/* Add the data of the result that was added last, which has this number. */
static void put_test_data(struct view_maker *maker, const struct test_data_list *list,
                          uint32_t number)
{
    struct policy_result *to = &maker->to->results[maker->to->view.results_count - 1];

    to->training_data = training_data_of(&maker->facts->usage.provenance, list, number);
    to->names_data = number < list->count && list->items[number].named;
}

/* Add what feature level 5 asks about the result that was added last. */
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
    if (maker->facts->governance.level < LEVEL_EVIDENCE) return err;
    to->of_other_model = stored->owning_subject != model;
    to->of_copy = !hash_equal(&stored->root, &maker->facts->facts.subject.manifest_root);
    if (err != TALLY_OK || !to->retracted) return err;
    return retracted_get(maker->entries, &stored->event, &retracted,
                         &view->result_retractions[at]);
}

enum tally_err view_results(struct view_maker *maker)
{
    const struct decide_subject *subject = &maker->facts->facts.subject;
    const char *version = maker->event->subject;
    struct test_data_list tested;
    struct tally_hash list;
    uint32_t count = 0;
    uint64_t model = 0;
    enum tally_err err;

    if (event_subject_kind(version, NULL) != SUBJECT_VERSION || !subject->registered)
        return TALLY_OK;
    err = find_list(maker, version, &subject->manifest_root, &list);
    if (err == TALLY_OK) err = results_count(maker->entries, &list, &count);
    if (err != TALLY_OK || count == 0) return err;
    err = test_data_get(maker->entries, &list, &tested);
    if (err == TALLY_OK) err = owning_subject_of(maker->entries, version, &model);
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        const bool newest_first = maker->facts->governance.level >= LEVEL_STATUS_PROOFS;
        const uint32_t number = newest_first ? count - 1 - i : i;
        struct result stored;

        err = read_result(maker, &list, number, &maker->to->results[i], &stored);
        if (err != TALLY_OK) return err;
        maker->to->result_events[i] = stored.event;
        maker->to->view.results_count++;
        maker->to->view.evaluators |= maker->to->results[i].behind;
        put_test_data(maker, &tested, number);
        err = put_origin(maker, &stored, model);
    }
    return err;
}

/* ---- requests ---- */

/* Did a result of the same kind and suite fail after record `index`? From feature level 3 on,
 * retracting that failure does not help: a vote never regains its evidence. */
static bool failed_since(const struct facts *facts, const struct policy_result *result,
                         uint64_t index)
{
    const struct facts_view *view = &facts->view;
    const bool for_good = facts->governance.level >= LEVEL_STATUS_PROOFS;

    for (uint32_t i = 0; i < view->view.results_count; i++) {
        const struct policy_result *other = &view->results[i];

        if (other->index > index && (for_good || !other->retracted) &&
            other->kind == result->kind &&
            (other->verdict == POLICY_VERDICT_FAILED ||
             other->limits == POLICY_LIMITS_MISSED) &&
            strcmp(other->suite, result->suite) == 0)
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

bool view_vote_stands(const struct facts *facts, uint64_t vote_index)
{
    const struct facts_view *view = &facts->view;

    for (uint32_t i = 0; i < view->view.results_count; i++) {
        const struct policy_result *result = &view->results[i];
        const bool seen = result->index < vote_index;

        if (facts->governance.level < LEVEL_EVIDENCE || result->of_other_model ||
            result->verdict == POLICY_VERDICT_FAILED)
            continue;
        if ((seen && view->result_retractions[i] > vote_index) ||
            failed_since(facts, result, seen ? vote_index : result->index))
            return false;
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
        maker->facts->governance.level >= LEVEL_STATUS_PROOFS)
        err = votes_kept(maker, approval, position, &kept);
    if (err != TALLY_OK || position == POLICY_NOBODY) return err;
    const bool unsound = compromised || !found || (key.revoked && !key.rotated);

    maker->votes[maker->votes_count++] = approval->index;
    to->approvals[to->view.approvals_count++] =
        (struct policy_approval){.person = position,
                                 .meaning = POLICY_MEANING_APPROVE,
                                 .stale = unsound || !kept,
                                 .time_ms = approval->time_ms,
                                 .lapse = unsound ? POLICY_LAPSE_KEY : POLICY_LAPSE_VOTER};
    return TALLY_OK;
}

enum tally_err view_request(struct view_maker *maker)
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

void view_apply_limits(struct view_maker *maker)
{
    struct facts_view *to = maker->to;
    struct policy_approval *votes =
        &to->approvals[to->view.approvals_count - maker->votes_count];

    if (maker->facts->governance.level >= LEVEL_EVIDENCE)
        policy_apply_limits(maker->policy, &to->view, to->results);
    const bool listed_stand = maker->votes_count == 0 || view_evidence_stands(maker->facts);

    for (uint32_t i = 0; i < maker->votes_count; i++) {
        if (listed_stand && view_vote_stands(maker->facts, maker->votes[i])) continue;
        if (votes[i].lapse != POLICY_LAPSE_KEY) votes[i].lapse = POLICY_LAPSE_EVIDENCE;
        votes[i].stale = true;
    }
}
