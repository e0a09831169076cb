/* Stores evaluations, risk assessments and attestations as results, with the data that they
 * were measured on (evidence.h).
 *
 * From feature level 5 on, artifacts with the same behaviour share one list. */
#include "governance/rules/artifacts/evidence.h"

#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "formats/event/outcome.h"
#include "governance/authority/person.h"
#include "governance/rules/artifacts/data_sets.h"
#include "governance/rules/artifacts/result_list.h"
#include "governance/rules/artifacts/tested_data.h"
#include "governance/rules/govern.h"
#include "governance/rules/legacy/result_slots.h"
#include "governance/state/content.h"
#include "governance/state/data_files.h"
#include "governance/state/test_data.h"

/* ---- kinds and verdicts ---------------------------------------------------------------- */

enum { CATEGORY_LAST = 6, KIND_MODEL_CARD = 6, KIND_ANNEX_IV = 8, KIND_DPIA = 9 };

uint8_t evidence_kind(const struct event *event)
{
    const uint32_t kind = event->judged.kind;

    switch (event->type) {
    case EVENT_EVALUATION_RECORDED:
        return kind <= CATEGORY_LAST ? (uint8_t)kind : 0;
    case EVENT_RISK_ASSESSED:
        return POLICY_EVIDENCE_RISK;
    case EVENT_ATTESTATION_ATTACHED:
        if (kind == KIND_ANNEX_IV) return POLICY_EVIDENCE_ANNEX_IV;
        if (kind == KIND_DPIA) return POLICY_EVIDENCE_DPIA;
        return kind >= 1 && kind <= KIND_MODEL_CARD ? (uint8_t)(POLICY_EVIDENCE_OMS + kind - 1)
                                                    : 0;
    default:
        return 0;
    }
}

struct test evidence_test(const struct event *event)
{
    return (struct test){evidence_kind(event),
                         event->judged.suite == NULL ? "" : event->judged.suite,
                         event->judged.suite_digest};
}

static uint8_t verdict_of_check(uint32_t result)
{
    if (result == RESULT_PASSED) return POLICY_VERDICT_PASSED;
    return result == RESULT_FAILED ? POLICY_VERDICT_FAILED : POLICY_VERDICT_INCONCLUSIVE;
}

/* Convert Result and AttestationVerdict of event.proto. Anything other than a pass or a failure
 * is inconclusive. A risk assessment counts as passed because it was made. */
uint8_t evidence_verdict(const struct event *event, const struct facts *facts)
{
    const bool attests = event->type == EVENT_ATTESTATION_ATTACHED;
    const uint32_t verdict = event->judged.verdict;

    if (event->type == EVENT_RISK_ASSESSED) return POLICY_VERDICT_PASSED;
    if (event_checks_data(event)) return verdict_of_check(event->judged.result);
    /* The policy's limits take precedence over the verdict that the recorder states. */
    if (facts->recheck == RECHECK_MISSED) return POLICY_VERDICT_FAILED;
    /* An attestation that was not compared with the artifact may be about another one. */
    if (attests && level_has(facts->governance.level, FEATURE_ATTESTATIONS_COMPARED) &&
        !event_is_compared(event))
        return POLICY_VERDICT_INCONCLUSIVE;
    if (verdict == (attests ? ATTESTATION_VERIFIED : RESULT_PASSED))
        return POLICY_VERDICT_PASSED;
    if (verdict == (attests ? ATTESTATION_FAILED : RESULT_FAILED)) return POLICY_VERDICT_FAILED;
    return POLICY_VERDICT_INCONCLUSIVE;
}

static bool is_measured(const struct event *event, const struct facts *facts)
{
    return event->type == EVENT_EVALUATION_RECORDED &&
           event->judged.verdict == METRIC_MEASURED && facts->recheck != RECHECK_MISSED;
}

