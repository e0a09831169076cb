/* The restrictions that a late evaluation or attestation could lift (late_work.h). The
 * invariants of late.c hold here too. */
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/outcome.h"
#include "governance/eligibility/adverse.h"
#include "governance/policy/policy_clauses.h"
#include "governance/rules/artifacts/evidence.h"
#include "governance/rules/artifacts/findings.h"
#include "governance/rules/artifacts/registrations.h"
#include "governance/rules/late_work.h"
#include "governance/state/attestations.h"
#include "governance/state/hash_index.h"
#include "governance/state/result_marks.h"

/* ---- failures and retractions ---- */

/* The mark without a place is the latest for any weights. */
static enum tally_err store_on_weights(const struct late_work *work,
                                       const struct tally_hash *topic)
{
    struct hashes keys = {.count = 0};
    enum tally_err err = late_own_keys(work, &keys);

    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++)
        err = late_mark_raise(work->entries, topic, &keys.items[i], work->own);
    return err == TALLY_OK ? late_store_mark(work, topic, NULL) : err;
}

/* The content keys whose failures concern the event's subject. */
static enum tally_err concerned_keys(const struct late_work *work, struct hashes *ret_keys)
{
    const struct finding failure = {.kind = FINDING_FAILURE, .subject = ""};
    const struct inquiry inquiry = facts_inquiry(work->facts);
    const char *subject = work->event->subject;
    struct provenance provenance;

    if (event_subject_kind(subject, NULL) != SUBJECT_VERSION ||
        !work->facts->subject.registered)
        return late_own_keys(work, ret_keys);
    enum tally_err err = provenance_read_current(work->entries, work->facts->governance.level,
                                                 subject, NULL, NULL, &provenance);
    struct hash_index index = hash_index_of(work->entries->arena, ret_keys);

    for (uint32_t i = 0; err == TALLY_OK && i < provenance.count; i++)
        if (adverse_reaches(&inquiry, &provenance, &provenance.items[i], &failure))
            err = hash_index_add_all(&index, provenance.items[i].registration.keys);
    return err;
}

static enum tally_err search_weights(const struct late_work *work,
                                     const struct tally_hash *topic)
{
    struct hashes keys = {.count = 0};
    struct late_mark latest;
    enum tally_err err = late_mark_get(work->entries, topic, NULL, &latest);

    if (err != TALLY_OK || !late_precedes(work->event, latest)) return err;
    err = concerned_keys(work, &keys);
    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++)
        err = late_search_mark(work, topic, &keys.items[i]);
    return err;
}

static struct tally_hash test_topic(const struct late_work *work)
{
    const struct test test = evidence_test(work->event);

    return late_topic_of(work->restriction->tag, test.kind, test.suite,
                         hash_bytes(&test.digest));
}

/* The classification decides, so a typed pass that misses a limit leaves a mark. */
static enum tally_err store_failure(const struct late_work *work)
{
    if (!evidence_adds(work->event) || work->facts->result.verdict != POLICY_VERDICT_FAILED)
        return TALLY_OK;
    const struct tally_hash topic = test_topic(work);

    return store_on_weights(work, &topic);
}

static enum tally_err clears_failure(const struct late_work *work, bool *ret_holds)
{
    *ret_holds = evidence_adds(work->event) && evidence_clears(work->event, work->facts);
    return TALLY_OK;
}

static bool is_failure_of(const struct finding *finding, const struct test *test)
{
    return finding->kind == FINDING_FAILURE && finding->detail == test->kind &&
           strcmp(finding->label, test->suite) == 0 &&
           hash_equal(&finding->test_digest, &test->digest);
}

/* Find the oldest record of a failure of the event's test that concerns its subject; 0: there
 * is none. A failure that has ended counts too. */
static enum tally_err find_first_failure(const struct late_work *work, uint64_t *ret_index)
{
    const struct test test = evidence_test(work->event);
    struct hashes keys = {.count = 0};
    bool has_failed = false;
    enum tally_err err = test_has_failed(work->entries, &test, &has_failed);

