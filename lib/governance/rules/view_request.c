#include "crypto/hash.h"
#include "formats/event/level.h"
#include "governance/eligibility/training_data.h"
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
                                  struct tally_hash *ret_event)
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
    *ret_event = result.event;
    maker->crowded = false;
    if (err == TALLY_OK) err = view_person(maker, by, &to->by);
    if (err == TALLY_OK)
        err = view_parties(maker, result.by.items, result.by.count, &to->behind);
    if (maker->crowded) to->by = POLICY_NOBODY;
    if (err != TALLY_OK || maker->facts->governance.level < LEVEL_ELIGIBILITY) return err;
    return put_metrics(maker, &result, number, to);
}

enum tally_err view_baselines(struct view_maker *maker)
{
    const struct entries *entries = maker->entries;
    struct policy_view *view = &maker->to->view;
    struct policy_result *baselines;
    struct subject_state state;
    struct tally_hash event;
    uint32_t count = 0;
    bool found;
    enum tally_err err;

    if (view->results_count == 0 || maker->facts->governance.level < LEVEL_ELIGIBILITY)
        return TALLY_OK;
    err = in_use_find(entries, view->subject, text_bytes(view->environment),
                      &view->version_in_use);
    if (err != TALLY_OK || view->version_in_use == NULL) return err;
    err = subject_state_find(entries, view->version_in_use, strlen(view->version_in_use),
                             &found, &state);
    if (err == TALLY_OK) err = results_count(entries, &state.manifest_root, &count);
    baselines = arena_zalloc(entries->arena, count, sizeof *baselines);
    if (baselines == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++)
        err = read_result(maker, &state.manifest_root, count - 1 - i, &baselines[i], &event);
    view->baselines = baselines;
    view->baselines_count = count;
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

enum tally_err view_results(struct view_maker *maker)
{
    const struct decide_subject *subject = &maker->facts->facts.subject;
    struct test_data_list tested;
    uint32_t count = 0;
    enum tally_err err;

    if (event_subject_kind(maker->event->subject, NULL) != SUBJECT_VERSION ||
        !subject->registered)
        return TALLY_OK;
    err = results_count(maker->entries, &subject->manifest_root, &count);
    if (err == TALLY_OK) err = test_data_get(maker->entries, &subject->manifest_root, &tested);
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        const bool newest_first = maker->facts->governance.level >= LEVEL_STATUS_PROOFS;
        const uint32_t number = newest_first ? count - 1 - i : i;

        err = read_result(maker, &subject->manifest_root, number, &maker->to->results[i],
                          &maker->to->result_events[i]);
        maker->to->view.results_count++;
        if (err == TALLY_OK) maker->to->view.evaluators |= maker->to->results[i].behind;
        if (err == TALLY_OK) put_test_data(maker, &tested, number);
    }
    return err;
}

/* ---- requests ---- */

/* Does this result of the request's evidence still count? It does not if it was retracted, or
 * if a newer result of the same kind and suite failed. From feature level 3 on, retracting that
 * failure does not help: a vote never regains its evidence. */
static bool stands(const struct facts *facts, uint32_t position)
{
    const struct facts_view *view = &facts->view;
    const struct policy_result *result = &view->results[position];
    const bool for_good = facts->governance.level >= LEVEL_STATUS_PROOFS;

    if (result->retracted) return false;
    for (uint32_t i = 0; i < view->view.results_count; i++) {
        const struct policy_result *other = &view->results[i];

        if (other->index > result->index && (for_good || !other->retracted) &&
            other->kind == result->kind && other->verdict == POLICY_VERDICT_FAILED &&
            strcmp(other->suite, result->suite) == 0)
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

static enum tally_err add_approval(struct view_maker *maker, const struct approval *approval,
                                   bool stale)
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
    to->approvals[to->view.approvals_count++] = (struct policy_approval){
        .person = position,
        .meaning = POLICY_MEANING_APPROVE,
        .stale = stale || compromised || !kept || !found || (key.revoked && !key.rotated),
        .time_ms = approval->time_ms};
    return TALLY_OK;
}

enum tally_err view_request(struct view_maker *maker)
{
    const struct facts *facts = maker->facts;
    struct policy_view *view = &maker->to->view;
    const bool named = facts->facts.stage.request == DECIDE_REQUEST_OPEN;
    const struct parties *by = &facts->request.by;
    enum tally_err err = TALLY_OK;
    bool stale;

    if (maker->event->type != EVENT_STAGE_TRANSITIONED || !named) return TALLY_OK;
    view->requested_ms = facts->request.time_ms;
    view->requesters = 0; /* set from the request; the executors are the deployers */
    err = view_parties(maker, by->items, by->count, &view->requesters);
    stale = !view_evidence_stands(facts);
    for (uint32_t i = 0; i < facts->approvals_count && err == TALLY_OK; i++)
        err = add_approval(maker, &facts->approvals[i], stale);
    return err;
}