bool evidence_clears(const struct event *event, const struct facts *facts)
{
    /* A measurement states no verdict, so only limits that it meets can make it a pass. */
    if (is_measured(event, facts)) return facts->recheck == RECHECK_MET;
    /* A stated pass must not avoid a limit by omitting what the limit tests. */
    return evidence_verdict(event, facts) == POLICY_VERDICT_PASSED &&
           facts->recheck != RECHECK_LACKING;
}

bool evidence_adds(const struct event *event)
{
    return evidence_kind(event) != 0 && !hash_is_zero(&event->judged.manifest_root);
}

/* ---- a result -------------------------------------------------------------------------- */

static enum tally_err find_list(const struct facts *facts, const char *subject,
                                const struct tally_hash *root,
                                struct registration *ret_artifact)
{
    *ret_artifact = (struct registration){.root = *root};
    if (!level_has(facts->governance.level, FEATURE_BEHAVIOUR)) return TALLY_OK;
    return content_registration(facts->entries, subject, root, ret_artifact);
}

/* Find the evaluation that first named the event's report, unless it was retracted. */
static enum tally_err find_first_report(const struct entries *entries,
                                        const struct event *event,
                                        struct first_report *ret_first)
{
    bool retracted = false;
    enum tally_err err = first_report_get(entries, &event->judged.report_digest, ret_first);

    if (err == TALLY_OK && ret_first->version != NULL)
        err = retracted_get(entries, &ret_first->event, &retracted, NULL);
    if (retracted) ret_first->version = NULL;
    return err;
}

static bool names_report(const struct event *event, const struct facts *facts)
{
    return level_has(facts->governance.level, FEATURE_RESULT_WARNINGS) &&
           event->type == EVENT_EVALUATION_RECORDED &&
           !hash_is_zero(&event->judged.report_digest);
}

/* Two rounds of one model can well give the same short file, such as {"accuracy": 0.91}.
 * A tool's file, or a precise value, identifies one run. */
static bool may_coincide(const struct event *event, const char *first_version)
{
    enum { DIGITS_MAX = 4 };
    const size_t model_size = (size_t)(strrchr(event->subject, '/') - event->subject) + 1;
    uint32_t digits = 0;

    if (event->metrics.count == 0 || event->tool[0] != '\0' ||
        event->measured_model[0] != '\0' ||
        strncmp(event->subject, first_version, model_size) != 0)
        return false;
    for (uint32_t i = 0; i < event->metrics.count; i++) {
        int64_t value = metric_number_normal(event->metrics.items[i].value).value;

        for (digits++; value / 10 != 0; value /= 10) digits++;
    }
    return digits <= DIGITS_MAX;
}

static enum tally_err compare_report(const struct event *event,
                                     const struct registration *artifact, struct facts *facts)
{
    struct first_report first;
    struct registration other;
    enum tally_err err = find_first_report(facts->entries, event, &first);

    facts->report_of = first.version;
    if (err != TALLY_OK || first.version == NULL) return err;
    err = registration_get(facts->entries, first.version, &other);
    if (registration_same_behaviour(artifact, &other)) return err;
    facts->result.reuses = first.event;
    facts->result.may_coincide = may_coincide(event, first.version);
    return err;
}

static enum tally_err make_result(const struct event *event, struct facts *facts)
{
    const uint32_t level = facts->governance.level;
    struct registration artifact;
    enum tally_err err =
        find_list(facts, event->subject, &event->judged.manifest_root, &artifact);