    *ret_index = 0;
    if (err == TALLY_OK && has_failed) err = concerned_keys(work, &keys);
    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++) {
        struct content content;

        err = content_get(work->entries, &keys.items[i], &content);
        for (uint32_t k = 0; err == TALLY_OK && k < content.findings.count; k++) {
            const struct finding *finding = &content.findings.items[k];

            if (is_failure_of(finding, &test) &&
                (*ret_index == 0 || finding->index < *ret_index))
                *ret_index = finding->index;
        }
    }
    return err;
}

static enum tally_err search_unmarked_failures(const struct late_work *work)
{
    uint64_t index = 0;
    const enum tally_err err = find_first_failure(work, &index);

    if (err == TALLY_OK) late_compare_unmarked(work, index);
    return err;
}

static enum tally_err search_failures(const struct late_work *work)
{
    const struct tally_hash topic = test_topic(work);
    const enum tally_err err = search_weights(work, &topic);

    return err == TALLY_OK && work->upgrade.index != 0 ? search_unmarked_failures(work) : err;
}

static struct tally_hash suite_topic(const struct late_work *work, const struct result *result)
{
    return late_topic_of(work->restriction->tag, result->kind, "", result->suite);
}

/* The topic of all suites of evaluations, or of all kinds of attestation. */
static struct tally_hash any_suite_topic(const struct late_work *work)
{
    const enum event_type type = work->event->type;
    const bool attests =
        type == EVENT_ATTESTATION_ATTACHED || type == EVENT_ATTESTATION_RETRACTED;

    return late_topic_of(work->restriction->tag, 0, attests ? "attestation" : "evaluation",
                         text_bytes(""));
}

/* A list of results can be named by a manifest root, which is also a content key. */
static struct tally_hash list_place(const struct tally_hash *list)
{
    return late_topic_of('l', 0, "", hash_bytes(list));
}

/* The retraction of a failure restricts nothing. The suite of a result that has left its list
 * is unknown, but an approval can still depend on it, so its mark counts for every suite. */
static enum tally_err store_retraction(const struct late_work *work)
{
    const struct event *event = work->event;
    const struct subject_state *subject = &work->facts->subject;
    struct registration artifact;
    struct result result;
    uint32_t number = 0;

    if (!subject->has_bytes) return TALLY_OK;
    enum tally_err err =
        content_registration(work->entries, event->subject, &subject->manifest_root, &artifact);

    if (err == TALLY_OK)
        err = result_find(work->entries, registration_results(&artifact),
                          &event_ref(event, REL_CORRECTS)->event_hash, &result, &number);
    if (err != TALLY_OK) return err;
    if (result.index != 0 && result.verdict == POLICY_VERDICT_FAILED) return TALLY_OK;
    const struct tally_hash list = list_place(registration_results(&artifact));
    const struct tally_hash topic =
        result.index == 0 ? any_suite_topic(work) : suite_topic(work, &result);

    err = late_store_mark(work, &topic, &list);
    return err == TALLY_OK ? store_on_weights(work, &topic) : err;
}

/* A typed pass that lacks a metric clears no failure, but may meet a clause without limits. So
 * may a result without a verdict. If that lacks something, it may also miss a limit. */
static enum tally_err replaces_result(const struct late_work *work, bool *ret_holds)
{
    const struct facts *facts = work->facts;

    *ret_holds = false;
    if (!evidence_adds(work->event) || facts->result.verdict == POLICY_VERDICT_FAILED)
        return TALLY_OK;
    *ret_holds =
        facts->result.verdict == POLICY_VERDICT_PASSED || facts->recheck != RECHECK_LACKING;
    return TALLY_OK;
}

static enum tally_err search_unmarked_retractions(const struct late_work *work)
{
    const struct result *own = &work->facts->result;
    uint32_t count = 0;
    enum tally_err err = results_count(work->entries, &own->list, &count);

    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        struct result result;
        bool retracted = false;
        uint64_t index = 0;

        err = result_get(work->entries, &own->list, i, &result);
        if (err != TALLY_OK || result.kind != own->kind ||
            !bytes_equal(result.suite, own->suite) || result.verdict == POLICY_VERDICT_FAILED)
            continue;
        err = retracted_get(work->entries, &result.event, &retracted, &index);
        if (retracted) late_compare_unmarked(work, index);
    }
    return err;
}

