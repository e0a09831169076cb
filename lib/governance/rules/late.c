/* Stores the marks of restrictions, and finds those that an event precedes (late.h).
 *
 * `restrictions`, near the end, has one row for each kind of restriction. These invariants
 * hold:
 *
 * - A mark is never later than its record, so a fast clock cannot block later events. The
 *   exception is the mark of a delayed policy, which counts only once its time has come.
 * - A mark is never lowered or removed, not even by a retraction or a key compromise.
 * - An event that only restricts is never late.
 * - An event that is not older than the latest of all marks costs one read. A search of a
 *   version's inputs is as long as the one for its answer, and is made only if some mark of
 *   the test is later than the event. */
#include "governance/rules/late.h"

#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "formats/event/outcome.h"
#include "governance/authority/person.h"
#include "governance/eligibility/adverse.h"
#include "governance/eligibility/corrected.h"
#include "governance/rules/artifacts/evidence.h"
#include "governance/rules/artifacts/findings.h"
#include "governance/rules/artifacts/registrations.h"
#include "governance/rules/govern.h"
#include "governance/rules/release/requests.h"
#include "governance/state/classes.h"
#include "governance/state/hash_index.h"
#include "governance/state/reading.h"
#include "governance/state/result_marks.h"

/* The work on one event for one row of the table. */
struct work {
    const struct event *event;
    const struct facts *facts;
    const struct entries *entries;
    const struct restriction *restriction;
    struct late_mark own;     /* storing: the mark that the event leaves */
    struct late_mark upgrade; /* searching: the mark of the upgrade, if the event precedes it */
    struct decide_late *late; /* searching: the result */
};

typedef enum tally_err work_step(const struct work *work);
typedef enum tally_err work_test(const struct work *work, bool *ret_holds);

struct restriction {
    char tag;                   /* part of the topics of its marks; stored */
    const char *text;           /* names it in a denial */
    enum event_type made_by[2]; /* the events that can leave its mark */
    enum event_type lifted_by[2];
    work_step *store;  /* NULL: every such event leaves a mark on its subject */
    work_step *search; /* NULL: read the mark on the event's subject */
    work_test *lifts;  /* may this event lift it? NULL: every such event may */
};

/* ---- topics and marks ---- */

/* The tags of the topics that belong to no row. */
enum { TAG_LATEST = '*', TAG_UPGRADE = '^', TAG_POLICY = 'P' };

static struct tally_hash topic_of(char tag, uint64_t number, const char *name,
                                  struct bytes rest)
{
    uint8_t head[1 + sizeof number];
    struct bytes_writer writer = bytes_writer(head, sizeof head);
    struct hash_state state;
    struct tally_hash topic;

    bytes_put_u8(&writer, (uint8_t)tag);
    bytes_put_u64(&writer, number);
    hash_begin(&state);
    hash_update(&state, head, sizeof head);
    hash_update(&state, name, strlen(name) + 1);
    if (rest.size > 0) hash_update(&state, rest.data, rest.size);
    hash_finish(&state, &topic);
    return topic;
}

static struct tally_hash plain_topic(char tag, uint64_t number)
{
    return topic_of(tag, number, "", text_bytes(""));
}

static enum tally_err raise_latest(const struct entries *entries, struct late_mark mark)
{
    const struct tally_hash latest = plain_topic(TAG_LATEST, 0);

    return late_mark_raise(entries, &latest, NULL, mark);
}

static enum tally_err store_mark(const struct work *work, const struct tally_hash *topic,
                                 const struct tally_hash *place)
{
    const enum tally_err err = late_mark_raise(work->entries, topic, place, work->own);

    return err == TALLY_OK ? raise_latest(work->entries, work->own) : err;
}

/* An event without a claimed time precedes every mark, because nothing shows that it is newer
 * than the restriction. */
static bool precedes(const struct event *event, struct late_mark mark)
{
    return event->claimed_time_ms < mark.time_ms;
}

static void compare(const struct work *work, struct late_mark mark, const char *restriction)
{
    if (precedes(work->event, mark) && mark.time_ms > work->late->mark.time_ms)
        *work->late = (struct decide_late){work->event->claimed_time_ms, mark, restriction};
}

