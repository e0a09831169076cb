/* Stores the marks of restrictions, and finds those that an event precedes (late.h).
 *
 * `restrictions`, near the end, has one row for each kind of restriction, except for those of
 * late_results.c. These invariants hold:
 *
 * - A mark is never later than its record, so a fast clock cannot block later events. The
 *   exception is the mark of a delayed policy, which counts only once its time has come.
 * - A mark is never lowered or removed, not even by a retraction or a key compromise.
 * - An event that only restricts is never late.
 * - An event that is not older than the latest of all marks costs one read. A search of a
 *   version's inputs is as long as the one for its answer, and is made only if some mark of
 *   the test is later than the event. */
#include "governance/rules/late.h"

#include "base/scoped.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "formats/event/outcome.h"
#include "governance/authority/person.h"
#include "governance/eligibility/corrected.h"
#include "governance/rules/artifacts/findings.h"
#include "governance/rules/artifacts/registrations.h"
#include "governance/rules/artifacts/rollbacks.h"
#include "governance/rules/govern.h"
#include "governance/rules/late_work.h"
#include "governance/rules/release/requests.h"
#include "governance/state/classes.h"
#include "governance/state/reading.h"

/* ---- topics and marks ---- */

/* The tags of the topics that belong to no row. */
enum { TAG_LATEST = '*', TAG_UPGRADE = '^', TAG_POLICY = 'P', TAG_SCOPE = '/' };

struct tally_hash late_topic_of(char tag, uint64_t number, const char *name, struct bytes rest)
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
    return late_topic_of(tag, number, "", text_bytes(""));
}

static enum tally_err raise_latest(const struct entries *entries, struct late_mark mark)
{
    const struct tally_hash latest = plain_topic(TAG_LATEST, 0);

    return late_mark_raise(entries, &latest, NULL, mark);
}

enum tally_err late_store_mark(const struct late_work *work, const struct tally_hash *topic,
                               const struct tally_hash *place)
{
    const enum tally_err err = late_mark_raise(work->entries, topic, place, work->own);

    return err == TALLY_OK ? raise_latest(work->entries, work->own) : err;
}

bool late_precedes(const struct event *event, struct late_mark mark)
{
    return event->claimed_time_ms < mark.time_ms;
}

static void compare(const struct late_work *work, struct late_mark mark,
                    const char *restriction)
{
    if (late_precedes(work->event, mark) && mark.time_ms > work->late->mark.time_ms)
        *work->late = (struct decide_late){work->event->claimed_time_ms, mark, restriction};
}

enum tally_err late_search_mark(const struct late_work *work, const struct tally_hash *topic,
                                const struct tally_hash *place)
{
    struct late_mark mark;
    const enum tally_err err = late_mark_get(work->entries, topic, place, &mark);

    if (err == TALLY_OK) compare(work, mark, work->restriction->text);
    return err;
}

void late_compare_unmarked(const struct late_work *work, uint64_t index)
{
    if (index != 0 && index < work->upgrade.index)
        compare(work, work->upgrade,
                "an older restriction, whose time is taken to be the upgrade");
}

/* ---- restrictions of one subject ---- */

/* The topic is the subject, with the event's role, corrected field or assessor. */
static struct tally_hash subject_topic(const struct late_work *work)
{
    const struct event *event = work->event;
    const char tag = work->restriction->tag;

    if (event->type == EVENT_ROLE_GRANTED || event->type == EVENT_ROLE_REVOKED) {
        const struct tally_hash role =
            late_topic_of(tag, 0, event->role.role, text_bytes(event->role.scope));

        return late_topic_of(tag, 0, event->subject, hash_bytes(&role));
    }
    if (event->type == EVENT_CORRECTION_RECORDED)
        return late_topic_of(tag, 0, event->subject,
                             text_bytes(event->correction_recorded.field));
    if (event->type == EVENT_RISK_ASSESSED)
        return late_topic_of(tag, 0, event->subject, text_bytes(event->actor));
    return late_topic_of(tag, 0, event->subject, text_bytes(""));
}