/* A retraction stops the versions that share the list of results. It reaches others only if the
 * retracted pass had cleared a failure. */
static enum tally_err search_retractions(const struct late_work *work)
{
    const struct result *own = &work->facts->result;
    const struct tally_hash topics[] = {suite_topic(work, own), any_suite_topic(work)};
    const struct tally_hash list = list_place(&own->list);
    const struct test test = evidence_test(work->event);
    bool has_failed = false;
    enum tally_err err = test_has_failed(work->entries, &test, &has_failed);

    for (size_t i = 0; i < COUNT(topics) && err == TALLY_OK; i++) {
        err = late_search_mark(work, &topics[i], &list);
        if (err == TALLY_OK && has_failed) err = search_weights(work, &topics[i]);
    }
    return err == TALLY_OK && work->upgrade.index != 0 ? search_unmarked_retractions(work)
                                                       : err;
}

/* ---- the results of the event's suite ---- */

/* `number` is the result's position in result->list. */
typedef enum tally_err result_step(const struct late_work *work, const struct result *result,
                                   uint32_t number);

/* Visit the results of the event's kind and suite that are no failures, in the artifact's list
 * and in the archive of the event's test. */
static enum tally_err visit_suite(const struct late_work *work, result_step *step)
{
    const struct result *own = &work->facts->result;
    const struct tally_hash test_id =
        test_id_of(own->kind, own->suite, &work->event->judged.suite_digest);
    const struct tally_hash lists[] = {own->list, archive_of(&own->list, &test_id)};
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < COUNT(lists) && err == TALLY_OK; i++) {
        uint32_t count = 0;

        err = results_count(work->entries, &lists[i], &count);
        for (uint32_t number = 0; number < count && err == TALLY_OK; number++) {
            struct result result;

            err = result_get(work->entries, &lists[i], number, &result);
            if (err == TALLY_OK && result.kind == own->kind &&
                bytes_equal(result.suite, own->suite) &&
                result.verdict != POLICY_VERDICT_FAILED)
                err = step(work, &result, number);
        }
    }
    return err;
}

/* ---- misses that are no failures ---- */

/* A result that is good enough for one environment is no failure, but it blocks a promotion to
 * a stricter one until a pass replaces it. The limits can change, so every such result with
 * metrics has a mark of its own. */
static bool has_scores(const struct late_work *work)
{
    const struct result *own = &work->facts->result;

    return evidence_adds(work->event) && work->event->metrics.count > 0 &&
           (own->verdict == POLICY_VERDICT_PASSED || own->measured);
}

static struct tally_hash scores_topic(const struct late_work *work,
                                      const struct tally_hash *event)
{
    return late_topic_of(work->restriction->tag, 0, "", hash_bytes(event));
}

static enum tally_err store_scores(const struct late_work *work)
{
    if (!has_scores(work)) return TALLY_OK;
    const struct tally_hash topic = scores_topic(work, &work->event->hash);

    return late_store_mark(work, &topic, NULL);
}

static enum tally_err may_replace_miss(const struct late_work *work, bool *ret_holds)
{
    *ret_holds = has_scores(work) && work->facts->govern->policy.version != 0;
    return TALLY_OK;
}

/* Can `pass` meet the limits where `other` misses one? The baseline of a relative limit is
 * known only at a promotion, so any worse value may miss it. */
static bool may_meet_instead(const struct thresholds *limits, const struct metrics *pass,
                             const struct metrics *other)
{
    if (thresholds_judge(limits, pass, NULL, NULL) != THRESHOLD_MET) return false;
    for (uint32_t i = 0; i < limits->count; i++) {
        struct threshold limit = limits->items[i];

        if (threshold_is_relative(limit.kind)) limit.limit = (struct decimal){0, 0};
        if (thresholds_judge(&(struct thresholds){1, &limit}, other, pass, NULL) ==
            THRESHOLD_MISSED)
            return true;
    }
    return false;
}