static enum tally_err search_mark(const struct work *work, const struct tally_hash *topic,
                                  const struct tally_hash *place)
{
    struct late_mark mark;
    const enum tally_err err = late_mark_get(work->entries, topic, place, &mark);

    if (err == TALLY_OK) compare(work, mark, work->restriction->text);
    return err;
}

/* A restriction from before the upgrade left no mark, and can be as late as the upgrade. */
static void compare_unmarked(const struct work *work, uint64_t index)
{
    if (index != 0 && index < work->upgrade.index)
        compare(work, work->upgrade,
                "an older restriction, whose time is taken to be the upgrade");
}

/* ---- restrictions of one subject ---- */

/* The topic is the subject, with the event's role, corrected field or assessor. */
static struct tally_hash subject_topic(const struct work *work)
{
    const struct event *event = work->event;
    const char tag = work->restriction->tag;

    if (event->type == EVENT_ROLE_GRANTED || event->type == EVENT_ROLE_REVOKED) {
        const struct tally_hash role =
            topic_of(tag, 0, event->role.role, text_bytes(event->role.scope));

        return topic_of(tag, 0, event->subject, hash_bytes(&role));
    }
    if (event->type == EVENT_CORRECTION_RECORDED)
        return topic_of(tag, 0, event->subject, text_bytes(event->correction_recorded.field));
    if (event->type == EVENT_RISK_ASSESSED)
        return topic_of(tag, 0, event->subject, text_bytes(event->actor));
    return topic_of(tag, 0, event->subject, text_bytes(""));
}

static enum tally_err store_on_subject(const struct work *work)
{
    const struct tally_hash topic = subject_topic(work);

    return store_mark(work, &topic, NULL);
}

static enum tally_err search_subject(const struct work *work)
{
    const struct tally_hash topic = subject_topic(work);

    return search_mark(work, &topic, NULL);
}

static enum tally_err read_about(const struct work *work, struct about *ret_about)
{
    const char *subject = work->event->subject;

    return about_get(work->entries, subject, strlen(subject), ret_about);
}

/* A grant that only brings the expiry of a role forward is a restriction. */
static enum tally_err extends_role(const struct work *work, bool *ret_holds)
{
    const struct principal *target = &work->facts->target;
    const uint64_t expires_ms = work->event->role.expires_ms;
    const struct held_role *held = role_find(target->roles, target->roles_count,
                                             work->event->role.role, work->event->role.scope);

    if (held == NULL)
        *ret_holds = true;
    else
        *ret_holds =
            held->expires_ms != 0 && (expires_ms == 0 || expires_ms > held->expires_ms);
    return TALLY_OK;
}

/* Clearing the responsible person ends delegations, which is a restriction. */
static enum tally_err changes_principal(const struct work *work, bool *ret_holds)
{
    const struct principal *target = &work->facts->target;
    const struct event *event = work->event;
    const struct bytes responsible = text_bytes(event->principal_updated.responsible);

    *ret_holds = !bytes_equal(target->unit, text_bytes(event->principal_updated.unit)) ||
                 !bytes_equal(target->site, text_bytes(event->principal_updated.site)) ||
                 (responsible.size > 0 && !bytes_equal(target->responsible, responsible));
    return TALLY_OK;
}

static enum tally_err relaxes_model(const struct work *work, bool *ret_holds)
{
    const struct bytes owner = text_bytes(work->event->model.owner);
    const uint32_t tier = work->event->model.tier;
    struct about about;
    const enum tally_err err = read_about(work, &about);

    if (err != TALLY_OK) return err;
    if (tier != 0 && tier != about.tier)
        *ret_holds = tier < about.tier;
    else
        *ret_holds = owner.size > 0 && !bytes_equal(owner, about.owner);
    return TALLY_OK;
}

/* Comparing the texts recognises a list that is unchanged, or has lost certificates at its
 * ends, without parsing certificates in the rules. */
static enum tally_err admits_readers(const struct work *work, bool *ret_holds)
{
    const struct bytes stated = work->event->reading.authorities;
    struct reading_state reading;
    const enum tally_err err = reading_get(work->entries, &reading);
    const struct bytes current = reading.authorities;

    if (err != TALLY_OK) return err;
    *ret_holds = current.size > 0 &&
                 (stated.size == 0 ||
                  memmem(current.data, current.size, stated.data, stated.size) == NULL);
    return TALLY_OK;
}