enum tally_err late_store_on_subject(const struct late_work *work)
{
    const struct tally_hash topic = subject_topic(work);

    return late_store_mark(work, &topic, NULL);
}

static enum tally_err search_subject(const struct late_work *work)
{
    const struct tally_hash topic = subject_topic(work);

    return late_search_mark(work, &topic, NULL);
}

static enum tally_err read_about(const struct late_work *work, struct about *ret_about)
{
    const char *subject = work->event->subject;

    return about_get(work->entries, subject, strlen(subject), ret_about);
}

/* A grant that only brings the expiry of a role forward is a restriction. */
static enum tally_err extends_role(const struct late_work *work, bool *ret_holds)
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

/* Does the event revoke a role, or bring its expiry forward? */
static bool cuts_role(const struct late_work *work)
{
    const struct principal *target = &work->facts->target;
    const struct event *event = work->event;
    const uint64_t expires_ms = event->role.expires_ms;
    const struct held_role *held =
        role_find(target->roles, target->roles_count, event->role.role, event->role.scope);

    if (event->type == EVENT_ROLE_REVOKED) return true;
    return held != NULL && expires_ms != 0 &&
           (held->expires_ms == 0 || expires_ms < held->expires_ms);
}

/* Two scopes overlap if one covers the other. The mark of a cut role is therefore stored at its
 * scope, and within each scope that covers it. A grant reads the marks within its own scope,
 * and those at each scope that covers it. */
enum scope_place { AT_SCOPE, WITHIN_SCOPE };
typedef enum tally_err mark_step(const struct late_work *work, const struct tally_hash *topic,
                                 const struct tally_hash *place);

static enum tally_err visit_scopes(const struct late_work *work, mark_step *step,
                                   enum scope_place of_own, enum scope_place of_covering)
{
    const struct event *event = work->event;
    const struct bytes scope = text_bytes(event->role.scope);
    const struct tally_hash topic =
        late_topic_of(work->restriction->tag, 0, event->subject, text_bytes(event->role.role));
    struct tally_hash place = late_topic_of(TAG_SCOPE, of_own, "", scope);
    enum tally_err err = step(work, &topic, &place);

    for (size_t size = 0; size <= scope.size && err == TALLY_OK; size++) {
        if (size != 0 && size != scope.size && scope.data[size] != '/') continue;
        place = late_topic_of(TAG_SCOPE, of_covering, "",
                              (struct bytes){.data = scope.data, .size = size});
        err = step(work, &topic, &place);
    }
    return err;
}

static enum tally_err store_cut_role(const struct late_work *work)
{
    return cuts_role(work) ? visit_scopes(work, late_store_mark, AT_SCOPE, WITHIN_SCOPE)
                           : TALLY_OK;
}

static enum tally_err search_cut_roles(const struct late_work *work)
{
    return visit_scopes(work, late_search_mark, WITHIN_SCOPE, AT_SCOPE);
}

/* Clearing the responsible person ends delegations, which is a restriction. */
static enum tally_err changes_principal(const struct late_work *work, bool *ret_holds)
{
    const struct principal *target = &work->facts->target;
    const struct event *event = work->event;
    const struct bytes responsible = text_bytes(event->principal_updated.responsible);

    *ret_holds = !bytes_equal(target->unit, text_bytes(event->principal_updated.unit)) ||
                 !bytes_equal(target->site, text_bytes(event->principal_updated.site)) ||
                 (responsible.size > 0 && !bytes_equal(target->responsible, responsible));
    return TALLY_OK;
}

static enum tally_err relaxes_model(const struct late_work *work, bool *ret_holds)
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
static enum tally_err admits_readers(const struct late_work *work, bool *ret_holds)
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

static enum tally_err lowers_severity(const struct late_work *work, bool *ret_holds)
{
    struct about about;
    const enum tally_err err = read_about(work, &about);

    if (err == TALLY_OK) *ret_holds = work->event->incident.severity < about.severity;
    return err;
}

static enum tally_err store_rise_in_severity(const struct late_work *work)
{
    struct about about;
    const enum tally_err err = read_about(work, &about);