/* Every rule counts, because it is not known which of them a promotion will match. */
static bool replaces_miss(const struct late_work *work, const struct metrics *other)
{
    const struct policy *policy = &work->facts->govern->policy.policy;
    const struct policy_result own = {.kind =
                                          (enum policy_evidence_kind)work->facts->result.kind,
                                      .suite = work->event->judged.suite};

    for (uint32_t i = 0; i < policy->rules_count; i++) {
        for (uint32_t k = 0; k < policy->rules[i].clauses_count; k++) {
            const struct policy_clause *clause = &policy->rules[i].clauses[k];

            if (clause->type == POLICY_CLAUSE_EVIDENCE &&
                policy_evidence_about(&clause->evidence, &own) &&
                may_meet_instead(&clause->evidence.thresholds, &work->event->metrics, other))
                return true;
        }
    }
    return false;
}

static enum tally_err search_miss(const struct late_work *work, const struct result *result,
                                  uint32_t number)
{
    const struct tally_hash topic = scores_topic(work, &result->event);
    struct measurement measurement;

    if (result->verdict != POLICY_VERDICT_PASSED && !result->measured) return TALLY_OK;
    const enum tally_err err = measurement_get(work->entries, result, number, &measurement);

    if (err != TALLY_OK ||
        !hash_equal(&measurement.test_digest, &work->event->judged.suite_digest) ||
        !replaces_miss(work, &measurement.metrics))
        return err;
    late_compare_unmarked(work, result->index);
    return late_search_mark(work, &topic, NULL);
}

static enum tally_err search_misses(const struct late_work *work)
{
    return visit_suite(work, search_miss);
}

/* ---- attestations of inputs ---- */

/* A policy can require attestations of bases and data sets, which count only for their own
 * subject. */
static bool is_about_input(const struct event *event)
{
    const enum event_subject_kind kind = event_subject_kind(event->subject, NULL);

    return kind == SUBJECT_BASE || kind == SUBJECT_DATASET;
}

static struct tally_hash check_topic(const struct late_work *work)
{
    const struct event *event = work->event;

    return late_topic_of(work->restriction->tag, event->judged.kind, event->subject,
                         text_bytes(event->judged.check));
}

static enum tally_err store_failed_check(const struct late_work *work)
{
    if (!is_about_input(work->event) || !event_attestation_failed(work->event)) return TALLY_OK;
    const struct tally_hash topic = check_topic(work);

    return late_store_mark(work, &topic, NULL);
}

static enum tally_err search_failed_check(const struct late_work *work)
{
    const struct tally_hash topic = check_topic(work);

    return late_search_mark(work, &topic, NULL);
}

static enum tally_err passes_check(const struct late_work *work, bool *ret_holds)
{
    *ret_holds = is_about_input(work->event) &&
                 evidence_verdict(work->event, work->facts) == POLICY_VERDICT_PASSED;
    return TALLY_OK;
}

static enum tally_err store_on_input(const struct late_work *work)
{
    return is_about_input(work->event) ? late_store_on_subject(work) : TALLY_OK;
}

/* A clause can accept an unsigned document, such as a data sheet, or an inconclusive check. */
static enum tally_err replaces_attestation(const struct late_work *work, bool *ret_holds)
{
    *ret_holds = !event_attestation_failed(work->event);
    return TALLY_OK;
}

/* ---- key compromises ---- */

/* A declaration visits no record, so all declarations share one mark. The search finds out
 * whether a compromise concerns the event. */
static struct tally_hash declarations_topic(const struct late_work *work)
{
    return late_topic_of(work->restriction->tag, 0, "", text_bytes(""));
}

static enum tally_err store_declaration(const struct late_work *work)
{
    const struct tally_hash topic = declarations_topic(work);

    return work->event->key_revoked.compromised ? late_store_mark(work, &topic, NULL)
                                                : TALLY_OK;
}

static enum tally_err search_declaration(const struct late_work *work)
{
    const struct tally_hash topic = declarations_topic(work);

    return late_search_mark(work, &topic, NULL);
}

static enum tally_err replaces_evidence(const struct late_work *work, bool *ret_holds)
{
    if (is_about_input(work->event) && work->event->type == EVENT_ATTESTATION_ATTACHED)
        return replaces_attestation(work, ret_holds);
    return replaces_result(work, ret_holds);
}