static enum tally_err lowers_severity(const struct work *work, bool *ret_holds)
{
    struct about about;
    const enum tally_err err = read_about(work, &about);

    if (err == TALLY_OK) *ret_holds = work->event->incident.severity < about.severity;
    return err;
}

static enum tally_err store_rise_in_severity(const struct work *work)
{
    struct about about;
    const enum tally_err err = read_about(work, &about);

    if (err != TALLY_OK || work->event->incident.severity <= about.severity) return err;
    return store_on_subject(work);
}

/* An advisory replaces the earlier advisory or deprecation of its base. */
static enum tally_err is_advisory(const struct work *work, bool *ret_holds)
{
    enum { BASE_STATUS_ADVISORY = 1 }; /* of event.proto */

    *ret_holds = work->event->bytes_changed.status == BASE_STATUS_ADVISORY;
    return TALLY_OK;
}

static enum tally_err store_correction(const struct work *work)
{
    return event_corrects_registration(work->event) ? store_on_subject(work) : TALLY_OK;
}

/* Licences have no order, so any other licence may permit more. */
static enum tally_err relaxes_registration(const struct work *work, bool *ret_holds)
{
    const struct event *event = work->event;
    enum tally_err err = TALLY_OK;

    *ret_holds = event_corrects_registration(event);
    if (event->correction_recorded.kind != 0) {
        uint8_t kind = 0;

        err = corrected_kind_of(work->entries, text_bytes(text_last_segment(event->subject)),
                                &kind);
        *ret_holds = event->correction_recorded.kind < kind;
    } else if (event->correction_recorded.data_class != 0) {
        struct stated_class stated = {.corrections_count = 0};

        err = class_of_subject(work->entries, event->subject, &stated);
        *ret_holds = err == TALLY_OK && stated.corrections_count > 0 &&
                     event->correction_recorded.data_class <
                         stated.corrections[stated.corrections_count - 1].data_class;
    }
    return err;
}

static enum tally_err lowers_assessment(const struct work *work, bool *ret_holds)
{
    const struct event *event = work->event;
    struct findings findings;
    const enum tally_err err =
        findings_of_subject(work->entries, event, work->facts, &findings);

    *ret_holds = false;
    for (uint32_t i = 0; err == TALLY_OK && i < findings.count; i++) {
        const struct finding *finding = &findings.items[i];

        if (finding->kind == FINDING_ASSESSMENT &&
            strcmp(finding->subject, event->subject) == 0 &&
            strcmp(finding->actor, event->actor) == 0)
            *ret_holds = event->judged.tier < finding->detail;
    }
    return err;
}

/* ---- results ---- */

/* The content keys that the event's subject owns, or else those of its artifact. */
static enum tally_err own_keys(const struct work *work, struct hashes *ret_keys)
{
    const struct subject_state *subject = &work->facts->subject;
    struct registration registration;
    const enum tally_err err =
        registration_get(work->entries, work->event->subject, &registration);

    if (err != TALLY_OK) return err;
    *ret_keys = registration_own(&registration);
    if (ret_keys->count > 0 || !subject->has_bytes) return TALLY_OK;
    return registrations_keys_of(work->entries, &subject->manifest_root, ret_keys);
}

/* The mark without a place is the latest for any weights. */
static enum tally_err store_on_weights(const struct work *work, const struct tally_hash *topic)
{
    struct hashes keys = {.count = 0};
    enum tally_err err = own_keys(work, &keys);

    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++)
        err = late_mark_raise(work->entries, topic, &keys.items[i], work->own);
    return err == TALLY_OK ? store_mark(work, topic, NULL) : err;
}

/* The content keys whose failures concern the event's subject. */
static enum tally_err concerned_keys(const struct work *work, struct hashes *ret_keys)
{
    const struct finding failure = {.kind = FINDING_FAILURE, .subject = ""};
    const struct inquiry inquiry = facts_inquiry(work->facts);
    const char *subject = work->event->subject;
    struct provenance provenance;

    if (event_subject_kind(subject, NULL) != SUBJECT_VERSION ||
        !work->facts->subject.registered)
        return own_keys(work, ret_keys);
    enum tally_err err = provenance_read_current(work->entries, work->facts->governance.level,
                                                 subject, NULL, NULL, &provenance);
    struct hash_index index = hash_index_of(work->entries->arena, ret_keys);