    if (err != TALLY_OK || work->event->incident.severity <= about.severity) return err;
    return late_store_on_subject(work);
}

/* An advisory replaces the earlier advisory or deprecation of its base. */
static enum tally_err is_advisory(const struct late_work *work, bool *ret_holds)
{
    *ret_holds = event_sets_base_status(work->event, STATUS_ADVISORY);
    return TALLY_OK;
}

/* No advisory ends a quarantine. */
static enum tally_err store_base_status(const struct late_work *work)
{
    if (event_quarantines(work->event) || event_releases(work->event)) return TALLY_OK;
    return late_store_on_subject(work);
}

static enum tally_err store_correction(const struct late_work *work)
{
    return event_corrects_registration(work->event) ? late_store_on_subject(work) : TALLY_OK;
}

/* Licences have no order, so any other licence may permit more. */
static enum tally_err relaxes_registration(const struct late_work *work, bool *ret_holds)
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

static enum tally_err lowers_assessment(const struct late_work *work, bool *ret_holds)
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

/* ---- approvals ---- */

static struct tally_hash environment_topic(const struct late_work *work,
                                           struct bytes environment)
{
    return late_topic_of(work->restriction->tag, 0, SUBJECT_TOP(work->event->subject),
                         environment);
}

enum tally_err late_own_keys(const struct late_work *work, struct hashes *ret_keys)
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

/* Twins own some of the same weights, or have the same manifest root. */
static enum tally_err twin_keys(const struct late_work *work, struct hashes *ret_keys)
{
    struct arena *arena = work->entries->arena;
    struct hashes own = {.count = 0};
    enum tally_err err = late_own_keys(work, &own);

    if (err == TALLY_OK) err = hashes_add_all(arena, ret_keys, own);
    return err == TALLY_OK ? hashes_add(arena, ret_keys, &work->facts->subject.manifest_root)
                           : err;
}

static enum tally_err store_refusal(const struct late_work *work)
{
    const struct facts *facts = work->facts;

    if (work->event->type == EVENT_APPROVAL_WITHDRAWN && facts->withdraws != WITHDRAWS_APPROVAL)
        return TALLY_OK;
    const struct tally_hash topic = environment_topic(work, facts->request.environment);
    struct hashes keys = {.count = 0};
    enum tally_err err = twin_keys(work, &keys);

    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++)
        err = late_store_mark(work, &topic, &keys.items[i]);
    return err;
}

/* A withdrawal or a rejection closes the requests that precede it. */
static enum tally_err names_no_request(const struct late_work *work, bool *ret_holds)
{
    *ret_holds = hash_is_zero(&work->event->transition.request);
    return TALLY_OK;
}

static enum tally_err search_refusals(const struct late_work *work)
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
    late_compare_unmarked(work, index);
    err = twin_keys(work, &keys);
    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++)
        err = late_search_mark(work, &topic, &keys.items[i]);
    return err;
}

static enum tally_err store_rollback(const struct late_work *work)
{
    const struct tally_hash topic = plain_topic(work->restriction->tag, work->own.index);

    if (!rollbacks_stops(work->event, work->facts)) return TALLY_OK;
    return late_store_mark(work, &topic, NULL);
}

static enum tally_err search_rollbacks(const struct late_work *work)
{
    struct indexes rollbacks;

    TRY(rollbacks_against(work->entries, work->event->subject,
                          text_bytes(work->event->environment), &rollbacks));
    for (uint32_t i = 0; i < rollbacks.count; i++) {
        const struct tally_hash topic = plain_topic(work->restriction->tag, rollbacks.items[i]);

        TRY(late_search_mark(work, &topic, NULL));
    }
    return TALLY_OK;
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
static enum tally_err store_delayed_policy(const struct late_work *work)
{
    const struct govern *govern = work->facts->govern;
    const uint64_t delay_ms = work->event->policy_published.delay_ms;