    if (err == TALLY_OK && event->type == EVENT_EVALUATION_RECORDED &&
        level_has(level, FEATURE_THRESHOLDS))
        err = recheck_evaluation(event, &artifact, facts);
    facts->result = (struct result){.list = *registration_results(&artifact),
                                    .event = event->hash,
                                    .root = event->judged.manifest_root,
                                    .kind = evidence_kind(event),
                                    .verdict = evidence_verdict(event, facts),
                                    .measured = is_measured(event, facts),
                                    .time_ms = facts->govern->time_ms,
                                    .index = facts->govern->index,
                                    .by = facts->parties,
                                    .suite = text_bytes(event->judged.suite)};
    if (level_has(level, FEATURE_RESULT_STANDING))
        facts->result.standing = evidence_clears(event, facts) ? RESULT_PASS : RESULT_NO_PASS;
    facts->result.has_roles = level_has(level, FEATURE_EVIDENCE_BY_CLAUSES);
    if (err == TALLY_OK && facts->result.has_roles)
        err = role_names_over(facts->entries->arena, &facts->actor, event->subject,
                              facts->govern->time_ms, &facts->result.roles);
    if (err == TALLY_OK && names_report(event, facts))
        err = compare_report(event, &artifact, facts);
    if (err != TALLY_OK) return err;
    return owning_subject_of(facts->entries, event->subject, &facts->result.owning_subject);
}

enum tally_err evidence_gather(const struct event *event, struct facts *facts)
{
    const enum tally_err err = make_result(event, facts);

    if (err != TALLY_OK) return err;
    if (!level_has(facts->governance.level, FEATURE_RESULT_ARCHIVES))
        return legacy_result_gather(facts);
    return result_list_gather(event, facts);
}

static enum tally_err put_result(const struct event *event, struct facts *facts,
                                 const struct test_data *data)
{
    if (!level_has(facts->governance.level, FEATURE_RESULT_ARCHIVES))
        return legacy_result_add(event, facts, data);
    return result_list_add(event, facts, data);
}

enum tally_err evidence_change(const struct event *event, struct facts *facts)
{
    const struct entries *entries = facts->entries;
    struct test_data data;
    enum tally_err err = TALLY_OK;

    if (event->type == EVENT_EVALUATION_RECORDED &&
        level_has(facts->governance.level, FEATURE_TEST_DATA_SETS)) {
        err = data_sets_share_file(entries, &event->judged.suite_digest);
        if (err == TALLY_OK && event->metrics.count == 0)
            err = test_digest_put(entries, &event->hash, &event->judged.suite_digest);
    }
    if (err == TALLY_OK) err = tested_data_of(entries, event, facts->governance.level, &data);
    if (err == TALLY_OK) err = put_result(event, facts, &data);
    if (err == TALLY_OK && names_report(event, facts) && facts->report_of == NULL)
        err = first_report_put(entries, &event->judged.report_digest,
                               &(struct first_report){event->subject, event->hash});
    return err;
}

static enum tally_err note_retraction(const struct entries *entries, const struct event *event,
                                      uint32_t level, struct result *result, uint32_t number)
{
    struct measurement measurement;
    enum tally_err err = measurement_get(entries, result, number, &measurement);

    result->retractor = event->actor;
    if (err == TALLY_OK && level_has(level, FEATURE_RETRACTOR_STORED))
        err = result_put(entries, &result->list, number, result);
    if (err != TALLY_OK || measurement.metrics.count == 0) return err;
    measurement.contested = !bytes_equal(result->by.items[0], text_bytes(event->actor));
    return measurement_put(entries, &result->list, number, &measurement);
}

enum tally_err evidence_retract(const struct event *event, const struct facts *facts)
{
    const struct entries *entries = facts->entries;
    const struct tally_hash *retracted = &event_ref(event, REL_CORRECTS)->event_hash;
    struct registration artifact;
    struct result result;
    uint32_t number = 0;
    enum tally_err err =
        find_list(facts, event->subject, &facts->subject.manifest_root, &artifact);

    const struct tally_hash *list = registration_results(&artifact);

    if (err == TALLY_OK) err = result_find(entries, list, retracted, &result, &number);
    if (err == TALLY_OK && result.index != 0)
        err = note_retraction(entries, event, facts->governance.level, &result, number);
    if (err != TALLY_OK || !level_has(facts->governance.level, FEATURE_RESULT_ARCHIVES) ||
        hash_equal(&result.list, list))
        return err;
    return result_list_retract(event, facts, list);
}