    for (uint32_t i = 0; err == TALLY_OK && i < provenance.count; i++)
        if (adverse_reaches(&inquiry, &provenance, &provenance.items[i], &failure))
            err = hash_index_add_all(&index, provenance.items[i].registration.keys);
    return err;
}

static enum tally_err search_weights(const struct work *work, const struct tally_hash *topic)
{
    struct hashes keys = {.count = 0};
    struct late_mark latest;
    enum tally_err err = late_mark_get(work->entries, topic, NULL, &latest);

    if (err != TALLY_OK || !precedes(work->event, latest)) return err;
    err = concerned_keys(work, &keys);
    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++)
        err = search_mark(work, topic, &keys.items[i]);
    return err;
}

static struct tally_hash test_topic(const struct work *work)
{
    const struct test test = evidence_test(work->event);

    return topic_of(work->restriction->tag, test.kind, test.suite, hash_bytes(&test.digest));
}

/* The classification decides, so a typed pass that misses a limit leaves a mark. */
static enum tally_err store_failure(const struct work *work)
{
    if (!evidence_adds(work->event) || work->facts->result.verdict != POLICY_VERDICT_FAILED)
        return TALLY_OK;
    const struct tally_hash topic = test_topic(work);

    return store_on_weights(work, &topic);
}

static enum tally_err clears_failure(const struct work *work, bool *ret_holds)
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

static enum tally_err search_unmarked_failures(const struct work *work)
{
    const struct test test = evidence_test(work->event);
    struct hashes keys = {.count = 0};
    bool has_failed = false;
    enum tally_err err = test_has_failed(work->entries, &test, &has_failed);

    if (err == TALLY_OK && has_failed) err = concerned_keys(work, &keys);
    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++) {
        struct content content;

        err = content_get(work->entries, &keys.items[i], &content);
        for (uint32_t k = 0; err == TALLY_OK && k < content.findings.count; k++)
            if (is_failure_of(&content.findings.items[k], &test))
                compare_unmarked(work, content.findings.items[k].index);
    }
    return err;
}

static enum tally_err search_failures(const struct work *work)
{
    const struct tally_hash topic = test_topic(work);
    const enum tally_err err = search_weights(work, &topic);

    return err == TALLY_OK && work->upgrade.index != 0 ? search_unmarked_failures(work) : err;
}

static struct tally_hash suite_topic(const struct work *work, const struct result *result)
{
    return topic_of(work->restriction->tag, result->kind, "", result->suite);
}

/* The topic of all suites of evaluations, or of all kinds of attestation. */
static struct tally_hash any_suite_topic(const struct work *work)
{
    const enum event_type type = work->event->type;
    const bool attests =
        type == EVENT_ATTESTATION_ATTACHED || type == EVENT_ATTESTATION_RETRACTED;

    return topic_of(work->restriction->tag, 0, attests ? "attestation" : "evaluation",
                    text_bytes(""));
}

/* A list of results can be named by a manifest root, which is also a content key. */
static struct tally_hash list_place(const struct tally_hash *list)
{
    return topic_of('l', 0, "", hash_bytes(list));
}

/* The retraction of a failure restricts nothing. The suite of a result that has left its list
 * is unknown, but an approval can still depend on it, so its mark counts for every suite. */
static enum tally_err store_retraction(const struct work *work)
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

    err = store_mark(work, &topic, &list);
    return err == TALLY_OK ? store_on_weights(work, &topic) : err;
}

/* A typed pass that lacks a metric clears no failure, but may meet a clause without limits. So
 * may a result without a verdict. If that lacks something, it may also miss a limit. */
static enum tally_err replaces_result(const struct work *work, bool *ret_holds)
{
    const struct facts *facts = work->facts;

    *ret_holds = false;
    if (!evidence_adds(work->event) || facts->result.verdict == POLICY_VERDICT_FAILED)
        return TALLY_OK;
    *ret_holds =
        facts->result.verdict == POLICY_VERDICT_PASSED || facts->recheck != RECHECK_LACKING;
    return TALLY_OK;
}

static enum tally_err search_unmarked_retractions(const struct work *work)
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
        if (retracted) compare_unmarked(work, index);
    }
    return err;
}