    if (delay_ms == 0) return TALLY_OK;
    return store_policy_mark(work->entries, work->event->policy_published.version,
                             (struct late_mark){govern->time_ms + delay_ms, govern->index});
}

static enum tally_err search_delayed_policy(const struct late_work *work)
{
    const struct governance *governance = &work->facts->governance;
    const struct tally_hash topic = plain_topic(TAG_POLICY, governance->newest);

    if (work->facts->govern->time_ms < governance->effective_ms) return TALLY_OK;
    return late_search_mark(work, &topic, NULL);
}

/* ---- the table ---- */

/* clang-format off */
static const struct late_restriction restrictions[] = {
    {'w', "the withdrawal or rejection",
        {EVENT_APPROVAL_WITHDRAWN, EVENT_APPROVAL_REJECTED}, {EVENT_STAGE_TRANSITIONED},
        store_refusal, search_refusals, names_no_request},
    {'B', "the rollback",
        {EVENT_DEPLOYMENT_ROLLED_BACK}, {EVENT_STAGE_TRANSITIONED},
        store_rollback, search_rollbacks, .lifts = NULL},
    {TAG_POLICY, "the start of the delayed policy",
        {EVENT_POLICY_PUBLISHED}, {EVENT_POLICY_PUBLISHED},
        store_delayed_policy, search_delayed_policy, .lifts = NULL},
    {'r', "the revocation or newer grant of the role",
        {EVENT_ROLE_REVOKED, EVENT_ROLE_GRANTED}, {EVENT_ROLE_GRANTED}, .lifts = extends_role},
    {'o', "the revocation or shortening of the role in an overlapping scope",
        {EVENT_ROLE_REVOKED, EVENT_ROLE_GRANTED}, {EVENT_ROLE_GRANTED},
        store_cut_role, search_cut_roles, extends_role},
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
        {EVENT_BASE_MODEL_STATUS}, {EVENT_BASE_MODEL_STATUS},
        .store = store_base_status, .lifts = is_advisory},
    {'c', "the correction",
        {EVENT_CORRECTION_RECORDED}, {EVENT_CORRECTION_RECORDED},
        .store = store_correction, .lifts = relaxes_registration},
    {'a', "the risk assessment",
        {EVENT_RISK_ASSESSED}, {EVENT_RISK_ASSESSED}, .lifts = lowers_assessment},
};
/* clang-format on */

enum { ROWS = LATE_RESULT_ROWS + COUNT(restrictions) };

static const struct late_restriction *row(size_t number)
{
    return number < LATE_RESULT_ROWS ? &late_result_rows[number]
                                     : &restrictions[number - LATE_RESULT_ROWS];
}

static bool is_listed(const enum event_type types[2], const struct event *event)
{
    return event->type == types[0] || event->type == types[1];
}

static bool may_be_late(const struct event *event)
{
    for (size_t i = 0; i < ROWS; i++)
        if (is_listed(row(i)->lifted_by, event)) return true;
    return false;
}

static enum tally_err search_restriction(const struct late_work *work)
{
    const struct late_restriction *restriction = work->restriction;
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
    struct late_work work = {
        .event = event, .facts = facts, .entries = facts->entries, .late = &facts->facts.late};
    struct late_mark latest;
    enum tally_err err = late_mark_get(work.entries, &latest_topic, NULL, &latest);

    if (err != TALLY_OK || !late_precedes(event, latest)) return err;
    const struct tally_hash upgrade_topic = plain_topic(TAG_UPGRADE, 0);

    err = late_mark_get(work.entries, &upgrade_topic, NULL, &work.upgrade);
    if (!late_precedes(event, work.upgrade)) work.upgrade = (struct late_mark){.index = 0};
    for (size_t i = 0; i < ROWS && err == TALLY_OK; i++) {
        work.restriction = row(i);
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
    struct late_work work = {.event = event,
                             .facts = facts,
                             .entries = facts->entries,
                             .own = mark_of(event, facts->govern)};
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < ROWS && err == TALLY_OK; i++) {
        const struct late_restriction *restriction = row(i);

        if (!is_listed(restriction->made_by, event)) continue;
        work.restriction = restriction;
        err = restriction->store == NULL ? late_store_on_subject(&work)
                                         : restriction->store(&work);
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