static enum tally_err search_compromised_result(const struct late_work *work,
                                                const struct result *result, uint32_t number)
{
    bool is_compromised = false;
    const enum tally_err err = compromise_check_signers(
        work->entries, &work->facts->compromises, result, &is_compromised);

    (void)number;
    return err == TALLY_OK && is_compromised ? search_declaration(work) : err;
}

/* A compromise can cancel whatever had ended a failure, such as a pass of another version or an
 * override. Every failure from before the declaration therefore counts. */
static enum tally_err search_reopened_failures(const struct late_work *work,
                                               uint64_t declared_index)
{
    uint64_t index = 0;

    if (!evidence_clears(work->event, work->facts)) return TALLY_OK;
    const enum tally_err err = find_first_failure(work, &index);

    if (err != TALLY_OK || index == 0 || index > declared_index) return err;
    return search_declaration(work);
}

/* The same two searches, in the newest attestation of each series of an input. */
static enum tally_err search_compromised_attestations(const struct late_work *work,
                                                      uint64_t declared_index)
{
    const struct event *event = work->event;
    const bool is_pass = evidence_verdict(event, work->facts) == POLICY_VERDICT_PASSED;
    struct attestation_list list;
    bool is_concerned = false;
    enum tally_err err =
        attestation_list_get(work->entries, event->subject, (uint8_t)event->judged.kind, &list);

    for (uint64_t i = 0; err == TALLY_OK && i < list.count && !is_concerned; i++) {
        struct attestation newest;
        uint64_t index = 0;

        err = attestation_list_newest(work->entries, &list, i, &index);
        if (err == TALLY_OK) err = attestation_get(work->entries, index, &newest);
        if (err != TALLY_OK) return err;
        if (newest.verdict == POLICY_VERDICT_FAILED)
            is_concerned =
                is_pass && index < declared_index &&
                bytes_equal(text_bytes(newest.check), text_bytes(event->judged.check));
        else
            err = compromise_check_record(work->entries, &work->facts->compromises, index,
                                          &is_concerned);
    }
    return err == TALLY_OK && is_concerned ? search_declaration(work) : err;
}

static enum tally_err search_compromises(const struct late_work *work)
{
    const struct tally_hash topic = declarations_topic(work);
    struct late_mark declared;
    enum tally_err err = late_mark_get(work->entries, &topic, NULL, &declared);

    if (err != TALLY_OK || !late_precedes(work->event, declared)) return err;
    if (is_about_input(work->event) && work->event->type == EVENT_ATTESTATION_ATTACHED)
        err = search_compromised_attestations(work, declared.index);
    if (err != TALLY_OK || !evidence_adds(work->event)) return err;
    err = visit_suite(work, search_compromised_result);
    return err == TALLY_OK ? search_reopened_failures(work, declared.index) : err;
}

/* ---- the table ---- */

/* clang-format off */
const struct late_restriction late_result_rows[LATE_RESULT_ROWS] = {
    {'f', "the failure",
        {EVENT_EVALUATION_RECORDED, EVENT_ATTESTATION_ATTACHED},
        {EVENT_EVALUATION_RECORDED, EVENT_ATTESTATION_ATTACHED},
        store_failure, search_failures, clears_failure},
    {'t', "the retraction",
        {EVENT_EVALUATION_RETRACTED, EVENT_ATTESTATION_RETRACTED},
        {EVENT_EVALUATION_RECORDED, EVENT_ATTESTATION_ATTACHED},
        store_retraction, search_retractions, replaces_result},
    {'q', "the failure",
        {EVENT_ATTESTATION_ATTACHED}, {EVENT_ATTESTATION_ATTACHED},
        store_failed_check, search_failed_check, passes_check},
    {'u', "the retraction",
        {EVENT_ATTESTATION_RETRACTED}, {EVENT_ATTESTATION_ATTACHED},
        .store = store_on_input, .lifts = replaces_attestation},
    {'x', "the result that may miss a limit",
        {EVENT_EVALUATION_RECORDED}, {EVENT_EVALUATION_RECORDED},
        store_scores, search_misses, may_replace_miss},
    {'k', "the declaration of a key compromise",
        {EVENT_KEY_REVOKED}, {EVENT_EVALUATION_RECORDED, EVENT_ATTESTATION_ATTACHED},
        store_declaration, search_compromises, replaces_evidence},
};
/* clang-format on */