/* A retraction stops the versions that share the list of results. It reaches others only if the
 * retracted pass had cleared a failure. */
static enum tally_err search_retractions(const struct work *work)
{
    const struct result *own = &work->facts->result;
    const struct tally_hash topics[] = {suite_topic(work, own), any_suite_topic(work)};
    const struct tally_hash list = list_place(&own->list);
    const struct test test = evidence_test(work->event);
    bool has_failed = false;
    enum tally_err err = test_has_failed(work->entries, &test, &has_failed);

    for (size_t i = 0; i < COUNT(topics) && err == TALLY_OK; i++) {
        err = search_mark(work, &topics[i], &list);
        if (err == TALLY_OK && has_failed) err = search_weights(work, &topics[i]);
    }
    return err == TALLY_OK && work->upgrade.index != 0 ? search_unmarked_retractions(work)
                                                       : err;
}

/* ---- attestations of inputs ---- */

/* A policy can require attestations of bases and data sets, which count only for their own
 * subject. */
static bool is_about_input(const struct event *event)
{
    const enum event_subject_kind kind = event_subject_kind(event->subject, NULL);

    return kind == SUBJECT_BASE || kind == SUBJECT_DATASET;
}

static struct tally_hash check_topic(const struct work *work)
{
    const struct event *event = work->event;

    return topic_of(work->restriction->tag, event->judged.kind, event->subject,
                    text_bytes(event->judged.check));
}

static enum tally_err store_failed_check(const struct work *work)
{
    if (!is_about_input(work->event) || !event_attestation_failed(work->event)) return TALLY_OK;
    const struct tally_hash topic = check_topic(work);

    return store_mark(work, &topic, NULL);
}

static enum tally_err search_failed_check(const struct work *work)
{
    const struct tally_hash topic = check_topic(work);

    return search_mark(work, &topic, NULL);
}

static enum tally_err passes_check(const struct work *work, bool *ret_holds)
{
    *ret_holds = is_about_input(work->event) &&
                 evidence_verdict(work->event, work->facts) == POLICY_VERDICT_PASSED;
    return TALLY_OK;
}

static enum tally_err store_on_input(const struct work *work)
{
    return is_about_input(work->event) ? store_on_subject(work) : TALLY_OK;
}

/* A clause can accept an unsigned document, such as a data sheet, or an inconclusive check. */
static enum tally_err replaces_attestation(const struct work *work, bool *ret_holds)
{
    *ret_holds = !event_attestation_failed(work->event);
    return TALLY_OK;
}

/* ---- approvals ---- */

static struct tally_hash environment_topic(const struct work *work, struct bytes environment)
{
    return topic_of(work->restriction->tag, 0, SUBJECT_TOP(work->event->subject), environment);
}

/* Twins own some of the same weights, or have the same manifest root. */
static enum tally_err twin_keys(const struct work *work, struct hashes *ret_keys)
{
    struct arena *arena = work->entries->arena;
    struct hashes own = {.count = 0};
    enum tally_err err = own_keys(work, &own);

    if (err == TALLY_OK) err = hashes_add_all(arena, ret_keys, own);
    return err == TALLY_OK ? hashes_add(arena, ret_keys, &work->facts->subject.manifest_root)
                           : err;
}

static enum tally_err store_refusal(const struct work *work)
{
    const struct facts *facts = work->facts;

    if (work->event->type == EVENT_APPROVAL_WITHDRAWN && facts->withdraws != WITHDRAWS_APPROVAL)
        return TALLY_OK;
    const struct tally_hash topic = environment_topic(work, facts->request.environment);
    struct hashes keys = {.count = 0};
    enum tally_err err = twin_keys(work, &keys);

    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++)
        err = store_mark(work, &topic, &keys.items[i]);
    return err;
}

/* A withdrawal or a rejection closes the requests that precede it. */
static enum tally_err names_no_request(const struct work *work, bool *ret_holds)
{
    *ret_holds = hash_is_zero(&work->event->transition.request);
    return TALLY_OK;
}

static enum tally_err search_refusals(const struct work *work)
{
    const uint32_t kinds = 1U << FINDING_APPROVAL_WITHDRAWN | 1U << FINDING_REJECTION;
    const struct bytes environment = text_bytes(work->event->environment);
    const struct tally_hash topic = environment_topic(work, environment);
    struct hashes keys = {.count = 0};
    uint64_t index = 0;
    enum tally_err err =
        twins_newest_finding(work->entries, work->event->subject, environment, kinds, &index);

    /* Without such a finding, any mark is about the same weights with another behaviour. */
    if (err != TALLY_OK || index == 0) return err;
    compare_unmarked(work, index);
    err = twin_keys(work, &keys);
    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++)
        err = search_mark(work, &topic, &keys.items[i]);
    return err;
}

/* ---- policies ---- */

static enum tally_err store_policy_mark(const struct entries *entries, uint64_t version,
                                        struct late_mark mark)
{
    const struct tally_hash topic = plain_topic(TAG_POLICY, version);
    const enum tally_err err = late_mark_raise(entries, &topic, NULL, mark);

    return err == TALLY_OK ? raise_latest(entries, mark) : err;
}

/* A publication names its predecessor, so only one that was meant to replace a pending policy
 * can be late. */
static enum tally_err store_delayed_policy(const struct work *work)
{
    const struct govern *govern = work->facts->govern;
    const uint64_t delay_ms = work->event->policy_published.delay_ms;

    if (delay_ms == 0) return TALLY_OK;
    return store_policy_mark(work->entries, work->event->policy_published.version,
                             (struct late_mark){govern->time_ms + delay_ms, govern->index});
}

static enum tally_err search_delayed_policy(const struct work *work)
{
    const struct governance *governance = &work->facts->governance;
    const struct tally_hash topic = plain_topic(TAG_POLICY, governance->newest);

    if (work->facts->govern->time_ms < governance->effective_ms) return TALLY_OK;
    return search_mark(work, &topic, NULL);
}

/* ---- the table ---- */

/* clang-format off */
static const struct restriction restrictions[] = {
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
    {'w', "the withdrawal or rejection",
        {EVENT_APPROVAL_WITHDRAWN, EVENT_APPROVAL_REJECTED}, {EVENT_STAGE_TRANSITIONED},
        store_refusal, search_refusals, names_no_request},
    {TAG_POLICY, "the start of the delayed policy",
        {EVENT_POLICY_PUBLISHED}, {EVENT_POLICY_PUBLISHED},
        store_delayed_policy, search_delayed_policy, .lifts = NULL},
    {'r', "the revocation or newer grant of the role",
        {EVENT_ROLE_REVOKED, EVENT_ROLE_GRANTED}, {EVENT_ROLE_GRANTED}, .lifts = extends_role},
    {'d', "the revocation of a delegation",
        {EVENT_DELEGATION_REVOKED}, {EVENT_DELEGATION_GRANTED}, .lifts = NULL},
    {'s', "the rise in severity",
        {EVENT_INCIDENT_UPDATED}, {EVENT_INCIDENT_CLOSED}, .store = store_rise_in_severity},
    {'i', "the update of the incident",
        {EVENT_INCIDENT_UPDATED}, {EVENT_INCIDENT_UPDATED}, .lifts = lowers_severity},
    {'p', "the update of the principal",
        {EVENT_PRINCIPAL_UPDATED}, {EVENT_PRINCIPAL_UPDATED}, .lifts = changes_principal},
    {'m', "the update of the model",
        {EVENT_MODEL_UPDATED}, {EVENT_MODEL_UPDATED}, .lifts = relaxes_model},
    {'e', "the change of the readers",
        {EVENT_READING_CHANGED}, {EVENT_READING_CHANGED}, .lifts = admits_readers},
    {'b', "the status of the base model",
        {EVENT_BASE_MODEL_STATUS}, {EVENT_BASE_MODEL_STATUS}, .lifts = is_advisory},
    {'c', "the correction",
        {EVENT_CORRECTION_RECORDED}, {EVENT_CORRECTION_RECORDED},
        .store = store_correction, .lifts = relaxes_registration},
    {'a', "the risk assessment",
        {EVENT_RISK_ASSESSED}, {EVENT_RISK_ASSESSED}, .lifts = lowers_assessment},
};
/* clang-format on */

static bool is_listed(const enum event_type types[2], const struct event *event)
{
    return event->type == types[0] || event->type == types[1];
}

static bool may_be_late(const struct event *event)
{
    for (size_t i = 0; i < COUNT(restrictions); i++)
        if (is_listed(restrictions[i].lifted_by, event)) return true;
    return false;
}

static enum tally_err search_restriction(const struct work *work)
{
    const struct restriction *restriction = work->restriction;
    bool lifts = true;

    if (!is_listed(restriction->lifted_by, work->event)) return TALLY_OK;
    const enum tally_err err =
        restriction->lifts == NULL ? TALLY_OK : restriction->lifts(work, &lifts);

    if (err != TALLY_OK || !lifts) return err;
    return restriction->search == NULL ? search_subject(work) : restriction->search(work);
}

enum tally_err late_gather(const struct event *event, struct facts *facts)
{
    if (!level_has(facts->governance.level, FEATURE_LATE_EVENTS) || !may_be_late(event))
        return TALLY_OK;
    const struct tally_hash latest_topic = plain_topic(TAG_LATEST, 0);
    struct work work = {
        .event = event, .facts = facts, .entries = facts->entries, .late = &facts->facts.late};
    struct late_mark latest;
    enum tally_err err = late_mark_get(work.entries, &latest_topic, NULL, &latest);

    if (err != TALLY_OK || !precedes(event, latest)) return err;
    const struct tally_hash upgrade_topic = plain_topic(TAG_UPGRADE, 0);

    err = late_mark_get(work.entries, &upgrade_topic, NULL, &work.upgrade);
    if (!precedes(event, work.upgrade)) work.upgrade = (struct late_mark){.index = 0};
    for (size_t i = 0; i < COUNT(restrictions) && err == TALLY_OK; i++) {
        work.restriction = &restrictions[i];
        err = search_restriction(&work);
    }
    return err;
}

void late_decide(const struct decide_late *late, struct failures *failures)
{
    deny_if(failures, late->mark.index != 0, RULE_LATE_EVENT);
}

/* ---- state changes ---- */

/* The claimed time lets a job record a failure and its repeated pass from one outbox. */
static struct late_mark mark_of(const struct event *event, const struct govern *govern)
{
    const uint64_t claimed_ms = event->claimed_time_ms;
    const bool is_earlier = claimed_ms != 0 && claimed_ms < govern->time_ms;

    return (struct late_mark){is_earlier ? claimed_ms : govern->time_ms, govern->index};
}

enum tally_err late_change(const struct event *event, const struct facts *facts)
{
    if (!level_has(facts->governance.level, FEATURE_LATE_EVENTS)) return TALLY_OK;
    struct work work = {.event = event,
                        .facts = facts,
                        .entries = facts->entries,
                        .own = mark_of(event, facts->govern)};
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < COUNT(restrictions) && err == TALLY_OK; i++) {
        const struct restriction *restriction = &restrictions[i];

        if (!is_listed(restriction->made_by, event)) continue;
        work.restriction = restriction;
        err = restriction->store == NULL ? store_on_subject(&work) : restriction->store(&work);
    }
    return err;
}

enum tally_err late_upgrade(const struct govern *govern, const struct governance *governance)
{
    const struct entries *entries = &govern->entries;
    const struct tally_hash topic = plain_topic(TAG_UPGRADE, 0);
    const struct late_mark mark = {govern->time_ms, govern->index};
    struct policy_note pending;
    enum tally_err err = late_mark_raise(entries, &topic, NULL, mark);

    if (err == TALLY_OK) err = raise_latest(entries, mark);
    if (err != TALLY_OK || governance->effective_ms <= govern->time_ms) return err;
    err = policy_note_get(entries, governance->newest, &pending);
    if (err != TALLY_OK) return err;
    return store_policy_mark(entries, governance->newest,
                             (struct late_mark){governance->effective_ms, pending.index});
}

/* ---- the text ---- */

const char *late_text(const struct decide_late *late, char to[LATE_TEXT_SIZE])
{
    struct text text = text_begin(to, LATE_TEXT_SIZE);

    if (late->claimed_time_ms == 0)
        text_put(&text, "the event states no claimed_time_ms, so it may have been drafted");
    else
        text_put(&text, "the event was drafted at %s,", OUT_TIME_MS(late->claimed_time_ms));
    text_put(&text, " before %s at %s (record %llu), which it could undo", late->restriction,
             OUT_TIME_MS(late->mark.time_ms), (unsigned long long)late->mark.index);
    return to;
}
